"""Waits for services to converge or to be removed, for the CLI and the Ansible modules.

A service is ready once it has been converged for `stable_for`, so that one that starts and then
crashes does not count as running. Tasks with a health check must also be healthy. The wait fails
early if a task of the current revision keeps failing. The watch is reopened as needed, so it
survives the loss of a manager.
"""

import time
from collections.abc import Callable, Container
from datetime import UTC, datetime, timedelta

from warren.client.client import Client
from warren.model.errors import DeadlineExceeded, NotFound, Unavailable, WaitFailed
from warren.model.tasks import DesiredState, Task, TaskState
from warren.model.units import format_duration
from warren.model.views import ServiceView

Progress = Callable[[ServiceView], None]

STABLE_FOR = timedelta(seconds=2)
TOO_MANY_FAILURES = 3
_REOPEN_INTERVAL = 10.0
"""The seconds after which an idle stream is reopened, in case its manager has died."""
_RETRY_DELAY = 0.3
"""The delay before retrying when no manager responds, in seconds."""


class ServiceWaitFailed(WaitFailed):
    """A service failed or did not converge in time. `view` is the last state seen, if any."""

    def __init__(self, message: str, view: ServiceView | None) -> None:
        super().__init__(message)
        self.view = view


def wait_service(
    client: Client,
    name: str,
    *,
    timeout: timedelta,
    stable_for: timedelta = STABLE_FOR,
    version: int = 0,
    changed: bool = True,
    on_progress: Progress | None = None,
) -> ServiceView:
    """Waits until the service, at `version` or later, has been converged for `stable_for`.

    If `changed` is False, the time for which it was already converged counts. Raises
    ServiceWaitFailed with the reason, or NotFound if the service does not exist.
    """
    wait = _Wait(timeout, stable_for, version=version, changed=changed)
    while True:
        last_error = ""
        try:
            for view in client.watch_service(name, timeout=wait.stream_timeout()):
                if on_progress:
                    on_progress(view)
                before = wait.converged_at
                if wait.observe(view):
                    return view
                if wait.converged_at != before:
                    break  # Reopen the stream with the new timeout.
            else:
                client.get_service(name)  # Raises NotFound if the service was removed.
        except DeadlineExceeded:
            if wait.is_stable():
                assert wait.view is not None
                return wait.view
        except Unavailable as error:
            last_error = error.message
            time.sleep(_RETRY_DELAY)
        wait.check_deadline(name, last_error)


def wait_service_gone(
    client: Client, name: str, *, timeout: timedelta, on_progress: Progress | None = None
) -> None:
    """Waits until the service and its tasks are gone. Raises ServiceWaitFailed after `timeout`."""
    deadline = time.monotonic() + timeout.total_seconds()
    last: ServiceView | None = None
    reason = ""
    while (left := deadline - time.monotonic()) > 0:
        try:
            for view in client.watch_service(name, timeout=min(left, _REOPEN_INTERVAL)):
                last = view
                if on_progress:
                    on_progress(view)
            client.get_service(name)
        except NotFound:
            return
        except DeadlineExceeded:
            continue
        except Unavailable as error:
            reason = error.message
            time.sleep(_RETRY_DELAY)
    if last is not None and not reason:
        reason = last.status.reason
    raise ServiceWaitFailed(f"{name}: not removed after {format_duration(timeout)}: {reason}", last)


def earlier_failures(first: ServiceView, *, changed: bool) -> frozenset[tuple[str, int]]:
    """Returns the failure count of each task that is older than the command, for `has_failed`.

    The command may have removed the cause of those failures, for example by pushing an image.
    `first` is the first view after the command, and `changed` is True if it changed the service.
    """
    older = (t for t in first.tasks if not changed or t.created_at < first.service.updated_at)
    return frozenset((task.id, task.status.failures) for task in older)


