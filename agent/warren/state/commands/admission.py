"""Defines the commands that change admission policies."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.admission import AdmissionPolicySpec
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutAdmissionPolicy:
    """Creates a policy (if `expected_version` is 0) or updates it. Proposed by the API."""

    spec: AdmissionPolicySpec
    expected_version: int
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveAdmissionPolicy:
    """Removes an admission policy. Proposed by the API."""

    name: str
    expected_version: int
