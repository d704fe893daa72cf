"""Manages the mounts of this node's tasks: volumes, host paths and tmpfs.

A task holds its volumes from before it starts until none of its containers runs. Holds are stored
on disk so that they survive an agent restart: a task that was declared lost may still run here, and
the next writer to the same volume waits for it to exit. Volumes arrive with the assignment. The
host paths that tasks may mount come only from the node's configuration.

A volume that has held data is never mounted while it is missing, because its driver would create it
again. Its task waits instead, and a copy or a move fails.
"""

import asyncio
import json
import logging
import os
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import TypeVar

from warren.core.placement import volume_filters
from warren.drivers.host import polling, threads
from warren.drivers.host.protocols import Mount
from warren.drivers.volumes import volume_files, volume_records
from warren.drivers.volumes.moving import places
from warren.drivers.volumes.protocols import MountDrivers, VolumeDriver
from warren.files import write_atomic
from warren.model import containers
from warren.model.backups import TEST_VARIABLE, BackupAction
from warren.model.errors import DriverError, FailedPrecondition, WarrenError
from warren.model.services import TaskTemplate
from warren.model.tasks import Task
from warren.model.volume_drivers import DriverStatus, NodeVolumeDrivers
from warren.model.volumes import (
    LOCAL,
    SHARED_MEMORY,
    DataState,
    MountKind,
    MountSpec,
    Volume,
    VolumeReport,
    VolumeUsage,
    missing_message,
)
from warren.state import mounts
from warren.worker.notify import LatestValue, Notifier
from warren.worker.tasks import mounted_volumes
from warren.worker.tasks.volume_calls import DEADLINE, VolumeCallQueue
from warren.worker.tasks.volume_inventory import VolumeInventory

log = logging.getLogger(__name__)

MEASURE_TIMEOUT = timedelta(seconds=2)
MEASURE_INTERVAL = timedelta(minutes=5)
SCAN_INTERVAL = timedelta(seconds=2)
"""The interval at which the disk is checked for volumes that have appeared or vanished."""
_UNMOUNT_WAIT = timedelta(seconds=5)
"""The time that a task's removal waits for unmounts, which then continue in the background."""
_UNMOUNT_RETRY = timedelta(seconds=15)
_PROGRAM_DEADLINE = 3 * DEADLINE
"""The wait for a driver program, whose calls are killed after a minute and then report that. A call
may have to wait for another one first.
"""
_FREEZE_WAIT = timedelta(seconds=30)
_EMPTY_SCAN_INTERVAL = timedelta(seconds=5)
"""The interval on a node without volumes. A volume in the assignment causes a scan at once."""
_MEASURE_INTERVAL_RATIO = 20
"""The minimum interval between measurements, as a multiple of the last one's duration."""
_SHARED, _OWNER_END = "shared.", "+"
"""The markers in a tmpfs's name: `shared.SOURCE`, `SIDECAR+ATTEMPT.INDEX` or `ATTEMPT.INDEX`."""

T = TypeVar("T")


