"""Defines the outage plan, which predicts what happens if nodes are lost."""

from datetime import datetime
from enum import Enum

from warren.model.node_constraints import LABEL
from warren.model.nodes import Node
from warren.model.records import dataclass

ANY_NODE = "node"
"""The failure domain that is a single node. Every other domain is the key of a node label."""


class Impact(Enum):
    """How badly an outage affects an object, worst first."""

    DOWN = "down"
    """It is unavailable until the nodes return or an operator acts."""
    DEGRADED = "degraded"
    """A part of it is missing for that long."""
    INTERRUPTED = "interrupted"
    """It is unavailable for some or all clients, until the cluster or the clients fail over."""

    def reaches(self, threshold: "Impact") -> bool:
        """Returns True if this impact is at least as bad as the threshold."""
        return _RANKS[self] <= _RANKS[threshold]


_RANKS = {impact: rank for rank, impact in enumerate(Impact)}


@dataclass(frozen=True, slots=True, kw_only=True)
class OutageEffect:
    """What an outage does to one object."""

    impact: Impact
    kind: str
    """The kind of the object. It is text, because a newer manager may know more kinds."""
    name: str = ""
    message: str
    remedy: str
    ready_tasks: int | None = None
    """The number of ready tasks that a service is left with, if it is down or degraded."""
    backed_up_at: datetime | None = None
    """The time of a stranded volume's last backup."""

    @property
    def subject(self) -> str:
        """The object as it appears in messages, such as `service web` or `quorum`."""
        return f"{self.kind} {self.name}".strip()


@dataclass(frozen=True, slots=True, kw_only=True)
class Outage:
    """The loss of some nodes at the same time."""

    name: str
    """The node's name, a list of such names, or a label such as `zone=a`."""
    nodes: tuple[str, ...]
    survives: bool = True
    """False if an effect that is not ignored reaches the plan's threshold."""
    replaced_tasks: int = 0
    """The number of tasks that start on other nodes."""
    intact: tuple[str, ...] = ()
    """The parts of the cluster that are in use and keep working, such as `quorum`."""
    effects: tuple[OutageEffect, ...] = ()
    """The effects, worst first."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OutagePlan:
    """The predictions for some outages, each of which happens alone."""

    outages: tuple[Outage, ...] = ()
    failure: str = ""
    """The first effect that the cluster does not survive, or empty if it survives all outages."""
    warnings: tuple[str, ...] = ()
    """What the plan assumes about the cluster, and what is unavailable without any outage."""


def domain_of(node: Node, kind: str) -> str:
    """Returns the name of the node's failure domain of a kind, such as `w1` or `zone=a`.

    The nodes without the label form one domain, as they do for `placement.spread`.
    """
    if kind == ANY_NODE:
        return node.spec.name
    key, labels = kind.removeprefix(LABEL), node.spec.labels
    return f"{key}={labels[key]}" if key in labels else f"the nodes that have no {key}"