def has_failed(view: ServiceView, earlier: Container[tuple[str, int]] = ()) -> bool:
    """Returns True if a task of the current revision keeps failing, or has failed permanently."""
    spec = view.service.spec
    if spec.is_job:
        return False  # A failed run does not mean that the job itself has failed.
    if view.status.failing and view.status.complete >= view.status.desired:
        return True  # All tasks of a server have exited.
    current = [
        task
        for task in view.tasks
        if task.revision == view.service.revision and (spec.is_global or task.slot <= spec.replicas)
    ]
    replaced = {task.slot for task in current if task.wanted}
    return any(
        _failed_permanently(task, replaced)
        or (_keeps_failing(task) and (task.id, task.status.failures) not in earlier)
        for task in current
    )


def _keeps_failing(task: Task) -> bool:
    failing = task.status.failures >= TOO_MANY_FAILURES
    is_replaced = task.restart_queued or task.leaving
    return task.wanted and failing and not task.ready and not is_replaced


def _failed_permanently(task: Task, replaced: set[int]) -> bool:
    ended = task.status.state in (TaskState.FAILED, TaskState.COMPLETE)
    is_last = task.desired is DesiredState.RUNNING and task.slot not in replaced
    return ended and is_last and not task.done


class _Wait:
    """The state of one wait: the last view, and how long the service has been converged."""

    def __init__(
        self, timeout: timedelta, stable_for: timedelta, *, version: int, changed: bool
    ) -> None:
        self._timeout = timeout
        self._deadline = time.monotonic() + timeout.total_seconds()
        self._stable_for = stable_for.total_seconds()
        self._version = version
        self._changed = changed
        self._earlier: frozenset[tuple[str, int]] | None = None
        self.converged_at: float | None = None
        self._converged_since: datetime | None = None
        self.view: ServiceView | None = None

    def observe(self, view: ServiceView) -> bool:
        """Records a view. Returns True when done, or raises ServiceWaitFailed if it cannot
        succeed.
        """
        self.view = view
        if view.service.removing:
            raise ServiceWaitFailed(f"{view.service.spec.name}: is being removed", view)
        if view.service.version < self._version:
            return False
        if self._earlier is None:
            self._earlier = earlier_failures(view, changed=self._changed)
        if not view.status.converged:
            self.converged_at = None
            if has_failed(view, self._earlier):
                name = view.service.spec.name
                raise ServiceWaitFailed(f"{name}: {view.status.reason}", view)
            return False
        if self.converged_at is None or view.status.converged_since != self._converged_since:
            self._converged_since = view.status.converged_since
            self.converged_at = time.monotonic() - self._converged_before(view)
        return self.is_stable()

    def is_stable(self) -> bool:
        """Returns True if the service has been converged for long enough."""
        return (
            self.converged_at is not None
            and time.monotonic() >= self.converged_at + self._stable_for
        )

    def stream_timeout(self) -> float:
        """Returns the timeout for the next watch stream, in seconds."""
        ends = [self._deadline, time.monotonic() + _REOPEN_INTERVAL]
        if self.converged_at is not None:
            ends.append(self.converged_at + self._stable_for)
        return max(0.05, min(ends) - time.monotonic())

    def check_deadline(self, name: str, last_error: str) -> None:
        """Raises ServiceWaitFailed if the deadline has passed."""
        if time.monotonic() < self._deadline:
            return
        reason = last_error or (self.view.status.reason if self.view else "")
        after = format_duration(self._timeout)
        reason = reason or "no manager responded"
        raise ServiceWaitFailed(f"{name}: not running after {after}: {reason}", self.view)

    def _converged_before(self, view: ServiceView) -> float:
        """Returns how long the service was already converged, in seconds. Clocks may be skewed."""
        if self._changed or view.status.converged_since is None:
            return 0.0
        ran = (datetime.now(UTC) - view.status.converged_since).total_seconds()
        return max(0.0, ran)


# These names were released and remain as aliases.
is_hopeless = has_failed