class VolumeManager:
    """Mounts, measures and deletes the volumes of one node."""

    def __init__(
        self,
        drivers: MountDrivers,
        node_name: str,
        holds: Path,
        transferring: Callable[[], tuple[str, ...]] = tuple,
    ) -> None:
        """`transferring` returns the names of the volumes that are being backed up or restored."""
        self._drivers = drivers
        self._node_name = node_name
        self._known: dict[str, Volume] = {}
        self._holds = _Holds(holds)
        self._copies = Counter[str]()
        """The number of copies in progress, by the volume's directory."""
        self._frozen: set[str] = set()
        """The directories of the volumes whose moves are in their last pass."""
        self._notifier = Notifier()
        self._calls = VolumeCallQueue()
        self._mounted = mounted_volumes.MountedVolumes(
            holds.with_name(mounted_volumes.DIRECTORY_NAME)
        )
        self._failed_unmounts = dict(self._mounted.by_directory)
        """The volumes to unmount again, by directory, including those of the previous agent."""
        self._usages: dict[str, VolumeUsage] = {}
        """The last measurement of each volume, by volume ID."""
        self._measuring: dict[str, asyncio.Task[VolumeUsage | None]] = {}
        self.driver_updates = LatestValue[NodeVolumeDrivers]()
        """The changes of `drivers` and `custom_drivers`."""
        self._inventory = VolumeInventory(
            drivers.volumes.get(LOCAL), holds.with_name(volume_records.FILE_NAME)
        )
        self._transferring = transferring
        self._scan_due = asyncio.Event()
        self.reports = LatestValue[VolumeReport]()

    @property
    def drivers(self) -> tuple[str, ...]:
        """The names of the usable volume drivers on this host."""
        custom = (each.name for each in self.custom_drivers if not each.problem)
        return tuple(sorted({*self._drivers.volumes, *custom}))

    @property
    def custom_drivers(self) -> tuple[DriverStatus, ...]:
        """The state of each custom driver on this host."""
        return self._drivers.custom.statuses if self._drivers.custom is not None else ()

    @property
    def bind_paths(self) -> tuple[str, ...]:
        """The host paths that the node's owner allows tasks to mount."""
        return self._drivers.bind_paths

    def learn(self, volumes: Iterable[Volume]) -> None:
        """Sets the volumes that this node's tasks may use, and grows those with a new size."""
        before, self._known = self._known, {volume.spec.name: volume for volume in volumes}
        if self._known != before:
            self._scan_due.set()
        for name, volume in self._known.items():
            old = before.get(name, volume)
            if old is not volume and old.spec.options != volume.spec.options:
                action = f"the resize to version {volume.version}"
                self._calls.submit(volume.directory, action, partial(self._resize, volume))

    def presume(self, tasks: Sequence[Task]) -> None:
        """Records which of the learned volumes an agent of an older release has used."""
        held = {each for task_id in self._holds.task_ids() for each in self._holds.of(task_id)}
        self._inventory.presume(self._known.values(), tasks, held)

    def known(self, name: str) -> Volume | None:
        """Returns the volume, if this node's tasks may use it."""
        return self._known.get(name)

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that hold mounts."""
        return self._holds.task_ids()

    # ---- task operations

    def missing(self, task: Task) -> str:
        """Returns a message that says what a start is waiting for, or "" if it can proceed."""
        for volume in self._exclusive(task.template):
            other = self._holds.writer(volume.directory, exclude=task.id)
            if other:
                return (
                    f"waiting for task {other} to exit, because it writes to volume "
                    f"{volume.spec.name}"
                )
        return ""

    async def wait(self, task: Task, report: Callable[[str], None] = lambda _: None) -> None:
        """Waits until the task's volumes are free, reporting why it waits, and then holds them."""
        await self._notifier.wait_complete(lambda: self.missing(task), report)
        if any(map(_mounts, containers.containers_of(task.template))):
            written = {volume.directory for volume in self._exclusive(task.template)}
            self._holds.put(task.id, self._directories(task.template), written)

    async def place(
        self,
        task: Task,
        attempt: int,
        report: Callable[[str], None] = lambda _: None,
        container: str = containers.MAIN,
    ) -> tuple[Mount, ...]:
        """Mounts what a container's attempt needs, and reports any mount that is slow.

        Raises FailedPrecondition or DriverError if a mount fails or misses its deadline.
        """
        found = []
        owner = f"{container}{_OWNER_END}" if container else ""
        for place, mount in enumerate(_container_mounts(task.template, container)):
            name = f"{_SHARED}{mount.source}" if mount.source else f"{owner}{attempt}.{place}"
            restored = self._restored_copy(task, mount)
            source = restored or await self._source(task, mount, name, report)
            found.append(
                Mount(
                    source=source,
                    target=mount.target,
                    read_only=mount.read_only and not restored,
                    from_image=mount.from_image and self._is_directory(mount) and not restored,
                )
            )
        if found:
            unmount = partial(self._unmount_earlier, task.id, container, attempt)
            await self._calls.run(task.id, "the unmount of earlier tmpfs mounts", unmount, report)
        return tuple(found)

    def _restored_copy(self, task: Task, mount: MountSpec) -> Path | None:
        """Returns the directory that the job of a restore test gets in place of the volume."""
        directory = task.template.env.get(TEST_VARIABLE, "")
        name, _, copy_id = directory.partition(".")
        if not name or not mounts.provides(mount, name):
            return None
        volume, root = self._known.get(name), self._inventory.root
        run = volume.backups.live_run if volume is not None and volume.backups else None
        if not (root and run and (run.action, run.copy_id) == (BackupAction.TEST, copy_id)):
            raise FailedPrecondition(f"no restore test of volume {name} is in progress")
        path = places.incoming(root / directory)
        if not path.is_dir():
            raise FailedPrecondition(f"the restored copy of volume {name} is gone")
        return volume_files.pin(path, mount.file) if mount.file else path

    async def source_of(self, task: Task, mount: MountSpec) -> Path:
        """Mounts a task's volume or host path, and returns its path on this node."""
        return await self._source(task, mount, "", lambda _: None)

    async def reset_shared(self, task: Task, report: Callable[[str], None]) -> None:
        """Discards the tmpfs mounts that the containers of the task's previous sandbox shared."""
        unmount = partial(self._unmount_tmpfs, task.id, lambda name: name.startswith(_SHARED))
        await self._calls.run(task.id, "the unmount of shared tmpfs mounts", unmount, report)

    async def remove(self, task_id: str) -> None:
        """Releases the mounts of a task that is no longer running."""
        if task_id not in self._holds.task_ids():
            return
        release = self._calls.submit(task_id, "the release", partial(self._release, task_id))
        await asyncio.wait([release], timeout=_UNMOUNT_WAIT.total_seconds())
        if release.done():
            release.result()

    async def _release(self, task_id: str) -> None:
        try:
            await self._unmount_tmpfs(task_id)
        except WarrenError as error:
            log.warning("%s", error)
            return
        held = self._holds.of(task_id)
        self._holds.drop(task_id)
        self._notifier.notify_all()
        volumes = self._mounted.by_directory | {v.directory: v for v in self._known.values()}
        unmounts = [
            self._calls.submit(volume.directory, "the unmount", partial(self._unmount, volume))
            for volume in volumes.values()
            if volume.directory in held
        ]
        await asyncio.gather(*unmounts)

    async def _unmount(self, volume: Volume) -> None:
        """Unmounts a volume unless it is in use. A task may have taken it while this was queued."""
        self._failed_unmounts.pop(volume.directory, None)
        if self._holds.holders(volume.directory) or self._copies[volume.directory]:
            return
        try:
            await self._call_driver(volume, lambda driver: driver.unmount(volume))
        except WarrenError as error:
            log.warning("cannot unmount volume %s: %s", volume.spec.name, error)
            self._failed_unmounts[volume.directory] = volume
            self._notifier.notify_all()
        else:
            self._mounted.discard(volume)

    async def _resize(self, volume: Volume) -> None:
        """Mounts a volume again if it is in use. Otherwise, its next mount applies the size."""
        if not self._holds.holders(volume.directory):
            return
        try:
            await self._mount_existing(volume)
        except WarrenError as error:
            log.warning("cannot resize volume %s: %s", volume.spec.name, error)

    def _exclusive(self, template: TaskTemplate) -> Sequence[Volume]:
        """Returns the volumes to which a task with this template needs exclusive write access."""
        named = (self._known.get(mount.source) for mount in mounts.volume_mounts(template))
        return [v for v in named if v is not None and mounts.needs_exclusive_write(v, template)]

    def _directories(self, template: TaskTemplate) -> set[str]:
        named = (self._known.get(mount.source) for mount in mounts.volume_mounts(template))
        return {volume.directory for volume in named if volume is not None}

    async def _source(
        self, task: Task, mount: MountSpec, place: str, report: Callable[[str], None]
    ) -> Path:
        match mount.type:
            case MountKind.VOLUME:
                volume = self._known.get(mount.source)
                if volume is None:
                    message = f"volume {mount.source} is not on {self._node_name}"
                    raise FailedPrecondition(message)
                directory = await self._wait_mount(volume, report)
                return volume_files.pin(directory, mount.file) if mount.file else directory
            case MountKind.BIND:
                path = mount.source
                if not volume_filters.is_below(path, self.bind_paths):
                    raise self._not_allowed(path)
                check = partial(threads.run_detached, self._bind, path)
                return await self._calls.run(path, f"the check of host path {path}", check, report)
            case MountKind.TMPFS:
                target = self._tmpfs_dir(task.id) / place
                size = (f"size={mount.size}",) if mount.size else ()
                options = (*size, f"mode={mount.mode or '1777'}", "nosuid", "nodev")
                if mount.target == SHARED_MEMORY:
                    options = (*options, "noexec")  # Runtimes mount it this way.
                call = partial(self._drivers.mounts.mount, "tmpfs", "tmpfs", target, options)
                await self._calls.run(task.id, f"the mount of {target}", call, report)
                return target

    async def _wait_mount(self, volume: Volume, report: Callable[[str], None]) -> Path:
        """Mounts a task's volume, however long its data is missing."""
        while True:
            try:
                return await self._mount(volume, report)
            except _DataMissing as error:
                report(error.message)
            await asyncio.sleep(SCAN_INTERVAL.total_seconds())
            volume = self._known.get(volume.spec.name, volume)

    async def _mount(self, volume: Volume, report: Callable[[str], None] = lambda _: None) -> Path:
        return await self._calls.run(
            volume.directory,
            f"the mount of volume {volume.spec.name}",
            partial(self._mount_existing, volume),
            report,
            deadline=_deadline(volume),
        )

    async def _mount_existing(self, volume: Volume) -> Path:
        """Has the driver mount the volume. Every mount goes through here."""
        if self._inventory.is_missing(volume):
            raise _DataMissing(missing_message(replace(volume, node_name=self._node_name)))
        if self._inventory.has_held_data(volume) and not volume.has_held_data:
            volume = replace(volume, data=DataState.PRESUMED)
        self._mounted.add(volume)
        path = await self._call_driver(volume, lambda driver: driver.mount(volume))
        self._inventory.record_use(volume)
        self._scan_due.set()
        return path

    def _is_directory(self, mount: MountSpec) -> bool:
        volume = self._known.get(mount.source)
        return volume is not None and volume.is_directory

    def _bind(self, path: str) -> Path:
        """Resolves a host path, whose symlinks could point anywhere. Blocks if the file system
        hangs.
        """
        real = os.path.realpath(path)
        # Resolve the allowed paths that contain this one first: the others may hang.
        allowed = sorted(
            self.bind_paths, key=lambda each: not volume_filters.is_below(path, [each])
        )
        if not any(volume_filters.is_below(real, [os.path.realpath(each)]) for each in allowed):
            raise self._not_allowed(f"{path} (which resolves to {real})")
        try:
            os.statvfs(real)  # Unlike stat, this is never served from a cache.
        except OSError as error:
            hidden = "or is hidden from the agent, as /home, /root, /tmp and /var/tmp are"
            message = f"{path} does not exist on {self._node_name}, {hidden}"
            raise FailedPrecondition(message) from error
        return Path(real)

    def _not_allowed(self, path: str) -> FailedPrecondition:
        message = f"{self._node_name} does not allow tasks to mount {path}: see bind_paths"
        return FailedPrecondition(message)

    async def _call_driver(self, volume: Volume, call: Callable[[VolumeDriver], Awaitable[T]]) -> T:
        """Calls the volume's driver, and converts any exception to a WarrenError."""
        name = volume.spec.driver
        driver = self._drivers.volumes.get(name) or await self._custom_driver(volume)
        try:
            return await call(driver)
        except WarrenError:
            raise
        except Exception as error:
            raise DriverError(f"volume driver {name} failed unexpectedly: {error!r}") from error

    async def _custom_driver(self, volume: Volume) -> VolumeDriver:
        name = volume.spec.driver
        if self._drivers.custom is None:
            raise DriverError(f"{self._node_name} has no volume driver {name}")
        try:
            return await self._drivers.custom.driver_for(volume)
        except DriverError as error:
            message = f"{self._node_name} cannot use volume driver {name}: {error}"
            raise DriverError(message) from error

    def _tmpfs_dir(self, task_id: str) -> Path:
        return self._drivers.mounts_dir / "tasks" / task_id

    async def _unmount_earlier(self, task_id: str, container: str, attempt: int) -> None:
        """Unmounts the private tmpfs mounts of a container's other attempts."""

        def is_earlier(name: str) -> bool:
            owner, _, place = name.rpartition(_OWNER_END)
            return owner == container and not place.startswith((f"{attempt}.", _SHARED))

        await self._unmount_tmpfs(task_id, is_earlier)

    async def _unmount_tmpfs(
        self, task_id: str, selects: Callable[[str], bool] = lambda _: True
    ) -> None:
        """Unmounts those of the task's tmpfs mounts whose names are selected."""
        directory = self._tmpfs_dir(task_id)
        for target in sorted(directory.glob("*")):
            if selects(target.name):
                await self._drivers.mounts.unmount(target)
        if directory.exists() and not any(directory.iterdir()):
            directory.rmdir()

    # ---- volume operations

    def holders(self, volume: Volume) -> tuple[str, ...]:
        """Returns the IDs of the tasks on this node that use the volume."""
        return tuple(self._holds.holders(volume.directory))

    @asynccontextmanager
    async def mounted(self, volume: Volume) -> AsyncIterator[Path]:
        """Keeps the volume mounted for a copy, and yields its directory."""
        if volume.directory in self._frozen:
            raise FailedPrecondition(f"volume {volume.spec.name} is being moved or restored")
        self._copies[volume.directory] += 1
        try:
            yield await self._mount(volume)
        finally:
            self._copies[volume.directory] -= 1
            self._notifier.notify_all()
            self._calls.submit(volume.directory, "the unmount", partial(self._unmount, volume))

    @asynccontextmanager
    async def frozen(self, volume: Volume) -> AsyncIterator[None]:
        """Waits until the caller, who has the volume `mounted`, is its only user. Refuses copies.

        The leader places no task with the volume meanwhile, but a lost task may still be running.
        """

        def other_user() -> str:
            copy = "a copy" if self._copies[volume.directory] > 1 else ""
            return ", ".join(self.holders(volume)) or copy

        self._frozen.add(volume.directory)
        try:
            try:
                async with asyncio.timeout(_FREEZE_WAIT.total_seconds()):
                    await self._notifier.wait_complete(other_user)
            except TimeoutError:
                raise FailedPrecondition(f"the volume is still in use by {other_user()}") from None
            yield
        finally:
            self._frozen.discard(volume.directory)

    async def delete(self, volume: Volume) -> None:
        """Deletes the volume's data. Raises FailedPrecondition if it is still in use."""
        holders = self._holds.holders(volume.directory)
        if holders:
            raise FailedPrecondition(f"it is still in use by {', '.join(holders)}")
        if self._copies[volume.directory]:
            raise FailedPrecondition("a copy is still in progress")
        await self._calls.run(
            volume.directory,
            f"the deletion of volume {volume.spec.name}",
            lambda: self._call_driver(volume, lambda driver: driver.delete(volume)),
            deadline=_deadline(volume),
        )
        self._usages.pop(volume.id, None)
        self._inventory.forget(volume)
        self._mounted.discard(volume)
        log.info("deleted the data of volume %s (%s)", volume.spec.name, volume.id)

    async def measure(self, volumes: Sequence[Volume]) -> tuple[VolumeUsage, ...]:
        """Returns the sizes known after a short wait. Slower results go to the next caller."""
        jobs = [self._measure(volume) for volume in volumes]
        if jobs:
            await asyncio.wait(jobs, timeout=MEASURE_TIMEOUT.total_seconds())
        return tuple(self._usages[each.id] for each in volumes if each.id in self._usages)

    def usages(self) -> tuple[VolumeUsage, ...]:
        """Returns the last measurement of each volume."""
        return tuple(self._usages.values())

    async def run(self) -> None:
        """Follows the custom drivers, and reports and measures the volumes, until canceled."""
        async with asyncio.TaskGroup() as group:
            if self._drivers.custom is not None:
                group.create_task(self._drivers.custom.run(self._report_drivers))
            group.create_task(self._scan_periodically())
            group.create_task(self._repeat_unmounts())
            await self._measure_periodically()

    async def _scan_periodically(self) -> None:
        has_volumes = False  # Most nodes never have any, and need not wake the leader.
        while True:
            self._scan_due.clear()
            listed = await threads.run_detached(self._inventory.list_directories)
            volumes = self._known.values()
            report = self._inventory.report(volumes, listed, self._transferring())
            has_volumes = has_volumes or bool(volumes) or report != VolumeReport()
            if has_volumes:
                self.reports.put(report)
            interval = SCAN_INTERVAL if has_volumes else _EMPTY_SCAN_INTERVAL
            with suppress(TimeoutError):
                async with asyncio.timeout(polling.until_tick(interval.total_seconds())):
                    await self._scan_due.wait()

    async def _repeat_unmounts(self) -> None:
        while True:
            await self._notifier.wait_complete(lambda: "" if self._failed_unmounts else "none")
            await asyncio.sleep(_UNMOUNT_RETRY.total_seconds())
            for directory, volume in self._failed_unmounts.items():
                self._calls.submit(directory, "the unmount", partial(self._unmount, volume))

    def _report_drivers(self) -> None:
        self.driver_updates.put(NodeVolumeDrivers(names=self.drivers, custom=self.custom_drivers))

    async def _measure_periodically(self) -> None:
        while True:
            started_at = time.monotonic()
            here = [v for v in self._known.values() if v.is_local and v.node_id]
            for volume in here:
                await asyncio.wait([self._measure(volume)], timeout=DEADLINE.total_seconds())
            duration = timedelta(seconds=time.monotonic() - started_at)
            await asyncio.sleep(
                max(MEASURE_INTERVAL, duration * _MEASURE_INTERVAL_RATIO).total_seconds()
            )

    def _measure(self, volume: Volume) -> "asyncio.Task[VolumeUsage | None]":
        """Starts a measurement unless one is running. It bypasses the queue, so it delays no
        mount.
        """
        job = self._measuring.get(volume.id)
        if job is None or job.done():
            job = self._measuring[volume.id] = asyncio.create_task(self._run_measurement(volume))
        return job

    async def _run_measurement(self, volume: Volume) -> VolumeUsage | None:
        try:
            usage = await self._call_driver(volume, lambda driver: driver.measure(volume))
        except WarrenError as error:
            log.warning("cannot measure volume %s: %s", volume.spec.name, error)
            return None
        self._usages.pop(volume.id, None)
        if usage is not None:
            self._usages[volume.id] = usage
        return usage


