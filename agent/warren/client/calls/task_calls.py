"""The `Client` methods for individual tasks and their logs."""

from collections.abc import Callable, Iterator
from datetime import datetime, timedelta

from warren.api import convert, warren_pb2
from warren.client import answers
from warren.client.calls.rpc import RpcCalls
from warren.model import views


class TaskCalls(RpcCalls):
    """Reads task logs, and stops and restarts tasks."""

    def logs(
        self,
        *,
        service: str = "",
        task: str = "",
        container: str = "",
        run: int = 0,
        follow: bool = False,
        tail: int = 0,
        since: datetime | None = None,
        until: datetime | None = None,
        timeout: float | None = None,
        on_notice: Callable[[str], None] | None = None,
    ) -> Iterator[views.LogLine]:
        """Yields the log lines of a service or of one task, ordered by time.

        A `tail` of 0 means all retained lines. For a job, `run` selects a run other than the
        latest. `on_notice` is called when the node of a followed task is not connected.
        `container` selects a sidecar instead of the service's own container.
        """
        request = warren_pb2.LogsRequest(
            service=service, task=task, run=run, follow=follow, tail=tail, container=container
        )
        request.notices = on_notice is not None
        if since is not None:
            request.period.since.FromDatetime(since)
        if until is not None:
            request.period.until.FromDatetime(until)
        for message in self._stream("Logs", request, timeout):
            line = convert.from_message(message, views.LogLine)
            if line.notice and on_notice is not None:
                on_notice(line.notice)
                continue
            # Managers and nodes of older releases ignore the time range.
            if (since is None or line.time >= since) and (until is None or line.time <= until):
                yield line

    def stop_task(self, task: str, *, dry_run: bool = False) -> answers.StoppedTask:
        """Stops a task, given by ID or as `web.3`, once a replacement has taken over."""
        return self._rpc("StopTask", answers.StoppedTask, task=task, dry_run=dry_run)

    def stop_service(
        self, name: str = "", *, stack: str = "", dry_run: bool = False
    ) -> answers.ServicesActed:
        """Stops a service or a stack until it is started. `stops.stop` also waits."""
        result = answers.ServicesActed
        return self._rpc("StopService", result, service=name, stack=stack, dry_run=dry_run)

    def start_service(
        self, name: str = "", *, stack: str = "", dry_run: bool = False
    ) -> answers.ServicesActed:
        """Starts a stopped service or stack, and its exited tasks. `stops.start` also waits."""
        result = answers.ServicesActed
        return self._rpc("StartService", result, service=name, stack=stack, dry_run=dry_run)

    def set_stop_timeout(
        self, name: str, timeout: timedelta, *, dry_run: bool = False
    ) -> answers.ServicesActed:
        """Overrides `stop_grace_period` for a service's current tasks, without replacing them."""
        result = answers.ServicesActed
        return self._rpc("SetStopTimeout", result, service=name, timeout=timeout, dry_run=dry_run)

    def restart_service(
        self,
        name: str,
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        exited_only: bool = False,
    ) -> answers.ServiceRestarted:
        """Makes the leader replace a service's tasks one at a time. `restarts.restart` also waits.

        With `exited_only`, running tasks are kept. Raises Unsupported until all managers are
        upgraded.
        """
        return self._rpc(
            "RestartService",
            answers.ServiceRestarted,
            service=name,
            expected_version=expected_version,
            dry_run=dry_run,
            exited_only=exited_only,
        )
