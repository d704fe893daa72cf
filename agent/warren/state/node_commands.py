"""More commands about nodes. `commands.py` has the others and exports these."""

from dataclasses import dataclass

from warren.model.conditions import NodeCondition
from warren.model.nodes import HeldPort


@dataclass(frozen=True, slots=True, kw_only=True)
class RenameNode:
    """Give a node another name. By the API. What refers to the node by its name follows."""

    node_id: str
    name: str
    expected_version: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SetNodeConditions:
    """Replace all conditions of a node. By the dispatcher, for its worker."""

    node_id: str
    conditions: tuple[NodeCondition, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class SetHeldPorts:
    """Record which published ports a node leaves to its host. By the dispatcher, for its worker."""

    node_id: str
    ports: tuple[HeldPort, ...]
