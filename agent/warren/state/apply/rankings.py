"""Applies the commands that change rankings.

A renewal keeps the ranking's version and its `spec` object, so that those who compare two states
can tell cheaply that nothing but the expiry has moved.
"""

from warren.model.rankings import Ranking
from warren.model.records import replace
from warren.state import commands as c
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing, expect_version


def put(state: ClusterState, command: c.PutRanking) -> ClusterState:
    """Creates, changes or renews a ranking."""
    spec, version = command.spec, state.index
    before = state.rankings.get(spec.name)
    expect_version(before, command.expected_version, f"ranking {spec.name}")
    if before is not None and not before.expired and before.spec == spec:
        spec, version = before.spec, before.version
    stored = Ranking(spec=spec, version=version, written_at=command.now, written_by=command.by)
    return _with_ranking(state, stored)


def expire(state: ClusterState, command: c.ExpireRanking) -> ClusterState:
    """Marks a ranking as expired, by the time in the command and never by a clock."""
    before = existing(state.rankings, command.name, "ranking")
    if before.expires_at > command.now:
        raise Rejection("Conflict", f"ranking {command.name} was renewed")
    return _with_ranking(state, replace(before, expired=True))


def remove(state: ClusterState, command: c.RemoveRanking) -> ClusterState:
    """Removes a ranking."""
    before = existing(state.rankings, command.name, "ranking")
    if command.expected_version:
        expect_version(before, command.expected_version, f"ranking {command.name}")
    return replace(state, rankings=maps.without(state.rankings, command.name))


def _with_ranking(state: ClusterState, ranking: Ranking) -> ClusterState:
    return replace(state, rankings=maps.put(state.rankings, ranking.spec.name, ranking))
