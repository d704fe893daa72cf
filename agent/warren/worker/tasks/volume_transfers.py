"""Carries out this node's part of volume moves, as the leader orders it.

The leader repeats its order about once a second, and each response has the current status. A
transfer belongs to the worker and not to the session, so it continues under a new leader. It ends
when the leader says so, when no leader has asked about it for a while, or with the worker. Ending a
transfer deletes nothing.
"""

import asyncio
import logging
import secrets
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from pathlib import Path
from typing import assert_never

from warren.bootstrap import volume_places
from warren.config import Config
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.volumes import volume_fills
from warren.drivers.volumes.moving import places
from warren.drivers.volumes.moving.processes import TransferProcess, TransferRequest
from warren.model.errors import FailedPrecondition
from warren.model.volume_moves import TransferAction, TransferOrder, TransferStage, TransferStatus
from warren.model.volumes import Volume
from warren.worker import failures
from warren.worker.tasks.volumes import VolumeManager

log = logging.getLogger(__name__)

ABANDONED_AFTER = timedelta(minutes=5)
"""The time without an order after which a transfer ends."""
_RESPONSE_SECONDS = 1.0
"""The time for which a response waits for the next stage."""
_RESTARTED = "its agent was restarted during the move"


@dataclass(slots=True, kw_only=True)
class _Transfer:
    process: TransferProcess
    changed: asyncio.Event
    """Set when the process has reported, or the job has ended."""
    is_final: asyncio.Event = field(default_factory=asyncio.Event)
    job: asyncio.Task[None] = field(init=False)
    expiry: asyncio.TimerHandle | None = None
    error: str = ""


class VolumeTransfers:
    """Sends and receives the volumes of one node."""

    def __init__(
        self,
        config: Config,
        volumes: VolumeManager,
        address: Callable[[], str],
    ) -> None:
        """`address` returns the node's mesh address."""
        self._config = config
        self._volumes = volumes
        self._address = address
        self._transfers: dict[str, _Transfer] = {}
        """The transfers by the ID of the new copy."""

    async def perform(self, volume: Volume, order: TransferOrder) -> TransferStatus:
        """Performs an order. Raises WarrenError if it, or the transfer that it names, failed."""
        match order.action:
            case TransferAction.MEASURE:
                with as_driver_error(f"use {self._config.volumes_dir}"):
                    return TransferStatus(available_bytes=await asyncio.to_thread(self._measure))
            case TransferAction.SEND | TransferAction.RECEIVE:
                return await self._follow(volume, order)
            case TransferAction.END:
                await self._end(order.copy_id)
            case TransferAction.DISCARD:
                await self._end(order.copy_id)
                with as_driver_error("delete the incoming copy"):
                    await asyncio.to_thread(_discard, self._path(volume, order.copy_id))
            case TransferAction.ADOPT:
                await self._end(volume.id)
                with as_driver_error(f"find the data of volume {volume.spec.name}"):
                    await asyncio.to_thread(_adopt, self._path(volume, volume.id))
            case _:
                assert_never(order.action)
        return TransferStatus()

    async def close(self) -> None:
        """Ends all transfers."""
        await asyncio.gather(*map(self._end, tuple(self._transfers)))

    def _measure(self) -> int:
        self._config.volumes_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        return places.available_bytes(self._config.volumes_dir)

    async def _follow(self, volume: Volume, order: TransferOrder) -> TransferStatus:
        """Starts the transfer if it is new, and returns its status after a short wait."""
        transfer = self._transfers.get(order.copy_id) or self._start(volume, order)
        if transfer.expiry is not None:
            transfer.expiry.cancel()
        transfer.expiry = asyncio.get_running_loop().call_later(
            ABANDONED_AFTER.total_seconds(), self._cancel, order.copy_id
        )
        if order.is_final:
            transfer.is_final.set()
        with suppress(TimeoutError):
            async with asyncio.timeout(_RESPONSE_SECONDS):
                while not transfer.error and not _has_reached(transfer.process.status, order):
                    transfer.changed.clear()
                    await transfer.changed.wait()
        if transfer.error:
            raise FailedPrecondition(transfer.error)
        return transfer.process.status

    def _start(self, volume: Volume, order: TransferOrder) -> _Transfer:
        if order.is_final:
            raise FailedPrecondition(_RESTARTED)
        sends = order.action is TransferAction.SEND
        request = TransferRequest(
            directory=str(self._path(volume, volume.id if sends else order.copy_id)),
            address=self._address(),
            peer_address=order.peer_address,
            token=secrets.token_hex(32) if sends else order.endpoint.token,
            port=order.endpoint.port,
        )
        changed = asyncio.Event()
        process = TransferProcess(request, changed.set)
        transfer = self._transfers[order.copy_id] = _Transfer(process=process, changed=changed)
        transfer.job = asyncio.create_task(self._run(volume, order, transfer))
        return transfer

    async def _run(self, volume: Volume, order: TransferOrder, transfer: _Transfer) -> None:
        try:
            if order.action is TransferAction.SEND:
                await self._send(volume, transfer)
            else:
                with as_driver_error(f"use {self._config.volumes_dir}"):
                    _create(self._path(volume, order.copy_id))
                await transfer.process.run()
        except* Exception as errors:  # noqa: BLE001 - every error fails the move, and only the move
            error = failures.reportable(errors.exceptions[0], "the transfer of a volume")
            transfer.error = failures.message_of(error)
            log.warning("cannot move volume %s: %s", volume.spec.name, transfer.error)
        finally:
            transfer.error = transfer.error or "the transfer was ended"
            transfer.changed.set()

    async def _send(self, volume: Volume, transfer: _Transfer) -> None:
        """Runs the sender, and keeps the volume frozen from the last pass until the move ends."""
        self._require_no_backup(volume)
        async with self._volumes.mounted(volume), asyncio.TaskGroup() as group:
            process = group.create_task(transfer.process.run())
            await transfer.is_final.wait()
            try:
                async with self._volumes.frozen(volume):
                    self._require_no_backup(volume)
                    transfer.process.finish()
                    await process
            except FailedPrecondition as error:
                # The target fails as soon as the sender exits, and the leader then asks why.
                transfer.error = error.message
                raise

    def _require_no_backup(self, volume: Volume) -> None:
        if volume_places.spool_of(self._config, volume.spec.name).exists():
            raise FailedPrecondition("the volume is being backed up or restored")

    async def _end(self, copy_id: str) -> None:
        if job := self._cancel(copy_id):
            await asyncio.wait([job])

    def _cancel(self, copy_id: str) -> asyncio.Task[None] | None:
        transfer = self._transfers.pop(copy_id, None)
        if transfer is None:
            return None
        if transfer.expiry is not None:
            transfer.expiry.cancel()
        transfer.job.cancel()
        return transfer.job

    def _path(self, volume: Volume, copy_id: str) -> Path:
        return self._config.volumes_dir / replace(volume, id=copy_id).directory


def _has_reached(status: TransferStatus, order: TransferOrder) -> bool:
    """Returns whether the status lets the leader take its next step."""
    if order.action is TransferAction.SEND:
        return bool(status.endpoint.port)
    return status.stage is (TransferStage.VERIFIED if order.is_final else TransferStage.COPIED)


def _create(volume: Path) -> None:
    volume.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    try:
        places.incoming(volume).mkdir(mode=0o700)
    except FileExistsError:
        raise FailedPrecondition(_RESTARTED) from None


def _discard(volume: Path) -> None:
    places.discard(volume)
    volume_fills.unmark(volume)


def _adopt(volume: Path) -> None:
    places.adopt(volume)
    volume.stat()
