"""Filters that keep new tasks away from nodes where they could not work. Part of `filters.py`.

    runtime, disk     block every task: no container can be created
    mesh, balancer    block every task: it could not reach other services, or be reached
    dns               blocks tasks that can run on another node. A task of a global service, or
                      one tied to the node by a volume, is better off without names than pending
    ingress           blocks no task: other edge nodes still send requests to it

A subsystem that is still starting blocks the same tasks as one that is failing. These filters do
not decide which nodes are slots of a global service (`eligible.py`), so they never stop a task.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.core.placement.filter_texts import counted
from warren.core.placement.volume_filters import Usage
from warren.model.conditions import ConditionState, Subsystem, subsystems_in
from warren.model.nodes import Node
from warren.model.services import TaskTemplate
from warren.state import mounts
from warren.state.cluster import ClusterState

_FAILURES = {
    Subsystem.RUNTIME: "a failing container runtime",
    Subsystem.DISK: "a full or failing disk",
    Subsystem.MESH: "a failing mesh",
    Subsystem.BALANCER: "a failing balancer",
    Subsystem.DNS: "a failing DNS server",
}
"""The subsystems that block tasks, in the order in which refusals are counted."""


@dataclass(frozen=True, slots=True)
class NotFailing:
    """The node does not report the subsystem as failing."""

    subsystem: Subsystem

    def passes(self, usage: Usage) -> bool:
        return self.subsystem not in subsystems_in(ConditionState.FAILING, usage.node.conditions)

    def explain(self, count: int, total: int) -> str:
        what = _FAILURES[self.subsystem]
        return counted(count, total, f"every node has {what}", (f"has {what}", f"have {what}"))


@dataclass(frozen=True, slots=True)
class Started:
    """The node reports none of the subsystems as starting."""

    subsystems: frozenset[Subsystem]

    def passes(self, usage: Usage) -> bool:
        return self.subsystems.isdisjoint(
            subsystems_in(ConditionState.STARTING, usage.node.conditions)
        )

    def explain(self, count: int, total: int) -> str:
        part = ("is still starting", "are still starting")
        return counted(count, total, "every node is still starting", part)


def of(
    state: ClusterState, service: str, template: TaskTemplate
) -> tuple[NotFailing | Started, ...]:
    """The filters for a task of the service. A cluster in which everything works needs none."""
    found = _reported(state)
    if not found.failing and not found.starting:
        return ()
    known = state.services.get(service)
    is_pinned = (known is not None and known.spec.is_global) or any(mounts.ties(state, template))
    needed = [each for each in _FAILURES if not (is_pinned and each is Subsystem.DNS)]
    starting = found.starting.intersection(needed)
    return (
        *(NotFailing(each) for each in needed if each in found.failing),
        *((Started(starting),) if starting else ()),
    )


def is_starting(node: Node) -> bool:
    """A subsystem that tasks need has not come up yet."""
    return not _FAILURES.keys().isdisjoint(subsystems_in(ConditionState.STARTING, node.conditions))


@dataclass(frozen=True, slots=True)
class _Reported:
    """The subsystems that are failing or starting on any of the nodes."""

    nodes: Mapping[str, Node] = field(default_factory=dict)
    failing: frozenset[Subsystem] = frozenset()
    starting: frozenset[Subsystem] = frozenset()


def _reported(state: ClusterState) -> _Reported:
    known = state.cache.newest(_Reported)
    if known.nodes is state.nodes:
        return known
    failing, starting = (
        frozenset(
            each for node in state.nodes.values() for each in subsystems_in(wanted, node.conditions)
        )
        for wanted in (ConditionState.FAILING, ConditionState.STARTING)
    )
    return state.cache.keep(_Reported(state.nodes, failing, starting))
