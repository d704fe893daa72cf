"""Describes the part that a ranking plays in a plan, and what writing or removing one does."""

from datetime import datetime, timedelta

from warren.core.placement import loads, ranking_filters, scheduler
from warren.model.services import ServiceSpec
from warren.model.tasks import Task
from warren.model.units import format_duration
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask

_LINES_MAX = 200


def service_lines(state: ClusterState, spec: ServiceSpec, now: datetime) -> tuple[str, ...]:
    """Returns the line that names the service's ranking and its age, if the ranking is valid."""
    name = spec.placement.ranking
    if not name or ranking_filters.problem(state, name):
        return ()
    ranking = state.rankings[name]
    age, left = _seconds(now - ranking.written_at), _seconds(ranking.expires_at - now)
    return (f"placement follows ranking {name}, written {age} ago and valid for another {left}",)


def waiting_tasks(state: ClusterState, name: str) -> dict[str, Task]:
    """Returns the pending tasks that follow the ranking, by ID."""
    pending = loads.for_state(state).pending
    return {key: task for key, task in pending.items() if task.template.placement.ranking == name}


def lines(after: ClusterState, name: str, now: datetime) -> tuple[str, ...]:
    """Returns the pending tasks that get a node in `after`, where the ranking has changed."""
    tasks = waiting_tasks(after, name)
    found = [
        f"{tasks[each.task_id].name}  +task on {after.nodes[each.node_id].spec.name}"
        for each in scheduler.decide(after, now, {"": tasks}).commands
        if isinstance(each, AssignTask)
    ]
    return tuple(found) if len(found) <= _LINES_MAX else (*found[:_LINES_MAX], "and so on")


def _seconds(duration: timedelta) -> str:
    return format_duration(timedelta(seconds=max(0, round(duration.total_seconds()))))
