"""Indexes the tasks of a state by node and by service.

The state stores tasks only by ID, so that a command changes a single mapping. This index lives in
the state's cache and is updated incrementally on each query, so its cost depends on the number of
changed tasks and not on the total.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field

from warren.model.tasks import Task
from warren.state import maps

Tasks = Mapping[str, Task]
"""A mapping of tasks by ID."""
TaskGroups = Mapping[str, Tasks]

_REBUILD_RATIO = 4
"""The index is rebuilt from scratch if more than one in this many tasks has changed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupedTasks:
    """The tasks of one state, indexed by node and by service."""

    tasks: Tasks = field(default_factory=dict)
    by_node: TaskGroups = field(default_factory=dict)
    by_service: TaskGroups = field(default_factory=dict)


def build(tasks: Tasks) -> GroupedTasks:
    """Builds the index from scratch."""
    by_node: defaultdict[str, dict[str, Task]] = defaultdict(dict)
    by_service: defaultdict[str, dict[str, Task]] = defaultdict(dict)
    for task in tasks.values():
        by_node[task.node_id][task.id] = task
        by_service[task.service][task.id] = task
    return GroupedTasks(
        tasks=tasks,
        by_node={node_id: maps.bucketed_if_large(found) for node_id, found in by_node.items()},
        by_service=maps.bucketed_if_large(dict(by_service)),
    )


def advance(before: GroupedTasks, tasks: Tasks) -> GroupedTasks:
    """Returns the index updated for `tasks`, which may come from any state."""
    if before.tasks is tasks:
        return before
    if not before.tasks:
        return build(tasks)
    changes = tuple(maps.changes(before.tasks, tasks))
    if len(changes) * _REBUILD_RATIO > len(tasks):
        return build(tasks)
    return GroupedTasks(
        tasks=tasks,
        by_node=_regrouped(before.by_node, changes, by=_node),
        by_service=_regrouped(before.by_service, changes, by=_service),
    )


def _node(task: Task) -> str:
    return task.node_id


def _service(task: Task) -> str:
    return task.service


def _regrouped(
    groups: TaskGroups,
    changes: Iterable[tuple[str, Task | None, Task | None]],
    *,
    by: Callable[[Task], str],
) -> TaskGroups:
    """Returns the groups after tasks were changed, added or removed. Copies each group only
    once.
    """
    within: defaultdict[str, dict[str, Task | None]] = defaultdict(dict)
    for task_id, old, task in changes:
        if old is not None and (task is None or by(old) != by(task)):
            within[by(old)][task_id] = None
        if task is not None:
            within[by(task)][task_id] = task
    found = {key: maps.updated(groups.get(key, {}), each) for key, each in within.items()}
    return maps.updated(groups, {key: tasks or None for key, tasks in found.items()})
