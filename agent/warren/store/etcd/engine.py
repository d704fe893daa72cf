"""Provides `EtcdLog`, the etcd implementation of `store/log.py`.

This module is the event loop's side of the engine. `member.py` runs its threads, and `seeding.py`
creates the log, which must exist before an engine starts.
"""

import asyncio
import logging
import time
from collections.abc import Callable
from contextlib import AsyncExitStack
from datetime import timedelta

from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unavailable
from warren.model.stores import StoreEngine
from warren.store.base_engine import BaseEngine
from warren.store.etcd.exit_detector import ExitDetector
from warren.store.etcd.member import EtcdConfig as EtcdConfig
from warren.store.etcd.member import EtcdMember
from warren.store.etcd.requests import Request
from warren.store.idempotency import IdempotentStateMachine, UnsupportedVersion
from warren.store.log import LogMetrics, LogStatus, MemberMetrics, StateMachine
from warren.store.raft import gc_tuning
from warren.store.raft.disks import RealDisk, percentiles
from warren.store.raft.members import MemberChange
from warren.store.seeds import LogSeed

logger = logging.getLogger(__name__)


class EtcdLog(BaseEngine):
    """The etcd engine. Its methods are called from the event loop."""

    def __init__(self, config: EtcdConfig, *, on_failure: Callable[[str], None]) -> None:
        """`on_failure` is called from one of the engine's threads after a fatal error."""
        super().__init__()
        self._config = config
        self._on_failure = on_failure
        self._member: EtcdMember | None = None
        self._resources = AsyncExitStack()
        self._detector = ExitDetector(config.address, self._leader_exited)
        self._saves_on_stop = True
        self.on_change(lambda: self._detector.follow(self.status()))

    async def start(self, machine: StateMachine) -> None:
        self._loop = asyncio.get_running_loop()
        self._machine = IdempotentStateMachine(machine, self._config.commands_version)
        async with AsyncExitStack() as resources:
            gc_tuning.enable_short_collections()
            resources.callback(gc_tuning.restore_defaults)
            resources.callback(RealDisk(self._config.directory).close)
            await self._detector.start()
            resources.push_async_callback(self._detector.stop)
            try:
                self._member = await asyncio.to_thread(
                    EtcdMember, self._config, self._machine, self._notify_soon, self._crashed
                )
            except UnsupportedVersion as error:
                raise FailedPrecondition(str(error)) from error
            self._member.start()
            self._resources = resources.pop_all()

    async def stop(self) -> None:
        """Stops the engine and saves its state. Another manager takes over at once."""
        member, self._member = self._member, None
        async with self._resources:
            if member is not None:
                await asyncio.to_thread(member.stop, save=self._saves_on_stop)

    async def retire(self) -> None:
        self._saves_on_stop = False
        await self.stop()

    async def read_barrier(self, timeout: timedelta) -> None:
        await self._request(time.monotonic() + timeout.total_seconds())

    @property
    def known_version(self) -> int:
        """The version that all members last reported, or the highest that the log contains."""
        if self._member is None:
            return 1
        replica = self._member.replica
        reports = map(replica.metadata.progress_of, replica.configuration.ids)
        reported = min((each.commands_version for each in reports), default=1)
        return max(self._machine.applied_version, reported)

    def status(self) -> LogStatus:
        if self._member is None:
            return LogStatus(members=(self._config.address,), engine=StoreEngine.ETCD)
        return self._member.status

    async def metrics(self) -> LogMetrics:
        member = self._running()
        replica, index = member.replica, member.replica.position.index
        p50, p99 = percentiles(member.writer.durations)
        return LogMetrics(
            node_id=self._config.node_id,
            term=member.status.term,
            last_index=index,
            commit_index=index,
            applied_index=index,
            snapshot_index=replica.metadata.snapshot.index,
            snapshot_bytes=replica.metadata.snapshot.size,
            journal_bytes=replica.bytes_since_snapshot,
            sync_p50=p50,
            sync_p99=p99,
            elections_won=member.elections_won,
            snapshots_written=member.snapshots.written,
            members=self._member_metrics(member, index),
            etcd=member.health,
            warnings=member.warnings(),
        )

    async def capture(self) -> LogSeed:
        seed, _ = await asyncio.to_thread(self._running().replica.capture)
        return seed

    async def transfer_leadership(self, timeout: timedelta, to: str = "") -> None:
        election = self._running().election
        leader = election.own_leadership()
        if leader is None:
            return
        candidates = [each for each in election.successors() if to in ("", each)]
        if not candidates:
            raise Unavailable(
                f"{to} is not another running manager" if to else "no other manager is running"
            )
        try:
            async with asyncio.timeout(timeout.total_seconds()):
                await asyncio.to_thread(election.transfer, leader, candidates[0])
        except TimeoutError as error:
            raise DeadlineExceeded("the leadership transfer timed out") from error

    async def _append(self, data: bytes, until: float) -> bytes:
        return await self._request(until, proposal=data)

    async def _change(self, request: MemberChange, until: float) -> None:
        await self._request(until, change=request)

    async def _request(
        self, until: float, *, proposal: bytes = b"", change: MemberChange | None = None
    ) -> bytes:
        member = self._running()
        status = member.status
        if not status.is_leader:
            raise Unavailable(status.trouble or self._leader_hint())
        future: asyncio.Future[bytes] = self._loop.create_future()
        member.submit(Request(future=future, term=status.term, proposal=proposal, change=change))
        try:
            async with asyncio.timeout(until - time.monotonic()):
                return await future
        except TimeoutError as error:
            reason = member.status.trouble or "etcd did not respond in time"
            raise DeadlineExceeded(reason) from error

    def _running(self) -> EtcdMember:
        if self._member is None:
            raise Unavailable("the replicated log is stopped")
        return self._member

    def _leader_exited(self, term: int) -> None:
        if self._member is not None:
            self._member.election.end_term(term)

    def _notify_soon(self) -> None:
        self._call_soon(self._notify_callbacks)

    def _crashed(self, error: Exception) -> None:
        self._saves_on_stop = False  # An entry may have been applied only in part.
        if (member := self._member) is not None:
            member.suspend()
        if isinstance(error, UnsupportedVersion):
            self.needs_operator = True
            self._on_failure(str(error))
            return
        logger.error("stopping the replicated log after an internal error", exc_info=error)
        self._on_failure(f"internal error: {type(error).__name__}: {error}")

    def _member_metrics(self, member: EtcdMember, index: int) -> tuple[MemberMetrics, ...]:
        known, now, found = member.replica.metadata, time.monotonic(), []
        for each in member.status.roster:
            is_own = each.node_id == self._config.node_id
            if not (is_own or member.status.is_leader):
                continue
            applied = index if is_own else min(index, known.progress_of(each.node_id).applied_index)
            is_running = is_own or each.node_id in known.leases
            silence = 0.0 if is_running else now - member.last_seen.setdefault(each.node_id, now)
            found.append(
                MemberMetrics(
                    node_id=each.node_id,
                    address=each.address,
                    voter=each.voter,
                    match_index=applied,
                    lag_entries=index - applied,
                    silent_for=timedelta(seconds=silence),
                )
            )
        return tuple(found)
