"""The directories of this node's tasks: volumes, paths of the node, memory.

A task holds its volumes from before its start until nothing of it runs any more. That is kept on
the disk, so that another agent knows it: a task that was given up for lost may still be here, and
the next one that writes to the same volume waits for its end. Volumes are told with the assignment;
what the node's owner allows is in its configuration alone.
"""

import asyncio
import json
import logging
import os
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from contextlib import asynccontextmanager
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import TypeVar

from warren.core.placement import volume_filters
from warren.drivers.ports import Mount, MountDrivers, VolumeDriver
from warren.files import write_whole
from warren.model.errors import DriverError, FailedPrecondition, WarrenError
from warren.model.services import TaskTemplate
from warren.model.tasks import Task
from warren.model.volumes import SHARED_MEMORY, MountKind, MountSpec, Volume, VolumeUsage
from warren.state import mounts
from warren.worker.news import News
from warren.worker.volume_calls import DEADLINE, VolumeCalls

log = logging.getLogger(__name__)

MEASURE_PATIENCE = timedelta(seconds=2)
MEASURE_INTERVAL = timedelta(minutes=5)
_UNMOUNT_WAIT = timedelta(seconds=5)
"""How long the removal of a task waits for its unmounts, which then continue without it."""
_MEASURE_SHARE = 20
"""A measurement is followed by so many times its own length without one."""

T = TypeVar("T")


