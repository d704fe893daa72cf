"""Decides how long the leader waits before it marks silent nodes as down.

Marking a node as down ends its tasks for good, so silence alone is enough only if the node is the
likely cause. In two situations, it is not:

    reconnection   The leader is new, or its event loop was late. It waits while nodes are still
                   reconnecting.
    outage         Many nodes fell silent together, which points to the network. The leader waits,
                   and then marks the nodes that are still silent as down in small batches.

Both waits are bounded. `failure_detector.py` applies these rules. Times are seconds on the leader's
monotonic clock.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from warren.core.cluster import heartbeats
from warren.model.clusters import ClusterSpec

FEW = 2
"""The number of silent nodes that is not an outage in a cluster of any size."""
RACK = 50
"""The number of silent nodes above which there is an outage in a cluster of any size."""
WAIT = 30.0
"""The time for which an outage must be unchanged before its nodes are marked as down."""
MAJORITY_WAIT = 300.0
"""The wait if most nodes are silent. The fault is then likely on the managers' side, and the other
nodes could not run all tasks anyway.
"""
WAIT_MAX = 600.0
"""The age of an outage after which changes no longer extend the wait."""
BATCH_INTERVAL = 5.0
RECONNECTION_MAX = 120.0
"""The silence after which a reconnection no longer protects a node."""
_BATCHES_PER_CLUSTER = 50
_WORKER_BACKOFF_MAX = 2.0


def tolerated(node_count: int) -> int:
    """Returns how many nodes may fall silent together without causing an outage."""
    return max(FEW, min(node_count // 5, RACK))


def suspect_after(spec: ClusterSpec, node_count: int) -> float:
    """Returns the silence from which a node counts toward an outage.

    Nodes that fail together reach `node_down_after` up to one heartbeat interval apart. This time
    is short enough for all of them to count when the first one does.
    """
    interval = heartbeats.interval(spec, node_count)
    silence = max(spec.node_down_after * 0.55, interval * 1.25)
    return min(silence, spec.node_down_after).total_seconds()


def reconnection_end(
    spec: ClusterSpec, node_count: int, started_at: float, arrived_at: float
) -> float:
    """Returns when the leader stops waiting for more nodes, if the last one came at `arrived_at`.

    A worker may spend a whole attempt on a dead manager and then back off. Its attempts get longer
    as they fail, so the wait also grows with the time that the other nodes have needed.
    """
    interval = heartbeats.interval(spec, node_count)
    attempt = heartbeats.silence_timeout(spec.heartbeat_interval, interval, 1).total_seconds()
    return arrived_at + max(attempt, min(arrived_at - started_at, WAIT)) + _WORKER_BACKOFF_MAX


@dataclass(frozen=True, slots=True, kw_only=True)
class Outage:
    """A period in which many nodes were silent. It lasts until all of them are back or down."""

    started_at: float
    changed_at: float
    """The last time that a node joined the outage, or returned for the first time."""
    members: frozenset[str] = frozenset()
    returned: frozenset[str] = frozenset()
    """The members whose return no longer extends the wait, so that a flapping node cannot."""
    batch: frozenset[str] = frozenset()
    """The members that are to be marked as down now."""
    batch_at: float = float("-inf")


def advance(
    outage: Outage | None, now: float, suspects: Collection[str], *, are_many: bool
) -> Outage | None:
    """Returns the outage, given the ready nodes that are silent now, or None if there is none."""
    if outage is None and not are_many:
        return None
    outage = outage or Outage(started_at=now, changed_at=now)
    members = outage.members.union(suspects) if are_many else outage.members
    if members.isdisjoint(suspects):
        return None
    returned = outage.returned | members.difference(suspects)
    has_changed = members != outage.members or returned != outage.returned
    changed_at = now if has_changed else outage.changed_at
    return replace(outage, changed_at=changed_at, members=members, returned=returned)


def next_batch_at(outage: Outage, silent_count: int, ready_count: int) -> float:
    """Returns the earliest time at which more nodes of the outage may be marked as down."""
    wait = MAJORITY_WAIT if 2 * silent_count > ready_count else WAIT
    wait_end = min(outage.changed_at + wait, outage.started_at + WAIT_MAX)
    return max(wait_end, outage.batch_at + BATCH_INTERVAL)


def with_next_batch(
    outage: Outage, now: float, silences: Mapping[str, float], node_count: int
) -> Outage:
    """Selects the members that have been silent the longest. `silences` is by node ID."""
    due = (each for each in outage.members if silences.get(each, 0.0) >= WAIT)
    longest_first = sorted(due, key=lambda node_id: (-silences[node_id], node_id))
    batch = frozenset(longest_first[: batch_size(node_count)])
    # A node that is marked as down stops being silent, which must not count as a return.
    return replace(outage, returned=outage.returned | batch, batch=batch, batch_at=now)


def batch_size(node_count: int) -> int:
    """Returns how many nodes of an outage are marked as down per `BATCH_INTERVAL`."""
    return max(1, node_count // _BATCHES_PER_CLUSTER)
