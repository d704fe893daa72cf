"""Defines `ReplicatedLog`, the only interface between the rest of Warren and a log engine.

An engine orders byte strings among the managers and passes each committed one to the state machine,
in the same order everywhere. The implementations are `raft/engine.py`, `etcd/engine.py` and the
single-node fake `testing/fake_log.py`; `tests/contract/store/test_log.py` verifies them all.
Addresses are mesh `address:port` strings. An engine may use threads, but these methods are called
from the event loop, and callbacks and futures complete there.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import timedelta
from typing import Protocol, runtime_checkable

from warren.model.stores import EtcdView, StoreEngine
from warren.store.seeds import LogSeed

COMMAND_BYTES_MAX = 4 << 20
"""The size of the largest command that an engine accepts."""


class StateMachine(Protocol):
    """The state machine that the log drives. `apply` and `restore` never run concurrently."""

    def apply(self, command: bytes) -> bytes:
        """Applies a committed command and returns its outcome. Raising would stop all managers."""

    def snapshot(self) -> Iterator[bytes]:
        """Captures the current state and returns it as lazily serialized chunks.

        Another thread consumes the chunks while commands are applied, so the state must be
        immutable or copied.
        """

    def restore(self, snapshot: bytes) -> None:
        """Restores the state from the joined chunks of a snapshot. b"" is the initial state."""


@runtime_checkable
class KeyObserver(Protocol):
    """A state machine that observes the idempotency keys of its commands."""

    def observe_key(self, key: str) -> None:
        """Receives a key right before the log applies the first command that has it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogMember:
    """A manager's membership in the replicated log."""

    node_id: str
    address: str
    voter: bool = True
    """True if the member may vote and lead; False while it catches up or once demoted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogStatus:
    """An engine's view of itself and its cluster, which may be stale."""

    leader: str | None = None
    """The address of the leader, if known."""
    is_leader: bool = False
    """True if this engine is the leader and has applied all entries from earlier terms."""
    term: int = 0
    members: tuple[str, ...] = ()
    """The sorted addresses of all members, including this one."""
    reachable: frozenset[str] = frozenset()
    """The voters that are in contact with this member, including itself."""
    learning: frozenset[str] = frozenset()
    """The learners that are in contact with this member."""
    roster: tuple[LogMember, ...] = ()
    """The members, sorted by node ID."""
    trouble: str = ""
    """A one-line reason why this engine cannot write, such as a full disk."""
    engine: StoreEngine = StoreEngine.RAFT

    @property
    def needs_majority(self) -> bool:
        """True if writes need a majority of the voters. Otherwise, one voter is enough."""
        return self.engine is StoreEngine.RAFT


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberMetrics:
    """The leader's view of a member. A follower reports only on itself."""

    node_id: str
    address: str
    voter: bool
    match_index: int
    """The highest index up to which the member's log durably matches the leader's."""
    lag_entries: int
    silent_for: timedelta
    """The time since the member last responded."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogMetrics:
    """The metrics of an engine."""

    node_id: str
    term: int
    last_index: int
    commit_index: int
    applied_index: int
    snapshot_index: int
    snapshot_bytes: int
    journal_bytes: int
    """The size of the journal. For etcd, it is the size of the entries after the snapshot."""
    sync_p50: timedelta
    """The median duration of the last 1,000 journal syncs, or appends to etcd."""
    sync_p99: timedelta
    elections_won: int
    snapshots_written: int
    members: tuple[MemberMetrics, ...] = ()
    etcd: EtcdView | None = None
    warnings: tuple[str, ...] = ()
    """The problems on this manager that do not prevent writes."""


class ReplicatedLog(Protocol):
    """The interface of a log engine."""

    async def start(self, machine: StateMachine) -> None:
        """Restores the state from disk and joins the cluster.

        Raises FailedPrecondition if the data on disk must not be used, and Unavailable if another
        process is using the directory or the address.
        """

    async def stop(self) -> None:
        """Disconnects and closes the files. The engine remains a member."""

    async def propose(
        self, command: bytes, timeout: timedelta, *, key: str = "", version: int = 1
    ) -> bytes:
        """Commits `command` and returns its outcome once it is applied locally.

        Unavailable means that the command was not committed and never will be, because this engine
        is not the leader or lost leadership.

        DeadlineExceeded means that the outcome is unknown. Propose the command again with the same
        `key`, through whichever member is the leader. It is applied only once, and the first
        outcome is returned. The keys of the last 10,000 keyed commands are retained.

        FailedPrecondition means that a member does not support `version` of the command set yet.
        """

    async def read_barrier(self, timeout: timedelta) -> None:
        """Waits until the local state includes every command acknowledged before this call.

        Raises Unavailable if this engine is not the leader, and DeadlineExceeded if it cannot
        confirm its leadership.
        """

    @property
    def known_version(self) -> int:
        """The latest command set version that all members support."""

    def status(self) -> LogStatus:
        """Returns the latest known status without waiting."""

    def on_change(self, callback: Callable[[], None]) -> None:
        """Registers `callback` to run in the event loop after each change of `status()`."""

    async def metrics(self) -> LogMetrics:
        """Returns the engine's metrics."""

    async def snapshot(self, timeout: timedelta) -> bytes:
        """Returns the state with all acknowledged writes, for a backup. Leader only."""

    async def transfer_leadership(self, timeout: timedelta, to: str = "") -> None:
        """Transfers leadership to node `to`, or to the most up-to-date member.

        Returns once this engine is no longer the leader, so on a follower it does nothing. Raises
        Unavailable if no member could take over, in which case this engine remains the leader.
        """

    async def add_member(self, member: LogMember, timeout: timedelta) -> None:
        """Adds a manager as a learner and promotes it to voter once it has caught up. Leader only.

        Raises FailedPrecondition if the change is rejected. Raises DeadlineExceeded if the member
        has not caught up yet; it remains a learner, and the call can be repeated. Does nothing if
        the member is already a voter.
        """

    async def demote_member(self, node_id: str, timeout: timedelta) -> None:
        """Demotes a voter to a learner. Leader only."""

    async def dismiss_member(self, node_id: str, timeout: timedelta) -> None:
        """Removes a learner, which may be added again later. Leader only."""

    async def remove_member(self, node_id: str, timeout: timedelta) -> None:
        """Removes a member permanently. Does nothing for a non-member. Leader only."""


class LogEngine(ReplicatedLog, Protocol):
    """A log that `movable.py` can move to another engine."""

    needs_operator: bool
    """True if the engine stopped for a reason that a restart cannot fix."""

    async def capture(self) -> LogSeed:
        """Returns the locally applied state with its members. It works on any member."""

    async def retire(self) -> None:
        """Stops an engine whose log has been superseded, and will never be started again."""
