"""Builds the API views and events for jobs."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime

from warren.core.base import names, redaction
from warren.core.jobs import runs
from warren.model.errors import NotFound
from warren.model.events import EventKind
from warren.model.jobs import RunState
from warren.model.services import Run, Service
from warren.model.tasks import Task, TaskState
from warren.model.views import RunView, ServiceStatus
from warren.state.cluster import ClusterState


def find(service: Service, number: int) -> Run:
    """Returns the run with this number, or the newest for 0. Raises NotFound if it is not
    retained.
    """
    found = [run for run in service.runs if number in (0, run.number)]
    if not found:
        which = f"run {number}" if number else "run"
        kept = names.format_list([str(run.number) for run in service.runs])
        hint = f": the retained runs are {kept}" if kept else ""
        raise NotFound(f"{service.spec.name} has no {which}{hint}")
    return found[-1]


def view(state: ClusterState, service: Service, run: Run) -> RunView:
    """Returns the view of a run, with its remaining tasks and, while it is active, its progress."""
    tasks = [task for task in state.tasks_of(service.spec.name) if task.run == run.number]
    tasks.sort(key=lambda task: (task.slot, task.created_at, task.id))
    if run.live:
        progress = runs.progress_of(tasks)
        run = replace(run, successes=len(progress.succeeded), failures=progress.failures)
    return RunView(
        service=service.spec.name,
        run=redaction.redact_run(run),
        running=sum(task.status.state is TaskState.RUNNING for task in tasks),
        waiting_for=_waiting_for(state, tasks) if run.live else "",
        tasks=tuple(replace(task, template=redaction.redact(task.template)) for task in tasks),
        node_names=tuple(names.node_name(state, task) for task in tasks),
    )


def status(service: Service, tasks: tuple[Task, ...]) -> ServiceStatus:
    """Returns a job's service status. A job is converged regardless of its runs, until it is
    removed.
    """
    live = [task for task in tasks if not task.status.state.terminal]
    ready = [task for task in live if task.ready]
    left = f"is being removed: waiting for {names.count(len(live), 'task')} to stop"
    return ServiceStatus(
        desired=0,
        running=len(ready),
        up_to_date=sum(task.revision == service.revision for task in ready),
        failing=sum(task.wanted and task.status.failures > 0 for task in live),
        converged=not service.removing,
        converged_since=None if service.removing else service.updated_at,
        reason=left if service.removing else "",
    )


def events(old: Service | None, new: Service) -> Iterator[tuple[EventKind, str]]:
    """Yields the run events between two versions of a service."""
    if old is new or not new.spec.is_job:
        return
    known = {run.number: run for run in old.runs} if old is not None else {}
    for run in new.runs:
        before = known.get(run.number)
        if before is None:
            yield EventKind.RUN_STARTED, f"run {run.number} started{_trigger_suffix(run)}"
        if not run.live and (before is None or before.live):
            yield EventKind.RUN_ENDED, _end_message(run)
    if old is not None and _has_no_next_time(old, new):
        zone = new.spec.job.time_zone if new.spec.job is not None else ""
        yield (
            EventKind.RUN_SKIPPED,
            (f"cannot schedule the next run: the leader does not know time zone {zone}"),
        )
    if old is not None and (rewound := _rewind_message(old, new)):
        yield EventKind.RUN_SKIPPED, rewound
    previous = old.calendar.skipped if old is not None and old.calendar is not None else None
    skipped = new.calendar.skipped if new.calendar is not None else None
    if skipped is not None and skipped != previous:
        count = names.count(skipped.count, "run")
        first = _format_minute(skipped.first)
        yield EventKind.RUN_SKIPPED, f"{count} skipped since {first}: {skipped.reason}"


def _has_no_next_time(old: Service, new: Service) -> bool:
    """Returns whether the schedule advanced, but the leader could not compute the next time."""
    if old.spec.job != new.spec.job or old.calendar is None or new.calendar is None:
        return False
    return old.calendar.next_at is not None and new.calendar.next_at is None


def _rewind_message(old: Service, new: Service) -> str:
    """Describes a next time that has moved back although the schedule is the same."""
    was, now = old.calendar, new.calendar
    if was is None or now is None or was.since != now.since or not was.next_at or not now.next_at:
        return ""
    if now.next_at >= was.next_at:
        return ""
    return (
        f"the leader's clock was set back: the schedule continues at {_format_minute(now.next_at)} "
        f"instead of {_format_minute(was.next_at)}"
    )


def _format_minute(moment: datetime) -> str:
    return moment.isoformat(sep=" ", timespec="minutes")


def _trigger_suffix(run: Run) -> str:
    if run.scheduled_at is not None:
        return f", due at {_format_minute(run.scheduled_at)}"
    return f", triggered by {run.started_by}" if run.started_by else ""


def _end_message(run: Run) -> str:
    text = f"run {run.number} {run.state.value}"
    if run.state is RunState.CANCELLED:
        text = f"run {run.number} was cancelled"
    return f"{text}: {run.reason}" if run.reason else text


def _waiting_for(state: ClusterState, tasks: list[Task]) -> str:
    """Returns the first thing that blocks the run or is failing in it, or ""."""
    live = [task for task in tasks if task.wanted and task.status.state is not TaskState.RUNNING]
    for task in live:
        if task.status.message:
            where = names.node_name(state, task)
            at = f" on {where}" if where else ""
            return f"{task.name}{at} is {task.status.state.value}: {task.status.message}"
    return ""
