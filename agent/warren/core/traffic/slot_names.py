"""Determines which task holds each slot of a stateful service, for its DNS names.

The leader lists the holders in the service's `ServiceTraffic`, and each worker overlays the
addresses of its own tasks. `dns.py` turns them into records.
"""

from collections.abc import Iterable
from dataclasses import replace

from warren.model import placeholders
from warren.model.assignments import SlotHolder
from warren.model.nodes import NodeState
from warren.model.tasks import Task
from warren.state.cluster import ClusterState


def holders(state: ClusterState, tasks: Iterable[Task]) -> tuple[SlotHolder, ...]:
    """Returns the live, stateful tasks on nodes that are not down, in the order of `tasks`."""
    return tuple(
        SlotHolder(
            slot=task.slot,
            task_id=task.id,
            address=task.status.address,
            host_name=placeholders.host_name(task, node.spec.name),
        )
        for task in tasks
        if task.template.stateful and not task.status.state.terminal
        if (node := state.nodes.get(task.node_id)) and node.status.state is not NodeState.DOWN
    )


def with_local_addresses(
    known: tuple[SlotHolder, ...], own: Iterable[Task]
) -> tuple[SlotHolder, ...]:
    """Returns the holders with the current addresses of this node's tasks."""
    if not known:
        return ()
    addresses = {t.id: "" if t.status.state.terminal else t.status.address for t in own}
    return tuple(replace(each, address=addresses.get(each.task_id, each.address)) for each in known)
