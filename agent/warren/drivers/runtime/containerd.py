"""Implements `Runtime` over a CRI Unix socket, for containerd 1.6 to 2.x and CRI-O.

Each attempt of a task is one container in a sandbox, and the next attempt reuses the sandbox if it
is still alive. Sidecars are further containers in the same sandbox, with attempts of their own.
Sandboxes and containers are labeled, and the driver keeps no state about them except a cache of
immutable values. It makes no decisions: `core/tasks/lifecycle.py` decides when to start, restart or
remove a task.

A runtime reserves a sandbox's name (name, namespace, uid, attempt) before it creates the sandbox,
and keeps the reservation if the caller gives up. The uid therefore identifies the task's attempt,
and CRI's `attempt` field counts the driver's retries. If a name is still reserved, the sandbox is
looked up by label. It is adopted if it runs the requested task, and removed otherwise, and the next
retry uses a new name.
"""

import asyncio
import json
import math
from collections.abc import Awaitable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

import grpc

from warren.config import REGISTRY_CONFIG_DIR
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.host_mounts import SystemMounts
from warren.drivers.host.protocols import HostMounts
from warren.drivers.runtime import (
    apparmor,
    cdi_edits,
    cgroups,
    container_stop,
    containerd_events,
    cri_errors,
    cri_instances,
    cri_pb2_grpc,
    cri_requests,
    deferred_commands,
    image_files,
    image_groups,
    image_platforms,
    image_syncing,
    image_volumes,
    interrupted_pulls,
    key_owners,
    network_cache,
    processes,
    registry_hosts,
    reserve,
    unrecorded_exits,
    usages,
    volume_owners,
)
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.protocols import ExecOutput, StartRequest
from warren.drivers.runtime.run_cache import RunCache
from warren.files import write_atomic
from warren.model import containers, registries, signals
from warren.model.backoff import Backoff
from warren.model.errors import DriverError, ImageUnavailable, RuntimeUnavailable, WarrenError
from warren.model.instances import Instance, InstanceState
from warren.model.resources import Resources
from warren.model.services import PullPolicy, RegistryAuth
from warren.model.usages import Usage
from warren.retrying import RetryBackoff
from warren.shielding import shielded

_READ_TIMEOUT = 10.0
"""The timeout for read-only calls, in seconds."""
_WRITE_TIMEOUT = 60.0
"""The timeout for calls that start or remove processes on a busy host, in seconds."""
_STOP_CHECK_INTERVAL = 1.0
"""The interval in seconds for checking whether a stop is stuck on an unrecordable exit."""
_PULL_TIMEOUT = 1800.0
_PULL_TRIES = 3
_PULL_BACKOFF = Backoff(first=timedelta(seconds=0.5))
_CONCURRENT_CHANGES = 8
"""The concurrency limit. More calls would only queue in the runtime while their deadlines run."""
_NAME_TRIES = 3
_TRIES = 10
_NETWORK_BACKOFF = Backoff(first=timedelta(seconds=0.1), longest=timedelta(seconds=1))
_REMOVE_BACKOFF = Backoff(first=timedelta(seconds=0.2), longest=timedelta(seconds=2))
_CHANNEL_OPTIONS = (
    # Lists can be large; this is the runtime's limit.
    ("grpc.max_receive_message_length", 16 * 2**20),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 2000),
)


@dataclass(frozen=True, slots=True, kw_only=True)
class _Sandbox:
    """The sandbox in which to create a container."""

    id: str
    config: cri.PodSandboxConfig
    """The sandbox config that the task would use for a sandbox of its own."""
    from_reserve: bool = False


