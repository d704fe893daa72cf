"""Waits for job runs and reports their results, for the CLI and the Ansible modules.

The watch is reopened as needed, so it survives the loss of a manager. The cluster drives the run,
which continues even if the client exits.
"""

from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import Any

from warren.client import last_lines as task_lines
from warren.client import watching
from warren.client.client import Client
from warren.model.errors import WaitFailed
from warren.model.jobs import RunState
from warren.model.tasks import Task, TaskState
from warren.model.units import format_duration
from warren.model.views import RunView
from warren.reports.run_reports import report as report
from warren.reports.run_reports import seconds as seconds

Progress = Callable[[RunView], None]


class RunWaitFailed(WaitFailed):
    """The run did not finish in time. `view` is the last state seen, if any."""

    def __init__(self, message: str, view: RunView | None) -> None:
        super().__init__(message)
        self.view = view


def wait_run(
    client: Client,
    job: str,
    run: int = 0,
    *,
    timeout: timedelta,
    on_progress: Progress | None = None,
) -> RunView:
    """Waits until the run has finished. Use `failure` to check whether it succeeded.

    Raises RunWaitFailed if `timeout` expires first. The run continues in that case.
    """

    def open_stream(last: RunView | None, seconds: float) -> Iterator[RunView]:
        # Stay with the same run, even if a newer one has started.
        wanted = run if last is None else last.run.number
        return client.watch_run(job, wanted, timeout=seconds)

    def late(error: str, last: RunView | None) -> RunWaitFailed:
        number = run if last is None else last.run.number
        which = f"run {number}" if number else "run"
        reason = error or (last.waiting_for or progress(last) if last is not None else "")
        after = format_duration(timeout)
        return RunWaitFailed(f"{job}: {which} not finished after {after}: {reason}", last)

    for view in watching.watch(open_stream, lambda view: view.run.live, late, timeout=timeout):
        if on_progress:
            on_progress(view)
        if not view.run.live:
            return view
    raise AssertionError("the watch ended without a finished run")


def failure(view: RunView) -> str:
    """Returns a message that says why a finished run did not succeed, or "" if it did."""
    run = view.run
    match run.state:
        case RunState.FAILED:
            return _with_reason(f"{view.service}: run {run.number} failed", run.reason)
        case RunState.CANCELLED:
            return _with_reason(f"{view.service}: run {run.number} was cancelled", run.reason)
        case _:
            return ""


def last_lines(client: Client, view: RunView) -> tuple[str, ...]:
    """Returns the last log lines of the task that failed last, or else of the one that ended last.

    If its node is unreachable, only the line stored in the run's record is available.
    """
    placed = [task for task in view.tasks if task.status.state is not TaskState.PENDING]
    if not placed:
        return tuple(filter(None, [view.run.last_log]))
    return task_lines.of_task(client, max(placed, key=_failure_relevance).id, view.run.last_log)


def progress(view: RunView) -> str:
    """Summarizes a run's progress, as in `1 of 3 tasks done, 2 running, 1 failure`."""
    run = view.run
    completions = run.policy.completions
    tasks = "task" if completions == 1 else "tasks"
    parts = [f"{run.successes} of {completions} {tasks} done"]
    if view.running:
        parts.append(f"{view.running} running")
    if run.failures:
        parts.append(f"{run.failures} failure{'' if run.failures == 1 else 's'}")
    return ", ".join(parts)


def _failure_relevance(task: Task) -> tuple[bool, Any]:
    return bool(task.status.exit_code), task.status.since


def _with_reason(sentence: str, reason: str) -> str:
    return f"{sentence}: {reason}" if reason else sentence
