"""Indexes nodes by name and by the manager role.

Like the task index, it lives in the state's cache and is updated incrementally, so its cost depends
on the number of changed nodes and not on the total.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.model.nodes import Node, NodeRole
from warren.state import maps


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeIndex:
    """The nodes of one state, with their lookup tables."""

    nodes: Mapping[str, Node] = field(default_factory=dict)
    by_name: Mapping[str, Node] = field(default_factory=dict)
    managers: tuple[Node, ...] = ()
    """The nodes with the manager role, sorted by name."""


def advance(before: NodeIndex, nodes: Mapping[str, Node]) -> NodeIndex:
    """Returns the index updated for `nodes`, which may come from any state."""
    if before.nodes is nodes:
        return before
    removed: dict[str, Node | None] = {}
    added: dict[str, Node | None] = {}
    managers = {node.id: node for node in before.managers}
    for _, old, node in maps.changes(before.nodes, nodes):
        if old is not None:
            removed[old.spec.name] = None
            managers.pop(old.id, None)
        if node is not None:
            added[node.spec.name] = node
            if NodeRole.MANAGER in node.spec.roles:
                managers[node.id] = node
    return NodeIndex(
        nodes=nodes,
        by_name=maps.updated(before.by_name, removed | added),
        managers=tuple(sorted(managers.values(), key=lambda node: node.spec.name)),
    )
