"""Checks whether nodes have capacity for a service's tasks, now or after other tasks stop.

`disruptions.py` and plans use this, and so do rollouts before they start a complete new set. Room
that is reserved for a successor is not free.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import chain

from warren.core.placement import (
    affinity_filters,
    device_filters,
    filters,
    reservations,
    volume_filters,
)
from warren.core.placement.filters import NodeInfo
from warren.core.placement.loads import millicpus
from warren.core.placement.slots import Slot
from warren.core.volumes import image_volumes
from warren.model import containers, slot_templates
from warren.model.nodes import Node
from warren.model.services import Port, Service, TaskTemplate, template_of
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.model.units import format_bytes_short
from warren.state import mounts, references
from warren.state.cluster import ClusterState


@dataclass(frozen=True, kw_only=True)
class Headroom:
    """The cluster's capacity for a service's current revision. Its values are computed lazily."""

    state: ClusterState
    service: Service
    _released: list[Task] = field(default_factory=list)
    """The tasks that are about to stop, and that `_usage` still counts."""
    _obstacles: dict[tuple[filters.Filter, ...], str] = field(default_factory=dict)
    """The reasons why no node passes these filters, because thousands of slots may ask."""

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
        key = self.service.spec.name, 0, slot.number
        if self.service.spec.stateful or key in reservations.for_state(self.state).by_slot:
            return self._fits_instead(slot)
        if not slot.node:
            return self.free
        node = self.state.node_named(slot.node)
        return node is not None and filters.passes_all(self._filters, self._usage[node.id])

    def _fits_instead(self, slot: Slot) -> bool:
        """Returns whether a node could run the slot's next task instead of what the slot holds."""
        name = self.service.spec.name
        template = slot_templates.for_slot(self._template, slot.number)
        every = filters.filters_for(name, template, self._ports, self.state)
        # The writer that these filters would wait for is the slot's current task.
        needs = [each for each in every if not isinstance(each, volume_filters.HasNoWriter)]
        held = [(task.node_id, task) for task in slot.wanted if task.node_id]
        if claim := reservations.for_state(self.state).by_slot.get((name, 0, slot.number)):
            held.append((claim.node_id, claim.task))
        freed = (self._usage[node_id].without(task, self._ports) for node_id, task in held)
        others = () if slot.node else self._usage.values()
        return any(filters.passes_all(needs, each) for each in chain(freed, others))

    def successor_node(self, old: Task, claim: reservations.Claim) -> Node | str:
        """Returns the node that would run the successor after `old`, or why there is none."""
        template, usage = claim.task.template, self._usage
        if reason := mounts.first_unavailable(self.state, template):
            return reason
        home = usage[old.node_id].without(old, self._ports)
        for each in volume_filters.writer_filters(self.state, template):
            if isinstance(each, volume_filters.HasNoWriter) and not each.passes(home):
                return each.explain(1, 1)
        needs = self._requirements.of(claim.task)
        if needs in self._obstacles and not filters.passes_all(needs, home):
            return self._obstacles[needs]
        nodes = {**usage, old.node_id: home}
        if (found := reservations.find_node(self.state, claim, nodes, needs)) is not None:
            return found.node
        if old.node or (len(nodes) == 1 and not claim.is_pinned):
            return filters.explain_one(needs, home)
        return self._obstacles.setdefault(needs, filters.explain(needs, list(nodes.values())))

    def release(self, task: Task) -> None:
        """Stops counting a task that is about to stop."""
        if task.wanted and task.node_id:
            self._released.append(task)
            self._obstacles.clear()
            vars(self).pop("free", None)

    def hand_over(self, old: Task, claim: reservations.Claim) -> str:
        """Counts a successor instead of a task that is about to stop, and returns its node's ID."""
        self.release(old)
        needs = self._requirements.of(claim.task)
        found = reservations.find_node(self.state, claim, self._usage, needs)
        if found is None:
            return ""
        found.add(claim.task, self._ports)
        return found.node.id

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
        usage = reservations.node_infos(self.state, self._related_services)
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
        usage = reservations.node_infos(self.state, self._related_services)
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
        usage = reservations.node_infos(self.state, self._related_services)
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
        usage = reservations.node_infos(self.state, self._related_services)
        suitable = (node for node in usage if filters.passes_all(self._static, node))
        return [node for node in suitable if not filters.passes_all(self._filters, node)]

    @cached_property
    def _requirements(self) -> reservations.Requirements:
        return reservations.Requirements(self.state)

    @cached_property
    def _template(self) -> TaskTemplate:
        return template_of(self.service.spec)

    @cached_property
    def _ports(self) -> Sequence[Port]:
        return self.service.spec.ports

    @cached_property
    def _related_services(self) -> Collection[str]:
        """Returns the services whose per-node task counts affect this service's placement."""
        name, templates = self.service.spec.name, references.active_templates(self.service)
        return {
            n for t in templates for n in affinity_filters.related_services(self.state, name, t)
        }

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

    @property
    def _usage(self) -> dict[str, NodeInfo]:
        """Returns the usage of the desired tasks and the reservations, by node ID."""
        while self._released:
            task = self._released.pop()
            self._counted[task.node_id].remove(task, self._ports)
        return self._counted

    @cached_property
    def _counted(self) -> dict[str, NodeInfo]:
        usage = reservations.node_infos(self.state, self._related_services, stopping=False)
        return {each.node.id: each for each in usage}

    @property
    def _suitable(self) -> Collection[NodeInfo]:
        """Returns all nodes, or only the eligible ones for a global service."""
        every = self._usage.values()
        if not self.service.spec.is_global:
            return every
        return [usage for usage in every if filters.passes_all(self._static, usage)]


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