class Containerd:
    """A CRI runtime client. Use one per process. It can be created outside the event loop."""

    def __init__(
        self,
        endpoint: str = "unix:///run/containerd/containerd.sock",
        *,
        cluster_id: str,
        cgroup_parent: str = "/warren",
        cgroup_root: Path = Path("/sys/fs/cgroup"),
        mounts: HostMounts | None = None,
        mounts_dir: Path = Path("/run/warren-mounts"),
        keeps_reserve: bool = False,
        registry_config_dir: Path = REGISTRY_CONFIG_DIR,
    ) -> None:
        """Creates the client.

        Set `keeps_reserve` if the caller maintains `reserve`. Otherwise, empty reserve sandboxes
        are listed as orphaned instances.
        """
        self._endpoint = endpoint
        self._cluster_id = cluster_id
        self._registry_dir = registry_config_dir
        self._cgroups = cgroups.TaskCgroups(parent=cgroup_parent, root=cgroup_root)
        self._usage_reader = usages.UsageReader(self._cgroups)
        self._seccomp = Path("/proc/sys/kernel/seccomp").exists()
        self._channel: grpc.aio.Channel | None = None
        self._starting: set[tuple[str, str, int]] = set()
        self._unfinished: set[asyncio.Task[Instance]] = set()
        self._reader = cri_instances.InstanceReader(
            self._runtime, cluster_id, hides_reserve=keeps_reserve
        )
        self._configuration = RunCache(endpoint, self._status_info)
        self.reserve = reserve.SandboxPool(
            self._reader,
            make=self._run_reserve_sandbox,
            remove=lambda sandbox_id: self._remove(sandbox_id, ""),
            is_usable=lambda: reserve.has_containerd_api(self._open()),
            status=self._configuration.get,
            image_digest=self._image_digest,
        )
        self._exits = containerd_events.ExitEvents(self._open)
        self._stopper = container_stop.ContainerStopper(self._runtime, self._cgroups)
        self._unrecorded = unrecorded_exits.UnrecordedExits(self._open)
        self._pulls = interrupted_pulls.PullRecords(self._open)
        self._write_slots = asyncio.Semaphore(_CONCURRENT_CHANGES)
        self._image_volumes = image_volumes.ImageVolumes()
        self._image_files = image_files.VolumePopulator(
            mounts or SystemMounts(), mounts_dir / "image"
        )

    async def version(self) -> str:
        with cri_errors.translated("get the runtime's version"):
            response = await self._runtime().Version(
                cri.VersionRequest(version="v1"), timeout=_READ_TIMEOUT
            )
        return f"{response.runtime_name} {response.runtime_version.removeprefix('v')}"

    async def network_dir(self) -> Path | None:
        """Returns the runtime's CNI directory, or None if it reports none, as with CRI-O."""
        information = await self._configuration.get()
        directory = json.loads(information.get("cniconfig", "{}")).get("PluginConfDir")
        return Path(directory) if directory else None

    async def attaches_devices(self) -> bool:
        with cri_errors.translated("check the runtime's support for devices"):
            return await reserve.has_containerd_api(self._open())

    async def instances(self) -> tuple[Instance, ...]:
        starting = frozenset(self._starting)
        with cri_errors.translated("list containers"):
            listed = await self._reader.read()
            self._image_volumes.retain(listed)
            found = [await self._image_volumes.annotated(self._open(), each) for each in listed]
        return tuple(
            cri_instances.as_starting(instance)
            if (instance.task_id, instance.container, instance.attempt) in starting | self._starting
            else instance
            for instance in self._unrecorded.corrected(found)
        )

    async def wait_end(self) -> None:
        try:
            await self._exits.wait()
        except RuntimeUnavailable:
            self.reserve.discard()  # The runtime may restart with another version or configuration.
            raise

    async def ensure_image(self, image: str, policy: PullPolicy, auth: RegistryAuth | None) -> str:
        with cri_errors.translated(f"look up image {image}"):
            await self._pulls.recover()
        present = await self._image_digest(image)
        if policy is not PullPolicy.ALWAYS:
            if present:
                return present
            if policy is PullPolicy.NEVER:
                raise ImageUnavailable(
                    f"image {image} is not on this node, and the pull policy is never"
                )
        request = cri.PullImageRequest(image=cri.ImageSpec(image=image))
        if auth is not None:
            request.auth.username, request.auth.password = auth.username, auth.password
            # Credentials go only to this host, not to the registry's mirrors or redirect targets.
            request.auth.server_address = registries.server_address(image)
        try:
            async with self._pulls.recorded(image):
                pulled = await self._pull(request)
                digest = await self._image_digest(image) or pulled.image_ref
                if digest != present:
                    with cri_errors.translated(f"write {image} to the disk"):
                        await image_syncing.sync(self._open())
        except grpc.aio.AioRpcError as error:
            if error.code() is grpc.StatusCode.UNAVAILABLE:
                raise RuntimeUnavailable(
                    f"cannot pull {image}: the container runtime is unavailable"
                ) from error
            if cri_errors.is_platform_mismatch(error):
                platforms = await image_platforms.available_platforms(self._open(), request)
                raise ImageUnavailable(
                    image_platforms.mismatch_message(image, platforms)
                ) from error
            details = error.details() or ""
            if registry_hosts.is_ambiguous(details):
                root = registry_hosts.config_dir(await self._status_info(), self._registry_dir)
                details = registry_hosts.disambiguate(details, registries.registry_of(image), root)
            raise cri_errors.image_unavailable(image, details, anonymous=auth is None) from error
        return digest

    async def _pull(self, request: cri.PullImageRequest) -> cri.PullImageResponse:
        """Pulls the image, and retries if the runtime deleted its base layers concurrently.

        Such layers belong to an image that was just removed, or to a canceled pull.
        """
        retrying = RetryBackoff(_PULL_BACKOFF)
        for _ in range(_PULL_TRIES - 1):
            try:
                return await self._images().PullImage(request, timeout=_PULL_TIMEOUT)
            except grpc.aio.AioRpcError as error:
                if not cri_errors.is_base_layer_missing(error):
                    raise
                await retrying.wait()
        return await self._images().PullImage(request, timeout=_PULL_TIMEOUT)

    async def start(self, order: StartRequest) -> Instance:
        key = (order.task.id, order.container, order.attempt)
        self._starting.add(key)
        try:
            async with self._write_slots:
                return await self._start_shielded(order)
        finally:
            self._starting.discard(key)

    async def stop(self, instance: Instance, *, signal: str, grace: timedelta) -> None:
        if not instance.container_id:
            return
        stop = asyncio.create_task(self._stopper.stop(instance, signal, grace))
        try:
            while True:
                done, _ = await asyncio.wait([stop], timeout=_STOP_CHECK_INTERVAL)
                if await self._unrecorded.recover(instance):
                    return
                if done:
                    stop.result()
                    return
        finally:
            stop.cancel()
            await asyncio.gather(stop, return_exceptions=True)

    async def send_signal(self, instance: Instance, signal: str) -> None:
        number, action = signals.number(signal), f"send {signal} to {instance.task_id}"
        if number is None:
            raise DriverError(f"cannot {action}: there is no such signal")
        with cri_errors.translated(action), as_driver_error(action):
            if pid := await self._stopper.pid(instance):
                await processes.signal_and_wait(pid, number, timedelta())

    async def remove(self, instance: Instance) -> None:
        try:
            async with self._write_slots:
                with cri_errors.translated(f"remove {instance.task_id}"):
                    if await self._is_shared(instance):
                        await self._remove_container(instance.container_id)
                    else:
                        await self._remove(instance.sandbox_id, instance.container_id)
        except DriverError:
            # The removal itself needs disk space, so the next attempt may depend on this.
            await self._unrecorded.free_layer(instance)
            raise
        self._cgroups.clean(instance.task_id)

    async def execute(
        self, instance: Instance, command: Sequence[str], timeout: timedelta
    ) -> ExecOutput:
        seconds = max(1, math.ceil(timeout.total_seconds()))
        request = cri.ExecSyncRequest(
            container_id=instance.container_id, cmd=command, timeout=seconds
        )
        with cri_errors.translated(f"run {command[0]}"):
            try:
                response = await self._runtime().ExecSync(request, timeout=seconds + _READ_TIMEOUT)
            except grpc.aio.AioRpcError as error:
                if cri_errors.is_not_running(error):
                    raise DriverError(f"task {instance.task_id} is not running") from error
                raise
        return ExecOutput(
            stdout=response.stdout, stderr=response.stderr, exit_code=response.exit_code
        )

    async def reopen_log(self, instance: Instance) -> None:
        request = cri.ReopenContainerLogRequest(container_id=instance.container_id)
        with cri_errors.translated(f"reopen the log of {instance.task_id}"):
            await self._runtime().ReopenContainerLog(request, timeout=_READ_TIMEOUT)

    async def usages(self, instances: Sequence[Instance]) -> Mapping[str, Usage]:
        return await asyncio.to_thread(self._usage_reader.read_all, instances)

    async def close(self) -> None:
        self._usage_reader.close()
        if self._unfinished:
            await asyncio.wait(self._unfinished)
        if self._channel is not None:
            await self._channel.close(grace=None)
            self._channel = None

    async def _start_shielded(self, order: StartRequest) -> Instance:
        """Runs the start to completion even if canceled, and in that case removes the result.

        A call that is aborted midway keeps the runtime busy with cleanup for seconds, during which
        the leftovers can be neither used nor removed.
        """
        start = asyncio.create_task(self._start(order))
        self._unfinished.add(start)
        start.add_done_callback(self._unfinished.discard)
        try:
            return await shielded(start)
        except asyncio.CancelledError:
            await asyncio.wait([start])
            if start.exception() is None:  # A failed start has already cleaned up.
                await self._clean_up(order)
            raise

    async def _start(self, order: StartRequest) -> Instance:
        task = order.task
        self._cgroups.prepare(task.id, _task_resources(order))
        order.log_path.parent.mkdir(parents=True, exist_ok=True)
        host = cri_requests.HostFacts(
            cluster_id=self._cluster_id,
            cgroup_parent=self._cgroups.name(task.id),
            unified=self._cgroups.unified(task.template.resources),
            seccomp=self._seccomp,
            apparmor_profiles=apparmor.loaded_profiles(),
        )
        try:
            with (
                cri_errors.translated(f"start {task.name}", task.template),
                self.reserve.holding(order.sandbox_id),
            ):
                sandbox = await self._find_sandbox(order, host)
                if isinstance(sandbox, Instance):
                    return sandbox
                with self.reserve.holding(sandbox.id):
                    return await self._run_container(order, host, sandbox)
        except (WarrenError, grpc.aio.AioRpcError):
            await self._clean_up(order)
            raise

    async def _find_sandbox(
        self, order: StartRequest, host: cri_requests.HostFacts
    ) -> _Sandbox | Instance:
        """Returns the requested sandbox, a reserve sandbox or a new one.

        If an earlier call has already started this attempt, returns that instance instead.
        """
        if await self._reader.containers_of(order):
            found = await self._reader.find(order)
            if found is not None and found.state is not InstanceState.BROKEN:
                return found  # An attempt runs only once.
            await self._remove_attempt(order)
        config = cri_requests.sandbox(order, host, attempt=0)
        if order.sandbox_id and (status := await self._reader.alive(order.sandbox_id)):
            from_reserve = cri_requests.RESERVE in status.labels
            return _Sandbox(id=order.sandbox_id, config=config, from_reserve=from_reserve)
        if order.sandbox_id and order.whole_template is not None:
            raise RuntimeUnavailable(f"the sandbox of {order.task.name} has stopped")
        if cri_requests.fits_reserve(order) and (sandbox_id := await self.reserve.take()):
            return _Sandbox(id=sandbox_id, config=config, from_reserve=True)
        return await self._run_sandbox(order, host)

    async def _run_reserve_sandbox(self, name: str) -> str:
        host = cri_requests.HostFacts(
            cluster_id=self._cluster_id,
            cgroup_parent=self._cgroups.parent,
            unified={},
            seccomp=self._seccomp,
        )
        return await self._run_named_sandbox(cri_requests.reserve_sandbox(name, host), "")

    async def _run_sandbox(
        self, order: StartRequest, host: cri_requests.HostFacts
    ) -> _Sandbox | Instance:
        """Returns a new sandbox, or the instance that an earlier call has already started."""
        handler = cri_requests.runtime_handler(order.sandbox_template)
        for attempt in range(_NAME_TRIES):
            config = cri_requests.sandbox(order, host, attempt=attempt)
            try:
                return _Sandbox(id=await self._run_named_sandbox(config, handler), config=config)
            except grpc.aio.AioRpcError as error:
                if not cri_errors.is_name_reserved(error):
                    raise
            found = await self._reader.find(order)
            if found is not None and found.state is not InstanceState.BROKEN:
                return found  # An attempt runs only once.
            await self._remove_attempt(order)
        raise DriverError(f"cannot start {order.task.name}: its sandbox name is still in use")

    async def _run_named_sandbox(self, config: cri.PodSandboxConfig, handler: str) -> str:
        request = cri.RunPodSandboxRequest(config=config, runtime_handler=handler)
        retrying = RetryBackoff(_NETWORK_BACKOFF)
        for _ in range(_TRIES):
            try:
                response = await self._runtime().RunPodSandbox(request, timeout=_WRITE_TIMEOUT)
            except grpc.aio.AioRpcError as error:
                self.reserve.note_failure()
                if not cri_errors.is_network_missing(error):
                    raise
                await retrying.wait()  # The runtime watches the CNI directory and will reload it.
            else:
                return response.pod_sandbox_id
        raise RuntimeUnavailable("the container runtime found no CNI configuration")

    async def _run_container(
        self, order: StartRequest, host: cri_requests.HostFacts, sandbox: _Sandbox
    ) -> Instance:
        runtime, task = self._runtime(), order.task
        address = await self._reader.address(sandbox.id)
        etc = {"hosts": order.hosts(address)}
        if sandbox.from_reserve:
            self._cgroups.prepare(task.id, _task_resources(order), with_sandbox=False)
            etc |= cri_requests.sandbox_files(order)
        request = cri.CreateContainerRequest(
            pod_sandbox_id=sandbox.id,
            config=cri_requests.container(order, host, _write_files(order, etc)),
            sandbox_config=sandbox.config,
        )
        if not task.template.image:
            request.config.image.image = await self._reader.sandbox_image(sandbox.id)
        created = await runtime.CreateContainer(request, timeout=_WRITE_TIMEOUT)
        container_id = created.container_id
        if order.whole_template is not None:
            pids = task.template.resources.limits.pids
            self._cgroups.limit_processes(task.id, container_id, pids)
        if sandbox.from_reserve:
            await reserve.set_host_name(self._open(), container_id, task.host_name)
        await image_groups.add(self._open(), container_id, task)
        await cdi_edits.apply(self._open(), container_id, order.device_edits)
        await self._image_files.fill(self._open(), container_id, order.mounts)
        await volume_owners.claim(self._open(), container_id, order.mounts)
        await self._image_volumes.redirect(self._open(), container_id, order)
        await key_owners.grant(self._open(), container_id, order.mounts)
        await deferred_commands.defer(self._open(), container_id, sandbox.id, order)
        await runtime.StartContainer(
            cri.StartContainerRequest(container_id=container_id), timeout=_WRITE_TIMEOUT
        )
        status = await self._reader.status(container_id)
        instance = cri_instances.instance(
            task_id=order.task.id,
            container=order.container,
            attempt=order.attempt,
            sandbox_id=sandbox.id,
            status=status,
            address=address,
        )
        return await self._image_volumes.annotated(self._open(), instance)

    async def _clean_up(self, order: StartRequest) -> None:
        """Cleans up after a failed start, and ignores errors: the reaper removes any leftovers."""
        with suppress(grpc.aio.AioRpcError):
            await self._remove_attempt(order)
        self._cgroups.clean(order.task.id)

    async def _remove_attempt(self, order: StartRequest) -> None:
        """Removes everything created for the attempt, but not a sandbox that it inherited."""
        for container in await self._reader.containers_of(order):
            await self._remove_container(container.id)
        for sandbox_id in await self._reader.sandboxes_of(order):
            if sandbox_id != order.sandbox_id:
                await self._remove(sandbox_id, "")

    async def _is_shared(self, instance: Instance) -> bool:
        """Returns True if another attempt or a sidecar has a container in the same sandbox."""
        if not instance.sandbox_id or not instance.container_id:
            return False
        return await self._reader.is_shared(instance.sandbox_id, instance.container_id)

    async def _remove(self, sandbox_id: str, container_id: str) -> None:
        if sandbox_id:
            await self._remove_sandbox(sandbox_id)
        if container_id:
            # The container is removed with its sandbox, unless the sandbox was lost earlier.
            await self._remove_container(container_id)
        self._reader.evict(sandbox_id, container_id)

    async def _remove_container(self, container_id: str) -> None:
        request = cri.RemoveContainerRequest(container_id=container_id)
        await _ignore_not_found(self._runtime().RemoveContainer(request, timeout=_WRITE_TIMEOUT))
        self._reader.evict("", container_id)

    async def _remove_sandbox(self, sandbox_id: str) -> None:
        """Removes a sandbox. Retries while the runtime aborts a start or records a container
        exit.
        """
        runtime = self._runtime()
        stop = cri.StopPodSandboxRequest(pod_sandbox_id=sandbox_id)
        remove = cri.RemovePodSandboxRequest(pod_sandbox_id=sandbox_id)
        retrying = RetryBackoff(_REMOVE_BACKOFF)
        for _ in range(_TRIES):
            try:
                await _ignore_not_found(runtime.StopPodSandbox(stop, timeout=_WRITE_TIMEOUT))
                return await _ignore_not_found(
                    runtime.RemovePodSandbox(remove, timeout=_WRITE_TIMEOUT)
                )
            except grpc.aio.AioRpcError as error:
                is_busy = cri_errors.is_still_starting(error) or cri_errors.is_shim_gone(error)
                if not (is_busy or network_cache.discard_damaged(sandbox_id)):
                    raise
                await retrying.wait()
        raise RuntimeUnavailable(
            "cannot remove the sandbox: the container runtime is still busy with it"
        )

    async def _status_info(self) -> Mapping[str, str]:
        """Returns the runtime's verbose status information."""
        with cri_errors.translated("get the runtime's configuration"):
            request = cri.StatusRequest(verbose=True)
            return (await self._runtime().Status(request, timeout=_READ_TIMEOUT)).info

    async def _image_digest(self, image: str) -> str:
        """Returns the image's digest, or an empty string if the image is not on this host."""
        request = cri.ImageStatusRequest(image=cri.ImageSpec(image=image))
        with cri_errors.translated(f"look up image {image}"):
            response = await self._images().ImageStatus(request, timeout=_READ_TIMEOUT)
        if not response.image.id:
            return ""
        return cri_instances.digest((*response.image.repo_digests, response.image.id)[0])

    def _runtime(self) -> "cri_pb2_grpc.RuntimeServiceAsyncStub":
        return cri_pb2_grpc.RuntimeServiceStub(self._open())

    def _images(self) -> "cri_pb2_grpc.ImageServiceAsyncStub":
        return cri_pb2_grpc.ImageServiceStub(self._open())

    def _open(self) -> grpc.aio.Channel:
        if self._channel is None:
            self._channel = grpc.aio.insecure_channel(self._endpoint, options=_CHANNEL_OPTIONS)
        return self._channel


def _task_resources(order: StartRequest) -> Resources:
    """Returns the resources of the task's parent cgroup. Sidecars have their limits separately."""
    if order.whole_template is None:
        return order.task.template.resources
    return Resources(reservations=containers.reservations(order.whole_template))


def _write_files(order: StartRequest, etc: Mapping[str, str]) -> cri_requests.GeneratedFiles:
    """Writes the container's files next to the task's logs, with which they are removed.

    They are rewritten for each attempt, because the previous container may have modified them.
    """
    return cri_requests.GeneratedFiles(
        etc={name: _write(order, name, text.encode()) for name, text in etc.items()},
        seccomp=_write(order, "seccomp.json", order.seccomp) if order.seccomp else None,
    )


def _write(order: StartRequest, name: str, data: bytes) -> Path:
    path = order.log_path.with_name(name)
    try:
        write_atomic(path, data, mode=0o644, durable=False)
    except OSError as error:
        raise DriverError(f"cannot write {path}: {error.strerror}") from error
    return path


async def _ignore_not_found(call: Awaitable[object]) -> None:
    try:
        await call
    except grpc.aio.AioRpcError as error:
        if not cri_errors.is_not_found(error):
            raise
