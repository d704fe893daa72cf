"""Waits for rollouts and explains their failures, for the CLI and the Ansible modules.

A wait ends when the rollout's outcome is decided or it needs a manual promotion. The watch is
reopened as needed, so it survives the loss of a manager. The cluster drives the rollout, which
continues even if the client exits.
"""

import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import timedelta

from warren.client import last_lines, waits, watching
from warren.client.client import Client
from warren.model.errors import WaitFailed
from warren.model.rollouts import RolloutState
from warren.model.units import format_duration
from warren.model.views import FailingTask, RolloutView, ServiceApplied, ServiceView

Progress = Callable[[RolloutView], None]

# These aliases are kept for compatibility.
LINES = last_lines.LINES
LOGS_TIMEOUT = last_lines.LOGS_TIMEOUT
LOOK = watching.REOPEN_INTERVAL


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskLines:
    """The last log lines of a task that failed during a rollout, oldest first."""

    name: str
    node: str
    lines: tuple[str, ...]


class RolloutWaitFailed(WaitFailed):
    """A rollout failed or timed out.

    `view` is the last state seen, if any. `lines` is empty until `explained` fills it in.
    """

    def __init__(
        self, message: str, view: RolloutView | None, lines: tuple[TaskLines, ...] = ()
    ) -> None:
        super().__init__(message)
        self.view = view
        self.lines = lines


def wait_applied(
    client: Client,
    applied: ServiceApplied,
    *,
    timeout: timedelta,
    on_service: waits.Progress | None = None,
    on_rollout: Progress | None = None,
) -> tuple[ServiceView, RolloutView | None]:
    """Waits for the rollout that an apply started or found in progress, and then for the service.

    The wait also ends if the rollout is waiting for promotion, or is keeping the old tasks for
    their grace period. Raises RolloutWaitFailed or ServiceWaitFailed with the reason.
    """
    return wait_all_applied(
        client, [applied], timeout=timeout, on_service=on_service, on_rollout=on_rollout
    )[0]


def wait_all_applied(
    client: Client,
    applied: Iterable[ServiceApplied],
    *,
    timeout: timedelta,
    timeout_is_per_service: bool = False,
    on_service: waits.Progress | None = None,
    on_rollout: Progress | None = None,
) -> list[tuple[ServiceView, RolloutView | None]]:
    """Is `wait_applied` for several services, and takes as long as that does for the slowest."""
    group = waits.WaitGroup(client, timeout=timeout, on_progress=on_service)
    rollouts: dict[str, RolloutView | None] = {}
    for each in applied:
        name, last = each.after.name, None
        if timeout_is_per_service:
            group.restart_timeout()
        if each.rollout:
            left = timeout if timeout_is_per_service or not rollouts else group.time_left()
            last = wait_rollout(client, name, each.rollout, timeout=left, on_progress=on_rollout)
        if last is None or last.rollout.state is RolloutState.COMPLETE:
            group.wait_converged(name, version=each.version, changed=each.changed and last is None)
        rollouts[name] = last
    views = group.wait_stable()
    return [(views.get(name) or client.get_service(name), last) for name, last in rollouts.items()]


def wait_rollout(
    client: Client,
    service: str,
    rollout: str = "",
    *,
    timeout: timedelta,
    back: bool = False,
    paused: bool = False,
    on_progress: Progress | None = None,
) -> RolloutView:
    """Waits until the rollout's outcome is decided or it needs a promotion.

    With `back`, the caller has aborted the rollout and expects a rollback. With `paused`, it has
    set the weight of a paused canary. Raises RolloutWaitFailed with the reason, or NotFound if the
    rollout does not exist.
    """
    for view in watch(client, service, rollout, timeout=timeout):
        if on_progress:
            on_progress(view)
        if paused and view.rollout.state is RolloutState.PAUSED:
            if not view.rollout.is_lowering_weight:
                return view
        elif is_over(view, back=back):
            return view
    raise AssertionError("the watch ended without a finished rollout")


