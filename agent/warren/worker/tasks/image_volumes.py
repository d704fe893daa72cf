"""Saves the data of a container's image volumes into the task's mounts, when the container ends.

A container has such data if an earlier release started it, or if the leader added the mount while
it was running. The destination is recorded as soon as it is known, because after a reboot the task
may no longer be assigned. Until the data is saved, the container is not removed, its task is not
reported as ended, and the next task of its slot does not start.
"""

import asyncio
import json
import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AsyncExitStack
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from warren.api import convert, warren_pb2
from warren.core.tasks.lifecycle import DEFAULT_GRACE
from warren.daemon_log import about_task
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.runtime.protocols import Runtime
from warren.drivers.volumes import directory_moves
from warren.files import write_atomic
from warren.model import containers, image_volumes
from warren.model.errors import DriverError
from warren.model.instances import Instance, InstanceState
from warren.model.tasks import Task
from warren.model.volumes import MountKind, MountSpec, Volume
from warren.worker.notify import Notifier
from warren.worker.tasks.volumes import VolumeManager

log = logging.getLogger(__name__)

FILE_NAME = "image-volumes.json"
_MOUNT_SECONDS = 5.0


@dataclass(frozen=True, slots=True, kw_only=True)
class _Transfer:
    """One directory of a container, and where it belongs."""

    task_id: str
    slot: str
    """The task's name, which its successor has too."""
    container_id: str
    path: str
    source: str
    root: str
    below: str
    volume: str
    """The volume's message in hexadecimal, if it must be mounted first."""
    is_done: bool = False


class ImageVolumeSaver:
    """Records and performs the transfers of one host."""

    def __init__(self, volumes: VolumeManager, runtime: Runtime, path: Path) -> None:
        self._volumes = volumes
        self._runtime = runtime
        self._path = path
        self._transfers = _load(path)
        """The transfers by source."""
        self._notifier = Notifier()
        self._saving = asyncio.Lock()

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that have transfers."""
        return frozenset(each.task_id for each in self._transfers.values())

    async def wait(self, task: Task, report: Callable[[str], None]) -> None:
        """Waits until the data of the slot's previous task has been saved."""

        def missing() -> str:
            for each in self._transfers.values():
                if each.slot == task.name and each.task_id != task.id and not each.is_done:
                    return f"waiting for task {each.task_id} to end and save {each.path}"
            return ""

        await self._notifier.wait_complete(missing, report)

    async def track(self, task: Task, instances: Sequence[Instance]) -> None:
        """Records the destination of each directory that the task's mounts should store."""
        for instance, path, source, mount in _iter_stored(task, instances):
            if source in self._transfers:
                continue
            try:
                async with asyncio.timeout(_MOUNT_SECONDS):
                    await self._volumes.wait(task)
                    root = await self._volumes.source_of(task, mount)
            except TimeoutError:
                raise DriverError(f"cannot save {path}: {mount.source} is not available") from None
            volume = self._volumes.known(mount.source) if mount.type is MountKind.VOLUME else None
            transfer = _Transfer(
                task_id=task.id,
                slot=task.name,
                container_id=instance.container_id,
                path=path,
                source=source,
                root=str(root),
                below=path.removeprefix(mount.target).lstrip("/"),
                volume=convert.to_message(volume).SerializeToString().hex() if volume else "",
            )
            self._store((*self._transfers.values(), transfer))

    async def save(
        self, task_id: str, instances: Sequence[Instance], report: Callable[[str], None]
    ) -> None:
        """Saves the directories of the task's containers that have ended. Raises WarrenError."""
        for transfer in [each for each in self._transfers.values() if each.task_id == task_id]:
            instance = next((i for i in instances if i.container_id == transfer.container_id), None)
            if transfer.is_done or (instance and instance.state is InstanceState.RUNNING):
                continue
            if instance is not None and instance.state is InstanceState.BROKEN:
                await self._runtime.stop(instance, signal="", grace=DEFAULT_GRACE)
            report(f"saving the data in {transfer.path}")
            async with self._saving:
                await self._move(transfer)
                self._store((*self._transfers.values(), replace(transfer, is_done=True)))
            log.info(
                "task %s: saved the data in %s to %s",
                task_id,
                transfer.path,
                transfer.root,
                extra=about_task(task_id),
            )

    def forget(self, task_id: str) -> None:
        """Drops the records of a task without containers.

        While other transfers are pending, they remain to show which destinations have been filled.
        """
        if task_id in self.task_ids() and all(each.is_done for each in self._transfers.values()):
            try:
                self._store(each for each in self._transfers.values() if each.task_id != task_id)
            except DriverError as error:
                log.warning("%s", error, extra=about_task(task_id))

    async def _move(self, transfer: _Transfer) -> None:
        async with AsyncExitStack() as stack:
            order = _order(transfer, self._transfers.values())
            if transfer.volume:
                message = warren_pb2.Volume.FromString(bytes.fromhex(transfer.volume))
                mounted = self._volumes.mounted(convert.from_message(message, Volume))
                order = replace(order, root=str(await stack.enter_async_context(mounted)))
            await directory_moves.move(order)

    def _store(self, transfers: Iterable[_Transfer]) -> None:
        by_source = {each.source: each for each in transfers}
        with as_driver_error(f"write {self._path}"):
            self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomic(self._path, json.dumps(list(map(asdict, by_source.values()))).encode())
        self._transfers = by_source
        self._notifier.notify_all()


async def save_pending(directory: Path) -> None:
    """Saves what a stopped worker has recorded in its directory. The `reset` role calls this.

    All containers must have ended. Raises DriverError if a destination is not there.
    """
    transfers = _load(directory / FILE_NAME)
    for each in [each for each in transfers.values() if not each.is_done]:
        await directory_moves.move(_order(each, transfers.values()))
        transfers[each.source] = replace(each, is_done=True)


def _order(transfer: _Transfer, known: Iterable[_Transfer]) -> directory_moves.DirectoryMove:
    """Returns the move. Of the replicas that share a volume, the first one's data is used."""
    filled = ((each.root, each.below) for each in known if each.is_done)
    return directory_moves.DirectoryMove(
        source=transfer.source,
        root=transfer.root,
        below=transfer.below,
        replaces=(transfer.root, transfer.below) not in filled,
        suffix=transfer.task_id,
    )


def _load(path: Path) -> dict[str, _Transfer]:
    """Treats an unreadable file as empty. The tasks that are still assigned record it again."""
    try:
        return {each["source"]: _Transfer(**each) for each in json.loads(path.read_text())}
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, KeyError, TypeError) as error:
        log.warning("cannot read %s: %s", path, error)
        return {}


def _iter_stored(
    task: Task, instances: Sequence[Instance]
) -> Iterator[tuple[Instance, str, str, MountSpec]]:
    """Yields the directories of each container's last attempt that a mount should store."""
    started = (each for each in instances if each.started_at is not None)
    newest = {each.container: each for each in sorted(started, key=lambda each: each.attempt)}
    for name, instance in newest.items():
        for path, source in instance.image_volumes:
            view = containers.by_name(task.template).get(name)
            if view is not None and (mount := image_volumes.storing_mount(view.mounts, path)):
                yield instance, path, source, mount
