"""Provides `MovableLog`, a replicated log that can change its engine while the manager runs.

To move the log, the leader pauses writes, has the state copied to the new engine, and commits one
entry that closes the old log (`closable.py`). Each manager switches engines when it applies that
entry, or when another manager tells it about a newer log. A move that is interrupted earlier leaves
only an unused copy. To the layers above, a switch looks like a change of leaders.
"""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Protocol

from warren.model.errors import FailedPrecondition, LeaderMoved, Unavailable, WarrenError
from warren.model.stores import StoreEngine
from warren.shielding import shielded
from warren.state import versions
from warren.state.commands import BeginStoreMove
from warren.store import closable
from warren.store.closable import ClosableStateMachine, IndexedStateMachine
from warren.store.locations import LogLocation
from warren.store.log import LogEngine, LogMember, LogMetrics, LogStatus, StateMachine
from warren.store.raft import members
from warren.store.seeds import LogSeed
from warren.store.store_pb2 import Move
from warren.store.watch import Watch

logger = logging.getLogger(__name__)

COMMIT_TIMEOUT = timedelta(seconds=10)
ELECTION_TIMEOUT = timedelta(seconds=5)
"""The time after a switch for which calls wait for a leader, instead of failing fast."""
_VERSION = versions.SINCE[BeginStoreMove]
_MOVED = "the log has moved to another storage engine; try again"


class Engines(Protocol):
    """Creates the engines of one manager, and manages their data. Its methods may block."""

    def location(self) -> LogLocation:
        """Returns the recorded location."""

    def record(self, location: LogLocation) -> None:
        """Records a location durably."""

    def open(self, location: LogLocation) -> LogEngine:
        """Sets aside the data of other logs, and returns an engine that is not started yet."""

    def check(self, source: LogLocation, engine: StoreEngine) -> tuple[int, str]:
        """Verifies that `engine` could take the log. Returns etcd's cluster ID and prefix."""

    def stage(
        self, source: LogLocation, target: LogLocation, seed: LogSeed, state_index: int
    ) -> None:
        """Creates the target's log from a seed, in place of the copy from an earlier attempt."""


