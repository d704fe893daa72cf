"""Finds the data in unmounted image volumes that a user's change would discard.

The API calls this for every write, including dry runs, so no action needs a check of its own. The
paths come from the status of the running tasks, and not from a registry.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from warren.core.admission.findings import Warnings
from warren.core.base import names
from warren.core.placement import eligibility
from warren.core.volumes import image_volumes
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.services import Service
from warren.model.tasks import Task
from warren.state import maps, mounts, provenances
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Command, Transaction

_TASKS_NAMED = 3


def of_command(state: ClusterState, command: Command) -> Warnings:
    """Returns a warning for each service that loses data because of the command.

    It belongs to the service, or to the secret, config or node by which the command affects it.
    """
    holders = _holders(state)
    if not holders:
        return {}
    after, _ = apply(state.fork(), command)
    ending: dict[str, list[Task]] = {}
    for task in map(holders.get, _affected(state, after)):
        if task and _will_end(after, task.id) and not _will_end(state, task.id):
            ending.setdefault(task.service, []).append(task)
    found: dict[ObjectKey, tuple[str, ...]] = {}
    for name, tasks in sorted(ending.items()):
        if line := warning(after.services[name], tasks):
            key = _cause(after, command, name)
            found[key] = (*found.get(key, ()), line)
    return found


def _affected(state: ClusterState, after: ClusterState) -> Iterable[str]:
    """Returns the IDs of the tasks that the change may end."""
    if after.volumes is not state.volumes:
        return _holders(state)
    nodes = (key for key, _, _ in maps.changes(state.nodes, after.nodes))
    services = {key for key, _, _ in maps.changes(state.services, after.services)}
    services |= {task.service for _, task, _ in maps.changes(state.tasks, after.tasks) if task}
    groups = (*map(state.tasks_on, nodes), *map(state.tasks_of, services))
    return {task.id for tasks in groups for task in tasks}


def _cause(after: ClusterState, command: Command, service: str) -> ObjectKey:
    own = ObjectKey(kind=ObjectKind.SERVICE, name=service)
    members = command.commands if isinstance(command, Transaction) else ()
    targets = list(filter(None, map(provenances.target_of, members)))
    if own in targets or after.services[service].removing:
        return own
    for key in targets:
        if key.kind is ObjectKind.NODE:
            return replace(key, name=after.nodes[key.name].spec.name)
        if key.kind in (ObjectKind.SECRET, ObjectKind.CONFIG):
            return key
    return own


def of_tasks(state: ClusterState, tasks: Iterable[Task]) -> tuple[str, ...]:
    """Returns a warning for each service that loses data when these tasks end."""
    by_service: dict[str, list[Task]] = {}
    for task in tasks:
        by_service.setdefault(task.service, []).append(task)
    found = (warning(state.services[name], own) for name, own in sorted(by_service.items()))
    return tuple(filter(None, found))


def warning(service: Service, tasks: Iterable[Task]) -> str:
    """Returns what is lost when these tasks of the service end, or an empty string."""
    spec = service.spec
    lost = {task.name: image_volumes.unmounted(spec, task) for task in tasks if task.wanted}
    holders = sorted(name for name, paths in lost.items() if paths)
    if not holders or spec.is_job:
        return ""
    paths = names.format_list(sorted({path for each in lost.values() for path in each}))
    owners = names.count(len(holders), "task")
    if len(holders) <= _TASKS_NAMED:
        owners = names.format_list(holders)
    can_keep = image_volumes.can_keep(spec) and not spec.keep_image_volumes
    keep = "set keep_image_volumes first, or " if can_keep else ""
    return (
        f"{spec.name}: the data of {owners} in {paths} is discarded, because the image declares a "
        f"volume there that is not mounted; {keep}add the path to disposable_paths if it is not "
        "needed"
    )


def _will_end(state: ClusterState, task_id: str) -> bool:
    task = state.tasks[task_id]
    service = state.services[task.service]
    if not task.wanted or task.leaving or task.restart_queued or not service.has_slots:
        return True
    is_beyond = not service.spec.is_global and task.slot > service.spec.replicas
    volumes = (state.volumes.get(each.source) for each in mounts.volume_mounts(task.template))
    return (
        is_beyond
        or task.revision != service.revision
        or eligibility.is_leaving(state.nodes.get(task.node_id))
        or any(each.is_moving or each.hold is not None for each in volumes if each is not None)
    )


@dataclass(frozen=True, slots=True)
class _Holders:
    """The tasks whose status lists image volumes. It is updated from the previous state's."""

    tasks: Mapping[str, Task] = field(default_factory=dict)
    found: Mapping[str, Task] = field(default_factory=dict)


def _holders(state: ClusterState) -> Mapping[str, Task]:
    known = state.cache.newest(_Holders)
    if known.tasks is state.tasks:
        return known.found
    found = dict(known.found)
    for task_id, _, task in maps.changes(known.tasks, state.tasks):
        found.pop(task_id, None)
        if task is not None and task.status.image_volumes and task.wanted and not task.run:
            found[task_id] = task
    return state.cache.keep(_Holders(state.tasks, found)).found
