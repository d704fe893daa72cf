"""Tracks what the leader learns from worker sessions. It is kept in memory and never replicated.

For each worker, this is the time of its last heartbeat, whether it has reported its tasks, and the
log index that it has applied. A new leader starts without any of this and learns it again.

Times come from a monotonic clock, so a jump of the leader's wall clock neither marks a node as down
nor spares one that is. Only time in which the leader was running counts. Otherwise a leader that
had stalled, because its host was paused or overloaded, would find all nodes unreachable and replace
every task.
"""

import logging
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from types import MappingProxyType

from warren.core.cluster.failure_detector import FailureDetector, Findings, Silence
from warren.manager.loop_monitor import IDLE_INTERVAL
from warren.state.cluster import ClusterState
from warren.store.watch import Watch

logger = logging.getLogger(__name__)


class NodeLiveness:
    """Holds the liveness and progress of nodes. The dispatcher writes it; the reconciler reads
    it.
    """

    def __init__(self, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._monotonic = monotonic
        self._detector = FailureDetector()
        self._stalled = 0.0
        """The total seconds for which this process did not run."""
        self._awake_at: float | None = None
        """The last time that this process is known to have run, or None if nothing samples it."""
        self._reported: set[str] = set()
        self._applied: dict[str, int] = {}
        self._unguarded: set[str] = set()
        self.updates: Watch[str] = Watch("")
        """The watch that is set to a node's ID when its report may change the next decision."""
        self.progress: Watch[str] = Watch("")
        """The watch that is set to a node's ID when its applied index advances."""
        self.late_since: dict[tuple[str, datetime], float] = {}
        """The time since which nodes have lagged behind a service, by its name and creation
        time.
        """
        self.awaited: frozenset[int] = frozenset()
        """The indexes that the reconciler is waiting for all nodes to apply. It sets this field."""

    def reset(self, node_ids: Iterable[str], predecessor: str = "") -> None:
        """Starts a new term, and assumes that the given nodes have just sent a heartbeat."""
        self._detector = FailureDetector(self._clock(), node_ids, predecessor)
        self._reported.clear()
        self._applied.clear()
        self.late_since.clear()
        self._unguarded.clear()

    def record_lag(self, lag: float) -> None:
        """Records a sample of the event loop's lag. One is due at least every `IDLE_INTERVAL`."""
        if self._awake_at is None:
            self._awake_at = self._monotonic()
        self._detector.record_lag(lag, self._clock())

    def record_heartbeat(self, node_id: str, *, notify: bool) -> None:
        """Records a message from a worker. `notify` means that it may make the node ready."""
        if self._detector.record_heartbeat(node_id, self._clock()) or notify:
            self.updates.set(node_id)

    def grant_grace_period(self, node_id: str, length: timedelta) -> None:
        """Gives a worker that has stopped cleanly `length` more time before it counts as down."""
        self._detector.excuse(node_id, self._clock() + length.total_seconds())

    def check(self, state: ClusterState, now: datetime, commands_version: int) -> Findings:
        """Returns the node statuses that have to change, and logs when a wait begins or ends."""
        before = self.silence
        found = self._detector.check(state, now, self._clock(), commands_version)
        after = self.silence
        if after.count and (not before.count or replace(before, count=after.count) != after):
            logger.warning("%s", after.summary)
        elif before.count and not after.count:
            logger.info("no longer waiting for silent nodes: each is back or down")
        return found

    @property
    def silence(self) -> Silence:
        """The nodes that the last check did not mark as down, although they are overdue."""
        return self._detector.silence

    def seconds_without_others(self, node_id: str) -> float:
        """Returns the time since any node but the given one has sent a heartbeat."""
        return self._clock() - self._detector.last_heard(except_from=node_id)

    def unreported(self) -> frozenset[str]:
        """Returns the ready nodes of the last check that are silent or have not reported yet."""
        return self._detector.unreported(self._reported)

    def report(self, node_id: str) -> None:
        """Records that the state includes the worker's report on all of its tasks."""
        if node_id not in self._reported:
            self._reported.add(node_id)
            self.updates.set(node_id)

    def set_enforces_access(self, node_id: str, *, guards: bool) -> None:
        """Records whether a worker enforces which callers may reach its tasks."""
        (self._unguarded.discard if guards else self._unguarded.add)(node_id)

    def unguarded(self) -> frozenset[str]:
        """Returns the nodes whose workers are too old to restrict the callers of their tasks."""
        return frozenset(self._unguarded)

    def set_applied_index(self, node_id: str, index: int) -> None:
        """Records that the worker's traffic rules reflect `index`. A lower index is ignored."""
        before = self._applied.get(node_id, 0)
        if before < index:
            self._applied[node_id] = index
            self.progress.set(node_id)
            if any(before < awaited <= index for awaited in self.awaited):
                self.updates.set(node_id)

    def set_applied_indexes(self, node_ids: Collection[str], index: int) -> None:
        """Works like `set_applied_index` for many nodes, but wakes the waiters only once."""
        applied = self._applied
        behind = [node_id for node_id in node_ids if applied.get(node_id, 0) < index]
        if behind:
            self.set_applied_index(min(behind, key=lambda node_id: applied.get(node_id, 0)), index)
            applied.update(dict.fromkeys(behind, index))

    def applied_indexes(self) -> Mapping[str, int]:
        """Returns a live view of the applied index by node ID."""
        return MappingProxyType(self._applied)

    def _clock(self) -> float:
        """Returns the monotonic time without the stalls of this process.

        A stall is detected here, because any callback may be the first to run after it.
        """
        now = self._monotonic()
        if self._awake_at is not None:
            lost, self._awake_at = now - self._awake_at - IDLE_INTERVAL, now
            if lost > IDLE_INTERVAL:
                self._stalled += lost
                self._detector.record_lag(lost, now - self._stalled)
        return now - self._stalled
