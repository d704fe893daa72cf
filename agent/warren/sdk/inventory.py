"""Reads the nodes, tasks and usage that a custom scheduler ranks by, into the SDK's own types."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from warren.client import Client
from warren.model.nodes import NodeState
from warren.model.usages import NodeUsage
from warren.model.views import NodeView


@dataclass(frozen=True, slots=True, kw_only=True)
class Task:
    """A task that is assigned to a node and has not ended."""

    id: str
    service: str
    node: str
    state: str = "running"
    """The state as `warren service ps` shows it."""
    cpus_used: float | None = None
    """The number of busy CPUs between the last two measurements, or None if it is unknown."""
    memory_used_bytes: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Node:
    """A node with its tasks."""

    name: str
    labels: Mapping[str, str] = field(default_factory=dict)
    ready: bool = True
    availability: str = "active"
    """One of `active`, `pause` and `drain`."""
    cpus: float = 0.0
    memory_bytes: int = 0
    cpus_reserved: float = 0.0
    memory_reserved_bytes: int = 0
    cpus_used: float | None = None
    """The number of busy CPUs of the whole host, or None if it is unknown."""
    memory_used_bytes: int | None = None
    tasks: tuple[Task, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Cluster:
    """The input of a custom scheduler."""

    nodes: tuple[Node, ...] = ()
    """The nodes, sorted by name."""


def read(client: Client) -> Cluster:
    """Returns the nodes and their tasks, without usage."""
    tasks: dict[str, list[Task]] = {}
    for view in client.list_services():
        for task, node in zip(view.tasks, view.node_names, strict=True):
            if not task.status.state.terminal:
                made = Task(
                    id=task.id, service=task.service, node=node, state=task.status.state.value
                )
                tasks.setdefault(node, []).append(made)
    views = client.list_nodes()
    return Cluster(nodes=tuple(_node(each, tasks.get(each.node.spec.name, ())) for each in views))


def with_usage(
    cluster: Cluster, before: Mapping[str, NodeUsage], after: Mapping[str, NodeUsage]
) -> Cluster:
    """Adds the usage from the last two measurements, which are given by node name."""
    nodes = (_measured(each, before.get(each.name), after.get(each.name)) for each in cluster.nodes)
    return Cluster(nodes=tuple(nodes))


def _node(view: NodeView, tasks: Iterable[Task]) -> Node:
    node = view.node
    return Node(
        name=node.spec.name,
        labels=dict(node.spec.labels),
        ready=node.status.state is NodeState.READY,
        availability=node.spec.availability.value,
        cpus=node.description.cpus,
        memory_bytes=int(node.description.memory),
        cpus_reserved=view.reserved_cpus,
        memory_reserved_bytes=int(view.reserved_memory),
        tasks=tuple(tasks),
    )


def _measured(node: Node, before: NodeUsage | None, after: NodeUsage | None) -> Node:
    if after is None or after.measured_at is None:
        return node
    if before is None or before.measured_at is None:
        before = after
    seconds = (after.measured_at - (before.measured_at or after.measured_at)).total_seconds()
    old, new = ({each.task_id: each.usage for each in usage.tasks} for usage in (before, after))
    tasks = (
        replace(
            task,
            memory_used_bytes=new[task.id].memory_bytes,
            cpus_used=_rate(new[task.id].cpu_seconds - old[task.id].cpu_seconds, seconds)
            if task.id in old
            else None,
        )
        if task.id in new
        else task
        for task in node.tasks
    )
    return replace(
        node,
        cpus_used=_rate(after.host.cpu_seconds - before.host.cpu_seconds, seconds),
        memory_used_bytes=after.host.memory_bytes,
        tasks=tuple(tasks),
    )


def _rate(cpu_seconds: float, seconds: float) -> float | None:
    """Returns None if there is only one measurement, or a restart has reset the counter."""
    return cpu_seconds / seconds if seconds > 0 and cpu_seconds >= 0 else None
