"""Provides `Store`, the event loop's view of the replicated `ClusterState`.

The store turns commands into log entries and log entries into states. The engine applies entries in
its own thread, where `ClusterStateMachine` holds the state and notifies the event loop at most once
per loop iteration. This module makes no decisions; `state/apply/` does.
"""

import asyncio
import itertools
import logging
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import timedelta
from typing import Any

from warren.api import convert, status, warren_pb2
from warren.model import kinds
from warren.model.errors import DeadlineExceeded, OutcomeUnknown, upgrade_needed
from warren.state import apply, maps, versions
from warren.state.cluster import ClusterState
from warren.state.commands import Applied, Batch, Command, Outcome, Rejected
from warren.store.audit_file import AuditFile
from warren.store.log import LogMember, LogMetrics, LogStatus, ReplicatedLog
from warren.store.recent_states import RecentStates
from warren.store.state_history import StateHistory
from warren.store.watch import Watch

logger = logging.getLogger(__name__)

CHUNK_OBJECTS = 50
"""The number of objects per snapshot chunk, which is about a millisecond of work."""
CHUNK_VALUES = 2
"""The number of objects per snapshot chunk, for the `_LARGE_VALUES` that may be very large."""
_LARGE_VALUES = (
    "secrets",
    "configs",
    "rankings",
    "peerings",
    "custom_resource_definitions",
    "custom_resources",
)
_MAPS = ("tasks", "tokens", "accesses", "leases", "certificates", *(k.section for k in kinds.KINDS))
"""The fields of a state that grow with the cluster."""
PROPOSE_TIMEOUT = timedelta(seconds=10)
BARRIER_TIMEOUT = timedelta(seconds=5)


class Store:
    """Gives access to the replicated state and commits changes to it."""

    def __init__(self, log: ReplicatedLog, audit: AuditFile | None = None) -> None:
        self._log = log
        self._replica = ClusterStateMachine(audit)
        self._state = self._replica.state
        self._status = log.status()
        self._changes = Watch(0)
        self._abandoned = self._settled = 0
        """The number of proposals that ended without an outcome, and how many `settle` covered."""

    async def start(self) -> None:
        """Starts the engine. Its on-disk log appears in `state` once a leader has made contact."""
        loop = asyncio.get_running_loop()
        self._replica.notify = lambda: _call_soon(loop, self._publish)
        self._log.on_change(self._publish_status)
        await self._log.start(self._replica)
        self._publish()
        self._publish_status()

    async def stop(self) -> None:
        """Stops the engine."""
        await self._log.stop()

    @property
    def state(self) -> ClusterState:
        """The latest state applied locally. It may be stale on a follower or without `barrier`.

        It never goes back to an older state.
        """
        return self._state

    @property
    def status(self) -> LogStatus:
        """The engine's view of the leader and the members."""
        return self._status

    @property
    def changes(self) -> Watch[int]:
        """A watch that fires when `state` or `status` changes. Its value is the latest index."""
        return self._changes

    @property
    def history(self) -> StateHistory:
        """The most recent states."""
        return self._replica.history

    def state_before(self, key: str) -> ClusterState | None:
        """Returns the state that the command with this key was applied to, if it was recent."""
        found = self._replica.recent.get(key)
        return found.fork() if found is not None else None

    @property
    def commands_version(self) -> int:
        """The latest command set version that all managers support."""
        return min(self._log.known_version, versions.COMMANDS_VERSION)

    def knows(self, version: int) -> bool:
        """Returns True if all managers support this version of the command set."""
        return version <= self._log.known_version

    def require_support(self, change: Command | tuple[Command, ...] | type) -> None:
        """Raises FailedPrecondition if some manager lacks something that the change uses.

        A call that has effects before it can build its command passes the command's class. The
        answer is reliable only after a barrier.
        """
        if self.knows(versions.COMMANDS_VERSION):
            return
        if isinstance(change, type):
            if not self.knows(versions.SINCE.get(change, 1)):
                raise upgrade_needed()
        elif not self.knows(versions.version_of(change)):
            raise upgrade_needed(versions.first_newer(change, self.commands_version) or "")

    async def propose(
        self, command: Command, timeout: timedelta = PROPOSE_TIMEOUT, *, key: str = ""
    ) -> Outcome:
        """Commits `command`, which `state` includes on return. Raises the engine's errors.

        After OutcomeUnknown, the command may or may not have been applied. Propose it again with
        the same `key`, possibly through another manager, and it takes effect only once.
        """
        data = convert.command_to_bytes(command)
        version = versions.version_of(command)
        try:
            done = await self._log.propose(data, timeout, key=key, version=version)
            outcome = convert.outcome_from_bytes(done)
        except asyncio.CancelledError:
            self._abandoned += 1
            raise
        except DeadlineExceeded as error:
            self._abandoned += 1
            message = f"{error.message}: it is unknown whether the change was applied"
            raise OutcomeUnknown(message) from error
        self._publish()
        return outcome

    async def commit(self, command: Command, *, key: str = "") -> Applied:
        """Works like `propose`, but raises a rejection as the error that it names."""
        outcome = await self.propose(command, key=key)
        if isinstance(outcome, Rejected):
            raise status.error_named(outcome.reason, outcome.message)
        return outcome

    async def barrier(self) -> ClusterState:
        """Returns a state that includes every write acknowledged before this call."""
        await self._log.read_barrier(BARRIER_TIMEOUT)
        self._publish()
        return self.state

    async def settle(self) -> None:
        """Works like `barrier`, but also waits for the proposals that ended without an outcome.

        A barrier misses an entry that is not committed yet. The log keeps its order, so once a
        later entry is applied, such a proposal either is in `state` or never will be.
        """
        if (abandoned := self._abandoned) > self._settled:
            await self.propose(Batch(commands=()))
            self._settled = abandoned
        await self.barrier()

    async def add_member(self, member: LogMember, timeout: timedelta = PROPOSE_TIMEOUT) -> None:
        """Adds a manager to the log as a voter."""
        await self._log.add_member(member, timeout)

    async def demote_member(self, node_id: str, timeout: timedelta = PROPOSE_TIMEOUT) -> None:
        """Demotes a manager to a learner. It may be promoted again."""
        await self._log.demote_member(node_id, timeout)

    async def dismiss_member(self, node_id: str, timeout: timedelta = PROPOSE_TIMEOUT) -> None:
        """Removes a learner from the log. It may be added again."""
        await self._log.dismiss_member(node_id, timeout)

    async def remove_member(self, node_id: str, timeout: timedelta = PROPOSE_TIMEOUT) -> None:
        """Removes a manager from the log permanently."""
        await self._log.remove_member(node_id, timeout)

    async def metrics(self) -> LogMetrics:
        """Returns the metrics of the log."""
        return await self._log.metrics()

    async def transfer_leadership(self, to: str = "", timeout: timedelta = PROPOSE_TIMEOUT) -> None:
        """Transfers leadership to node `to`, or to the most up-to-date member."""
        await self._log.transfer_leadership(timeout, to)

    def wake(self) -> None:
        """Wakes all watchers because something other than the state has changed."""
        self._changes.set(self._state.index)

    def _publish(self) -> None:
        self._replica.notified = False
        newest = self._replica.state
        # An engine that reopens its log after a failed write replays it from the last snapshot.
        # Readers would mistake those older states for changes, such as removed nodes or credentials
        # that are no longer revoked.
        if newest is not self._state and newest.index >= self._state.index:
            self._state = newest
            self._changes.set(self._state.index)

    def _publish_status(self) -> None:
        newest = self._log.status()
        if newest != self._status:
            self._status = newest
            self._changes.set(self._state.index)


