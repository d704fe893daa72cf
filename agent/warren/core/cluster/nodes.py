"""Tracks node liveness: a node is READY while its heartbeats arrive, and DOWN when they stop.

`failure_detector.py` determines the statuses, and this module turns them into commands. A node is
UNKNOWN until its first heartbeat. A worker that announces a restart counts as alive for another
`RESTART_GRACE_PERIOD`: its tasks and traffic rules keep working, so replacing them would only do
harm. A live task on a DOWN node becomes LOST permanently. When the node returns, its worker sees
that the task has ended and removes the container.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from datetime import datetime, timedelta

from warren.core.base.decisions import Decision
from warren.core.cluster.failure_detector import Findings, check_once
from warren.model.nodes import Node, NodeState
from warren.model.tasks import TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import Command, SetNodeStatus, SetTaskStatus

Contacts = Findings | Mapping[str, datetime]
"""The findings of the leader's failure detector, or only the last heartbeat times by node ID."""
RESTART_GRACE_PERIOD = timedelta(seconds=30)
"""The grace period for a worker restart. An agent restarts within seconds even on a very busy host,
and a longer period would delay detecting a host that fails at that moment.
"""


def initial_heartbeats(state: ClusterState, now: datetime) -> dict[str, datetime]:
    """Returns a new leader's initial heartbeat times, which give READY nodes the full timeout.

    Other nodes are omitted, because only a real heartbeat may make them READY.
    """
    return {n.id: now for n in state.nodes.values() if n.status.state is NodeState.READY}


def lagging_nodes(state: ClusterState, index: int, applied: Mapping[str, int]) -> Iterator[Node]:
    """Yields the ready nodes that may not have applied the log up to `index` to their traffic
    rules.

    `applied` is the log index that each node has applied, by node ID.
    """
    ready = (node for node in state.nodes.values() if node.status.state is NodeState.READY)
    return (node for node in ready if applied.get(node.id, 0) < index)


def decide(state: ClusterState, now: datetime, contacts: Contacts) -> Decision:
    """Updates node statuses, and marks the tasks on down nodes as lost."""
    found = contacts if isinstance(contacts, Findings) else check_once(state, now, contacts)
    changed = sorted(found.statuses, key=lambda node_id: state.nodes[node_id].spec.name)
    commands = [SetNodeStatus(node_id=each, status=found.statuses[each]) for each in changed]
    down = {
        node.id: replace(node, status=found.statuses.get(node.id, node.status))
        for node in map(state.nodes.__getitem__, found.down)
    }
    losses = _mark_tasks_lost(state, down, now)
    return Decision(commands=(*commands, *losses), wake_at=found.wake_at)


def _mark_tasks_lost(state: ClusterState, down: Mapping[str, Node], now: datetime) -> list[Command]:
    """Marks every live task on a DOWN node as LOST, including one that was just assigned to it."""
    losses: list[Command] = []
    tasks = (task for node_id in down for task in state.tasks_on(node_id))
    for task in sorted(tasks, key=lambda task: task.id):
        node = down[task.node_id]
        if task.status.state.terminal:
            continue
        why = f" ({node.status.message})" if node.status.message else ""
        status = replace(
            task.status,
            state=TaskState.LOST,
            since=now,
            message=f"node {node.spec.name} went down{why}",
            address="",
        )
        losses.append(SetTaskStatus(task_id=task.id, status=status))
    return losses
