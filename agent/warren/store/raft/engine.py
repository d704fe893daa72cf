"""Provides `RaftLog`, the Raft implementation of `store/log.py`.

One thread runs the member. It waits in pysyncobj's poller, processes incoming messages and
requests, and ends each tick with one sync before it sends anything. This module starts that thread
and passes requests and responses to and from it, in one batch per tick. It also handles failures.
An unwritable disk suspends the member, which retries with backoff. A fatal error stops the daemon
through `on_failure`, with a one-line reason.
"""

import asyncio
import logging
import random
import threading
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from pathlib import Path

from warren.model.backoff import Backoff
from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unavailable, WarrenError
from warren.store.base_engine import RETRY_INTERVAL, BaseEngine, deadline
from warren.store.idempotency import IdempotentStateMachine, UnsupportedVersion
from warren.store.log import (
    LogMember,
    LogMetrics,
    LogStatus,
    MemberMetrics,
    StateMachine,
)
from warren.store.raft import gc_tuning
from warren.store.raft.compaction import SnapshotLimits, ThreadJob, throttled
from warren.store.raft.disks import DiskUnwritable, RealDisk, require_free_space
from warren.store.raft.journal import JournalIdentity
from warren.store.raft.members import MemberChange
from warren.store.raft.network_transport import NetworkTransport
from warren.store.raft.node import NodeSetup, RaftNode
from warren.store.raft.pending import Done, Reply, RequestRejected, RequestResult, Unknown
from warren.store.raft.raft_state import FatalRaftError, Leader, RejectedByPeers, Timing
from warren.store.raft.reactor import Reactor
from warren.store.raft.reserve import DiskReserve
from warren.store.raft.scheduling_delay import TOLERATED_DELAY
from warren.store.raft.tls import TlsFiles
from warren.store.raft.transport import Contact
from warren.store.seeds import LogSeed

logger = logging.getLogger(__name__)

_Response = tuple[asyncio.Future[RequestResult], RequestResult]

_RETRY_DISK = Backoff(longest=timedelta(seconds=10))
DELAY_WARNING = 0.3
"""The scheduling delay in seconds that is logged, as failover may then take over a second."""
_TRANSFER_TIMEOUT = timedelta(seconds=0.5)


@dataclass(frozen=True, slots=True, kw_only=True)
class RaftConfig:
    """A member's log directory, identity and initial peers."""

    directory: Path
    cluster_id: str
    node_id: str
    address: str
    """The mesh `address:port` that this member listens on and advertises."""
    tls: TlsFiles
    contacts: tuple[Contact, ...] = ()
    """The managers that a new member dials until it has a configuration."""
    bootstrap: bool = False
    """True to bootstrap a single-member cluster in an empty directory. Only for a new cluster."""
    commands_version: int = 1
    timing: Timing = field(default_factory=Timing)
    limits: SnapshotLimits = field(default_factory=SnapshotLimits)