class ClusterStateMachine:
    """The state machine. It runs in the engine's thread, except for reads of `state`.

    A state is immutable and replaced by a single assignment, so reading it needs no lock.
    """

    def __init__(self, audit: AuditFile | None) -> None:
        self.state = ClusterState()
        self._audit = audit
        self.notify: Callable[[], None] = lambda: None
        self.notified = False
        self.recent = RecentStates()
        self.history = StateHistory()

    @property
    def index(self) -> int:
        """The number of commands that the state includes."""
        return self.state.index

    def observe_key(self, key: str) -> None:
        self.recent.add(key, self.state)

    def apply(self, command: bytes) -> bytes:
        self.recent.expire()
        before = self.state.audit
        try:
            state, outcome = apply.apply(self.state, convert.command_from_bytes(command))
        except Exception:
            # The failure is deterministic, so raising it would stop every manager.
            logger.exception("skipping a command in the log that cannot be applied")
            state = replace(self.state, index=self.state.index + 1)
            outcome = Rejected(
                index=state.index, reason="InvalidInput", message="malformed command"
            )
        self.history.add(state, command)
        self.state = state
        if self.state.audit is not before:
            self._write_audit()
        self._notify_once()
        return convert.outcome_to_bytes(outcome)

    def snapshot(self) -> Iterator[bytes]:
        return self._snapshot_of(self.state)

    def _snapshot_of(self, state: ClusterState) -> Iterator[bytes]:
        """Serializes the state. This runs outside the engine's thread."""
        if self._audit is not None:
            self._audit.sync()
        yield from snapshot_chunks(state)

    def restore(self, snapshot: bytes) -> None:
        message = warren_pb2.ClusterState.FromString(snapshot)
        if message.index and message.index == self.state.index:
            return  # After a move, the new log starts with the state that is already in memory.
        state = convert.from_message(message, ClusterState)
        # Convert the maps now, so that the first write is not delayed.
        large: dict[str, Any] = {
            name: maps.bucketed_if_large(getattr(state, name)) for name in _MAPS
        }
        self.state = replace(state, **large)
        self.recent.clear()
        self._write_audit()
        self._notify_once()

    def _write_audit(self) -> None:
        if self._audit is not None and self.state.audit is not None:
            self._audit.put(self.state.audit)

    def _notify_once(self) -> None:
        if not self.notified:
            self.notified = True
            self.notify()


def snapshot_chunks(state: ClusterState) -> Iterator[bytes]:
    """Yields the state's message a few objects at a time. Protobuf merges concatenated messages."""
    none: dict[str, Any] = {name: {} for name in _MAPS}
    yield _bytes(replace(state, **none))  # This is everything except the large maps.
    for name in _MAPS:
        objects = maps.ordered(getattr(state, name))
        count = CHUNK_VALUES if name in _LARGE_VALUES else CHUNK_OBJECTS
        while some := dict(itertools.islice(objects, count)):
            yield _bytes(replace(ClusterState(), **{name: some}))  # type: ignore[arg-type]


def _bytes(state: ClusterState) -> bytes:
    data: bytes = convert.to_message(state).SerializeToString(deterministic=True)
    return data


def _call_soon(loop: asyncio.AbstractEventLoop, callback: Callable[[], None]) -> None:
    """Schedules a callback from the engine's thread, unless the loop is closed."""
    if not loop.is_closed():
        loop.call_soon_threadsafe(callback)
