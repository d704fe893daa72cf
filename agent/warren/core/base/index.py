"""Indexes tasks by node and by service, and updates the index incrementally.

The state stores tasks by ID. A caller that queries every state, such as one of the leader's loops,
keeps a `TaskIndex` and calls `advance`. The cost is proportional to the change, not to the size of
the state, and the result names the affected services.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from warren.model.nodes import Node
from warren.model.tasks import Task
from warren.state import maps, task_index
from warren.state.cluster import ClusterState
from warren.state.task_index import GroupedTasks, TaskGroups


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskIndex:
    """The tasks of one state, grouped by node and by service."""

    state: ClusterState
    groups: GroupedTasks

    @property
    def tasks_on(self) -> TaskGroups:
        """Returns the tasks by node ID, then by task ID."""
        return self.groups.by_node

    @property
    def tasks_of(self) -> TaskGroups:
        """Returns the tasks by service name, then by task ID."""
        return self.groups.by_service


def build(state: ClusterState) -> TaskIndex:
    """Builds the index for a state from scratch."""
    return TaskIndex(state=state, groups=task_index.build(state.tasks))


TasksByService = Mapping[str, Mapping[str, Task]]
"""The tasks of the services that a controller should process, by service name and task ID."""


def all_services(state: ClusterState) -> TasksByService:
    """Returns the tasks of every service, including services that have none."""
    tasks_of = build(state).tasks_of
    return {name: tasks_of.get(name, {}) for name in state.services}


def tasks_of(state: ClusterState, among: TasksByService | None) -> Iterable[Task]:
    """Returns the tasks of the services in `among`, or all tasks if it is None."""
    if among is None:
        return state.tasks.values()
    return (task for tasks in among.values() for task in tasks.values())


def advance(
    before: TaskIndex, state: ClusterState, *, node_key: Callable[[Node | None], object]
) -> tuple[TaskIndex, dict[str, None]]:
    """Returns the index for another state, and the names of the affected services.

    A service is affected if its object or one of its tasks was replaced, or if `node_key` returns a
    different value for the node of one of its tasks.
    """
    old = before.state
    if old is state:
        return before, {}
    after = TaskIndex(state=state, groups=task_index.advance(before.groups, state.tasks))
    affected = dict.fromkeys(maps.changed_keys(old.services, state.services))
    for _, was, task in maps.changes(old.tasks, state.tasks):
        affected |= {each.service: None for each in (was, task) if each is not None}
    for node_id, former, node in maps.changes(old.nodes, state.nodes):
        if node_key(former) != node_key(node):
            tasks = after.tasks_on.get(node_id, {}).values()
            affected |= dict.fromkeys(task.service for task in tasks)
    return after, affected
