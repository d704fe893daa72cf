"""Selects the tasks that a log request covers, including their later replacements."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from warren.model import containers
from warren.model.tasks import Task

if TYPE_CHECKING:  # The CLI imports this module, and should not load the state.
    from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class LogSelector:
    """Selects the tasks of a stack, a service, one run of a job or one slot, or a single task."""

    service: str = ""
    stack: str = ""
    run: int = 0
    name: str = ""
    """The name that the tasks of one slot share, such as `web.1`."""
    task_id: str = ""
    container: str = ""
    """The name of a sidecar that the tasks must have."""
    allows: Callable[[str], bool] = lambda _: True
    """Says whether the caller may read a service that joins the stack."""

    def tasks(self, state: "ClusterState") -> list[Task]:
        """Returns the selected tasks that have or had a node."""
        return [
            task
            for service in self.services(state)
            for task in state.tasks_of(service)
            if task.node_id
            and self.run in (0, task.run)
            and self.name in ("", task.name)
            and self.task_id in ("", task.id)
            and (not self.container or containers.has_sidecar(task.template, self.container))
        ]

    def services(self, state: "ClusterState") -> list[str]:
        """Returns the names of the services whose tasks can be selected."""
        from warren.state import provenances

        if not self.stack:
            return [self.service]
        members = provenances.services_of_stack(state, self.stack)
        return sorted(filter(self.allows, (each.spec.name for each in members)))

    def is_finished(self, state: "ClusterState") -> bool:
        """Returns whether no further task can be selected."""
        if self.stack:
            return not self.services(state)
        service = state.services.get(self.service)
        if service is None or self.task_id:
            return True
        return bool(self.run) and all(run.number != self.run for run in service.live_runs)


def current(tasks: Iterable[Task]) -> list[Task]:
    """Returns the tasks whose logs are shown first, ordered by slot and age.

    For a service, these are the tasks that have not ended and the newest task of each slot. For a
    job, they are all tasks of the newest run.
    """
    placed = sorted((t for t in tasks if t.node_id), key=lambda t: (t.slot, t.created_at, t.id))
    if run := max((task.run for task in placed), default=0):
        return [task for task in placed if task.run == run]
    newest = {task.slot: task.id for task in placed}
    return [t for t in placed if newest[t.slot] == t.id or not t.status.state.terminal]
