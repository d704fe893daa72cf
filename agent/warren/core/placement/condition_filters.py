"""Filters out nodes whose conditions would keep a new task from working. `filters.py` uses this.

    runtime, disk     block every task: no container can be created
    mesh, balancer    block every task: it could not reach other services, or be reached
    dns               blocks tasks that can run on another node. For a task of a global service
                      or one pinned by a volume, running without DNS is better than pending
    ingress           blocks no task: other edge nodes still send requests to it

A silent node blocks every task too, because the task would not reach its worker.

A subsystem that is still starting blocks the same tasks as one that is failing. These filters do
not decide which nodes are slots of a global service (`eligibility.py`), so they never stop a task.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.core.placement.explanations import format_rejections
from warren.core.placement.volume_filters import VolumeTarget
from warren.model.conditions import ConditionState, Subsystem, subsystems_in
from warren.model.nodes import Node
from warren.model.services import TaskTemplate
from warren.state import maps, mounts
from warren.state.cluster import ClusterState

_FAILURES = {
    Subsystem.RUNTIME: "a failing container runtime",
    Subsystem.DISK: "a full or failing disk",
    Subsystem.MESH: "a failing mesh",
    Subsystem.BALANCER: "a failing balancer",
    Subsystem.DNS: "a failing DNS server",
}
"""The subsystems that block tasks, in the order in which rejections are counted."""


@dataclass(frozen=True, slots=True)
class NotFailing:
    """Requires that the node does not report the subsystem as failing."""

    subsystem: Subsystem

    def passes(self, usage: VolumeTarget) -> bool:
        return self.subsystem not in subsystems_in(ConditionState.FAILING, usage.node.conditions)

    def explain(self, count: int, total: int) -> str:
        what = _FAILURES[self.subsystem]
        return format_rejections(
            count, total, f"every node has {what}", (f"has {what}", f"have {what}")
        )


@dataclass(frozen=True, slots=True)
class NotStarting:
    """Requires that the node reports none of the subsystems as starting."""

    subsystems: frozenset[Subsystem]

    def passes(self, usage: VolumeTarget) -> bool:
        return self.subsystems.isdisjoint(
            subsystems_in(ConditionState.STARTING, usage.node.conditions)
        )

    def explain(self, count: int, total: int) -> str:
        part = ("is still starting", "are still starting")
        return format_rejections(count, total, "every node is still starting", part)


@dataclass(frozen=True, slots=True)
class NotSilent:
    """Requires that the leader is not waiting for the node's heartbeats."""

    def passes(self, usage: VolumeTarget) -> bool:
        return usage.node.status.silent_since is None

    def explain(self, count: int, total: int) -> str:
        return format_rejections(count, total, "every node is silent", ("is silent", "are silent"))


def filters_for(
    state: ClusterState, service: str, template: TaskTemplate
) -> tuple[NotSilent | NotFailing | NotStarting, ...]:
    """Returns the filters for a task of the service. A healthy cluster needs none."""
    found = _cluster_conditions(state)
    if not found.failing and not found.starting and not found.silent:
        return ()
    known = state.services.get(service)
    is_pinned = (known is not None and known.spec.is_global) or any(
        mounts.bindings(state, template)
    )
    needed = [each for each in _FAILURES if not (is_pinned and each is Subsystem.DNS)]
    starting = found.starting.intersection(needed)
    return (
        *((NotSilent(),) if found.silent else ()),
        *(NotFailing(each) for each in needed if each in found.failing),
        *((NotStarting(starting),) if starting else ()),
    )


def is_starting(node: Node) -> bool:
    """Returns whether a subsystem that tasks need is still starting."""
    return not _FAILURES.keys().isdisjoint(subsystems_in(ConditionState.STARTING, node.conditions))


@dataclass(frozen=True, slots=True)
class _ConditionsCache:
    """The subsystems that are failing or starting on any of the nodes."""

    nodes: Mapping[str, Node] = field(default_factory=dict)
    counts: Counter[tuple[ConditionState, Subsystem]] = field(default_factory=Counter)
    """The number of nodes that report each state of each subsystem."""
    failing: frozenset[Subsystem] = frozenset()
    starting: frozenset[Subsystem] = frozenset()
    silent: int = 0
    """The number of silent nodes."""


def _cluster_conditions(state: ClusterState) -> _ConditionsCache:
    known = state.cache.newest(_ConditionsCache)
    if known.nodes is state.nodes:
        return known
    counts, silent = known.counts.copy(), known.silent
    for _, old, node in maps.changes(known.nodes, state.nodes):
        for each, sign in ((old, -1), (node, 1)):
            if each is None:
                continue
            silent += sign * (each.status.silent_since is not None)
            for condition in each.conditions:
                if condition.state is not ConditionState.OK:
                    counts[condition.state, condition.subsystem] += sign
    failing, starting = (
        frozenset(subsystem for subsystem in Subsystem if counts[wanted, subsystem])
        for wanted in (ConditionState.FAILING, ConditionState.STARTING)
    )
    return state.cache.keep(_ConditionsCache(state.nodes, counts, failing, starting, silent))
