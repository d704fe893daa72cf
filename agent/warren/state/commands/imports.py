"""Defines the commands that change imports."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.imports import ImportSpec
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutImport:
    """Creates an import (if `expected_version` is 0) or updates it. Proposed by the API.

    A new import gets its virtual IP in the same step.
    """

    spec: ImportSpec
    expected_version: int
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveImport:
    """Removes an import. Proposed by the API."""

    name: str
    expected_version: int