class MovableLog:
    """Implements `ReplicatedLog` with whichever engine holds the cluster's log."""

    def __init__(self, engines: Engines, *, on_failure: Callable[[str], None]) -> None:
        """`on_failure` is called if a switch fails. A restart of the manager repeats the switch."""
        self._engines = engines
        self._on_failure = on_failure
        self._newest = self.location = engines.location()
        self._engine = engines.open(self.location)
        self._callbacks: list[Callable[[], None]] = []
        self._changes = Watch(None)
        self._writable = asyncio.Event()
        self._writable.set()
        self._exclusive = asyncio.Lock()
        """Held while this manager writes a copy or switches engines."""
        self._switcher: asyncio.Task[None] | None = None
        self._interim_status: LogStatus | None = None
        self._failed_permanently = False
        self.last_pause = timedelta()
        """The time for which the latest move paused writes, as this manager saw it."""

    @property
    def needs_operator(self) -> bool:
        """True if the log stopped for a reason that a restart cannot fix."""
        return self._failed_permanently or self._engine.needs_operator

    async def start(self, machine: StateMachine) -> None:
        assert isinstance(machine, IndexedStateMachine)
        self._machine = machine
        await self._start_engine()
        self._switcher = asyncio.create_task(self._switch_when_superseded())

    async def stop(self) -> None:
        async with self._exclusive:
            if self._switcher is not None:
                self._switcher.cancel()
                await asyncio.wait([self._switcher])
            await self._engine.stop()

    async def propose(
        self, command: bytes, timeout: timedelta, *, key: str = "", version: int = 1
    ) -> bytes:
        engine = await self._wait_writable()
        outcome = await engine.propose(command, timeout, key=key, version=version)
        if outcome == closable.CLOSED:
            raise LeaderMoved(_MOVED)
        return outcome

    async def read_barrier(self, timeout: timedelta) -> None:
        machine = self._closable
        await self._engine.read_barrier(timeout)
        if machine.move is not None:
            raise LeaderMoved(_MOVED)

    @property
    def known_version(self) -> int:
        """The latest command set version that all members support."""
        return self._engine.known_version

    def status(self) -> LogStatus:
        return self._interim_status or self._engine.status()

    def on_change(self, callback: Callable[[], None]) -> None:
        self._callbacks.append(callback)

    async def metrics(self) -> LogMetrics:
        await self._wait(lambda: self._interim_status is None)
        return await self._engine.metrics()

    async def snapshot(self, timeout: timedelta) -> bytes:
        await self.read_barrier(timeout)
        return await self._engine.snapshot(timeout)

    async def transfer_leadership(self, timeout: timedelta, to: str = "") -> None:
        await self._engine.transfer_leadership(timeout, to)

    async def add_member(self, member: LogMember, timeout: timedelta) -> None:
        await (await self._wait_writable()).add_member(member, timeout)

    async def demote_member(self, node_id: str, timeout: timedelta) -> None:
        await (await self._wait_writable()).demote_member(node_id, timeout)

    async def dismiss_member(self, node_id: str, timeout: timedelta) -> None:
        await (await self._wait_writable()).dismiss_member(node_id, timeout)

    async def remove_member(self, node_id: str, timeout: timedelta) -> None:
        await (await self._wait_writable()).remove_member(node_id, timeout)

    async def check(self, engine: StoreEngine) -> tuple[int, str]:
        """Verifies that this manager could use `engine`. Returns etcd's cluster ID and prefix."""
        return await asyncio.to_thread(self._engines.check, self.location, engine)

    async def move(
        self, target: LogLocation, term: int, stage: Callable[[Move], Awaitable[None]]
    ) -> None:
        """Moves the log, and returns when this manager has switched. Leader only.

        The caller must have committed a command in `term` since its last attempt. Earlier attempts
        can then no longer take effect, so that `stage` may replace their copies.
        """
        engine, began = await self._wait_writable(), time.monotonic()
        self._writable.clear()
        try:
            # This waits for the proposals in flight.
            await engine.propose(closable.NO_OP, COMMIT_TIMEOUT, version=_VERSION)
            seed = await engine.capture()
            move = Move(
                target=target.to_bytes(),
                state_index=self._machine.index,
                index=seed.index + 1,
                term=seed.term + 1,
                configuration=members.to_bytes(seed.configuration),
            )
            await self.read_barrier(COMMIT_TIMEOUT)
            self._require_term(term)
            await stage(move)
            self._require_term(term)
            move.paused_seconds = time.monotonic() - began
            command = closable.command_of(move)
            if await engine.propose(command, COMMIT_TIMEOUT, version=_VERSION) != closable.CLOSED:
                raise LeaderMoved("the state changed during the move; try again")
        finally:
            self._writable.set()
        await self._wait(lambda: self._engine is not engine and self._interim_status is None)

    async def stage(self, move: Move) -> None:
        """Copies this manager's state to the target of a move, which must be for that state."""
        # A canceled call must keep the lock until its thread has finished writing.
        await shielded(self._stage(move))

    def adopt(self, location: LogLocation) -> None:
        """Switches to a log that the cluster has moved to. Older logs are ignored."""
        if location.generation > self._newest.generation:
            self._newest = location
            self._changes.set(None)

    async def _stage(self, move: Move) -> None:
        target = LogLocation.from_bytes(move.target)
        async with self._exclusive:
            before, captured = self._machine.index, await self._engine.capture()
            is_source = target.source_id == self.location.log_id and self._closable.move is None
            if not (is_source and before == move.state_index == self._machine.index):
                raise Unavailable("its state differs from the one that is being moved")
            seed = LogSeed(
                index=move.index,
                term=move.term,
                configuration=members.from_bytes(move.configuration),
                snapshot=captured.snapshot,
            )
            await asyncio.to_thread(
                self._engines.stage, self.location, target, seed, move.state_index
            )

    async def _wait_writable(self) -> LogEngine:
        """Waits for a move in progress. A write that was decided before a switch is rejected."""
        if not self._writable.is_set():
            term = self.status().term
            while not self._writable.is_set():
                await self._writable.wait()
            self._require_term(term)
        if self._interim_status is not None or self._closable.move is not None:
            raise LeaderMoved(_MOVED)
        return self._engine

    def _require_term(self, term: int) -> None:
        status = self.status()
        if not status.is_leader or status.term != term:
            raise LeaderMoved("the leader has changed; try again")

    async def _start_engine(self) -> None:
        loop = asyncio.get_running_loop()

        def closed(move: Move) -> None:
            loop.call_soon_threadsafe(self.adopt, LogLocation.from_bytes(move.target))

        self._closable = ClosableStateMachine(self._machine, closed)
        self._engine.on_change(self._notify)
        await self._engine.start(self._closable)

    async def _switch_when_superseded(self) -> None:
        while True:
            await self._wait(lambda: self._newest is not self.location)
            target = self._newest
            try:
                await self._switch(target)
            except Exception as error:  # noqa: BLE001 - the manager cannot continue without a log
                self._failed_permanently = isinstance(error, FailedPrecondition)
                reason = error if isinstance(error, WarrenError | OSError) else repr(error)
                self._on_failure(f"cannot switch to {target.engine.value}: {reason}")
                return

    async def _switch(self, target: LogLocation) -> None:
        move = self._closable.move
        if move is None and self.location.engine is target.engine is StoreEngine.RAFT:
            # A new manager has joined the current Raft log before it learned the log's ID.
            await asyncio.to_thread(self._engines.record, target)
            self.location = target
            return
        began = time.monotonic() - (move.paused_seconds if move is not None else 0)
        self._interim_status = replace(self._engine.status(), leader=None, is_leader=False)
        self._notify()
        async with self._exclusive:
            await asyncio.to_thread(self._engines.record, target)
            self.location = target
            await self._engine.retire()
            self._engine = await asyncio.to_thread(self._engines.open, target)
            await self._start_engine()
        logger.info("switched to the storage engine %s", target.engine.value)
        with suppress(TimeoutError):
            async with asyncio.timeout(ELECTION_TIMEOUT.total_seconds()):
                await self._wait(lambda: self._engine.status().leader is not None)
        self._interim_status, self.last_pause = None, timedelta(seconds=time.monotonic() - began)
        self._notify()

    async def _wait(self, condition: Callable[[], bool]) -> None:
        while not condition():
            await self._changes.wait_newer(self._changes.count)

    def _notify(self) -> None:
        self._changes.set(None)
        for callback in self._callbacks:
            callback()
