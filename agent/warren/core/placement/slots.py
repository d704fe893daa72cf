"""Groups a service's tasks into slots.

The rollout strategies in `rollouts/` read the slots to choose each one's desired revision, and
`orchestrator.py` reads them to create and stop tasks.
"""

from collections import defaultdict
from collections.abc import Collection, Container, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.core.placement import eligibility
from warren.model.dependencies import DependencyCondition
from warren.model.services import Service
from warren.model.tasks import DesiredState, Task, TaskState
from warren.state.cluster import ClusterState

STABLE_AFTER = timedelta(seconds=30)
"""The time for which a task that failed before must run until it counts as stable."""


@dataclass(frozen=True, slots=True)
class Slot:
    """A position for one of a service's tasks: a replica, or a node of a global service."""

    number: int
    wanted: tuple[Task, ...] = ()
    final: tuple[Task, ...] = ()
    """The tasks that ended permanently on their own while they were desired to run."""
    leaving: bool = False
    """True if a task that is no longer desired has not ended yet."""
    node: str = ""
    """The name of the node, for a slot of a global service."""
    settled_revision: int = 0
    """The revision of the slot's task if the slot is settled, and otherwise 0. A settled slot has
    one desired task, which is ready and not leaving, and no task that ended permanently. Most slots
    are settled most of the time, so callers use this to skip them quickly.
    """

    def of(self, revision: int) -> tuple[Task, ...]:
        """Returns the desired tasks of a revision."""
        return tuple([task for task in self.wanted if task.revision == revision])

    def outdated(self, revision: int) -> tuple[Task, ...]:
        """Returns the desired tasks of all other revisions."""
        return tuple([task for task in self.wanted if task.revision != revision])

    def ended(self, revision: int, state: TaskState) -> bool:
        """Returns whether a task of the revision ended permanently in `state`, COMPLETE or
        FAILED.
        """
        if not self.final:  # This is the common case.
            return False
        return any(t.revision == revision and t.status.state is state for t in self.final)

    @property
    def served(self) -> bool:
        """Returns whether the slot has a ready task."""
        return any(task.ready for task in self.wanted)


_EMPTY = tuple(Slot(number) for number in range(1, 65))


SlotGroups = tuple[tuple[Slot, ...], tuple[Task, ...]]
"""The desired slots, and the tasks that belong to none of them."""


def group_by_slot(state: ClusterState, service: Service, tasks: Iterable[Task]) -> SlotGroups:
    """Returns the desired slots, and the tasks outside of them with the highest slot first."""
    if service.spec.is_global:
        return _group_by_node(state, service, tuple(tasks))
    replicas = service.spec.replicas if service.has_slots else 0
    by_slot: defaultdict[int, list[Task]] = defaultdict(list)
    for task in tasks:
        by_slot[task.slot].append(task)
    since = _revision_start_times(service)
    slots = tuple(
        _slot(number, by_slot.pop(number, ()), since) for number in range(1, 1 + replicas)
    )
    beyond = tuple(task for number in sorted(by_slot, reverse=True) for task in by_slot[number])
    return slots, beyond


def _group_by_node(state: ClusterState, service: Service, tasks: Collection[Task]) -> SlotGroups:
    """Groups the tasks of a global service, omitting held tasks (`eligibility.py`)."""
    nodes = eligibility.slot_nodes(state, service, tasks)
    by_slot: defaultdict[int, list[Task]] = defaultdict(list)
    beyond: list[Task] = []
    for task in sorted(tasks, key=lambda task: task.slot, reverse=True):
        node = nodes.get(task.slot)
        if node is not None and eligibility.belongs_to_node(task, node):
            by_slot[task.slot].append(task)
        elif not eligibility.is_held(state, service, task):
            beyond.append(task)
    since = _revision_start_times(service)
    slots = tuple(
        _slot(number, by_slot[number], since, node.spec.name) for number, node in nodes.items()
    )
    return slots, tuple(beyond)


