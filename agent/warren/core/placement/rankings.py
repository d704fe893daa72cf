"""Decides when rankings expire, and derives their views, warnings and events.

Expiry is a command, so the scheduler reads no clock, and a new leader places tasks as the previous
one would have.
"""

from collections.abc import Iterator
from datetime import datetime

from warren.core.base import names
from warren.core.base.decisions import Decision, earliest
from warren.core.placement import eligibility, ranking_filters
from warren.model.errors import NotFound
from warren.model.events import Event, EventKind
from warren.model.rankings import Ranking, RankingSpec, RankingView
from warren.model.services import ServiceSpec
from warren.model.units import format_duration
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.commands import ExpireRanking

_NAMES_SHOWN = 5


def decide(state: ClusterState, now: datetime) -> Decision:
    """Expires the rankings whose validity period has ended."""
    valid = {name: each.expires_at for name, each in state.rankings.items() if not each.expired}
    due = sorted(name for name, moment in valid.items() if moment <= now)
    return Decision(
        commands=tuple(ExpireRanking(name=name, now=now) for name in due),
        wake_at=earliest(moment for moment in valid.values() if moment > now),
    )


def changed_names(before: ClusterState, after: ClusterState) -> set[str]:
    """Returns the rankings that may place tasks differently now, which excludes renewed ones."""
    return {
        name
        for name, old, new in maps.changes(before.rankings, after.rankings)
        if old is None or new is None or (old.version, old.expired) != (new.version, new.expired)
    }


def view(state: ClusterState, name: str) -> RankingView:
    """Returns the view of a ranking, or raises NotFound."""
    found = state.rankings.get(name)
    if found is None:
        raise NotFound(f"ranking {name} not found")
    return RankingView(
        spec=found.spec,
        version=found.version,
        written_at=found.written_at,
        written_by=found.written_by,
        expires_at=found.expires_at,
        expired=found.expired,
        services=tuple(sorted(state.ranked().get(name, ()))),
        warnings=tuple(_warnings(state, found)),
    )


def service_warnings(state: ClusterState, spec: ServiceSpec) -> tuple[str, ...]:
    """Returns a warning if the service follows a ranking that is missing or has expired."""
    name = spec.placement.ranking
    why = ranking_filters.problem(state, name) if name else ""
    if not why:
        return ()
    effect = "wait for it" if spec.placement.ranking_required else "are placed without it"
    return (f"ranking {name} {why}, so new tasks {effect}",)


def named_warnings(state: ClusterState, spec: ServiceSpec) -> tuple[str, ...]:
    """Returns `service_warnings` with the service's name in front, for the response to a write."""
    return tuple(f"{spec.name}: {each}" for each in service_warnings(state, spec))


def events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    """Yields an event when a ranking starts or stops being valid, but not for each write."""
    for name in sorted(maps.changed_keys(before.rankings, after.rankings)):
        old, new = before.rankings.get(name), after.rankings.get(name)
        if new is None:
            kind, what = EventKind.RANKING_REMOVED, "was removed"
        elif old is not None and old.expired == new.expired:
            continue
        elif new.expired:
            valid = format_duration(new.spec.valid)
            kind, what = EventKind.RANKING_EXPIRED, f"has expired: it was not written for {valid}"
        else:
            kind, what = EventKind.RANKING_VALID, "is valid again" if old else "was created"
        yield Event(index=after.index, at=now, kind=kind, message=f"ranking {name} {what}")


def is_same_reason(one: str, other: str) -> bool:
    """Returns whether both messages of a pending task blame a ranking's exclusions.

    Their details come from the ranking's writer, and may change every second.
    """
    return ranking_filters.EXCLUDED_BY in one and ranking_filters.EXCLUDED_BY in other


def _warnings(state: ClusterState, ranking: Ranking) -> Iterator[str]:
    spec = ranking.spec
    listed = {*spec.scores, *spec.exclude}
    if unknown := sorted(name for name in listed if state.node_named(name) is None):
        if len(unknown) > _NAMES_SHOWN:
            unknown[_NAMES_SHOWN:] = [f"{len(unknown) - _NAMES_SHOWN} more"]
        yield f"ranking {spec.name} lists unknown nodes: {names.format_list(unknown)}"
    if not ranking.expired and _excludes_all(state, spec):
        yield f"ranking {spec.name} excludes every worker, so new tasks that follow it wait"


def _excludes_all(state: ClusterState, spec: RankingSpec) -> bool:
    workers = (node for node in state.nodes.values() if not eligibility.is_leaving(node))
    return bool(spec.exclude) and all(node.spec.name in spec.exclude for node in workers)
