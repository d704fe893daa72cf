"""Removes unused images when their disk is full or when a user requests it.

The disk is checked every minute. `core/tasks/images.py` picks the next image to remove from current
data: the runtime's images and containers, this node's tasks, and the revisions that a manager says
services may roll back to. Runtimes report the sizes of compressed layers, which images share, so
the space that a removal frees is measured on the disk.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.tasks import images as image_policy
from warren.core.tasks.images import ImageReferences, KnownImage
from warren.drivers.runtime.protocols import ImageStore
from warren.model import containers
from warren.model.errors import WarrenError
from warren.model.image_names import full_name
from warren.model.image_trees import HeldImage
from warren.model.images import DiskSpace
from warren.model.nodes import ImagePruning
from warren.model.tasks import Task
from warren.model.views import NodeImage, NodeImages
from warren.shielding import shielded
from warren.worker.tasks.image_calls import ImageRpcClient
from warren.worker.tasks.image_usage import ImageUsageStore
from warren.worker.tasks.images import ImagePuller

log = logging.getLogger(__name__)

INTERVAL = timedelta(minutes=1)
_THRESHOLD_GAP = 5
"""The fallback gap between the thresholds, in percent. A smaller one would prune every minute."""
_ALL = -1
"""A target usage that no disk can reach, so that all unused images are removed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DiskThresholds:
    """The disk usage thresholds, in percent. A `begin` of 0 disables automatic pruning."""

    begin: int
    end: int

    @property
    def down_to(self) -> int:
        """The disk usage at which pruning stops."""
        return self.end if self.end < self.begin else max(0, self.begin - _THRESHOLD_GAP)