def completed_tasks(
    service: Service, tasks: Collection[Task], within: Container[int]
) -> tuple[Task, ...]:
    """Returns the finished task of each slot whose current revision ran to completion.

    Slots that also have a desired task are omitted.
    """
    found = [
        t for t in tasks if t.done and has_ended_permanently(t) and t.revision == service.revision
    ]
    if not found:  # This is the common case.
        return ()
    since = _revision_start_times(service).get(service.revision, service.created_at)
    taken = {task.slot for task in tasks if task.wanted}
    counted = (t for t in found if t.slot in within and t.slot not in taken)
    last = {t.slot: t for t in sorted(counted, key=_creation_key) if t.created_at >= since}
    return tuple(last.values())


def _creation_key(task: Task) -> tuple[datetime, str]:
    return task.created_at, task.id


def regroup(
    before: SlotGroups, service: Service, changed: Mapping[int, Collection[Task]]
) -> SlotGroups:
    """Returns the result of `group_by_slot` after the tasks in some slots have changed.

    The slots must be numbered 1, 2, …, and no task may be outside of them.
    """
    within, beyond = before
    assert not beyond, "every task must be in a slot"
    since = _revision_start_times(service)
    slots = list(within)
    for number, tasks in changed.items():
        assert slots[number - 1].number == number, "slots must be numbered consecutively from 1"
        slots[number - 1] = _slot(number, tasks, since)
    return tuple(slots), ()


def _slot(number: int, tasks: Collection[Task], since: dict[int, datetime], node: str = "") -> Slot:
    if not tasks and not node and number <= len(_EMPTY):
        return _EMPTY[number - 1]
    wanted: list[Task] = []
    final: list[Task] = []
    leaving = False
    for task in tasks:
        if task.wanted:
            wanted.append(task)
        elif not task.status.state.terminal:
            leaving = True
        elif has_ended_permanently(task) and task.created_at >= since.get(
            task.revision, task.created_at
        ):
            final.append(task)
    alone = len(wanted) == 1 and not final and wanted[0].ready and not wanted[0].leaving
    revision = wanted[0].revision if alone else 0
    return Slot(number, tuple(wanted), tuple(final), leaving, node, settled_revision=revision)


def _revision_start_times(service: Service) -> dict[int, datetime]:
    """Returns the start of the latest rollout to each revision. Tasks created before it are
    ignored.

    A revision that is rolled out again starts with a clean record. That also holds while a newer
    revision is rolling out and slots may need this one again.
    """
    return {each.to_revision: each.started_at for each in service.rollouts}


def is_server(state: ClusterState, service: Service) -> bool:
    """Returns whether the service is down, and not finished, once its tasks have exited with 0.

    That holds if it has ports, which every route needs, unless a service waits for its completion.
    Every Compose service has `open_ports`, so in a stack, these count only if it has dependents.
    """
    if not service.spec.receives:
        return False
    conditions = {
        each.condition
        for other in state.services.values()
        for each in other.spec.depends_on
        if each.service == service.spec.name
    }
    is_needed = bool(service.spec.ports or conditions) or not service.spec.stack
    return is_needed and DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY not in conditions


def has_ended_permanently(task: Task) -> bool:
    """Returns whether the task ended while desired to run, and its worker will not restart it."""
    ended = task.status.state in (TaskState.FAILED, TaskState.COMPLETE)
    return ended and task.desired is DesiredState.RUNNING


def is_expendable(task: Task) -> bool:
    """Returns whether the task is pending or is down after a failure, so stopping it loses
    nothing.
    """
    if task.status.state is TaskState.PENDING:
        return True
    return task.status.failures > 0 and task.status.state is not TaskState.RUNNING


def stable_at(task: Task, unreported: Collection[str]) -> datetime | None:
    """Returns when a ready task becomes stable.

    A task that never failed is stable immediately, and one that did is stable after it has run long
    enough. The result is None if the task is not ready, or if its node has not reported yet,
    because its status may be stale.
    """
    if not task.ready or task.node_id in unreported:
        return None
    if task.status.failures == 0:
        return task.status.since
    return task.status.since + min(STABLE_AFTER, task.template.restart.window)


def is_stable(task: Task, now: datetime, unreported: Collection[str]) -> bool:
    """Returns whether the task is ready and has run long enough to replace the slot's old task."""
    if not task.ready or task.node_id in unreported:
        return False
    if task.status.failures == 0:
        return True
    moment = stable_at(task, unreported)
    return moment is not None and moment <= now
