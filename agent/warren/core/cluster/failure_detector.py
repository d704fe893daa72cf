"""Determines the status of nodes from their heartbeats, during one term of a leader.

Any heartbeat makes a node READY. A READY node without one for `node_down_after` is overdue, and
becomes DOWN unless `outages.py` says to wait. Meanwhile it stays READY and keeps its tasks. It is
marked as silent, so that it gets no new tasks, and no traffic that other nodes can serve.

The detector has no clock. `clock` arguments are seconds on the leader's monotonic clock, and `now`
is only written to statuses. A check visits only the nodes that have changed, except when a timeout
may have expired.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from math import inf

from warren.core.base import names
from warren.core.cluster import outages
from warren.model import units
from warren.model.clusters import ClusterSpec
from warren.model.nodes import Node, NodeRole, NodeState, NodeStatus
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.versions import COMMANDS_VERSION, FIELDS_SINCE

LAG_MIN = 0.1
"""The event loop lag in seconds from which it counts toward the leader being late."""
_LATE_SHARE = 0.2
"""The share of `node_down_after` that a late leader has lost to lag."""
_RECHECK_INTERVAL = 1.0
_ROUNDING = 0.6e-6
"""A bound on the error of rounding the time of the next check to whole microseconds."""
_NEW_LEADER = "nodes are still reconnecting to the new leader"
_LATE_LEADER = "the leader is overloaded or was stalled"
_OUTAGE = "many nodes fell silent at once"


@dataclass(frozen=True, slots=True, kw_only=True)
class Findings:
    """The result of a check."""

    statuses: Mapping[str, NodeStatus] = field(default_factory=dict)
    """The statuses that differ from the stored ones, by node ID."""
    down: tuple[str, ...] = ()
    """The IDs of the nodes that are or become DOWN, and still have live tasks."""
    wake_at: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Silence:
    """The overdue nodes that the leader has not marked as down, and the reason."""

    count: int = 0
    reason: str = ""
    replacing: bool = False
    """True once the wait is over, and the nodes are marked as down in batches."""

    @property
    def summary(self) -> str:
        """A line for users, which is empty if no node is silent."""
        if not self.count:
            return ""
        action = "replacing their tasks gradually" if self.replacing else "keeping their tasks"
        nodes = names.count(self.count, "node")
        return f"no heartbeat from {nodes}; {action}, because {self.reason}"


@dataclass(slots=True, kw_only=True)
class _Reconnection:
    reason: str
    started_at: float
    arrived_at: float
    missing: set[str]


class FailureDetector:
    """Remembers heartbeats, and the reasons to distrust their absence."""

    def __init__(
        self, clock: float = 0.0, ready: Iterable[str] = (), predecessor: str = ""
    ) -> None:
        """Starts a term at `clock`, in which the `ready` nodes have yet to reconnect.

        `predecessor` is the node ID of the previous leader, if it is known and was another manager.
        """
        self.silence = Silence()
        self._predecessor = predecessor
        self._heard_at = dict.fromkeys(ready, clock)
        self._assumed = set(self._heard_at)
        """The nodes whose time in `_heard_at` is not that of a real heartbeat."""
        self._reconnection: _Reconnection | None = _Reconnection(
            reason=_NEW_LEADER, started_at=clock, arrived_at=clock, missing=set(self._heard_at)
        )
        self._outage: outages.Outage | None = None
        self._returned_at: dict[str, float] = {}
        """The time at which each node last started, or ended a suspiciously long silence."""
        self._lags: deque[tuple[float, float]] = deque()
        self._spec = ClusterSpec()
        self._down_after = self._spec.node_down_after.total_seconds()
        self._suspect_after = inf
        self._nodes: Mapping[str, Node] = {}
        self._ready: set[str] = set()
        self._marked: set[str] = set()
        self._down_since: dict[str, datetime] = {}
        self._changed: set[str] = set()
        """The nodes that the next check must visit."""
        self._due_at = -inf
        """No timeout expires before this time. Heartbeats can only postpone timeouts."""

    def record_heartbeat(self, node_id: str, clock: float) -> bool:
        """Records a heartbeat, and returns whether it ends a silence that is in the state."""
        waiting = self._reconnection
        if waiting is not None and node_id in waiting.missing:
            waiting.missing.remove(node_id)
            waiting.arrived_at = clock
        elif node_id not in self._ready or clock - self._heard_at[node_id] >= self._suspect_after:
            self._returned_at[node_id] = clock
        self._heard_at[node_id] = clock
        self._assumed.discard(node_id)
        is_marked = node_id in self._marked
        if is_marked or node_id not in self._ready:
            self._changed.add(node_id)
        # The heartbeat of a restarted agent brings its timeout forward.
        self._due_at = min(self._due_at, clock + self._down_after)
        return is_marked

    def excuse(self, node_id: str, until: float) -> None:
        """Counts a node as alive until the given time, or until its next heartbeat."""
        self._heard_at[node_id] = until

    def record_lag(self, lag: float, clock: float) -> None:
        """Records a delay of the leader's event loop, and starts a reconnection if it is late.

        Heartbeats queue up at a late leader, and workers that get no response end their sessions.
        """
        if lag < LAG_MIN:
            return
        self._lags.append((clock, lag))
        while self._lags[0][0] < clock - self._down_after:
            self._lags.popleft()
        if sum(each for _, each in self._lags) < self._down_after * _LATE_SHARE:
            return
        before = self._reconnection
        self._reconnection = _Reconnection(
            reason=_LATE_LEADER,
            started_at=before.started_at if before is not None and before.missing else clock,
            arrived_at=clock,
            missing=self._ready | self._assumed,
        )

    def last_heard(self, except_from: str) -> float:
        """Returns the time of the latest heartbeat from any node but the given one."""
        return max((at for each, at in self._heard_at.items() if each != except_from), default=-inf)

    def unreported(self, reported: AbstractSet[str]) -> frozenset[str]:
        """Returns the ready nodes of the last check whose task statuses may be out of date."""
        return frozenset((self._ready - reported) | self._marked)

    def check(
        self,
        state: ClusterState,
        now: datetime,
        clock: float,
        commands_version: int = COMMANDS_VERSION,
    ) -> Findings:
        """Returns what has to change. It repeats a finding until the state reflects it."""
        if state.cluster is None:
            return Findings()
        self._follow(state, state.cluster.spec, clock)
        statuses = self._recoveries(now, clock)
        if self._due_at - clock <= _ROUNDING:
            can_mark = commands_version >= FIELDS_SINCE[NodeStatus, "silent_since"]
            statuses |= self._failures(now, clock, can_mark=can_mark)
        visited = self._changed.union(statuses)
        down = tuple(sorted(each for each in visited if _loses_tasks(state, each, statuses)))
        self._changed = {*statuses, *down}
        wake_at = None if self._due_at == inf else now + timedelta(seconds=self._due_at - clock)
        if any(each.state is NodeState.DOWN or each.silent_since for each in statuses.values()):
            self._due_at = clock
        return Findings(statuses=statuses, down=down, wake_at=wake_at)

    def _follow(self, state: ClusterState, spec: ClusterSpec, clock: float) -> None:
        """Updates what the detector knows about the state."""
        if spec is not self._spec or len(state.nodes) != len(self._nodes):
            self._suspect_after = outages.suspect_after(spec, len(state.nodes))
        if spec is not self._spec:
            self._spec, self._down_after = spec, spec.node_down_after.total_seconds()
            self._due_at = clock
        for node_id, _, node in maps.changes(self._nodes, state.nodes):
            self._follow_node(node_id, node, clock)
        self._nodes = state.nodes

    def _follow_node(self, node_id: str, node: Node | None, clock: float) -> None:
        self._changed.add(node_id)
        self._ready.discard(node_id)
        self._marked.discard(node_id)
        self._down_since.pop(node_id, None)
        if node is not None and node.status.state is NodeState.READY:
            self._ready.add(node_id)
            if node.status.silent_since is not None:
                self._marked.add(node_id)
            if node_id not in self._heard_at:  # The previous leader made it ready.
                self._heard_at[node_id] = clock
                self._assumed.add(node_id)
            if not self.silence.count:  # Otherwise, the next check is soon enough.
                self._due_at = min(self._due_at, self._heard_at[node_id] + self._down_after)
            return
        if node is not None and node.status.state is NodeState.DOWN:
            self._down_since[node_id] = node.status.since
        if node is None or node_id in self._assumed:
            self._heard_at.pop(node_id, None)
            self._assumed.discard(node_id)
        if self._reconnection is not None:
            self._reconnection.missing.discard(node_id)

    def _recoveries(self, now: datetime, clock: float) -> dict[str, NodeStatus]:
        """Returns the statuses of the nodes that have sent their first or a renewed heartbeat."""
        statuses = {}
        for node_id in self._changed - self._assumed:
            node, heard_at = self._nodes.get(node_id), self._heard_at.get(node_id, -inf)
            if node is None:
                continue
            if node_id in self._marked and clock - heard_at < self._suspect_after:
                statuses[node_id] = NodeStatus(state=NodeState.READY, since=node.status.since)
            elif node_id not in self._ready and not self._is_overdue(clock - heard_at):
                statuses[node_id] = NodeStatus(state=NodeState.READY, since=now)
                self._due_at = min(self._due_at, heard_at + self._down_after)
        return statuses

    def _failures(self, now: datetime, clock: float, *, can_mark: bool) -> dict[str, NodeStatus]:
        """Visits all nodes, and returns the statuses of those that become DOWN or silent."""
        oldest, heard_at = clock - self._suspect_after, self._heard_at
        suspects = {
            each: clock - heard_at[each] for each in self._ready if heard_at[each] <= oldest
        }
        overdue = {each: silence for each, silence in suspects.items() if self._is_overdue(silence)}
        kept, marked = self._wait_for(suspects, overdue, now, clock)
        self._schedule(clock, overdue)
        statuses = {
            node_id: _down_status(silence, now)
            for node_id, silence in overdue.items()
            if node_id not in kept
        }
        # The other nodes of a failed rack are not overdue yet, but must not get the replacements.
        doubtful = suspects.keys() - overdue.keys() - kept if statuses else set()
        why = f"keeping its tasks, because {self.silence.reason}"
        for node_id in (marked | doubtful) - self._marked if can_mark else ():
            statuses[node_id] = replace(
                self._nodes[node_id].status,
                silent_since=now - timedelta(seconds=suspects[node_id]),
                message="no heartbeat" if node_id in doubtful else f"no heartbeat; {why}",
            )
        return statuses

    def _wait_for(
        self,
        suspects: Mapping[str, float],
        overdue: Mapping[str, float],
        now: datetime,
        clock: float,
    ) -> tuple[set[str], set[str]]:
        """Returns the nodes that must not become DOWN, and those of them to mark as silent."""
        waiting = self._reconnection
        if waiting is not None and self._reconnection_end(waiting) - clock <= _ROUNDING:
            waiting = self._reconnection = None
        excused = {
            node_id
            for node_id, silence in (suspects.items() if waiting is not None else ())
            if silence < outages.RECONNECTION_MAX
        }
        is_due = not excused.issuperset(overdue)
        are_many = is_due and self._are_many(suspects, now, clock)
        self._outage = outages.advance(self._outage, clock, suspects, are_many=are_many)
        members = self._outage_members(suspects, clock, excused)
        kept = members | excused.intersection(overdue)
        if members and self._outage is not None:
            replacing = self._outage.batch_at >= self._outage.changed_at
            self.silence = Silence(count=len(kept), reason=_OUTAGE, replacing=replacing)
        else:
            self.silence = Silence(count=len(kept), reason=waiting.reason if waiting else "")
        # Marking every node that is about to reconnect would only add to the leader's load.
        are_few = len(kept) <= outages.FEW
        return kept, members | {
            each
            for each in kept
            if are_few or suspects[each] >= outages.WAIT or self._is_manager(each)
        }

    def _reconnection_end(self, waiting: _Reconnection) -> float:
        # In a slow reconnection, a node that has arrived may have timed out and be waiting again.
        was_quick = waiting.arrived_at - waiting.started_at < self._down_after
        if was_quick and not waiting.missing:
            return -inf
        if waiting.reason == _NEW_LEADER and was_quick and waiting.missing == {self._predecessor}:
            return -inf  # The failure of that host explains the election.
        return outages.reconnection_end(
            self._spec, len(self._nodes), waiting.started_at, waiting.arrived_at
        )

    def _are_many(self, suspects: Mapping[str, float], now: datetime, clock: float) -> bool:
        """Returns whether the suspects are part of an outage.

        Nodes that have just returned count too, so that the last ones of a short outage are safe.
        So do nodes that have just gone down, so that an outage cannot spread unnoticed.
        """
        since = clock - self._down_after
        self._returned_at = {each: at for each, at in self._returned_at.items() if at > since}
        recently = timedelta(seconds=outages.WAIT)
        down = sum(abs(now - each) < recently for each in self._down_since.values())
        count = len(self._returned_at.keys() | suspects.keys()) + (down if len(suspects) > 1 else 0)
        return count > outages.tolerated(len(self._ready) + down)

    def _outage_members(
        self, suspects: Mapping[str, float], clock: float, excused: AbstractSet[str]
    ) -> set[str]:
        """Selects the next batch if it is due, and returns the outage's other silent nodes."""
        outage = self._outage
        if outage is None:
            return set()
        silent = outage.members.intersection(suspects)
        if outages.next_batch_at(outage, len(silent), len(self._ready)) - clock <= _ROUNDING:
            silences = {each: suspects[each] for each in silent - excused}
            outage = self._outage = outages.with_next_batch(
                outage, clock, silences, len(self._nodes)
            )
        return {
            each for each in silent if each not in outage.batch or suspects[each] < outages.WAIT
        }

    def _schedule(self, clock: float, overdue: Mapping[str, float]) -> None:
        """Sets the time of the next visit to all nodes."""
        others = self._heard_at.keys() - overdue.keys()
        oldest = clock - self._down_after + _ROUNDING
        times = (at for at in map(self._heard_at.__getitem__, others) if at > oldest)
        self._due_at = min(times, default=inf) + self._down_after
        if self.silence.count > outages.FEW:  # One check for each of their timeouts is too many.
            self._due_at = clock + _RECHECK_INTERVAL
        elif self.silence.count:
            self._due_at = min(self._due_at, clock + _RECHECK_INTERVAL)

    def _is_overdue(self, silence: float) -> bool:
        return silence >= self._down_after - _ROUNDING

    def _is_manager(self, node_id: str) -> bool:
        node = self._nodes.get(node_id)
        return node is not None and NodeRole.MANAGER in node.spec.roles


def check_once(state: ClusterState, now: datetime, contacts: Mapping[str, datetime]) -> Findings:
    """Returns the findings of a leader that knows only the last heartbeat times, by node ID."""
    detector = FailureDetector()
    for node in state.nodes.values():
        assumed = node.status.since if node.status.state is NodeState.READY else None
        contact = contacts.get(node.id, node.status.silent_since or assumed)
        if contact is not None:
            detector.record_heartbeat(node.id, (contact - now).total_seconds())
    return detector.check(state, now, 0.0)


def _loses_tasks(state: ClusterState, node_id: str, statuses: Mapping[str, NodeStatus]) -> bool:
    node = state.nodes.get(node_id)
    if node is None or statuses.get(node_id, node.status).state is not NodeState.DOWN:
        return False
    return any(not task.status.state.terminal for task in state.tasks_on(node_id))


def _down_status(silence: float, now: datetime) -> NodeStatus:
    rounded = round(silence, 6) if silence < 1 else int(silence + 2 * _ROUNDING)
    message = f"no heartbeat for {units.format_duration(timedelta(seconds=rounded))}"
    return NodeStatus(state=NodeState.DOWN, since=now, message=message)