@dataclass(slots=True, kw_only=True)
class PrunerMetrics:
    """The pruner's statistics, which are exported as metrics."""

    images: int = 0
    images_bytes: int = 0
    disk: DiskSpace | None = None
    removed: int = 0
    freed: int = 0
    stuck: bool = False
    """True if the disk is full and no image can be removed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _PruneResult:
    images: tuple[KnownImage, ...]
    freed: int
    disk: DiskSpace


class Pruner:
    """Prunes the images of one node."""

    def __init__(
        self,
        store: ImageStore,
        images: ImagePuller,
        uses: ImageUsageStore,
        calls: ImageRpcClient,
        *,
        thresholds: DiskThresholds,
        tasks: Callable[[], Iterable[Task] | None],
        now: Callable[[], datetime],
        held: Callable[[], Awaitable[Iterable[HeldImage]]] | None = None,
    ) -> None:
        """`tasks` returns this node's tasks, or None until an assignment has been received.

        `held` returns the node's copies of pushed images, which are listed but never pruned.
        """
        self._held = held
        self._store = store
        self._images = images
        self._uses = uses
        self._calls = calls
        self._thresholds = thresholds
        self._tasks = tasks
        self._now = now
        self._lock = asyncio.Lock()
        """The lock that allows only one pruning run at a time."""
        self._unreported = (0, 0)
        """The removed images and freed bytes that have not been reported to a manager yet."""
        self._error = ""
        self._reported_error: bool | None = None
        """True if the last report had an error, or None if this agent has not reported yet."""
        self._runtime_ok = True
        self.metrics = PrunerMetrics()

    async def run(self) -> None:
        """Checks the disk periodically until canceled."""
        while True:
            try:
                await self.check()
                self._runtime_ok = True
            except WarrenError as error:
                if self._runtime_ok:
                    log.warning("cannot check or prune images: %s", error)
                self._runtime_ok = False
            await asyncio.sleep(INTERVAL.total_seconds())

    async def check(self) -> None:
        """Records which images are in use, and prunes if the disk is full."""
        async with self._lock:
            disk = await self._refresh()
            if self._is_full(disk):
                disk = (await self._prune(self._thresholds.down_to)).disk
            await self._report(disk)

    async def list(self) -> NodeImages:
        """Returns all images, each with the reason why it is kept."""
        view = await self._view(*await self._load_needs())
        copies = (
            NodeImage(
                id=each.digest,
                size=each.size,
                last_used=each.since,
                kept_for="the cluster's copy of a pushed image",
            )
            for each in (await self._held() if self._held is not None else ())
        )
        return replace(view, images=(*view.images, *copies))

    async def prune(self, *, dry_run: bool) -> NodeImages:
        """Removes all unused images. Returns those that were removed, or would be in a dry run."""
        if dry_run:
            known, needs = await self._load_needs()
            return await self._view(image_policy.removable(known, needs, self._now()), needs)
        async with self._lock:
            pruned = await self._prune(_ALL)
            view = await self._view(pruned.images, ImageReferences(cluster={}), freed=pruned.freed)
            await self._report(pruned.disk)
            return view

    def _is_full(self, disk: DiskSpace) -> bool:
        return 0 < self._thresholds.begin <= disk.used_percent

    async def _refresh(self) -> DiskSpace:
        known = self._uses.record(await self._store.images(), self._now())
        disk = await self._store.disk()
        self.metrics.images = len(known)
        self.metrics.images_bytes = sum(each.image.size for each in known)
        self.metrics.disk = disk
        return disk

    async def _load_needs(self) -> tuple[tuple[KnownImage, ...], ImageReferences]:
        """Returns the images and what needs them.

        This node's tasks are read last, with no await after that, so that the image of a task that
        was just assigned is not removed.
        """
        known = self._uses.record(await self._store.images(), self._now())
        names = [name for each in known for name in (*each.image.tags, *each.image.digests)]
        cluster = await self._calls.needs(names)
        assigned = self._tasks()
        tasks = tuple(assigned or ())
        active = (task for task in tasks if not task.status.state.terminal)
        needs = ImageReferences(
            tasks={
                full_name(image): task.name
                for task in active
                for image in containers.all_images(task.template)
            },
            pulls=self._images.pulls(),
            cluster=None if assigned is None else cluster,
            task_names={task.id: task.name for task in tasks},
        )
        return known, needs

    async def _prune(self, down_to: int) -> _PruneResult:
        """Removes images one by one until usage is at most `down_to` or none is removable."""
        before = disk = await self._store.disk()
        removed: list[KnownImage] = []
        tried: set[str] = set()
        try:
            while disk.used_percent > down_to:
                known, needs = await self._load_needs()
                others = [each for each in known if each.image.id not in tried]
                candidate = next(iter(image_policy.removable(others, needs, self._now())), None)
                if candidate is None:
                    break
                tried.add(candidate.image.id)
                if await self._remove(candidate):
                    removed.append(candidate)
                disk = await self._store.disk()
        finally:
            freed = max(0, disk.available - before.available)
            self._count(len(removed), freed)
        return _PruneResult(images=tuple(removed), freed=freed, disk=disk)

    async def _remove(self, candidate: KnownImage) -> bool:
        """Removes an image. The removal finishes even if the caller is canceled."""
        name, removal = image_policy.name_of(candidate.image), self._images.remove(candidate.image)
        try:
            await shielded(removal)
        except WarrenError as error:
            if error.transient:
                raise
            log.warning("cannot remove image %s: %s", name, error)
            return False
        log.info("removed unused image %s", name)
        return True

    def _count(self, removed: int, freed: int) -> None:
        self.metrics.removed += removed
        self.metrics.freed += freed
        self._unreported = (self._unreported[0] + removed, self._unreported[1] + freed)

    async def _report(self, disk: DiskSpace) -> None:
        """Reports to a manager if images were removed, or if the disk error appeared or cleared."""
        before, self._error = self._error, await self._disk_error(disk)
        self.metrics.stuck = bool(self._error)
        if self._error and not before:
            log.warning("%s", self._error)
        removed, freed = self._unreported
        if not removed and self._reported_error is bool(self._error):
            return
        pruning = ImagePruning(
            at=self._now(),
            removed=removed,
            freed=freed,
            used_percent=disk.used_percent,
            trouble=self._error,
        )
        if await self._calls.report(pruning):
            self._unreported, self._reported_error = (0, 0), bool(pruning.trouble)

    async def _disk_error(self, disk: DiskSpace) -> str:
        """Returns the disk's error. It persists until the disk has space, even if images change."""
        if not self._is_full(disk):
            return ""
        return (
            image_policy.disk_full_error(*await self._load_needs(), disk, self._now())
            or self._error
        )

    async def _view(
        self, images: Iterable[KnownImage], needs: ImageReferences, *, freed: int = 0
    ) -> NodeImages:
        disk, now = await self._store.disk(), self._now()
        found = [
            NodeImage(
                id=each.image.id,
                names=each.image.tags or each.image.digests,
                size=each.image.size,
                last_used=each.last_used,
                kept_for=image_policy.retention_reason(each, needs, now),
            )
            for each in images
        ]
        return NodeImages(
            node="",
            images=tuple(sorted(found, key=lambda image: (image.names, image.id))),
            disk_total=disk.total,
            disk_available=disk.available,
            freed=freed,
        )
