"""Implements the parts of `store/log.py` that are the same for the Raft and the etcd engine."""

import asyncio
import time
from abc import abstractmethod
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta

from warren.model.errors import DeadlineExceeded, FailedPrecondition, upgrade_needed
from warren.store.idempotency import proposal
from warren.store.log import COMMAND_BYTES_MAX, LogEngine, LogMember
from warren.store.raft.compaction import throttled
from warren.store.raft.members import ChangeType, MemberChange

RETRY_INTERVAL = 0.05


class BaseEngine(LogEngine):
    """The base class of the engines that run in threads. `start` must set `_loop`."""

    _loop: asyncio.AbstractEventLoop

    def __init__(self) -> None:
        self._callbacks: list[Callable[[], None]] = []
        self.needs_operator = False

    async def propose(
        self, command: bytes, timeout: timedelta, *, key: str = "", version: int = 1
    ) -> bytes:
        if len(command) > COMMAND_BYTES_MAX:
            raise FailedPrecondition(f"the change is larger than {COMMAND_BYTES_MAX >> 20} MiB")
        if version > self.known_version:
            await self.read_barrier(timeout)  # This brings in whatever other leaders committed.
            if version > self.known_version:
                raise upgrade_needed()
        return await self._append(proposal(command, key, version), deadline(timeout))

    def on_change(self, callback: Callable[[], None]) -> None:
        self._callbacks.append(callback)

    async def snapshot(self, timeout: timedelta) -> bytes:
        await self.read_barrier(timeout)
        seed = await self.capture()
        return await asyncio.to_thread(b"".join, throttled(iter(seed.snapshot)))

    async def add_member(self, member: LogMember, timeout: timedelta) -> None:
        until = deadline(timeout)
        add = MemberChange(type=ChangeType.ADD, node_id=member.node_id, address=member.address)
        await self._change(add, until)
        if not member.voter:
            return
        promote = MemberChange(type=ChangeType.PROMOTE, node_id=member.node_id)
        while True:
            try:
                await self._change(promote, until)
                return
            except FailedPrecondition as refused:
                if time.monotonic() + RETRY_INTERVAL > until:
                    raise DeadlineExceeded(refused.message) from refused
            await asyncio.sleep(RETRY_INTERVAL)

    async def demote_member(self, node_id: str, timeout: timedelta) -> None:
        await self._change(MemberChange(type=ChangeType.DEMOTE, node_id=node_id), deadline(timeout))

    async def dismiss_member(self, node_id: str, timeout: timedelta) -> None:
        await self._change(
            MemberChange(type=ChangeType.DISMISS, node_id=node_id), deadline(timeout)
        )

    async def remove_member(self, node_id: str, timeout: timedelta) -> None:
        await self._change(MemberChange(type=ChangeType.REMOVE, node_id=node_id), deadline(timeout))

    @abstractmethod
    async def _append(self, data: bytes, until: float) -> bytes:
        """Commits an encoded proposal before the monotonic time `until`. Returns its outcome."""

    @abstractmethod
    async def _change(self, request: MemberChange, until: float) -> None:
        """Commits a membership change. Raises FailedPrecondition if it is rejected."""

    def _notify_callbacks(self) -> None:
        for callback in self._callbacks:
            callback()

    def _call_soon(self, callback: Callable[[], object]) -> None:
        with suppress(RuntimeError):  # The loop is closed, so nothing is waiting.
            self._loop.call_soon_threadsafe(callback)

    def _leader_hint(self) -> str:
        leader = self.status().leader
        return f"the leader is {leader}" if leader else "no leader is known"


def deadline(timeout: timedelta) -> float:
    """Returns the monotonic time at which a timeout that starts now expires."""
    return time.monotonic() + timeout.total_seconds()
