"""Carries out this node's part of backups, restore tests and restores, as the leader orders it.

The leader repeats its order until the step is done. A step belongs to the worker and not to the
session, so it continues under a new leader, and a restarted worker begins it again. It ends when
the leader says so, or when no leader has asked about it for a while.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from pathlib import Path

from warren.bootstrap import volume_places
from warren.config import Config
from warren.drivers.host import transient_units
from warren.drivers.volumes.moving import places
from warren.model import backup_targets
from warren.model.backoff import Backoff
from warren.model.backups import (
    BackupAction,
    BackupOrder,
    BackupPhase,
    BackupReport,
    BackupRun,
    BackupStep,
    Snapshot,
)
from warren.model.errors import DriverError, FailedPrecondition, WarrenError
from warren.model.volumes import DataState, Volume
from warren.retrying import RetryBackoff
from warren.worker import failures
from warren.worker.tasks.volumes import VolumeManager

log = logging.getLogger(__name__)

ABANDONED_AFTER = timedelta(minutes=10)
_RESPONSE_SECONDS = 5.0
_RETRY = Backoff(first=timedelta(seconds=10))
_NETWORK = "RestrictAddressFamilies=AF_INET6 AF_NETLINK"

Call = Callable[..., Awaitable[tuple[Snapshot, ...]]]


@dataclass(slots=True, kw_only=True)
class _Step:
    step: BackupStep
    report: BackupReport = BackupReport()
    job: asyncio.Task[BackupReport | str] = field(init=False)
    """The result is the final report, or the error."""
    expiry: asyncio.TimerHandle | None = None


class VolumeBackups:
    """Runs restic for the volumes of one node."""

    def __init__(self, config: Config, volumes: VolumeManager) -> None:
        self._config = config
        self._volumes = volumes
        self._steps: dict[str, _Step] = {}
        """The latest step of each run, by the run's ID."""

    async def perform(self, volume: Volume, order: BackupOrder) -> BackupReport:
        """Starts the step if it is new, and reports after a short wait. Raises its error."""
        known = self._steps.get(order.run.id)
        if known is None or known.step is not order.step:
            await self._end(order.run.id)
            known = self._steps[order.run.id] = _Step(step=order.step)
            known.job = asyncio.create_task(self._run(volume, order, known))
        if known.expiry is not None:
            known.expiry.cancel()
        known.expiry = asyncio.get_running_loop().call_later(
            ABANDONED_AFTER.total_seconds(), self._cancel, order.run.id
        )
        await asyncio.wait([known.job], timeout=_RESPONSE_SECONDS)
        if not known.job.done() or known.job.cancelled():
            return known.report
        if isinstance(result := known.job.result(), str):
            raise FailedPrecondition(result)
        return result

    async def close(self) -> None:
        """Ends all steps."""
        await asyncio.gather(*map(self._end, tuple(self._steps)))

    async def _run(self, volume: Volume, order: BackupOrder, step: _Step) -> BackupReport | str:
        def record(report: BackupReport) -> None:
            step.report = replace(report, percent=max(report.percent, step.report.percent))

        try:
            # A shutdown of the host kills restic before the worker, which must not fail the run.
            with suppress(DriverError):
                return replace(await self._act(volume, order, record), done=True, percent=100)
            await RetryBackoff(_RETRY).wait()
            return replace(await self._act(volume, order, record), done=True, percent=100)
        except Exception as error:  # noqa: BLE001 - every error fails the run, and only the run
            message = failures.message_of(failures.reportable(error, order.run.action.noun))
            log.warning("%s of volume %s: %s", order.run.action.noun, volume.spec.name, message)
            return message

    async def _act(
        self, volume: Volume, order: BackupOrder, progress: Callable[[BackupReport], None]
    ) -> BackupReport:
        from warren.drivers.restic import process, volumes
        from warren.drivers.restic.repository import Repository

        def call(writable: Path | None = None) -> Call:
            if writable is not None and not writable.exists():
                writable.mkdir(mode=0o700, parents=True)
            sandbox = (*transient_units.for_volumes(writable), _NETWORK)
            return partial(process.call, sandbox=sandbox, progress=progress)

        run = order.run
        if order.step is BackupStep.END:
            await self._clean_up(volume, run, call)
            return BackupReport()
        if order.step is BackupStep.REPLACE:
            volume = _destination(volume, run)
            async with self._volumes.mounted(volume) as path, self._volumes.frozen(volume):
                await call(path)(volumes.replace, path, run.id)
            return BackupReport()
        # Only a backup uses the cache, which would hide damage to the repository from a test.
        cache = self._config.state_dir / "restic" if order.step is BackupStep.STORE else None
        target = backup_targets.decode(order.target, run.target)
        repository = Repository(
            self._config.restic, target, run.source, cache=cache, progress=process.report
        )
        if order.step is BackupStep.LIST:
            return BackupReport(snapshots=await call()(repository.snapshots))
        if order.step is BackupStep.STORE:
            async with self._volumes.mounted(volume) as path:
                options = {"exclude": volumes.WORK, "may_create": order.may_create}
                stored = await call(cache)(repository.store, path, order.series, **options)
            try:
                await call(cache)(repository.expire, order.series, order.keep.rules)
            except WarrenError as error:
                return BackupReport(snapshots=stored, message=f"old snapshots remain: {error}")
            return BackupReport(snapshots=stored)
        if _is_inside(volume, run):
            async with self._volumes.mounted(_destination(volume, run)) as path:
                part, new = (volumes.inside(path, run.id, stage) for stage in ("part", "new"))
                await call(path)(volumes.fetch, repository, run.snapshot, part, new)
        else:
            path = self._config.volumes_dir / replace(volume, id=run.copy_id).directory
            part, new = volume_places.beside(path), places.incoming(path)
            await call(path.parent)(volumes.fetch, repository, run.snapshot, part, new)
        return BackupReport()

    async def _clean_up(self, volume: Volume, run: BackupRun, call: Callable[[Path], Call]) -> None:
        """Deletes what a run that has ended without success has fetched, except for leftovers."""
        from warren.drivers.restic import volumes

        if run.action is BackupAction.BACKUP or run.live or run.phase is BackupPhase.SUCCEEDED:
            return
        if not _is_inside(volume, run):
            path = self._config.volumes_dir / replace(volume, id=run.copy_id).directory
            await asyncio.to_thread(volumes.discard, volume_places.beside(path))
        elif run.copy_id not in ("", volume.id):
            await self._volumes.delete(_destination(volume, run))
        else:
            async with self._volumes.mounted(volume) as path:
                for stage in ("part", "new"):
                    await call(path)(volumes.discard, volumes.inside(path, run.id, stage))

    async def _end(self, run_id: str) -> None:
        if job := self._cancel(run_id):
            await asyncio.wait([job])

    def _cancel(self, run_id: str) -> asyncio.Task[BackupReport | str] | None:
        step = self._steps.pop(run_id, None)
        if step is None:
            return None
        if step.expiry is not None:
            step.expiry.cancel()
        step.job.cancel()
        return step.job


def _is_inside(volume: Volume, run: BackupRun) -> bool:
    return run.action is BackupAction.RESTORE and not volume.is_directory


def _destination(volume: Volume, run: BackupRun) -> Volume:
    """Returns the volume that a restore writes into, which is new if the old data is lost."""
    return replace(volume, id=run.copy_id, data=DataState.NEW) if run.copy_id else volume
