"""Sends every worker its assignment and keeps it current, on the leader.

One loop serves all sessions. When the state changes, it runs a round that sends a delta to the
nodes that the change affects, and does not wake the other sessions. It then pauses in proportion to
the number of messages, so in a large cluster one round covers many changes.

A round skips a session whose node is silent or that has not written its previous messages yet, so
such a worker misses intermediate states instead of using up memory. A session's first message and
all full assignments are sent by its own task instead, and only a few are in flight at a time.

Only the loop advances the assignments, so that the round and all starting sessions share their
encodings. Work that grows with the number of services runs in time slices.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from typing import Literal

from warren.api import convert, warren_pb2
from warren.core.assignments import assignment, assignment_deltas
from warren.core.assignments.assignment import Assignments
from warren.core.base import decisions
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.time_slices import run_sliced
from warren.manager.workers import identities
from warren.manager.workers.encoder import AssignmentEncoder, delta_head
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.sessions import Session
from warren.manager.workers.task_files import SecretDecryptor, SentFiles
from warren.model.clusters import CaTrust
from warren.model.errors import LeaderMoved
from warren.pki import certificates
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.store.watch import Watch, wait_any_newer

PAUSE_PER_MESSAGE = 0.0003
"""The seconds that the loop pauses after a round for each message, which is about the CPU time that
a message and its acknowledgment cost.
"""
PAUSE_MIN = 0.003
"""The shortest pause in seconds that is worth a timer. Small clusters therefore never pause."""
SLICE_SESSIONS = 50
"""The number of sessions that a round updates before it lets other coroutines run."""
BYTES_PER_SECOND = 125 * 10**6
"""The rate at which a round queues messages, which is 1 Gbit/s. A higher rate would only fill the
send buffers, because each session has its own copy.
"""
STARTS_MAX = 16
"""The number of first messages and full assignments that are in flight at a time."""
START_SECONDS = 1.0
"""The time after which a message to a slow worker no longer counts toward that limit."""
_RESUMED_STATES_MAX = 64

MessageKind = Literal["full", "delta"]


@dataclass(slots=True, kw_only=True)
class PublisherCounts:
    """The totals of the work done since the manager started."""

    updates: int = 0
    """The number of times that a session's assignment was compared with the state."""
    resumed: int = 0
    """The number of sessions that started with a delta."""
    messages: Counter[MessageKind] = field(default_factory=Counter)
    sent_bytes: Counter[MessageKind] = field(default_factory=Counter)


@dataclass(slots=True, kw_only=True, eq=False)
class _Subscriber:
    session: Session
    files: SentFiles
    sent: Assignments | None = None
    """The assignments that the worker has once it has read all queued messages."""
    is_skipped: bool = False
    """True if a round could not update the session, and no later one has."""
    wake: asyncio.Event = field(default_factory=asyncio.Event)
    """Is set while the session's own task has work to do."""
    error: Exception | None = None
    """The error from a round's update of this session, which its own task raises."""


