"""Finds the volumes that must move together, and checks whether a node can take them.

A task runs on one node, so all local volumes that it mounts form one group, and so do those of any
other task that mounts one of them. A target must be able to run every such task.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from warren.core.placement import (
    affinity_filters,
    filters,
    loads,
    reservations,
    scheduler,
    slot_filters,
    volume_filters,
)
from warren.model import slot_templates
from warren.model.features import Feature
from warren.model.nodes import Node, NodeState
from warren.model.services import Service, TaskTemplate
from warren.model.tasks import Task
from warren.model.volumes import MountSpec, Volume
from warren.state import mounts, references
from warren.state.apply.volumes import busy_message
from warren.state.cluster import ClusterState

_SOURCE_FILTERS = (
    volume_filters.OnVolumeNode,
    volume_filters.HasNoWriter,
    volume_filters.NotMoving,
)
"""The filters that every node but the source fails until the move is done."""
_ANY_USER = TaskTemplate(image="-", mounts=(MountSpec(source="-", target="/volume"),))


@dataclass(frozen=True, slots=True)
class _Use:
    """A service, and one of its templates with the per-slot mounts resolved."""

    service: Service
    template: TaskTemplate


@dataclass(frozen=True, kw_only=True)
class MoveGroup:
    """Volumes on one node that can only move together, with their users."""

    state: ClusterState
    volumes: tuple[Volume, ...]
    uses: tuple[_Use, ...]

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the volumes."""
        return tuple(each.spec.name for each in self.volumes)

    @cached_property
    def services(self) -> tuple[Service, ...]:
        """The services that mount one of the volumes, or would after scaling up."""
        found = {each.service.spec.name: each.service for each in self.uses}
        return tuple(found[name] for name in sorted(found))

    @cached_property
    def placed_tasks(self) -> tuple[Task, ...]:
        """The tasks that have one of the volumes, including those that are stopping."""
        return self._live(self.state.tasks_on(self.volumes[0].node_id))

    @cached_property
    def pending_tasks(self) -> tuple[Task, ...]:
        """The tasks that wait to be placed with one of the volumes."""
        return self._live(loads.for_state(self.state).pending.values())

    def source_problem(self) -> str:
        """Returns why the volumes cannot leave their node now, or "" if they can."""
        first = self.volumes[0]
        where = f"volume {first.spec.name} is on {first.node_name}"
        source = self.state.nodes.get(first.node_id)
        if source is None:
            return f"{where}, which has left the cluster: restore it from a backup instead"
        if problem := node_problem(source):
            return f"{where}, which {problem}"
        for volume in self.volumes:
            if not volume.is_directory:
                return immovable_message(volume)
            if volume.removing:
                return f"volume {volume.spec.name} is being removed"
            if volume.is_restoring:
                return busy_message(volume)
            if reason := mounts.unavailable_reason(self.state, volume):
                return reason
            if volume.scaled_down:
                return mounts.held_message(volume)
        for service in self.services:
            if service.spec.is_global:
                name = service.spec.name
                return f"volume {first.spec.name} is used by the global service {name}"
        return ""

    def target_problem(self, target: Node) -> str:
        """Returns why the node cannot take the volumes and their tasks, or "" if it can."""
        usage = self.nodes[target.id].copy()
        if problem := node_problem(target):
            return f"{target.spec.name} {problem}"
        if problem := filters.explain_one(self._own_filters, usage):
            return problem
        for service, task, needs in self._requirements:
            if problem := filters.explain_one(needs, usage):
                return f"service {service.spec.name} could not run there: {problem}"
            if task is not None:
                usage.add(task, service.spec.ports)
        return ""

    @cached_property
    def nodes(self) -> dict[str, filters.NodeInfo]:
        """The usage of every node by ID, with task counts for the group's services."""
        related = {
            name
            for use in self.uses
            for name in affinity_filters.related_services(
                self.state, use.service.spec.name, use.template
            )
        }
        own = {reservations.slot_key(task) for task in (*self.placed_tasks, *self.pending_tasks)}
        usage = reservations.node_infos(self.state, related, without=own)
        return {each.node.id: each for each in usage}

    @cached_property
    def _own_filters(self) -> Sequence[filters.Filter]:
        return filters.filters_for("", _ANY_USER, (), self.state)

    @cached_property
    def _requirements(self) -> list[tuple[Service, Task | None, Sequence[filters.Filter]]]:
        """The filters for each template, and for each slot's task in the order of scheduling."""
        state = self.state
        found: list[tuple[Service, Task | None, Sequence[filters.Filter]]] = [
            (use.service, None, _on_target(filters.node_filters(use.template, state)))
            for use in self.uses
        ]
        wanted = (task for task in (*self.placed_tasks, *self.pending_tasks) if task.wanted)
        tasks = {(task.service, task.slot): task for task in wanted if not task.run}
        ranks = scheduler.service_ranks(state, {name for name, _ in tasks})
        for task in sorted(tasks.values(), key=lambda task: (ranks[task.service][1], task.id)):
            service = state.services[task.service]
            needs = filters.filters_for(task.service, task.template, service.spec.ports, state)
            found.append((service, task, _on_target(needs)))
        found += (
            (use.service, None, slot_filters.filters_for(state, use.service.spec, use.template))
            for use in self.uses
        )
        return found

    def _live(self, tasks: Iterable[Task]) -> tuple[Task, ...]:
        found = (task for task in tasks if not task.status.state.terminal)
        mounting = (task for task in found if _mounted(task.template).intersection(self.names))
        return tuple(sorted(mounting, key=lambda task: (task.service, task.slot, task.id)))


