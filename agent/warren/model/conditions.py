"""Defines node conditions, which report whether each subsystem of a node works, and why not."""

from collections.abc import Iterable
from datetime import datetime
from enum import Enum

from warren.model.records import dataclass


class Subsystem(Enum):
    """A part of a node that can fail while the worker still sends heartbeats."""

    MESH = "mesh"
    BALANCER = "balancer"
    DNS = "dns"
    INGRESS = "ingress"
    RUNTIME = "runtime"
    DISK = "disk"
    BORDER = "border"


class ConditionState(Enum):
    """The health of a subsystem.

    STARTING lasts from the start of the worker until the first success or a persistent failure.
    """

    STARTING = "starting"
    OK = "ok"
    FAILING = "failing"


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeCondition:
    """The state of one subsystem. Reported by the worker, stored by the leader."""

    subsystem: Subsystem
    state: ConditionState
    since: datetime
    """The time at which the state last changed."""
    message: str = ""
    """The cause of a failure."""

    @property
    def summary(self) -> str:
        """A one-line summary, such as `mesh is failing: cannot create warren0`."""
        cause = f": {self.message}" if self.message else ""
        return f"{self.subsystem.value} is {self.state.value}{cause}"


def subsystems_in(state: ConditionState, conditions: Iterable[NodeCondition]) -> set[Subsystem]:
    """Returns the subsystems whose condition has this state."""
    return {each.subsystem for each in conditions if each.state is state}