class AssignmentPublisher:
    """Publishes assignments. `run` is a leader loop, and each session calls `serve`."""

    def __init__(self, context: ManagerContext, liveness: NodeLiveness) -> None:
        self._context = context
        self._liveness = liveness
        self._decryptor = SecretDecryptor(context.keyring)
        self._encoder = AssignmentEncoder()
        self._newest: Assignments | None = None
        self._advanced: Watch[None] = Watch(None)
        """Fires when `_newest` changes."""
        self._is_computing: Watch[bool] = Watch(False)
        self._ready = asyncio.Event()
        self._subscribers: dict[Session, _Subscriber] = {}
        self._resumed: dict[bytes, Assignments] = {}
        """The assignments that sessions have resumed from, by token."""
        self._starts = asyncio.Semaphore(STARTS_MAX)
        self._unblocked: Watch[None] = Watch(None)
        """Fires when a session that a round has skipped can take a message again."""
        self._was_locked = False
        self.counts = PublisherCounts()

    async def run(self) -> None:
        """Runs rounds until canceled, and then ends all sessions."""
        store = self._context.store
        try:
            published = await self._prepare()
            while True:
                seen = (
                    (store.changes, store.changes.count),
                    (self._unblocked, self._unblocked.count),
                )
                newest = await self._advance()
                messages = self.counts.messages.total()
                await self._publish(published, newest)
                published = newest
                pause = (self.counts.messages.total() - messages) * PAUSE_PER_MESSAGE
                if pause >= PAUSE_MIN:
                    await asyncio.sleep(pause)
                await wait_any_newer(*seen)
                await self._context.write_coalescer.wait()
        finally:
            self._ready.clear()
            self._newest, self._resumed, self._encoder = None, {}, AssignmentEncoder()
            self._advanced.set(None)
            for subscriber in self._subscribers.values():
                subscriber.wake.set()

    async def serve(self, session: Session) -> None:
        """Keeps the session's worker current until canceled.

        Raises LeaderMoved when the term ends, and NotFound when the node is removed.
        """
        await self._ready.wait()
        files = SentFiles(self._decryptor, session.node_id)
        subscriber = self._subscribers[session] = _Subscriber(session=session, files=files)
        try:
            # The first message must reflect the worker's report, which the state has by now.
            index = self._context.store.state.index
            while self._newest_for(subscriber).index < index:
                await self._advanced.wait_newer(self._advanced.count)
            await self._start(subscriber)
            while True:
                await subscriber.wake.wait()
                self._require_alive(subscriber)
                await session.wait_written()
                subscriber.wake.clear()
                if self._needs_full(subscriber, self._newest_for(subscriber)):
                    await self._start(subscriber)
                else:
                    self._unblocked.set(None)
        finally:
            del self._subscribers[session]

    def resume_token(self, session: Session) -> bytes:
        """Returns the token of the state that the session's queued messages bring its worker to."""
        subscriber = self._subscribers.get(session)
        if subscriber is None or subscriber.sent is None or not session.is_incremental:
            return b""
        return self._context.store.history.token(subscriber.sent.index)

    def record_progress(self, session: Session) -> None:
        """Records the node's progress. Its report is stored by the time it gets an assignment."""
        if session.checked_index:
            self._liveness.report(session.node_id)
            self._liveness.set_applied_index(session.node_id, session.applied_index)

    async def _prepare(self) -> Assignments:
        """Computes and encodes all assignments, which takes too long for the event loop."""
        state, encoder = self._context.store.state.fork(), AssignmentEncoder()

        def prepare() -> Assignments:
            built = assignment.build(state)
            decisions.complete(encoder.prepare_full(built))
            return built

        self._newest = await self._context.plan_executor.run(prepare, len(state.tasks))
        self._encoder = encoder
        self._ready.set()
        return self._newest

    async def _advance(self) -> Assignments:
        """Returns the assignments for the latest state."""
        assert self._newest is not None, "the loop is running"
        async with self._computing():
            steps = assignment.advance_steps(self._newest, self._context.store.state)
            self._newest = await run_sliced(steps)
        self._advanced.set(None)
        return self._newest

    @asynccontextmanager
    async def _computing(self) -> AsyncIterator[None]:
        """Lets one task at a time advance `_newest` or start a session from it.

        Otherwise, the time slices of all starting sessions would add up in each iteration of the
        event loop. A lock would admit only one waiter per iteration, even if it has nothing left
        to compute, which is too few for a busy leader.
        """
        while self._is_computing.value:
            await self._is_computing.wait_newer(self._is_computing.count)
        self._is_computing.set(True)
        try:
            yield
        finally:
            self._is_computing.set(False)

    async def _publish(self, published: Assignments, newest: Assignments) -> None:
        """Runs one round, after the previous one has published `published`."""
        history = self._context.store.history
        self._resumed = {t: each for t, each in self._resumed.items() if history.state(t)}
        affected = self._affected_nodes(published, newest)
        due: list[_Subscriber] = []
        current: list[str] = []
        for session, subscriber in self._subscribers.items():
            is_in_step = subscriber.sent is published and not subscriber.is_skipped
            if not is_in_step or affected is None or session.node_id in affected:
                due.append(subscriber)
                continue
            subscriber.sent, session.checked_index = newest, newest.index
            if session.is_acknowledged:
                current.append(session.node_id)
        self._liveness.set_applied_indexes(current, newest.index)
        for start in range(0, len(due), SLICE_SESSIONS):
            before = self.counts.sent_bytes.total()
            for subscriber in due[start : start + SLICE_SESSIONS]:
                try:
                    await self._update(subscriber, newest)
                except Exception as error:  # noqa: BLE001 - it ends this session, not the leader
                    subscriber.error = error
                    subscriber.wake.set()
            if start + SLICE_SESSIONS < len(due):
                await asyncio.sleep((self.counts.sent_bytes.total() - before) / BYTES_PER_SECOND)

    def _affected_nodes(self, published: Assignments, newest: Assignments) -> frozenset[str] | None:
        """Returns the nodes that may need a message, or None if that is all of them."""
        old, state = published.state, newest.state
        was_locked, self._was_locked = self._was_locked, self._decryptor.is_locked(state)
        if old.cluster is None or was_locked != self._was_locked:
            return None
        cluster = cluster_of(state)
        if old.cluster.ca_step != cluster.ca_step or old.cluster.identity_ca != cluster.identity_ca:
            return None
        affected = assignment_deltas.affected_nodes(published, newest)
        secrets = frozenset(maps.changed_keys(old.secrets, state.secrets))
        if affected is None or not secrets:
            return affected
        pulling = (each for each in self._subscribers.values() if each.files.pull_secrets & secrets)
        return affected.union(each.session.node_id for each in pulling)

    async def _update(self, subscriber: _Subscriber, newest: Assignments) -> None:
        """Sends a delta if that is possible, and otherwise wakes the session's own task.

        Raises NotFound if the node has been removed.
        """
        sent = subscriber.sent
        if sent is None or subscriber.error is not None:
            return
        needs_full = self._needs_full(subscriber, newest)
        if newest.state.nodes[subscriber.session.node_id].status.silent_since is not None:
            subscriber.is_skipped = True  # The entry that ends the silence starts another round.
            return
        subscriber.is_skipped = needs_full or not subscriber.session.is_written
        if subscriber.is_skipped:
            subscriber.wake.set()
        else:
            await self._send(subscriber, sent, newest)

    async def _start(self, subscriber: _Subscriber) -> None:
        """Sends a full assignment, or the delta with which a new session resumes."""
        session = subscriber.session
        async with self._starts:
            async with self._computing():
                newest = self._newest_for(subscriber)
                resumed = await self._resume(session, newest) if subscriber.sent is None else None
                await self._send(subscriber, resumed, newest)
            self.counts.resumed += resumed is not None
            with suppress(TimeoutError):
                async with asyncio.timeout(START_SECONDS):
                    await session.wait_written()

    async def _resume(self, session: Session, newest: Assignments) -> Assignments | None:
        """Returns the assignments that the worker has from its previous session, if known."""
        token = session.resume_token
        state = self._context.store.history.state(token)
        if state is None or not 0 < session.resume_index <= state.index <= newest.index:
            return None
        if token not in self._resumed:
            if len(self._resumed) >= _RESUMED_STATES_MAX:
                return None
            self._resumed[token] = await run_sliced(assignment.advance_steps(newest, state))
        needs_full = assignment_deltas.needs_full_assignment(
            self._resumed[token], newest, session.node_id, incremental=session.is_incremental
        )
        return None if needs_full else self._resumed[token]

    @staticmethod
    def _needs_full(subscriber: _Subscriber, newest: Assignments) -> bool:
        session = subscriber.session
        return subscriber.sent is None or assignment_deltas.needs_full_assignment(
            subscriber.sent, newest, session.node_id, incremental=session.is_incremental
        )

    async def _send(
        self, subscriber: _Subscriber, sent: Assignments | None, newest: Assignments
    ) -> None:
        """Sends what has changed since `sent`, or everything if that is None."""
        session = subscriber.session
        self.counts.updates += 1
        message = await self._encode(session, sent, newest)
        _send_ca(session, newest.state)
        identities.send_trust(session, newest.state)
        for files in subscriber.files.updates(newest):
            session.send(files)
        subscriber.sent, session.checked_index = newest, newest.index
        if message:
            token = warren_pb2.ManagerMessage(resume_token=self.resume_token(session))
            message += token.SerializeToString()
            session.send(message)
            session.sent_index = newest.index
            kind: MessageKind = "full" if sent is None else "delta"
            self.counts.messages[kind] += 1
            self.counts.sent_bytes[kind] += len(message)
        self.record_progress(session)

    async def _encode(
        self, session: Session, sent: Assignments | None, newest: Assignments
    ) -> bytes:
        """Returns the session's next message, or nothing if no change affects its node."""
        encoder, incremental = self._encoder, session.is_incremental
        if sent is None:
            await run_sliced(encoder.prepare_full(newest))
            return encoder.full(newest, session.node_id)
        await run_sliced(encoder.prepare_changes(sent, newest, incremental=incremental))
        changes = encoder.changes(sent, newest, session.node_id, incremental=incremental)
        if not changes and session.sent_index:
            return b""
        # A resumed session starts with a delta even if nothing has changed.
        base = session.sent_index or session.resume_index
        return delta_head(base=base, index=newest.index) + changes

    def _newest_for(self, subscriber: _Subscriber) -> Assignments:
        """Returns the loop's latest assignments, or raises the reason why the session must end."""
        self._require_alive(subscriber)
        assert self._newest is not None, "the loop is running"
        return self._newest

    def _require_alive(self, subscriber: _Subscriber) -> None:
        """Raises the reason why the session must end, if there is one."""
        if subscriber.error is not None:
            raise subscriber.error
        self._context.require_term(subscriber.session.term)
        if not self._ready.is_set():
            raise LeaderMoved("the leader has changed; try again")


def _send_ca(session: Session, state: ClusterState) -> None:
    """Sends the current CA trust bundle, also to a node that has missed earlier steps."""
    cluster = state.cluster
    if cluster is None or not session.follows_ca or cluster.ca_step == session.ca_step_sent:
        return
    session.ca_step_sent = cluster.ca_step
    trust = CaTrust(
        step=cluster.ca_step,
        certificates=cluster.ca_certificate,
        signer=certificates.key_id(cluster.ca_certificate),
    )
    session.send(warren_pb2.ManagerMessage(ca_trust=convert.to_message(trust)))
