"""Defines the commands that change nodes and their mesh keys."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.conditions import NodeCondition
from warren.model.leases import LeaseClaim
from warren.model.nodes import (
    HeldPort,
    ImagePruning,
    Node,
    NodeDescription,
    NodeSpec,
    NodeStatus,
)
from warren.state.commands.versioning import since


@since(1, extra_task_network=6)
@dataclass(frozen=True, slots=True, kw_only=True)
class AddNode:
    """Adds a node to the cluster. Proposed by the API after it has verified a join token."""

    node: Node
    extra_task_network: str = ""
    """The extra task network that contains the node's subnet, if any. It must still exist."""


@since(1, lease=5, drain_deadline=5, moves_volumes=6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutNodeSpec:
    """Changes a node's spec. Proposed by the API."""

    node_id: str
    spec: NodeSpec
    expected_version: int
    lease: LeaseClaim | None = None
    """The lease that the caller must still hold. A drained node is recorded in the lease."""
    drain_deadline: datetime | None = None
    """The new value of `Node.drain_deadline`."""
    moves_volumes: bool = False
    """The new value of `Node.moves_volumes`."""


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class RenameNode:
    """Renames a node, including in its tasks and volumes. Proposed by the API."""

    node_id: str
    name: str
    expected_version: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SetNodeDescription:
    """Records a host's properties. Proposed by the dispatcher for the worker."""

    node_id: str
    description: NodeDescription


@dataclass(frozen=True, slots=True, kw_only=True)
class SetNodeStatus:
    """Records whether a node is reachable. Proposed by the leader's node loop."""

    node_id: str
    status: NodeStatus


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetNodeConditions:
    """Replaces all conditions of a node. Proposed by the dispatcher for the worker."""

    node_id: str
    conditions: tuple[NodeCondition, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class SetHeldPorts:
    """Records the published ports that a node's host uses. Proposed by the dispatcher for the
    worker.
    """

    node_id: str
    ports: tuple[HeldPort, ...]


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetImagePruning:
    """Records a node's image pruning results. Proposed by the API for the worker."""

    node_id: str
    pruning: ImagePruning


@dataclass(frozen=True, slots=True, kw_only=True)
class SetNodePublicKey:
    """Records a node's new mesh key or endpoint. Proposed by the dispatcher for the worker."""

    node_id: str
    public_key: str
    endpoint: str


@dataclass(frozen=True, slots=True, kw_only=True)
class SetNodeSeenAddress:
    """Records the address that a node's worker connects from. Proposed by the dispatcher."""

    node_id: str
    address: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RequestKeyRotation:
    """Requests a new mesh key from a node, unless one is already requested. Proposed by the API."""

    node_id: str


@dataclass(frozen=True, slots=True, kw_only=True)
class OfferNodeKey:
    """Announces a node's next mesh key. Proposed by the dispatcher for the worker."""

    node_id: str
    public_key: str


@dataclass(frozen=True, slots=True, kw_only=True)
class AllowKeySwitch:
    """Allows a node to use its offered key, once its peers know the key. Proposed by the leader."""

    node_id: str
    public_key: str
    """The key that was on offer when this command was computed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FinishKeyRotation:
    """Records that a node now uses its offered key. Proposed by the dispatcher for the worker."""

    node_id: str
    public_key: str
    now: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveNode:
    """Deletes a node and marks its live tasks as lost. Proposed by the API."""

    node_id: str
    now: datetime
