"""Tracks the slots that have lost their task, and have no other one on a node yet.

`reservations.py` keeps room for their successors, and `slot_order.py` lets them start out of order.
Like the loads, the result is updated from that of the last state, and is usually empty.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from warren.model.services import Service
from warren.model.tasks import DesiredState, Task, TaskState
from warren.state import maps
from warren.state.cluster import ClusterState

Vacancies = Mapping[str, Mapping[int, Task]]
"""The last task of each vacant slot, by service and slot. It is stopping, stopped or lost."""


@dataclass(frozen=True, slots=True)
class _Index:
    tasks: Mapping[str, Task] = field(default_factory=dict)
    vacancies: Vacancies = field(default_factory=dict)


def for_state(state: ClusterState) -> Vacancies:
    """Returns the vacant slots, including those that scaling has removed."""
    known = state.cache.newest(_Index)
    if known.tasks is state.tasks:
        return known.vacancies
    affected: set[str] = set()
    for _, was, task in maps.changes(known.tasks, state.tasks):
        last = task or was
        if last is None or last.service in affected:
            continue
        placed = [each for each in (was, task) if each is not None and each.node_id]
        is_filled = len(placed) == 1 and last.service in known.vacancies
        # The known state may be a later one, with a placement that has not been committed.
        is_undone = len(placed) == 1 and placed[0] is was
        if is_filled or is_undone or not all(each.wanted for each in placed):
            affected.add(last.service)
    changed = {name: of_tasks(state.tasks_of(name)) or None for name in affected}
    return state.cache.keep(_Index(state.tasks, maps.updated(known.vacancies, changed))).vacancies


def of_tasks(tasks: Iterable[Task]) -> Mapping[int, Task]:
    """Returns the last task of each vacant slot, given all tasks of a service."""
    last: dict[int, Task] = {}
    occupied = set()
    for task in tasks:
        if not task.node_id or task.run:
            continue
        if task.wanted:
            occupied.add(task.slot)
        elif task.slot not in last or _age_key(task) > _age_key(last[task.slot]):
            last[task.slot] = task
    return {slot: task for slot, task in last.items() if slot not in occupied and _has_left(task)}


def is_being_replaced(service: Service, task: Task) -> bool:
    """Returns whether the task has left its slot since the number of slots last changed.

    Otherwise, scaling may have removed the slot and added it again.
    """
    if not task.status.state.terminal:
        return True
    if service.started_at is not None and task.status.since <= service.started_at:
        return False
    step = service.last_scaling
    return task.version > service.version and (step is None or task.status.since > step.at)


def _has_left(task: Task) -> bool:
    return task.desired is not DesiredState.RUNNING or task.status.state is TaskState.LOST


def _age_key(task: Task) -> tuple[bool, int, str]:
    return not task.status.state.terminal, task.version, task.id