def wait_followers(
    client: Client,
    rollouts: Mapping[str, str],
    *,
    timeout: timedelta,
    on_progress: Progress | None = None,
) -> dict[str, RolloutView]:
    """Waits for the rollouts that a new secret or config version started, keyed by service."""
    deadline = time.monotonic() + timeout.total_seconds()
    return {
        service: wait_rollout(
            client,
            service,
            rollout,
            timeout=timedelta(seconds=max(0.0, deadline - time.monotonic())),
            on_progress=on_progress,
        )
        for service, rollout in sorted(rollouts.items())
    }


def followers_text(started: Collection[str], last: Mapping[str, RolloutView]) -> str:
    """Returns `rolled out to a, rolling out to b`, given the result of `wait_followers`, if any."""
    done = {name for name in started if name in last and last[name].rollout.decided}
    groups = (("rolled", done), ("rolling", set(started) - done))
    return ", ".join(f"{verb} out to {', '.join(sorted(names))}" for verb, names in groups if names)


def watch(
    client: Client,
    service: str,
    rollout: str = "",
    *,
    timeout: timedelta | None = None,
    look: float = watching.REOPEN_INTERVAL,
) -> Iterator[RolloutView]:
    """Yields the rollout after each change, and at least every `look` seconds, until it finishes.

    Raises RolloutWaitFailed if `timeout` expires first.
    """

    def open_stream(last: RolloutView | None, seconds: float) -> Iterator[RolloutView]:
        # Stay with the same rollout, even if a newer one has started.
        wanted = rollout if last is None else last.rollout.id
        return client.watch_rollout(service, wanted, timeout=seconds)

    def failure(error: str, last: RolloutView | None) -> RolloutWaitFailed:
        assert timeout is not None
        reason = error or (last.waiting_for if last is not None else "")
        after = format_duration(timeout)
        return RolloutWaitFailed(f"{service}: rollout not finished after {after}: {reason}", last)

    return watching.watch(
        open_stream, lambda view: view.rollout.live, failure, timeout=timeout, look=look
    )


def is_over(view: RolloutView, *, back: bool = False) -> bool:
    """Returns True if the wait is over. Raises RolloutWaitFailed for an unwanted outcome."""
    rollout, name = view.rollout, view.service
    match rollout.state:
        case RolloutState.ROLLED_BACK if not back:
            where = f"rolled back to revision {rollout.from_revision}"
            raise RolloutWaitFailed(_with_reason(f"{name}: {where}", view), view)
        case RolloutState.PAUSED:
            where = f"paused at revision {rollout.to_revision}"
            raise RolloutWaitFailed(_with_reason(f"{name}: {where}", view), view)
        case RolloutState.SUPERSEDED:
            raise RolloutWaitFailed(f"{name}: {rollout.reason or 'superseded'}", view)
        case RolloutState.WAITING:
            return not back
        case RolloutState.COMPLETE if back:
            raise RolloutWaitFailed(f"{name}: revision {rollout.to_revision} is complete", view)
        case _:
            return rollout.decided


def explained(client: Client, error: RolloutWaitFailed) -> RolloutWaitFailed:
    """Returns the error with the last log lines of its failing tasks, also in its message."""
    if error.view is None:
        return error
    found = tuple(filter(None, (_lines(client, task) for task in error.view.failing)))
    lines = [error.message]
    for task in found:
        if len(task.lines) > 1:  # A single line already appears in the reason.
            lines += (
                f"last log lines of {task.name} on {task.node}:",
                *(f"  {s}" for s in task.lines),
            )
    return RolloutWaitFailed("\n".join(lines), error.view, found)


def _lines(client: Client, task: FailingTask) -> TaskLines | None:
    """Returns the task's last log lines, or None if there are none."""
    lines = last_lines.of_task(client, task.task_id, task.last_log)
    return TaskLines(name=task.name, node=task.node, lines=lines) if lines else None


def _with_reason(sentence: str, view: RolloutView) -> str:
    return f"{sentence}: {view.rollout.reason}" if view.rollout.reason else sentence
