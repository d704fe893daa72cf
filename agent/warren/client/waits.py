"""Waits for services to converge or to be removed, for the CLI and the Ansible modules.

A service is ready once it has been converged for `stable_for`, so that one that starts and then
crashes does not count as running. Tasks with a health check must also be healthy. The wait fails
early if a task of the current revision keeps failing. The watch is reopened as needed, so it
survives the loss of a manager.
"""

import time
from collections import deque
from collections.abc import Callable, Container
from contextlib import suppress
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
_LAST_VIEW_TIMEOUT = 2.0
"""The seconds for a stream whose first view decides, because there is nothing left to wait for."""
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
    group = WaitGroup(client, timeout=timeout, stable_for=stable_for, on_progress=on_progress)
    group.wait_converged(name, version=version, changed=changed)
    return group.wait_stable()[name]


class WaitGroup:
    """Waits for several services, so that their periods of stability overlap.

    Call `wait_converged` for each service, and then `wait_stable`. Both raise like `wait_service`.
    One service is watched at a time. The time in between counts only if none of its tasks changed.
    """

    def __init__(
        self,
        client: Client,
        *,
        timeout: timedelta,
        stable_for: timedelta = STABLE_FOR,
        on_progress: Progress | None = None,
    ) -> None:
        self._client = client
        self._timeout = timeout
        self._stable_for = stable_for
        self._on_progress = on_progress
        self._unstable: deque[_Wait] = deque()
        self._stable: dict[str, ServiceView] = {}
        self.restart_timeout()

    def restart_timeout(self) -> None:
        """Grants the whole timeout again, for a caller whose limit applies to each service."""
        self._deadline = time.monotonic() + self._timeout.total_seconds()

    def time_left(self) -> timedelta:
        return timedelta(seconds=max(0.0, self._deadline - time.monotonic()))

    def wait_converged(self, name: str, *, version: int = 0, changed: bool = True) -> None:
        """Adds a service, and waits until its period of stability has begun."""
        self._watch(_Wait(name, self._stable_for, version=version, changed=changed))

    def wait_stable(self) -> dict[str, ServiceView]:
        """Waits until each service has completed that period, and returns the views by name."""
        while self._unstable:
            self._watch(self._unstable.popleft())
        return self._stable

    def _watch(self, wait: "_Wait") -> None:
        """Watches a service until it is stable, or until it begins a new period of stability."""
        earlier = wait.stable_at
        while True:
            last_error = ""
            try:
                if view := self._read_stream(wait):
                    self._stable[wait.name] = view
                    return
            except Unavailable as error:
                last_error = error.message
                time.sleep(_RETRY_DELAY)
            if not self.time_left():
                message = f"{wait.name}: not running after {format_duration(self._timeout)}"
                raise ServiceWaitFailed(f"{message}: {last_error or wait.reason()}", wait.view)
            if wait.stable_at not in (None, earlier):
                self._unstable.append(wait)
                return

    def _read_stream(self, wait: "_Wait") -> ServiceView | None:
        """Reads views until the stream needs another timeout. Returns the last one if stable."""
        stable_at, view = wait.stable_at, None
        seconds = min(self.time_left().total_seconds(), _REOPEN_INTERVAL)
        if stable_at is not None:
            seconds = min(seconds, stable_at - time.monotonic())
        wait.is_watched = False
        with suppress(DeadlineExceeded):
            timeout = _LAST_VIEW_TIMEOUT if seconds <= 0 else max(0.05, seconds)
            for view in self._client.watch_service(wait.name, timeout=timeout):
                if self._on_progress and (stable_at is None or view != wait.view):
                    self._on_progress(view)
                wait.observe(view)
                if wait.is_stable() or wait.stable_at != stable_at or not self.time_left():
                    break
            else:
                self._client.get_service(wait.name)  # Raises NotFound if the service was removed.
                return None
        return view if wait.is_stable() else None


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
    """The state of one service: the last view, and when it will have been converged long enough."""

    def __init__(self, name: str, stable_for: timedelta, *, version: int, changed: bool) -> None:
        self.name = name
        self._stable_for = stable_for
        self._version = version
        self._changed = changed
        self._earlier: frozenset[tuple[str, int]] | None = None
        self.view: ServiceView | None = None
        self.stable_at: float | None = None
        """The monotonic time at which the period of stability ends, while converged."""
        self.is_watched = False
        """True if no view can have been missed since the last one."""

    def observe(self, view: ServiceView) -> None:
        """Records a view. Raises ServiceWaitFailed if the service cannot become stable."""
        is_uninterrupted = self._is_uninterrupted(view)
        self.view, self.is_watched = view, True
        if view.service.removing:
            raise ServiceWaitFailed(f"{self.name}: is being removed", view)
        if view.service.version < self._version:
            self.stable_at = None
            return
        if self._earlier is None:
            self._earlier = earlier_failures(view, changed=self._changed)
        if not view.status.converged:
            self.stable_at = None
            if has_failed(view, self._earlier):
                raise ServiceWaitFailed(f"{self.name}: {view.status.reason}", view)
        elif self.stable_at is None or not is_uninterrupted:
            left = self._stable_for.total_seconds() - self._converged_before(view)
            self.stable_at = time.monotonic() + left

    def is_stable(self) -> bool:
        """Returns True if the service has been converged for long enough."""
        return self.stable_at is not None and time.monotonic() >= self.stable_at

    def reason(self) -> str:
        """Returns why the wait has not succeeded."""
        if self.view is None or self.is_stable():
            return "no manager responded"
        if self.view.service.version < self._version:
            return "the manager has not seen the change yet"
        too_short = f"its tasks have been ready for less than {format_duration(self._stable_for)}"
        return self.view.status.reason or too_short

    def _is_uninterrupted(self, view: ServiceView) -> bool:
        """Returns True if the tasks have stayed ready from the last view to this one.

        A task that was unhealthy for a while does not change `converged_since`, only its version.
        """
        last = self.view
        if last is None or last.status.converged_since != view.status.converged_since:
            return False
        return self.is_watched or _task_versions(last) == _task_versions(view)

    def _converged_before(self, view: ServiceView) -> float:
        """Returns how long the service was already converged, in seconds. Clocks may be skewed."""
        if self._changed or view.status.converged_since is None:
            return 0.0
        ran = (datetime.now(UTC) - view.status.converged_since).total_seconds()
        return max(0.0, ran)


def _task_versions(view: ServiceView) -> dict[str, int]:
    return {task.id: task.version for task in view.tasks if task.wanted}


# These names were released and remain as aliases.
is_hopeless = has_failed