def immovable_message(volume: Volume) -> str:
    """Returns the message for a volume that a custom driver keeps on one node."""
    return (
        f"volume {volume.spec.name} uses driver {volume.spec.driver}: only volumes of driver local "
        "can be moved"
    )


def node_problem(node: Node) -> str:
    """Returns why a node cannot send or receive a volume, such as `is down`, or ""."""
    if node.status.state is not NodeState.READY:
        return "is down" if node.status.state is NodeState.DOWN else "is not ready"
    if Feature.VOLUME_MOVES.value not in node.description.features:
        return "runs an agent that is too old to move volumes: run upgrade.yml"
    return ""


def of_volume(state: ClusterState, volume: Volume) -> MoveGroup:
    """Returns the group of a local volume that is on a node, with that volume first."""
    here = _volumes_on(state, volume.node_id)
    return _group(state, volume, here, tuple(_uses(state, volume.node_id, here)))


def on_node(state: ClusterState, node_id: str) -> Iterator[MoveGroup]:
    """Yields the groups of all local volumes on a node, sorted by their first names."""
    here = _volumes_on(state, node_id)
    uses = tuple(_uses(state, node_id, here)) if here else ()
    seen: set[str] = set()
    for name, volume in sorted(here.items()):
        if name not in seen and not volume.removing:
            group = _group(state, volume, here, uses)
            seen.update(group.names)
            yield group


def _volumes_on(state: ClusterState, node_id: str) -> dict[str, Volume]:
    return {
        n: each for n, each in state.volumes.items() if each.node_id == node_id and each.is_local
    }


def _uses(
    state: ClusterState, node_id: str, here: dict[str, Volume]
) -> Iterator[tuple[_Use, frozenset[str]]]:
    """Yields each use of volumes on the node, with the names of those volumes."""
    found = [
        _Use(service, resolved)
        for service in state.services.values()
        for template in references.active_templates(service)
        for resolved in _resolved(template, here)
    ]
    live = (task for task in state.tasks_on(node_id) if not task.status.state.terminal)
    found += (_Use(state.services[task.service], task.template) for task in live)
    for use in found:
        if names := _mounted(use.template).intersection(here):
            yield use, names


def _resolved(template: TaskTemplate, names: Iterable[str]) -> list[TaskTemplate]:
    """Returns the template of each slot that has one of the volumes, or the template itself."""
    slots = {
        int(name.rpartition("-")[2])
        for mount in slot_templates.per_slot_mounts(template)
        for name in names
        if mounts.is_slot_volume(mount, name)
    }
    return [slot_templates.for_slot(template, slot) for slot in sorted(slots)] or [template]


def _group(
    state: ClusterState,
    first: Volume,
    here: dict[str, Volume],
    uses: Sequence[tuple[_Use, frozenset[str]]],
) -> MoveGroup:
    names = {first.spec.name}
    while added := {name for _, own in uses if own & names for name in own} - names:
        names |= added
    others = (here[name] for name in sorted(names - {first.spec.name}))
    return MoveGroup(
        state=state, volumes=(first, *others), uses=tuple(use for use, own in uses if own & names)
    )


def _mounted(template: TaskTemplate) -> frozenset[str]:
    return frozenset(mount.source for mount in mounts.volume_mounts(template))


def _on_target(needs: Iterable[filters.Filter]) -> Sequence[filters.Filter]:
    return [each for each in needs if not isinstance(each, _SOURCE_FILTERS)]
