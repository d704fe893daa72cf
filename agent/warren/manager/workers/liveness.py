"""Tracks what the leader learns from worker sessions. It is kept in memory and never replicated.

For each worker, this is the time of its last heartbeat, whether it has reported its tasks, and the
log index that it has applied. A new leader starts without any of this and learns it again.

Times come from a monotonic clock, so a jump of the leader's wall clock neither marks a node as down
nor spares one that is. Only time in which the leader was running counts. Otherwise a leader that
had stalled, because its host was paused or overloaded, would find all nodes unreachable and replace
every task.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from datetime import datetime, timedelta
from types import MappingProxyType

from warren.store.watch import Watch

logger = logging.getLogger(__name__)

_TICK = 0.5
"""The seconds between the leader's own ticks. A gap of twice this length counts as a stall."""


class NodeLiveness:
    """Holds the liveness and progress of nodes. The dispatcher writes it; the reconciler reads
    it.
    """

    def __init__(self, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._monotonic = monotonic
        self._heartbeat_at: dict[str, float] = {}
        self._awake_at: float | None = None
        """The last time that this process is known to have run, or None if it is not the leader."""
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

    def reset(self, node_ids: Iterable[str]) -> None:
        """Starts a new term, and assumes that the given nodes have just sent a heartbeat."""
        self._heartbeat_at = dict.fromkeys(node_ids, self._monotonic())
        self._reported.clear()
        self._applied.clear()
        self.late_since.clear()
        self._unguarded.clear()

    async def run(self) -> None:
        """Detects stalls of this process while it is the leader. Runs until canceled."""
        self._awake_at = self._monotonic()
        try:
            while True:
                await asyncio.sleep(_TICK)
                self._compensate_stall()
        finally:
            self._awake_at = None

    def record_heartbeat(self, node_id: str, *, notify: bool) -> None:
        """Records a message from a worker. `notify` means that it may make the node ready."""
        self._compensate_stall()
        self._heartbeat_at[node_id] = self._monotonic()
        if notify:
            self.updates.set(node_id)

    def grant_grace_period(self, node_id: str, length: timedelta) -> None:
        """Gives a worker that has stopped cleanly `length` more time before it counts as down."""
        self._heartbeat_at[node_id] = self._monotonic() + length.total_seconds()

    def heartbeat_times(self, now: datetime) -> Mapping[str, datetime]:
        """Returns the last heartbeat time by node ID, computed relative to `now`.

        The intervals are unaffected by changes of the wall clock. A node with a grace period has a
        time in the future.
        """
        self._compensate_stall()
        passed = self._monotonic()
        return {
            node_id: now - timedelta(seconds=passed - heartbeat_at)
            for node_id, heartbeat_at in self._heartbeat_at.items()
        }

    def report(self, node_id: str) -> None:
        """Records that the state includes the worker's report on all of its tasks."""
        if node_id not in self._reported:
            self._reported.add(node_id)
            self.updates.set(node_id)

    def reported(self) -> frozenset[str]:
        """Returns the nodes that have reported their tasks to this leader."""
        return frozenset(self._reported)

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

    def _compensate_stall(self) -> None:
        """Excludes a stall of this process from the time since each node's last heartbeat."""
        if self._awake_at is None:
            return
        now = self._monotonic()
        lost = now - self._awake_at - _TICK
        self._awake_at = now
        if lost > _TICK:
            logger.warning("this manager stalled for %.1f s", lost)
            self._heartbeat_at = {node_id: at + lost for node_id, at in self._heartbeat_at.items()}
