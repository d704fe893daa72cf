"""Lets a container be removed when containerd cannot record its exit because the disk is full.

containerd writes a container's status to disk before it reports an exit. If that write fails, the
container stays RUNNING although its process is gone, and cannot be removed. The files that filled
the disk would be deleted only with the container, so the node would never recover.

`containerd.py` calls this for containers that it stops or removes, which never run again. Their
writable layer is emptied, and they are reported as exited. containerd retries its write
automatically. Volumes are mounted only inside the container and are not part of that layer.
"""

import logging
from collections.abc import Callable, Iterable
from dataclasses import replace
from datetime import timedelta

import grpc

from warren.daemon_log import about_task
from warren.drivers.host import commands
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import cri_errors, cri_pb2_grpc, image_files
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.containerd_calls import invoke
from warren.model.backoff import Backoff
from warren.model.errors import DriverError
from warren.model.instances import Instance, InstanceState
from warren.retrying import RetryBackoff

log = logging.getLogger(__name__)

_CALL_TIMEOUT = 2.0
_CHECKS = 5
_CHECK_BACKOFF = Backoff(first=timedelta(milliseconds=50))
"""The backoff between checks. Every exit is briefly unrecorded; five checks allow 1.5 seconds."""
_DELETE_TIMEOUT = timedelta(minutes=10)


class UnrecordedExits:
    """Tracks the containers whose exit containerd has failed to record."""

    def __init__(self, channel: Callable[[], grpc.aio.Channel]) -> None:
        self._channel = channel
        self._container_ids: set[str] = set()

    def corrected(self, instances: Iterable[Instance]) -> tuple[Instance, ...]:
        """Takes all instances, and returns them with the unrecorded exits applied."""
        found = tuple(instances)
        self._container_ids &= {instance.container_id for instance in found}
        return tuple(
            replace(instance, state=InstanceState.EXITED)
            if instance.container_id in self._container_ids
            and instance.state is InstanceState.RUNNING
            else instance
            for instance in found
        )

    async def recover(self, instance: Instance) -> bool:
        """Returns True if the container's exit is unrecorded, and frees its layer in that case."""
        retrying = RetryBackoff(_CHECK_BACKOFF)
        for _ in range(_CHECKS):
            if not await self._is_unrecorded(instance.container_id):
                return False
            await retrying.wait()
        log.warning(
            "task %s: the container runtime cannot record its exit",
            instance.task_id,
            extra=about_task(instance.task_id),
        )
        await self.free_layer(instance)
        self._container_ids.add(instance.container_id)
        return True

    async def free_layer(self, instance: Instance) -> None:
        """Deletes the files that the container wrote, if containerd reports no process for it."""
        if not instance.container_id or not await self._has_no_process(instance.container_id):
            return
        try:
            for directory in await self._writable_layers(instance.container_id):
                await _empty(directory)
        except (grpc.aio.AioRpcError, DriverError) as error:
            log.warning(
                "task %s: cannot free its writable layer: %s",
                instance.task_id,
                error,
                extra=about_task(instance.task_id),
            )

    async def _is_unrecorded(self, container_id: str) -> bool:
        runtime = cri_pb2_grpc.RuntimeServiceStub(self._channel())
        request = cri.ContainerStatusRequest(container_id=container_id)
        try:
            status = (await runtime.ContainerStatus(request, timeout=_CALL_TIMEOUT)).status
        except grpc.aio.AioRpcError:
            return False
        return status.state == cri.CONTAINER_RUNNING and await self._has_no_process(container_id)

    async def _has_no_process(self, container_id: str) -> bool:
        """Returns True only on "not found", because containerd deletes its task after the exit."""
        request = own.ProcessRequest(container_id=container_id)
        try:
            await invoke(self._channel(), "tasks.v1.Tasks/Get", request, _CALL_TIMEOUT)
        except grpc.aio.AioRpcError as error:
            return cri_errors.is_not_found(error)
        return False

    async def _writable_layers(self, container_id: str) -> list[str]:
        """Returns the writable layers, which only the default overlay snapshotter has."""
        return [
            option.removeprefix("upperdir=")
            for mount in await image_files.snapshot_mounts(self._channel(), container_id)
            for option in mount.options
            if option.startswith("upperdir=/")
        ]


async def _empty(directory: str) -> None:
    """Empties a directory with `find`, which handles any depth and skips links and mounts."""
    command = ("find", directory, "-xdev", "-mindepth", "1", "-delete")
    code, _, stderr = await commands.run(command, timeout=_DELETE_TIMEOUT)
    if code:
        raise DriverError(stderr)
