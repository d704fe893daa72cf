"""Defines the commands that change rankings."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.rankings import RankingSpec
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutRanking:
    """Creates a ranking (if `expected_version` is 0), changes it or renews it. Proposed by the API.

    Its validity period starts again in each case.
    """

    spec: RankingSpec
    expected_version: int
    by: str = ""
    """The name of the user."""
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class ExpireRanking:
    """Marks a ranking as expired, unless it was renewed meanwhile. Proposed by the leader."""

    name: str
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveRanking:
    """Removes a ranking. Proposed by the API."""

    name: str
    expected_version: int