def _deadline(volume: Volume) -> timedelta:
    return DEADLINE if volume.traits is None else _PROGRAM_DEADLINE


def _container_mounts(template: TaskTemplate, container: str) -> tuple[MountSpec, ...]:
    """Returns a container's mounts. A shared tmpfs gets the size and mode that any mount sets."""
    if not template.sidecars:
        return _mounts(template)
    everyone = [each for each in containers.all_mounts(template) if each.type is MountKind.TMPFS]

    def completed(mount: MountSpec) -> MountSpec:
        if mount.target == SHARED_MEMORY and template.shm_size:
            # The containers share /dev/shm at its default size too. No user's name has a `_`.
            return replace(mount, source="dev_shm")
        if mount.type is not MountKind.TMPFS or not mount.source:
            return mount
        same = [each for each in everyone if each.source == mount.source]
        return replace(
            mount, size=max(each.size for each in same), mode=max(each.mode for each in same)
        )

    return tuple(map(completed, _mounts(containers.by_name(template)[container])))


def _mounts(template: TaskTemplate) -> tuple[MountSpec, ...]:
    """Returns the template's mounts, plus `/dev/shm` if it has a custom size."""
    if not template.shm_size:
        return template.mounts
    others = [each for each in template.mounts if each.target != SHARED_MEMORY]
    mode = next((each.mode for each in template.mounts if each.target == SHARED_MEMORY), "")
    size = template.shm_size
    return (*others, MountSpec(type=MountKind.TMPFS, target=SHARED_MEMORY, size=size, mode=mode))


