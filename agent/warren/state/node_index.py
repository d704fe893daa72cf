"""Indexes nodes by name, by the manager role, by the border setting and by readiness.

Like the task index, it lives in the state's cache and is updated incrementally, so its cost depends
on the number of changed nodes and not on the total.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.model.nodes import Node, NodeRole, NodeState
from warren.state import maps


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeIndex:
    """The nodes of one state, with their lookup tables."""

    nodes: Mapping[str, Node] = field(default_factory=dict)
    by_name: Mapping[str, Node] = field(default_factory=dict)
    managers: tuple[Node, ...] = ()
    """The nodes with the manager role, sorted by name."""
    border: tuple[Node, ...] = ()
    """The border nodes, sorted by name."""
    ready: frozenset[str] = frozenset()
    """The IDs of the ready nodes."""
    offering: int = 0
    """The number of nodes that have offered their next mesh key."""


def advance(before: NodeIndex, nodes: Mapping[str, Node]) -> NodeIndex:
    """Returns the index updated for `nodes`, which may come from any state."""
    if before.nodes is nodes:
        return before
    removed: dict[str, Node | None] = {}
    added: dict[str, Node | None] = {}
    managers = {node.id: node for node in before.managers}
    border = {node.id: node for node in before.border}
    toggled: list[str] = []
    offering = before.offering
    for node_id, old, node in maps.changes(before.nodes, nodes):
        if _is_ready(old) != _is_ready(node):
            toggled.append(node_id)
        if old is not None:
            removed[old.spec.name] = None
            managers.pop(old.id, None)
            border.pop(old.id, None)
            offering -= bool(old.mesh.next_public_key)
        if node is not None:
            added[node.spec.name] = node
            offering += bool(node.mesh.next_public_key)
            if NodeRole.MANAGER in node.spec.roles:
                managers[node.id] = node
            if node.spec.border:
                border[node.id] = node
    return NodeIndex(
        nodes=nodes,
        by_name=maps.updated(before.by_name, removed | added),
        managers=tuple(sorted(managers.values(), key=lambda node: node.spec.name)),
        border=tuple(sorted(border.values(), key=lambda node: node.spec.name)),
        ready=before.ready.symmetric_difference(toggled) if toggled else before.ready,
        offering=offering,
    )


def _is_ready(node: Node | None) -> bool:
    return node is not None and node.status.state is NodeState.READY
