"""Provides a single-node, in-memory `ReplicatedLog` for unit tests of the layers above Raft.

`test_log.py` and `test_log_members.py` in `tests/contract/store/` hold it to the same contract as
the real engines. A test can revoke and restore leadership, or make the next proposals fail, as in a
real cluster.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

from warren.model.errors import (
    DeadlineExceeded,
    FailedPrecondition,
    Unavailable,
    WarrenError,
    upgrade_needed,
)
from warren.store.log import (
    KeyObserver,
    LogMember,
    LogMetrics,
    LogStatus,
    MemberMetrics,
    StateMachine,
)
from warren.store.raft.members import (
    ChangeRejected,
    ChangeType,
    Configuration,
    Member,
    MemberChange,
    Readiness,
    change,
)


class FakeLog:
    """Commits immediately. `snapshot` and `entries` are the initial on-disk state."""

    def __init__(
        self,
        address: str = "10.86.0.1:7445",
        entries: tuple[bytes, ...] = (),
        *,
        node_id: str = "m1",
        snapshot: bytes = b"",
        leads: bool = True,
    ) -> None:
        self._snapshot = snapshot
        self.entries = list(entries)
        self.failures: list[WarrenError] = []
        """The errors that the next proposals raise, one per proposal."""
        self.known_version = 1_000
        """The latest command set version that all members support."""
        self._address = address
        self._machine: StateMachine | None = None
        self._callbacks: list[Callable[[], None]] = []
        self._node_id = node_id
        self._outcomes: dict[str, bytes] = {}
        self._status = LogStatus(
            members=(address,),
            reachable=frozenset({address}),
            roster=(LogMember(node_id=node_id, address=address),),
        )
        self._leads_at_start = leads
        self._away: frozenset[str] = frozenset()
        self._removed: tuple[str, ...] = ()

    async def start(self, machine: StateMachine) -> None:
        self._machine = machine
        if self._snapshot:
            machine.restore(self._snapshot)
        for entry in self.entries:
            machine.apply(entry)
        if self._leads_at_start:
            self.lead()

    async def stop(self) -> None:
        self._machine = None

    async def propose(
        self, command: bytes, timeout: timedelta, *, key: str = "", version: int = 1
    ) -> bytes:
        machine = self._require_leader()
        if self.failures:
            raise self.failures.pop(0)
        if version > self.known_version:
            raise upgrade_needed()
        if key and key in self._outcomes:
            return self._outcomes[key]
        self.entries.append(command)
        if key and isinstance(machine, KeyObserver):
            machine.observe_key(key)
        outcome = machine.apply(command)
        if key:
            self._outcomes[key] = outcome
        return outcome

    async def read_barrier(self, timeout: timedelta) -> None:
        self._require_leader()

    def status(self) -> LogStatus:
        return self._status

    def on_change(self, callback: Callable[[], None]) -> None:
        self._callbacks.append(callback)

    async def metrics(self) -> LogMetrics:
        count = len(self.entries)
        return LogMetrics(
            node_id=self._node_id,
            term=self._status.term,
            last_index=count,
            commit_index=count,
            applied_index=count,
            snapshot_index=0,
            snapshot_bytes=len(self._snapshot),
            journal_bytes=sum(map(len, self.entries)),
            sync_p50=timedelta(),
            sync_p99=timedelta(),
            elections_won=self._status.term,
            snapshots_written=0,
            members=tuple(self._member_metrics(member, count) for member in self._status.roster),
        )

    @staticmethod
    def _member_metrics(member: LogMember, count: int) -> MemberMetrics:
        return MemberMetrics(
            node_id=member.node_id,
            address=member.address,
            voter=member.voter,
            match_index=count,
            lag_entries=0,
            silent_for=timedelta(),
        )

    async def snapshot(self, timeout: timedelta) -> bytes:
        return b"".join(self._require_leader().snapshot())

    async def transfer_leadership(self, timeout: timedelta, to: str = "") -> None:
        if not self._status.is_leader:
            return
        others = [m for m in self._status.roster if m.node_id != self._node_id]
        successor = next((m for m in others if m.node_id == to or not to), None)
        if successor is None:
            raise Unavailable("no other manager is ready to become the leader")
        self.follow(successor.address)

    async def add_member(self, member: LogMember, timeout: timedelta) -> None:
        self._change_member(ChangeType.ADD, member.node_id, member.address)
        if member.voter:
            self._change_member(ChangeType.PROMOTE, member.node_id)

    async def demote_member(self, node_id: str, timeout: timedelta) -> None:
        self._change_member(ChangeType.DEMOTE, node_id)
        reachable = self._status.reachable
        here = reachable & {m.address for m in self._status.roster if m.node_id == node_id}
        self._change(reachable=reachable - here, learning=self._status.learning | here)

    async def dismiss_member(self, node_id: str, timeout: timedelta) -> None:
        self._change_member(ChangeType.DISMISS, node_id)

    async def remove_member(self, node_id: str, timeout: timedelta) -> None:
        self._change_member(ChangeType.REMOVE, node_id)

    def lead(self) -> None:
        """Simulates winning an election."""
        self._change(leader=self._address, is_leader=True, term=self._status.term + 1)

    def follow(self, leader: str | None) -> None:
        """Steps down and follows `leader`, or no leader if it is None."""
        term = self._status.term + 1
        reachable = self._status.reachable | ({leader} if leader else set())
        self._change(leader=leader, is_leader=False, term=term, reachable=reachable)

    def set_members(self, *members: LogMember, away: tuple[str, ...] = ()) -> None:
        """Sets the members. All are reachable except those whose node IDs are in `away`."""
        self._away = frozenset(away)
        self._set_roster(list(members))
        here = [member for member in members if member.node_id not in away]
        self._change(
            reachable=frozenset(member.address for member in here if member.voter),
            learning=frozenset(member.address for member in here if not member.voter),
        )

    def fail_next(self, *, outcome_unknown: bool = False) -> None:
        """Makes the next proposal fail without committing it."""
        error = DeadlineExceeded("no quorum") if outcome_unknown else Unavailable("no leader")
        self.failures.append(error)

    def _change_member(self, kind: ChangeType, node_id: str, address: str = "") -> None:
        """Applies the real engine's membership rules, with every member caught up."""
        self._require_leader()
        before = Configuration(
            members=tuple(
                Member(node_id=m.node_id, address=m.address, voter=m.voter)
                for m in self._status.roster
            ),
            removed=self._removed,
        )
        ready = Readiness(settled=True, present=before.ids - self._away, caught_up=before.ids)
        after = change(before, MemberChange(type=kind, node_id=node_id, address=address), ready)
        if isinstance(after, ChangeRejected):
            raise FailedPrecondition(after.reason)
        self._removed = after.removed
        self._set_roster(
            [LogMember(node_id=m.node_id, address=m.address, voter=m.voter) for m in after.members]
        )

    def _set_roster(self, roster: list[LogMember]) -> None:
        members = tuple(sorted(member.address for member in roster))
        by_id = tuple(sorted(roster, key=lambda member: member.node_id))
        self._change(members=members, roster=by_id)

    def _require_leader(self) -> StateMachine:
        if self._machine is None or not self._status.is_leader:
            raise Unavailable("this manager is not the leader")
        return self._machine

    def _change(self, **changes: object) -> None:
        self._status = replace(self._status, **changes)  # type: ignore[arg-type]
        for callback in self._callbacks:
            callback()