class _DataMissing(FailedPrecondition):
    """Raised instead of mounting a volume that has held data and is gone."""


class _Holds:
    """Persists which directories each task holds, and which of them it writes to exclusively."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._entries: dict[str, dict[str, list[str]]] = self._load()

    def task_ids(self) -> frozenset[str]:
        return frozenset(self._entries)

    def of(self, task_id: str) -> frozenset[str]:
        """Returns the directories that the task holds."""
        return frozenset(self._entries.get(task_id, {}).get("has", ()))

    def holders(self, directory: str) -> tuple[str, ...]:
        """Returns the tasks that hold the directory."""
        return tuple(sorted(key for key, each in self._entries.items() if directory in each["has"]))

    def writer(self, directory: str, *, exclude: str) -> str:
        """Returns another task with exclusive write access to the directory, or "" if none."""
        others = (key for key, each in self._entries.items() if directory in each["writes"])
        return next((key for key in others if key != exclude), "")

    def put(self, task_id: str, has: set[str], writes: set[str]) -> None:
        held = {"has": sorted(has), "writes": sorted(writes)}
        if self._entries.get(task_id) != held:
            self._save({**self._entries, task_id: held})
            self._entries[task_id] = held

    def drop(self, task_id: str) -> None:
        """Drops a task's holds, even on a full disk. The next agent drops a stale file entry."""
        if self._entries.pop(task_id, None) is not None:
            try:
                self._save(self._entries)
            except DriverError as error:
                log.warning("%s", error)

    def _load(self) -> dict[str, dict[str, list[str]]]:
        """Loads the holds, and treats an unreadable file as empty.

        Running containers are still found by their labels and stopped as the managers direct.
        """
        try:
            entries: dict[str, dict[str, list[str]]] = json.loads(self._path.read_text())
        except FileNotFoundError:
            return {}
        except (OSError, ValueError) as error:
            log.warning("cannot read %s: %s", self._path, error)
            return {}
        return entries

    def _save(self, entries: dict[str, dict[str, list[str]]]) -> None:
        try:
            self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomic(self._path, json.dumps(entries, sort_keys=True).encode())
        except OSError as error:
            raise DriverError(f"cannot write {self._path}: {error.strerror}") from error