class Volumes:
    """Of one node."""

    def __init__(self, drivers: MountDrivers, node_name: str, holds: Path) -> None:
        self._drivers = drivers
        self._node_name = node_name
        self._known: dict[str, Volume] = {}
        self._holds = _Holds(holds)
        self._copies = Counter[str]()
        """The number of copies in progress, by the volume's directory."""
        self._news = News()
        self._calls = VolumeCalls()
        self._usages: dict[str, VolumeUsage] = {}
        """What was measured last, by the volume's id."""
        self._measuring: dict[str, asyncio.Task[VolumeUsage | None]] = {}

    @property
    def drivers(self) -> tuple[str, ...]:
        """Names of those that the host has."""
        return tuple(sorted(self._drivers.volumes))

    @property
    def bind_paths(self) -> tuple[str, ...]:
        """What the node's owner lets tasks mount."""
        return self._drivers.bind_paths

    def learn(self, volumes: Iterable[Volume]) -> None:
        """Those that tasks of this node could have."""
        self._known = {volume.spec.name: volume for volume in volumes}

    def task_ids(self) -> frozenset[str]:
        """Tasks that hold something."""
        return self._holds.task_ids()

    # ---- of tasks

    def missing(self, task: Task) -> str:
        """What a start must wait for, as a sentence; empty: nothing."""
        for volume in self._alone(task.template):
            other = self._holds.writer(volume.directory, than=task.id)
            if other:
                return f"waits for the end of {other}, which writes to volume {volume.spec.name}"
        return ""

    async def wait(self, task: Task, say: Callable[[str], None] = lambda _: None) -> None:
        """Until nothing is missing, and says what is; then the task holds its volumes."""
        await self._news.wait_complete(lambda: self.missing(task), say)
        if _mounts(task.template):
            written = {volume.directory for volume in self._alone(task.template)}
            self._holds.put(task.id, self._directories(task.template), written)

    async def place(
        self, task: Task, attempt: int, say: Callable[[str], None] = lambda _: None
    ) -> tuple[Mount, ...]:
        """Mounts what the attempt needs, and says which mount takes long.

        Raises FailedPrecondition or DriverError if a mount fails or misses its deadline.
        """
        found = []
        for place, mount in enumerate(_mounts(task.template)):
            source = await self._source(task, mount, f"{attempt}.{place}", say)
            found.append(
                Mount(
                    source=source,
                    target=mount.target,
                    read_only=mount.read_only,
                    from_image=mount.from_image and self._is_local(mount),
                )
            )
        if found:
            leave = partial(self._leave_memory, task.id, but=f"{attempt}.")
            await self._calls.run(task.id, "the unmount of earlier tmpfs mounts", leave, say)
        return tuple(found)

    async def remove(self, task_id: str) -> None:
        """Nothing of the task runs any more."""
        if task_id not in self._holds.task_ids():
            return
        release = self._calls.submit(task_id, "the release", partial(self._release, task_id))
        await asyncio.wait([release], timeout=_UNMOUNT_WAIT.total_seconds())
        if release.done():
            release.result()

    async def _release(self, task_id: str) -> None:
        try:
            await self._leave_memory(task_id)
        except WarrenError as error:
            log.warning("%s", error)
            return
        held = self._holds.of(task_id)
        self._holds.drop(task_id)
        self._news.tell()
        unmounts = [
            self._calls.submit(volume.directory, "the unmount", partial(self._unmount, volume))
            for volume in self._known.values()
            if volume.directory in held
        ]
        await asyncio.gather(*unmounts)

    async def _unmount(self, volume: Volume) -> None:
        """Holders are checked here, because a task may take the volume while this is queued."""
        if self._holds.holders(volume.directory) or self._copies[volume.directory]:
            return
        try:
            await self._call_driver(volume, lambda driver: driver.unmount(volume))
        except WarrenError as error:
            log.warning("volume %s stays mounted: %s", volume.spec.name, error)

    def _alone(self, template: TaskTemplate) -> Sequence[Volume]:
        """Volumes to which a task of the template is the only one that writes."""
        named = (self._known.get(mount.source) for mount in mounts.of_volumes(template))
        return [v for v in named if v is not None and mounts.one_writer(v, template)]

    def _directories(self, template: TaskTemplate) -> set[str]:
        named = (self._known.get(mount.source) for mount in mounts.of_volumes(template))
        return {volume.directory for volume in named if volume is not None}

    async def _source(
        self, task: Task, mount: MountSpec, place: str, say: Callable[[str], None]
    ) -> Path:
        match mount.type:
            case MountKind.VOLUME:
                volume = self._known.get(mount.source)
                if volume is None:
                    message = f"volume {mount.source} is not on {self._node_name}"
                    raise FailedPrecondition(message)
                return await self._mount(volume, say)
            case MountKind.BIND:
                path = mount.source
                if not volume_filters.is_below(path, self.bind_paths):
                    raise self._not_allowed(path)
                check = partial(asyncio.to_thread, self._bind, path)
                return await self._calls.run(path, f"the check of host path {path}", check, say)
            case MountKind.TMPFS:
                target = self._memory(task.id) / place
                size = (f"size={mount.size}",) if mount.size else ()
                options = (*size, f"mode={mount.mode or '1777'}", "nosuid", "nodev")
                if mount.target == SHARED_MEMORY:
                    options = (*options, "noexec")  # as runtimes mount it
                call = partial(self._drivers.mounts.mount, "tmpfs", "tmpfs", target, options)
                await self._calls.run(task.id, f"the mount of {target}", call, say)
                return target

    async def _mount(self, volume: Volume, say: Callable[[str], None] = lambda _: None) -> Path:
        return await self._calls.run(
            volume.directory,
            f"the mount of volume {volume.spec.name}",
            lambda: self._call_driver(volume, lambda driver: driver.mount(volume)),
            say,
        )

    def _is_local(self, mount: MountSpec) -> bool:
        volume = self._known.get(mount.source)
        return volume is not None and volume.is_local

    def _bind(self, path: str) -> Path:
        """Resolves a host path, whose links could lead anywhere. Blocks if its file system does."""
        real = os.path.realpath(path)
        # Resolve the allowed paths that contain this one first: the others may hang.
        allowed = sorted(
            self.bind_paths, key=lambda each: not volume_filters.is_below(path, [each])
        )
        if not any(volume_filters.is_below(real, [os.path.realpath(each)]) for each in allowed):
            raise self._not_allowed(f"{path} (it leads to {real})")
        try:
            os.statvfs(real)  # Unlike stat, this is never answered from a cache.
        except OSError as error:
            hidden = "or hidden from its agent, as /home, /root and /tmp are"
            message = f"{path} is not there on {self._node_name}, {hidden}"
            raise FailedPrecondition(message) from error
        return Path(real)

    def _not_allowed(self, path: str) -> FailedPrecondition:
        message = f"{self._node_name} does not let tasks mount {path}: see bind_paths"
        return FailedPrecondition(message)

    async def _call_driver(self, volume: Volume, call: Callable[[VolumeDriver], Awaitable[T]]) -> T:
        """Raises only WarrenError, whatever a third-party driver raises."""
        name = volume.spec.driver
        driver = self._drivers.volumes.get(name)
        if driver is None:
            raise DriverError(f"{self._node_name} has no volume driver {name}")
        try:
            return await call(driver)
        except WarrenError:
            raise
        except Exception as error:
            raise DriverError(f"volume driver {name} has a defect: {error!r}") from error

    def _memory(self, task_id: str) -> Path:
        return self._drivers.mounts_dir / "tasks" / task_id

    async def _leave_memory(self, task_id: str, but: str = "/") -> None:
        """What attempts before had in memory is gone."""
        directory = self._memory(task_id)
        for target in sorted(directory.glob("*")):
            if not target.name.startswith(but):
                await self._drivers.mounts.unmount(target)
        if directory.exists() and not any(directory.iterdir()):
            directory.rmdir()

    # ---- of volumes

    def holders(self, volume: Volume) -> tuple[str, ...]:
        """The ids of the tasks on this node that have the volume."""
        return tuple(self._holds.holders(volume.directory))

    @asynccontextmanager
    async def mounted(self, volume: Volume) -> AsyncIterator[Path]:
        """Keeps the volume mounted for a copy, and yields its directory."""
        self._copies[volume.directory] += 1
        try:
            yield await self._mount(volume)
        finally:
            self._copies[volume.directory] -= 1
            self._calls.submit(volume.directory, "the unmount", partial(self._unmount, volume))

    async def delete(self, volume: Volume) -> None:
        """Delete its data. FailedPrecondition if a task here still has it."""
        holders = self._holds.holders(volume.directory)
        if holders:
            raise FailedPrecondition(f"{', '.join(holders)} still has it")
        if self._copies[volume.directory]:
            raise FailedPrecondition("a copy is still in progress")
        await self._calls.run(
            volume.directory,
            f"the deletion of volume {volume.spec.name}",
            lambda: self._call_driver(volume, lambda driver: driver.delete(volume)),
        )
        self._usages.pop(volume.id, None)
        log.info("the data of volume %s (%s) is deleted", volume.spec.name, volume.id)

    async def measure(self, volumes: Sequence[Volume]) -> tuple[VolumeUsage, ...]:
        """How large they are, as far as that is known soon; the rest hears who asks next."""
        jobs = [self._measure(volume) for volume in volumes]
        if jobs:
            await asyncio.wait(jobs, timeout=MEASURE_PATIENCE.total_seconds())
        return tuple(self._usages[each.id] for each in volumes if each.id in self._usages)

    def usages(self) -> tuple[VolumeUsage, ...]:
        """As they were measured last."""
        return tuple(self._usages.values())

    async def run(self) -> None:
        """Measure now and then, until cancelled."""
        while True:
            begun = time.monotonic()
            here = [v for v in self._known.values() if v.is_local and v.node_id]
            for volume in here:
                await asyncio.wait([self._measure(volume)], timeout=DEADLINE.total_seconds())
            lasted = timedelta(seconds=time.monotonic() - begun)
            await asyncio.sleep(max(MEASURE_INTERVAL, lasted * _MEASURE_SHARE).total_seconds())

    def _measure(self, volume: Volume) -> "asyncio.Task[VolumeUsage | None]":
        """One at a time for each volume. It has its own queue, so that it delays no mount."""
        job = self._measuring.get(volume.id)
        if job is None or job.done():
            job = self._measuring[volume.id] = asyncio.create_task(self._measured(volume))
        return job

    async def _measured(self, volume: Volume) -> VolumeUsage | None:
        try:
            usage = await self._call_driver(volume, lambda driver: driver.measure(volume))
        except WarrenError as error:
            log.warning("volume %s cannot be measured: %s", volume.spec.name, error)
            return None
        self._usages.pop(volume.id, None)
        if usage is not None:
            self._usages[volume.id] = usage
        return usage


