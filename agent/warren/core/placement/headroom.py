"""Checks whether nodes have capacity for a service's tasks, now or after other tasks stop.

The orchestrator and plans use this, and so do rollouts before they start a complete new set.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from warren.core import image_volumes
from warren.core.placement import (
    affinity_filters,
    device_filters,
    filters,
    ranking_filters,
    volume_filters,
)
from warren.core.placement.filters import NodeInfo
from warren.core.placement.loads import millicpus
from warren.core.placement.slots import Slot
from warren.model import containers, slot_templates
from warren.model.services import Port, Service, TaskTemplate, template_of
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.model.units import format_bytes_short
from warren.state import mounts
from warren.state.cluster import ClusterState


@dataclass(frozen=True, kw_only=True)
class Headroom:
    """The cluster's capacity for a service's current revision. Its values are computed lazily."""

    state: ClusterState
    service: Service

    @cached_property
    def exclusive(self) -> bool:
        """Returns whether the service's tasks compete for a host port, a volume, counted devices
        or `max_per_node`.
        """
        if self._exclusive or not containers.all_mounts(self.service.spec):
            return bool(self._exclusive)
        # Such a task must end before its successor has its data.
        return any(map(image_volumes.awaits_saving, self.state.tasks_of(self.service.spec.name)))

    @cached_property
    def free(self) -> bool:
        """Returns whether a node can run one more task once all stopping tasks have ended.

        For a global service, this must hold for every eligible node.
        """
        suited = any if not self.service.spec.is_global else all
        return suited(filters.passes_all(self._filters, usage) for usage in self._suitable)

    def free_for(self, slot: Slot) -> bool:
        """Returns whether there is capacity for one more task in this slot."""
        if self.service.spec.stateful:
            return not self.obstacle(slot)
        if not slot.node:
            return self.free
        usage = self._by_name.get(slot.node)
        return usage is not None and filters.passes_all(self._filters, usage)

    def blocked(self, slot: Slot) -> str:
        """Explains why conditions, a ranking or a volume leave no node for the slot's new task."""
        if self.service.spec.stateful or mounts.first_unavailable(self.state, self._template):
            return self.obstacle(slot)
        if not self._conditions:
            return ""
        if not slot.node:
            # The room that a task frees on an excluded node is of no use to its replacement.
            return self.obstacle(slot) if self._is_excluded(slot) else self._blocked_everywhere
        usage = self._by_name.get(slot.node)
        return self._blocked_on([usage] if usage is not None else [])

    def obstacle(self, slot: Slot) -> str:
        """Returns why no node could run the slot's next task after its current one, or ""."""
        template = slot_templates.for_slot(self._template, slot.number)
        every = filters.filters_for(self.service.spec.name, template, self._ports, self.state)
        # The writer that these filters would wait for is the slot's current task.
        needs = [each for each in every if not isinstance(each, volume_filters.HasNoWriter)]
        usage = dict(self._usage)
        for task in slot.wanted:
            if task.node_id in usage:
                usage[task.node_id] = usage[task.node_id].without(task, self._ports)
        if any(filters.passes_all(needs, each) for each in usage.values()):
            return ""
        return filters.explain(needs, list(usage.values()))

    def _is_excluded(self, slot: Slot) -> bool:
        """Returns whether the ranking rejects the node of the slot's current task."""
        needs = ranking_filters.filters_for(self.state, self._template)
        nodes = (self._usage.get(task.node_id) for task in slot.wanted) if needs else ()
        return any(each is not None and not filters.passes_all(needs, each) for each in nodes)

    @cached_property
    def _blocked_everywhere(self) -> str:
        return self._blocked_on(self._suitable)

    def _blocked_on(self, candidates: Sequence[NodeInfo]) -> str:
        nodes = [each for each in candidates if filters.passes_all(self._static, each)]
        if not nodes or any(filters.passes_all(self._conditions, each) for each in nodes):
            return ""
        if len(nodes) == 1:
            return filters.explain_one(self._conditions, nodes[0])
        return filters.explain(self._conditions, nodes)

    def must_stop_first(self, old: Task) -> bool:
        """Returns whether the new task can be placed only after the old one has stopped.

        This happens with a host port or `max_per_node` when every suitable node has a task of the
        service, so start-first would wait forever. A lack of memory or CPU is different: capacity
        may become available, and the running task is worth more than the new one, so the rollout
        waits and reports why. Stopping tasks are ignored, because their resources are about to be
        freed.
        """
        if not self._exclusive:
            return False
        before = self._usage.get(old.node_id)
        if before is None:
            return False
        if filters.passes_all(self._filters, before) if old.node else self.free:
            return False
        if filters.passes_all(self._exclusive, before):
            return False
        after = before.without(old, self._ports)
        if filters.passes_all(self._filters, after):
            return True
        # A volume's single writer blocks other writers on every node, not only on its own.
        others = (replace(each, writers=after.writers) for each in self._suitable)
        return after.writers != before.writers and any(
            filters.passes_all(self._filters, each) for each in others if each.node != before.node
        )

    def missing(self, count: int) -> int:
        """Returns how many of `count` new tasks do not fit alongside the live tasks.

        For a global service, it returns the number of eligible nodes that cannot fit one more task.
        """
        if self.service.spec.is_global:
            return len(self._full_nodes())
        usage = filters.node_infos(self.state, self._related_services)
        name = self.service.spec.name
        dynamic = filters.dynamic_filters(name, self._template, self._ports, self.state)
        suitable = [u for u in usage if filters.passes_all(self._static, u)]
        task = _dummy_task(self.service)
        for node in suitable:
            while count and filters.passes_all(dynamic, node):
                node.add(task, self._ports)
                count -= 1
        return count

    def explain_shortage(self, beside: int = 0) -> str:
        """Explains why no node fits one more task after `beside` others are placed, or returns "".

        For a global service, it explains the first eligible node that is full.
        """
        if self.service.spec.is_global:
            full = self._full_nodes()
            return filters.explain_one(self._filters, full[0]) if full else ""
        usage = filters.node_infos(self.state, self._related_services)
        task = _dummy_task(self.service)
        for node in usage:
            while beside and filters.passes_all(self._filters, node):
                node.add(task, self._ports)
                beside -= 1
        if any(filters.passes_all(self._filters, node) for node in usage):
            return ""
        return filters.explain(self._filters, usage)

    def text(self, *, enough: bool) -> str:
        """Returns a summary such as `CPUs 2.1 of 4, memory 1.2 GiB of 6 GiB free on 4 nodes:
        enough`.
        """
        usage = filters.node_infos(self.state, self._related_services)
        takes = (*self._static, *self._conditions)
        nodes = [node for node in usage if filters.passes_all(takes, node)]
        if not nodes:
            return "no node is eligible for its tasks: not enough"
        cpus = sum(millicpus(each.node.description.cpus) for each in nodes)
        free_cpus = cpus - sum(each.millicpus for each in nodes)
        memory = sum(each.node.description.memory for each in nodes)
        free_memory = max(0, memory - sum(each.memory for each in nodes))
        on = f"{len(nodes)} {'node' if len(nodes) == 1 else 'nodes'}"
        devices = "".join(
            f"{kind} {device_filters.format_free(kind, nodes)}, "
            for kind, _ in device_filters.counts_of(self._template)
        )
        amounts = (
            f"{devices}CPUs {free_cpus / 1000:.3g} of {cpus / 1000:.3g}, memory "
            f"{format_bytes_short(free_memory)} of {format_bytes_short(memory)} free on {on}"
        )
        return f"{amounts}: {'enough' if enough else 'not enough'}"

    def _full_nodes(self) -> list[NodeInfo]:
        """Returns the eligible nodes that cannot fit one more task now, sorted by name."""
        usage = filters.node_infos(self.state, self._related_services)
        suitable = (node for node in usage if filters.passes_all(self._static, node))
        return [node for node in suitable if not filters.passes_all(self._filters, node)]

    @cached_property
    def _template(self) -> TaskTemplate:
        return template_of(self.service.spec)

    @cached_property
    def _ports(self) -> Sequence[Port]:
        return self.service.spec.ports

    @cached_property
    def _related_services(self) -> Collection[str]:
        """Returns the services whose per-node task counts affect this service's placement."""
        name = self.service.spec.name
        return set(affinity_filters.related_services(self.state, name, self._template))

    @cached_property
    def _static(self) -> tuple[filters.Filter, ...]:
        return filters.node_filters(self._template, self.state)

    @cached_property
    def _conditions(self) -> tuple[filters.Filter, ...]:
        return filters.temporary_filters(self.service.spec.name, self._template, self.state)

    @cached_property
    def _filters(self) -> tuple[filters.Filter, ...]:
        name = self.service.spec.name
        return filters.filters_for(name, self._template, self._ports, self.state)

    @cached_property
    def _exclusive(self) -> tuple[filters.Filter, ...]:
        name = self.service.spec.name
        return filters.exclusive_filters(name, self._template, self._ports, self.state)

    @cached_property
    def _usage(self) -> dict[str, NodeInfo]:
        """Returns the usage of the placed, desired tasks, by node ID."""
        usage = filters.node_infos(self.state, self._related_services, stopping=False)
        return {each.node.id: each for each in usage}

    @cached_property
    def _suitable(self) -> Sequence[NodeInfo]:
        """Returns all nodes, or only the eligible ones for a global service."""
        every = self._usage.values()
        if not self.service.spec.is_global:
            return tuple(every)
        return [usage for usage in every if filters.passes_all(self._static, usage)]

    @cached_property
    def _by_name(self) -> dict[str, NodeInfo]:
        return {usage.node.spec.name: usage for usage in self._usage.values()}


def _dummy_task(service: Service) -> Task:
    """Returns a placed dummy task like those that the orchestrator would create."""
    return Task(
        id="",
        service=service.spec.name,
        slot=0,
        revision=service.revision,
        template=template_of(service.spec),
        created_at=service.updated_at,
        status=TaskStatus(state=TaskState.ASSIGNED, since=service.updated_at),
    )