class RaftLog(BaseEngine):
    """The Raft engine. Its methods are called from the event loop."""

    def __init__(self, config: RaftConfig, *, on_failure: Callable[[str], None]) -> None:
        """`on_failure` is called from the engine's thread after a fatal error."""
        super().__init__()
        self._config = config
        self._on_failure = on_failure
        self._status = LogStatus(members=(config.address,))
        self._disk: RealDisk | None = None
        self._reactor: Reactor | None = None
        self._lock = threading.Lock()
        """The lock held while the reactor is replaced, so no request goes to a closed one."""
        self._thread: threading.Thread | None = None
        self._stopping = threading.Event()
        self._responses: list[_Response] = []
        """The responses of the current tick. Only the Raft thread uses this list."""
        self._known: tuple[object, ...] = ()
        self._delay, self._is_busy = 0.0, False

    async def start(self, machine: StateMachine) -> None:
        self._loop = asyncio.get_running_loop()
        gc_tuning.enable_short_collections()
        self._machine = IdempotentStateMachine(machine, self._config.commands_version)
        self._reserve = DiskReserve(self._config.directory)
        self._disk = await asyncio.to_thread(RealDisk, self._config.directory, self._reserve)
        try:
            self._reactor = await asyncio.to_thread(self._open)
        except BaseException as error:
            self._disk.close()
            if isinstance(error, DiskUnwritable):  # A later start may find free space.
                raise Unavailable(str(error)) from error
            if isinstance(error, UnsupportedVersion | FatalRaftError):
                raise FailedPrecondition(str(error)) from error
            raise
        self._thread = threading.Thread(target=self._run, name="raft", daemon=True)
        self._thread.start()

    async def stop(self) -> None:
        """Stops the engine after a leadership transfer, so that writes continue elsewhere."""
        if self._status.is_leader and len(self._status.members) > 1:
            with suppress(WarrenError):
                await self.transfer_leadership(_TRANSFER_TIMEOUT)
        self._stopping.set()
        with self._lock:
            if self._reactor is not None:
                self._reactor.submit(lambda _now: None, lambda _answer: None)
        if self._thread is not None:
            await asyncio.to_thread(self._thread.join)
        self._thread = None
        gc_tuning.restore_defaults()

    async def retire(self) -> None:
        await self.stop()

    async def _append(self, data: bytes, until: float) -> bytes:
        return await self._request(lambda node, _now, reply: node.propose(data, until, reply))

    async def read_barrier(self, timeout: timedelta) -> None:
        until = deadline(timeout)
        await self._request(lambda node, _now, reply: node.read(until, reply))

    @property
    def known_version(self) -> int:
        """The version that all members report, or the highest that the log already contains.

        The log counts because an unreachable member may not have reported to this one yet.
        """
        reactor = self._reactor
        return max(self._machine.applied_version, reactor.node.known_version()) if reactor else 1

    def status(self) -> LogStatus:
        return self._status

    async def metrics(self) -> LogMetrics:
        found: list[LogMetrics] = []

        def measure(node: RaftNode, now: float, reply: Reply) -> None:
            found.append(self._collect_metrics(node, now))
            reply(Done())

        await self._request(measure)
        return found[0]

    async def capture(self) -> LogSeed:
        found: list[LogSeed] = []

        def capture(node: RaftNode, _now: float, reply: Reply) -> None:
            seed = LogSeed(
                index=node.applied,
                term=node.raft.term,
                configuration=node.log.configuration_at(node.applied),
                snapshot=self._machine.snapshot(),
            )
            found.append(seed)
            reply(Done())

        await self._request(capture)
        return found[0]

    async def transfer_leadership(self, timeout: timedelta, to: str = "") -> None:
        def transfer(node: RaftNode, now: float, reply: Reply) -> None:
            node.transfer(to or None, now, reply)

        try:
            async with asyncio.timeout(timeout.total_seconds()):
                await self._request(transfer, retry_until=deadline(timeout))
        except TimeoutError as error:
            raise DeadlineExceeded("the leadership transfer timed out") from error

    async def _change(self, request: MemberChange, until: float) -> None:
        if not self._status.is_leader:
            raise Unavailable(self._leader_hint())

        def change(node: RaftNode, now: float, reply: Reply) -> None:
            node.change(request, now, until, reply)

        await self._request(change, FailedPrecondition, retry_until=until)

    async def _request(
        self,
        request: Callable[[RaftNode, float, Reply], None],
        refusal: type[WarrenError] = Unavailable,
        *,
        retry_until: float = 0.0,
    ) -> bytes:
        """Runs a request in the Raft thread, retrying transient rejections until `retry_until`."""
        while True:
            match await self._submit(request):
                case Done(outcome=outcome):
                    return outcome
                case RequestRejected(transient=True) if (
                    time.monotonic() + RETRY_INTERVAL < retry_until
                ):
                    await asyncio.sleep(RETRY_INTERVAL)
                case RequestRejected(reason=reason):
                    raise refusal(reason)
                case Unknown(reason=reason):
                    raise DeadlineExceeded(reason)

    def _submit(
        self, request: Callable[[RaftNode, float, Reply], None]
    ) -> asyncio.Future[RequestResult]:
        """Queues a request for the Raft thread, which responds exactly once."""
        future: asyncio.Future[RequestResult] = self._loop.create_future()

        def reply(answer: RequestResult) -> None:
            self._responses.append((future, answer))

        def refuse(answer: RequestResult) -> None:
            self._call_soon(partial(_resolve_futures, [(future, answer)]))

        with self._lock:
            reactor = self._reactor
            if reactor is None or self._thread is None:
                raise Unavailable(self._status.trouble or "the replicated log is stopped")
            reactor.submit(lambda now: request(reactor.node, now, reply), refuse)
        return future

    def _deliver_responses(self) -> None:
        """Passes the responses to the event loop. The status they imply is published first."""
        if self._responses:
            responses, self._responses = self._responses, []
            self._call_soon(partial(_resolve_futures, responses))

    def _open(self) -> Reactor:
        """Recovers the member from disk and connects it to the network."""
        assert self._disk is not None
        config, rand = self._config, random.SystemRandom()
        setup = NodeSetup(
            identity=JournalIdentity(cluster_id=config.cluster_id, node_id=config.node_id),
            address=config.address,
            disk=self._disk,
            machine=self._machine,
            background=ThreadJob,
            pace=throttled,
            is_disk_full=lambda: self._reserve.is_in_use,
            rand=random.Random(rand.getrandbits(64)).random,
            new_disk_id=uuid.uuid4().hex,
            bootstrap=config.bootstrap,
            timing=config.timing,
            limits=config.limits,
            commands_version=config.commands_version,
        )
        with gc_tuning.frozen_allocations():
            node = RaftNode(setup, time.monotonic())
        reactor = Reactor(node, time.monotonic)
        try:
            reactor.transport = NetworkTransport(
                node, reactor, config.tls, config.contacts, config.address
            )
        except OSError as error:
            node.close()
            message = f"cannot listen on {config.address} for Raft: {error.strerror}"
            raise Unavailable(message) from error
        reactor.listen_for_requests()
        return reactor

    def _run(self) -> None:
        """Runs the engine's thread."""
        assert self._disk is not None
        try:
            while not self._stopping.is_set():
                self._run_ticks()
        except (WarrenError, FatalRaftError, UnsupportedVersion) as error:
            self.needs_operator = isinstance(error, RejectedByPeers | UnsupportedVersion)
            self._on_failure(str(error))
        except Exception as error:
            # This is usually a failed assertion. Continuing could destroy data, and nothing has
            # been sent since the error.
            logger.exception("stopping the replicated log after an internal error")
            self._on_failure(f"internal error: {type(error).__name__}: {error}")
        finally:
            self._shut_down("")
            self._disk.close()

    def _run_ticks(self) -> None:
        """Runs ticks until the engine is stopped or its disk becomes unwritable."""
        reactor = self._reactor
        assert reactor is not None
        more = False
        try:
            while not self._stopping.is_set():
                more = reactor.tick(0.0 if more else reactor.time_to_next_tick())
                self._publish_tick(reactor.node)
        except DiskUnwritable as error:
            logger.error("this manager is suspended from Raft until it can write: %s", error)
            self._reserve.release(0)  # If a snapshot has failed, this postpones the next one.
            reactor.node.reject_unwritten(str(error))
            self._shut_down(str(error))
            self._reopen()

    def _reopen(self) -> None:
        assert self._disk is not None
        backoff = _RETRY_DISK.failed()
        while not self._stopping.wait(backoff.length.total_seconds()):
            try:
                require_free_space(self._disk)
                reactor = self._open()
            except DiskUnwritable:
                backoff = backoff.failed()
                continue
            with self._lock:
                self._reactor = reactor
            logger.info("this manager has resumed its part in Raft")
            return

    def _shut_down(self, error: str) -> None:
        """Disconnects from the peers and responds to all pending requests."""
        with self._lock:
            reactor, self._reactor = self._reactor, None
        if reactor is not None:
            reactor.leave(error or "this manager is stopping")
        if error or self._status.is_leader:
            self._known = ()
            self._publish(LogStatus(members=self._status.members, trouble=error))
        self._deliver_responses()

    def _publish_tick(self, node: RaftNode) -> None:
        """Publishes the results of a tick to the event loop: any new status, then responses."""
        raft, log = node.raft, node.log
        known = (
            raft.leader,
            node.leads,
            raft.term,
            log.configuration,
            raft.connected,
            node.silent,
            node.refused,
        )
        if known != self._known:
            self._known = known
            self._publish(_status(node))
        self._deliver_responses()
        if node.late != self._delay:
            self._log_delay(node.late)

    def _log_delay(self, delay: float) -> None:
        """Logs once when the host becomes overloaded, and once when it recovers."""
        self._delay = delay
        if delay > DELAY_WARNING and not self._is_busy:
            self._is_busy = True
            logger.warning(
                "this host is overloaded: this manager is delayed by up to %.1f s", delay
            )
        elif delay <= TOLERATED_DELAY and self._is_busy:
            self._is_busy = False
            logger.info("this manager is no longer delayed")

    def _publish(self, status: LogStatus) -> None:
        if status != self._status:
            self._status = status
            self._call_soon(self._notify_callbacks)

    def _collect_metrics(self, node: RaftNode, now: float) -> LogMetrics:
        assert self._disk is not None
        p50, p99 = self._disk.sync_times()
        return LogMetrics(
            node_id=node.raft.me,
            term=node.raft.term,
            last_index=node.log.last_index,
            commit_index=node.raft.commit,
            applied_index=node.applied,
            snapshot_index=node.newest_snapshot.index,
            snapshot_bytes=node.newest_snapshot.size_bytes,
            journal_bytes=node.journal_bytes,
            sync_p50=p50,
            sync_p99=p99,
            elections_won=node.elections_won,
            snapshots_written=node.snapshots_written,
            members=_member_metrics(node, now),
        )