def _mounts(template: TaskTemplate) -> tuple[MountSpec, ...]:
    """What was asked for, and `/dev/shm` if it shall not be as large as runtimes make it."""
    if not template.shm_size:
        return template.mounts
    others = [each for each in template.mounts if each.target != SHARED_MEMORY]
    mode = next((each.mode for each in template.mounts if each.target == SHARED_MEMORY), "")
    size = template.shm_size
    return (*others, MountSpec(type=MountKind.TMPFS, target=SHARED_MEMORY, size=size, mode=mode))


class _Holds:
    """Which task has which directories, and to which it alone writes; on the disk, too."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._kept: dict[str, dict[str, list[str]]] = self._load()

    def task_ids(self) -> frozenset[str]:
        return frozenset(self._kept)

    def of(self, task_id: str) -> frozenset[str]:
        """Directories that the task has."""
        return frozenset(self._kept.get(task_id, {}).get("has", ()))

    def holders(self, directory: str) -> tuple[str, ...]:
        """Tasks that have it."""
        return tuple(sorted(key for key, each in self._kept.items() if directory in each["has"]))

    def writer(self, directory: str, *, than: str) -> str:
        """Another task than that which writes to it alone; empty: there is none."""
        others = (key for key, each in self._kept.items() if directory in each["writes"])
        return next((key for key in others if key != than), "")

    def put(self, task_id: str, has: set[str], writes: set[str]) -> None:
        held = {"has": sorted(has), "writes": sorted(writes)}
        if self._kept.get(task_id) != held:
            self._save({**self._kept, task_id: held})
            self._kept[task_id] = held

    def drop(self, task_id: str) -> None:
        """Works on a full disk too. A stale entry in the file is dropped by the next agent."""
        if self._kept.pop(task_id, None) is not None:
            try:
                self._save(self._kept)
            except DriverError as error:
                log.warning("%s", error)

    def _load(self) -> dict[str, dict[str, list[str]]]:
        """What cannot be read is forgotten: containers that run are found by their labels, and end
        as their managers say."""
        try:
            kept: dict[str, dict[str, list[str]]] = json.loads(self._path.read_text())
        except FileNotFoundError:
            return {}
        except (OSError, ValueError) as error:
            log.warning("%s cannot be read: %s", self._path, error)
            return {}
        return kept

    def _save(self, kept: dict[str, dict[str, list[str]]]) -> None:
        try:
            self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_whole(self._path, json.dumps(kept, sort_keys=True).encode())
        except OSError as error:
            raise DriverError(f"cannot write {self._path}: {error.strerror}") from error
