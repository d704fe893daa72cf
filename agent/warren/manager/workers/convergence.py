"""Tracks on the leader whether the nodes' traffic rules match the log, as `converged` requires.

A task is ready in the log before the last node has applied it to its rules. A client that deploys a
service and immediately connects to it, through any node, must not be refused by the slowest one.
"""

import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime

from warren.core.cluster import nodes
from warren.core.traffic import network_policy
from warren.manager.workers.liveness import NodeLiveness
from warren.model.nodes import Node
from warren.model.services import Service
from warren.state.cluster import ClusterState
from warren.store.watch import Watch


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeProgress:
    """The log indexes that the ready nodes had applied at one moment. A list of services takes it
    once, instead of visiting all nodes for each service.
    """

    applied: Sequence[tuple[Node, int]]
    """Each node with its index, sorted by name."""
    lowest: int


class ConvergenceTracker:
    """Finds the nodes that lag behind a service. A stuck node counts only until the drain
    timeout.
    """

    def __init__(
        self, liveness: NodeLiveness, monotonic: Callable[[], float] = time.monotonic
    ) -> None:
        self._liveness = liveness
        self._monotonic = monotonic
        self._ready: tuple[object, list[Node]] = (None, [])
        """The nodes of a state, and those of them that are ready, sorted by name."""
        self._late_for: dict[tuple[str, datetime], int] = {}
        """The index that nodes lacked when each wait in `NodeLiveness.late_since` began."""

    def progress_watch(self) -> tuple[Watch[str], int]:
        """Returns the argument for `wait_any_newer` that waits until a node makes progress."""
        return self._liveness.progress, self._liveness.progress.count

    def unguarded(self, state: ClusterState, service: Service) -> tuple[Node, ...]:
        """Returns the nodes that should restrict the service's callers but cannot, sorted by
        name.
        """
        if not service.spec.allow_from and not network_policy.is_closed(state):
            return ()
        unguarded = self._liveness.unguarded()
        if not unguarded:
            return ()
        everywhere = any(port.published for port in service.spec.ports)
        own = {task.node_id for task in state.tasks_of(service.spec.name)}
        found = [
            state.nodes[node_id]
            for node_id in unguarded
            if (everywhere or node_id in own) and node_id in state.nodes
        ]
        return tuple(sorted(found, key=lambda node: node.spec.name))

    def progress(self, state: ClusterState) -> NodeProgress:
        """Returns what the ready nodes have applied so far."""
        if self._ready[0] is not state.nodes:
            ready = nodes.lagging_nodes(state, sys.maxsize, {})
            self._ready = state.nodes, sorted(ready, key=lambda node: node.spec.name)
        indexes = self._liveness.applied_indexes()
        applied = [(node, indexes.get(node.id, 0)) for node in self._ready[1]]
        lowest = min([index for _, index in applied], default=sys.maxsize)
        return NodeProgress(applied=applied, lowest=lowest)

    def lagging_nodes(
        self, state: ClusterState, service: Service, progress: NodeProgress | None = None
    ) -> tuple[Node, ...]:
        """Returns the live nodes whose rules do not yet match the service's tasks, sorted by
        name.
        """
        if not service.spec.receives:
            return ()
        progress = progress or self.progress(state)
        index = max([task.version for task in state.tasks_of(service.spec.name)], default=0)
        key = (service.spec.name, service.created_at)
        # An earlier wait may have ended while nobody asked. Its time must not count for this one.
        if min(index, self._late_for.get(key, index)) <= progress.lowest:
            self._liveness.late_since.pop(key, None)
            self._late_for.pop(key, None)
        if index <= progress.lowest:
            return ()
        self._late_for.setdefault(key, index)
        since = self._liveness.late_since.setdefault(key, self._monotonic())
        assert state.cluster is not None, "a service exists only in a cluster"
        if self._monotonic() - since >= state.cluster.spec.drain_timeout.total_seconds():
            return ()
        return tuple([node for node, applied in progress.applied if applied < index])
