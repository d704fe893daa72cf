"""Defines rankings: the node scores and exclusions that a custom scheduler writes.

A service follows one with `placement.ranking`. The built-in scheduler reads it from the state, so
no scheduling decision waits for the program that wrote it.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime, timedelta
from typing import Annotated

from warren.model.constraints import DNS_LABEL, ONE_LINE, MaxSize, NotEmpty, Range
from warren.model.records import dataclass
from warren.model.views import Change

RANKINGS_MAX = 100
NODES_MAX = 2000
"""The maximum number of entries in a ranking's `scores`, and in its `exclude`."""
REASON_BYTES_MAX = 100
SCORE_MAX = 10**15
VALID_MIN, VALID_MAX = timedelta(seconds=2), timedelta(days=30)
WRITE_INTERVAL = timedelta(seconds=1)
"""The minimum time between two writes of one ranking."""
# This name was released. Warren no longer uses it.
UPGRADE_NEEDED = "rankings require that all managers are upgraded"

_NodeName = Annotated[str, NotEmpty(), ONE_LINE, MaxSize(63)]


@dataclass(frozen=True, slots=True, kw_only=True)
class RankingSpec:
    """The contents of a ranking. Written by users only."""

    name: Annotated[str, DNS_LABEL]
    scores: Mapping[_NodeName, Annotated[float, Range(-SCORE_MAX, SCORE_MAX)]] = field(
        default_factory=dict
    )
    """The scores by node name. Higher is better, and a node that is not listed has 0."""
    exclude: Mapping[_NodeName, Annotated[str, ONE_LINE, MaxSize(REASON_BYTES_MAX)]] = field(
        default_factory=dict
    )
    """The reasons why nodes get no new tasks, by node name. A reason may be empty."""
    valid: timedelta = timedelta(minutes=10)
    """The time after the latest write at which the ranking expires."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Ranking:
    """A ranking as it is stored."""

    spec: RankingSpec
    version: int = 0
    """The log index of the last write that was more than a renewal."""
    written_at: datetime
    """The time of the latest write, including renewals."""
    written_by: str = ""
    expired: bool = False
    """True once the leader has found `expires_at` to have passed. Scheduling reads only this."""

    @property
    def expires_at(self) -> datetime:
        """The time at which the ranking expires unless it is written again."""
        return self.written_at + self.spec.valid


@dataclass(frozen=True, slots=True, kw_only=True)
class RankingView:
    """A ranking as users see it."""

    spec: RankingSpec
    version: int = 0
    written_at: datetime
    written_by: str = ""
    expires_at: datetime
    expired: bool = False
    services: tuple[str, ...] = ()
    """The services that follow the ranking."""
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class RankingApplied:
    """The result of writing a ranking, or of a dry run."""

    changed: bool
    """False if the write only renewed the ranking, which had not expired."""
    before: RankingSpec | None
    after: RankingSpec
    view: RankingView
    """The ranking as the write leaves it."""
    changes: tuple[Change, ...] = ()
    version: int = 0
    plan: tuple[str, ...] = ()
    """The effect on pending tasks. Running tasks are never affected."""
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class RankingDeleted:
    """The result of deleting a ranking. `changed` is False if it did not exist."""

    changed: bool
    plan: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