def _resolve_futures(responses: list[_Response]) -> None:
    for future, answer in responses:
        if not future.done():
            future.set_result(answer)


def _status(node: RaftNode) -> LogStatus:
    raft = node.raft
    roster = tuple(
        LogMember(node_id=m.node_id, address=m.address, voter=m.voter)
        for m in node.log.configuration.members
    )
    addresses = {member.node_id: member.address for member in roster}
    here = (raft.connected - node.silent | {raft.me}) & node.log.configuration.voters
    return LogStatus(
        leader=addresses.get(raft.leader) if raft.leader else None,
        is_leader=node.leads,
        term=raft.term,
        members=tuple(sorted(addresses.values())),
        reachable=frozenset(a for node_id, a in addresses.items() if node_id in here),
        learning=frozenset(
            m.address for m in roster if not m.voter and m.node_id in raft.connected
        ),
        roster=roster,
        trouble=node.refused,
    )


def _member_metrics(node: RaftNode, now: float) -> tuple[MemberMetrics, ...]:
    role, last = node.raft.role, node.log.last_index
    found = []
    for member in node.log.configuration.members:
        if member.node_id == node.raft.me:
            match, silent = node.durable, 0.0
        elif isinstance(role, Leader) and member.node_id in role.progress:
            progress = role.progress[member.node_id]
            match, silent = progress.match, now - progress.responded_at
        else:
            continue
        found.append(
            MemberMetrics(
                node_id=member.node_id,
                address=member.address,
                voter=member.voter,
                match_index=match,
                lag_entries=last - match,
                silent_for=timedelta(seconds=silent),
            )
        )
    return tuple(found)
