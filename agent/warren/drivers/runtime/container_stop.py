"""Stops a container reliably: stop signal, grace period, then kill. `containerd.py` calls it.

A runtime sends the image's stop signal, but does not stop the container at all if it cannot parse
the name, such as a misspelled one or `SIGRTMIN+16`. This module sends such a signal to the
container's first process itself. It does the same for a signal that the service specifies, because
only the latest runtimes have a CRI field for that. The runtime performs the kill, unless it fails
or does not respond; then the processes are killed directly.
"""

import asyncio
import json
import logging
import math
from collections.abc import Callable
from datetime import timedelta
from typing import TYPE_CHECKING

import grpc

from warren.daemon_log import about_task
from warren.drivers.runtime import cri_errors, processes
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.cgroups import TaskCgroups
from warren.model import signals
from warren.model.backoff import Backoff
from warren.model.errors import DriverError
from warren.model.instances import Instance
from warren.retrying import RetryBackoff

if TYPE_CHECKING:
    from warren.drivers.runtime.cri_pb2_grpc import RuntimeServiceAsyncStub

log = logging.getLogger(__name__)

_CALL_TIMEOUT = 10.0
"""The runtime's response timeout in seconds, in addition to the grace period."""
_RETRY_BACKOFF = Backoff(first=timedelta(milliseconds=100), longest=timedelta(seconds=1))
"""The backoff for retries within the grace period while the runtime is not responding."""
_KILL_TIMEOUT = timedelta(seconds=5)


class ContainerStopper:
    """Stops the containers of one runtime."""

    def __init__(
        self, runtime: Callable[[], "RuntimeServiceAsyncStub"], cgroups: TaskCgroups
    ) -> None:
        self._runtime = runtime
        self._cgroups = cgroups

    async def stop(self, instance: Instance, signal: str, grace: timedelta) -> None:
        """Implements `ports.Runtime.stop`. Raises DriverError if even the kill fails."""
        loop, retrying = asyncio.get_running_loop(), RetryBackoff(_RETRY_BACKOFF)
        deadline = loop.time() + grace.total_seconds()
        while (left := deadline - loop.time()) > 0:
            try:
                with cri_errors.translated(f"stop {instance.task_id}"):
                    await self._stop_gracefully(instance, signal, timedelta(seconds=left))
                break
            except DriverError as error:
                log.warning("%s", error)
                await retrying.wait()
        await self._kill(instance)

    async def _stop_gracefully(self, instance: Instance, signal: str, grace: timedelta) -> None:
        """Sends the stop signal, and waits until the container exits or the grace period ends."""
        signal = signal or await self._try_runtime_stop(instance, grace)
        if not signal:
            return
        number = signals.number(signal)
        if number is None:
            message = "task %s: unknown stop signal %s; sending SIGTERM instead"
            log.warning(message, instance.task_id, signal, extra=about_task(instance.task_id))
        pid = await self.pid(instance)
        if pid:
            await processes.signal_and_wait(pid, number or signals.TERM, grace)

    async def _try_runtime_stop(self, instance: Instance, grace: timedelta) -> str:
        """Has the runtime stop the container. If it cannot, returns the signal to send directly."""
        try:
            await self._stop_via_runtime(instance, grace)
        except grpc.aio.AioRpcError as error:
            if cri_errors.is_outcome_unknown(error):
                raise
            return cri_errors.unparsable_signal(error) or "SIGTERM"
        return ""

    async def pid(self, instance: Instance) -> int:
        """Returns the PID of the container's first process from its verbose status, or 0."""
        request = cri.ContainerStatusRequest(container_id=instance.container_id, verbose=True)
        try:
            response = await self._runtime().ContainerStatus(request, timeout=_CALL_TIMEOUT)
        except grpc.aio.AioRpcError as error:
            if cri_errors.is_not_found(error):
                return 0
            raise
        if response.status.state != cri.CONTAINER_RUNNING:
            return 0
        return int(json.loads(response.info.get("info", "{}")).get("pid", 0))

    async def _kill(self, instance: Instance) -> None:
        """Kills the container. This has no effect if it has already exited."""
        try:
            with cri_errors.translated(f"kill {instance.task_id}"):
                await self._stop_via_runtime(instance, timedelta())
        except DriverError as error:
            found = self._cgroups.processes(instance.task_id, instance.container_id)
            log.warning("%s; killing its %d processes directly", error, len(found))
            kills = (processes.signal_and_wait(pid, signals.KILL, _KILL_TIMEOUT) for pid in found)
            if not found or not all(await asyncio.gather(*kills)):
                raise

    async def _stop_via_runtime(self, instance: Instance, grace: timedelta) -> None:
        """Has the runtime send the image's stop signal and then kill. Zero grace kills
        immediately.
        """
        seconds = math.ceil(grace.total_seconds())
        request = cri.StopContainerRequest(container_id=instance.container_id, timeout=seconds)
        try:
            await self._runtime().StopContainer(request, timeout=seconds + _CALL_TIMEOUT)
        except grpc.aio.AioRpcError as error:
            if not cri_errors.is_not_found(error):
                raise
