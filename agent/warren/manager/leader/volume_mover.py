"""The leader loop that has workers copy volumes, and deletes the copies that moves leave behind.

Its work follows from the state alone, and every order to a worker can be repeated, so a new leader
simply continues. `core/volume_moves/phases.py` makes the decisions between the two copying phases.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Coroutine, Hashable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Any

from warren.core.volume_moves import images, phases
from warren.manager.context import ManagerContext
from warren.manager.leader.prepuller import ImagePrepuller
from warren.manager.workers.sessions import Session, Sessions
from warren.model.backoff import Backoff
from warren.model.errors import FailedPrecondition, Unavailable, WarrenError
from warren.model.volume_moves import (
    MovePhase,
    TransferAction,
    TransferOrder,
    TransferStage,
    TransferStatus,
    VolumeLeftover,
)
from warren.model.volumes import Volume
from warren.retrying import RetryBackoff
from warren.state.commands import ForgetVolumeLeftover, SetVolumeMove
from warren.store.watch import wait_replaced

logger = logging.getLogger(__name__)

ORDER_TIMEOUT = timedelta(seconds=15)
UNREACHABLE_TIMEOUT = timedelta(seconds=30)
"""The time after which a move fails if one of its workers cannot be reached."""
DELETE_TIMEOUT = timedelta(minutes=10)
_IDLE_INTERVAL = timedelta(seconds=2)
"""The interval at which a transfer is checked while it waits for tasks."""
_MOVE_BACKOFF = Backoff(first=timedelta(milliseconds=200), longest=timedelta(seconds=2))
_DELETE_BACKOFF = Backoff(first=timedelta(seconds=1), longest=timedelta(seconds=30))

Job = Callable[[], Coroutine[Any, Any, None]]


class VolumeMover:
    """Runs one job for each live move, and one for each leftover."""

    def __init__(
        self, context: ManagerContext, sessions: Sessions, prepuller: ImagePrepuller
    ) -> None:
        self._context = context
        self._sessions = sessions
        self._prepuller = prepuller

    async def run(self) -> None:
        """Runs until canceled."""
        store = self._context.store
        async with asyncio.TaskGroup() as group:
            running: dict[Hashable, asyncio.Task[None]] = {}
            while True:
                running = {key: job for key, job in running.items() if not job.done()}
                for key, job in self._jobs():
                    if key not in running:
                        running[key] = group.create_task(job())
                await wait_replaced(lambda: store.state.volumes, store.state.volumes, store.changes)

    def _jobs(self) -> Iterator[tuple[Hashable, Job]]:
        state = self._context.store.state
        for move_id, volumes in phases.live_moves(state).items():
            yield move_id, partial(self._move, move_id, volumes)
        for name, volume in state.volumes.items():
            for leftover in volume.leftovers:
                yield (name, leftover), partial(self._clean_up, name, leftover)

    async def _move(self, move_id: str, started: Sequence[Volume]) -> None:
        """Follows a move until it has ended, and then lets the source end its transfers."""
        retrying, reached_at = RetryBackoff(_MOVE_BACKOFF), time.monotonic()
        while volumes := self._volumes_of(move_id):
            try:
                await self._step(volumes)
            except WarrenError as error:
                is_late = time.monotonic() > reached_at + UNREACHABLE_TIMEOUT.total_seconds()
                if isinstance(error, _TransferFailed) or is_late:
                    with suppress(WarrenError):
                        await self._set(move_id, MovePhase.FAILED, message=error.message)
                if self._volumes_of(move_id):
                    await retrying.wait()
            else:
                retrying.succeeded()
                reached_at = time.monotonic()
        for volume in started:
            order = TransferOrder(action=TransferAction.END, copy_id=phases.move_of(volume).copy_id)
            with suppress(WarrenError):  # A transfer also ends when it gets no more orders.
                await self._order(volume.node_id, volume, order)

    async def _step(self, volumes: Sequence[Volume]) -> None:
        """Repeats the orders for the current phase, and records the result."""
        move = phases.move_of(volumes[0])
        results = await asyncio.gather(*map(self._transfer, volumes), return_exceptions=True)
        statuses = []
        for result in results:
            if isinstance(result, BaseException):
                raise result
            statuses.append(result)
        if not self._is_in(move.id, move.phase):
            return
        stages = {each.stage for each in statuses}
        copied = sum(each.copied_bytes for each in statuses)
        total = sum(each.total_bytes for each in statuses)
        if move.phase is MovePhase.FINISHING:
            if stages == {TransferStage.VERIFIED}:
                checksums = {
                    v.spec.name: s.checksum for v, s in zip(volumes, statuses, strict=True)
                }
                store, now = self._context.store, self._context.now()
                command = phases.completion(store.state, move.id, checksums, now)
                await store.commit(replace(command, copied_bytes=copied, total_bytes=total))
        elif move.phase is not MovePhase.COPYING:
            await self._wait_next_phase(move.id, move.phase)
        elif stages == {TransferStage.COPIED}:
            progress = {"copied_bytes": copied, "total_bytes": total}
            if await self._prepuller.wait_pulled(move.id, _IDLE_INTERVAL):
                await self._set(move.id, MovePhase.WAITING, **progress)
            elif not move.message:
                await self._set(move.id, move.phase, message=images.WAITING_MESSAGE, **progress)
        elif (copied, total) != (move.copied_bytes, move.total_bytes) and total:
            await self._set(move.id, MovePhase.COPYING, copied_bytes=copied, total_bytes=total)

    async def _transfer(self, volume: Volume) -> TransferStatus:
        """Returns the status of the target, which is the one that knows the progress."""
        move, nodes = phases.move_of(volume), self._context.store.state.nodes
        if volume.node_id not in nodes or move.target_id not in nodes:
            raise Unavailable("a node has left the cluster")
        send = TransferOrder(
            action=TransferAction.SEND,
            copy_id=move.copy_id,
            peer_address=nodes[move.target_id].mesh.address,
            is_final=move.phase is MovePhase.FINISHING,
        )
        receive = replace(
            send, action=TransferAction.RECEIVE, peer_address=nodes[volume.node_id].mesh.address
        )
        self._session(move.target_id)  # The source waits for the target only briefly.
        endpoint = (await self._order(volume.node_id, volume, send)).endpoint
        if not endpoint.port or not self._is_in(move.id, move.phase):
            return TransferStatus()
        try:
            return await self._order(move.target_id, volume, replace(receive, endpoint=endpoint))
        except _TransferFailed:
            with suppress(Unavailable):  # If the source has failed too, its error is the cause.
                await self._order(volume.node_id, volume, send)
            raise

    async def _wait_next_phase(self, move_id: str, phase: MovePhase) -> None:
        changes = self._context.store.changes
        with suppress(TimeoutError):
            async with asyncio.timeout(_IDLE_INTERVAL.total_seconds()):
                while self._is_in(move_id, phase):
                    await changes.wait_newer(changes.count)

    async def _clean_up(self, name: str, leftover: VolumeLeftover) -> None:
        """Retries until the leftover is deleted, or the state no longer lists it."""
        store, retrying, logged = self._context.store, RetryBackoff(_DELETE_BACKOFF), ""
        while (volume := store.state.volumes.get(name)) and leftover in volume.leftovers:
            try:
                await self._delete(volume, leftover)
                await store.commit(ForgetVolumeLeftover(name=name, id=leftover.id))
            except WarrenError as error:
                if str(error) != logged:
                    logged, where = str(error), leftover.node_name
                    logger.warning("could not delete a copy of %s on %s: %s", name, where, error)
                await retrying.wait()

    async def _delete(self, volume: Volume, leftover: VolumeLeftover) -> None:
        """Deletes a leftover, and an old copy only while the current node has the volume's data."""
        if not leftover.is_incoming and not volume.removing:
            await self._order(volume.node_id, volume, TransferOrder(action=TransferAction.ADOPT))
        if leftover.node_id not in self._context.store.state.nodes:
            return
        session = self._session(leftover.node_id)
        if leftover.is_incoming:
            order = TransferOrder(action=TransferAction.DISCARD, copy_id=leftover.id)
            await session.transfer(volume, order, DELETE_TIMEOUT)
            return
        order = TransferOrder(action=TransferAction.END, copy_id=volume.id)
        await session.transfer(volume, order, ORDER_TIMEOUT)
        await session.delete_volume(replace(volume, id=leftover.id), DELETE_TIMEOUT)

    async def _order(self, node_id: str, volume: Volume, order: TransferOrder) -> TransferStatus:
        session = self._session(node_id)
        try:
            return await session.transfer(volume, order, ORDER_TIMEOUT)
        except FailedPrecondition as error:
            raise _TransferFailed(f"{session.node_name}: {error.message}") from error

    def _session(self, node_id: str) -> Session:
        session = self._sessions.get(node_id)
        if session is None:
            node = self._context.store.state.nodes.get(node_id)
            raise Unavailable(f"{node.spec.name if node else node_id} is not connected")
        return session

    async def _set(self, move_id: str, phase: MovePhase, **values: Any) -> None:
        now = self._context.now()
        await self._context.store.commit(SetVolumeMove(id=move_id, phase=phase, now=now, **values))

    def _volumes_of(self, move_id: str) -> Sequence[Volume]:
        return phases.live_moves(self._context.store.state).get(move_id, ())

    def _is_in(self, move_id: str, phase: MovePhase) -> bool:
        volumes = self._volumes_of(move_id)
        return bool(volumes) and phases.move_of(volumes[0]).phase is phase


class _TransferFailed(FailedPrecondition):
    """Raised for an error that a worker reports, which another attempt would not fix."""
