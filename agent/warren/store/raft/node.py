"""Implements one Raft member, which applies decisions to its log and disk in ticks.

The caller passes in messages and requests, and then calls `tick`. A tick handles timeouts, commits,
applies, prepares the leader's messages and syncs the journal once. It returns outgoing messages
only after that sync, so nothing that the member sends is ahead of its disk. The member has no clock
of its own. The reactor drives it with real time and connections, and the simulation drives the same
code with virtual ones.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import assert_never

from warren.model.records import replace
from warren.store.log import StateMachine
from warren.store.raft import elections, members, replication, scheduling_delay, snapshots, trust
from warren.store.raft.compaction import Compaction, SnapshotLimits, StartJob
from warren.store.raft.disks import Disk
from warren.store.raft.entries import EntryKind, LogEntry
from warren.store.raft.journal import JournalContent, JournalIdentity, open_journal
from warren.store.raft.members import ChangeRejected, Configuration, Member, MemberChange, Readiness
from warren.store.raft.messages import (
    Append,
    AppendAnswer,
    Heartbeat,
    Hello,
    Message,
    Refused,
    SnapshotAnswer,
    SnapshotChunk,
    TimeoutNow,
    VoteAnswer,
    VoteRequest,
)
from warren.store.raft.pending import Done, PendingRequests, Reply, RequestRejected
from warren.store.raft.raft_state import (
    AppendToLog,
    Effect,
    FatalRaftError,
    InstallSnapshot,
    Leader,
    RaftDecision,
    RaftState,
    RejectedByPeers,
    Send,
    SendSnapshot,
    Timing,
    TruncateLog,
    WriteChunk,
)
from warren.store.raft.recovery import recovered_log
from warren.store.raft.scheduling_delay import TickGaps
from warren.store.raft.snapshot_files import SnapshotFiles, SnapshotMetadata
from warren.store.raft.trust import AckRecord, MembershipView, StaleHello

APPLY_PER_TICK = 512
"""The most entries applied at once. A backlog takes several ticks, so heartbeats continue."""
ACK_RECORD_PERIOD = 1.0
EXPIRE_PERIOD = 0.05
RETIME_PERIOD = 0.05
TICK_INTERVAL_MAX = 0.12
"""The longest time in seconds between ticks. A follower hears from its leader sooner."""
PAUSE_THRESHOLD = 0.25
"""The gap in seconds between ticks that indicates a process pause, before scaling for delay."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeSetup:
    """The configuration and dependencies of a member."""

    identity: JournalIdentity
    address: str
    disk: Disk
    machine: StateMachine
    background: StartJob
    rand: Callable[[], float]
    """Returns a random number in [0, 1)."""
    new_disk_id: str
    pace: Callable[[Iterator[bytes]], Iterator[bytes]] = iter
    """Throttles the writing of a snapshot, so that ticks continue."""
    is_disk_full: Callable[[], bool] = lambda: False
    """Returns True to postpone snapshots, whose failure would suspend the member."""
    bootstrap: bool = False
    """True to bootstrap a single-member cluster if the disk is empty."""
    timing: Timing = field(default_factory=Timing)
    limits: SnapshotLimits = field(default_factory=SnapshotLimits)
    commands_version: int = 1


class RaftNode:
    """A Raft member. It is not thread-safe, so one loop must make all calls."""

    def __init__(self, setup: NodeSetup, now: float) -> None:
        """Recovers the member from disk. Raises FailedPrecondition if the data is unusable."""
        self._setup = setup
        self._files = SnapshotFiles(setup.disk, setup.identity.cluster_id)
        state = self._files.open()
        self._journal, content = open_journal(setup.disk, setup.identity, setup.new_disk_id)
        self.disk_id = content.disk_id
        self.log = recovered_log(self._journal, content, self._files.newest)
        setup.machine.restore(state)
        self.applied = self._files.newest.index
        self.raft = RaftState(
            me=setup.identity.node_id,
            timing=setup.timing,
            term=content.term,
            vote=content.vote,
            commit=self.applied,
            deadline=now + setup.timing.election_min * (1 + setup.rand()),
        )
        self._pending = PendingRequests()
        self._compaction = Compaction(setup.limits, setup.background, setup.rand())
        self._outbox: list[Send] = []
        self._accepted_peers: set[str] = set()
        """The peers whose Hello was accepted. Messages from all others are ignored."""
        self._disk_ids: dict[str, str] = {}
        self._versions: dict[str, int] = {setup.identity.node_id: setup.commands_version}
        self.silent: frozenset[str] = frozenset()
        """The peers that did not respond when this member lost its quorum as leader, and have not
        since. Their connections take longer to time out.
        """
        self._transfer_reply: Reply | None = None
        self._last_tick = self._timed_at = now
        self._tick_gaps = TickGaps()
        self._timeout_multiplier = 1.0
        """The current timeout multiplier."""
        self._peer_delays: dict[str, float] = {}
        """The scheduling delay that each peer reported."""
        self._acks_recorded_at = self._expired_at = now
        self.refused = ""
        """The reason why a peer rejected this member, or "" if none did."""
        self.elections_won = 0
        self.snapshots_written = 0
        if setup.bootstrap and self.log.last_index == 0:
            self._bootstrap(content)
        self._journal.sync()
        self.durable = self.log.last_index
        if self.log.configuration.voters == {self.raft.me}:
            self.raft = replace(self.raft, deadline=now)  # No other member could be the leader.

    @property
    def leads(self) -> bool:
        """True if this member is the leader and has applied all entries from earlier terms."""
        role = self.raft.role
        return isinstance(role, Leader) and self.applied >= role.noop_index

    @property
    def late(self) -> float:
        """The typical scheduling delay of this member, in seconds."""
        return self._tick_gaps.late

    @property
    def newest_snapshot(self) -> SnapshotMetadata:
        """The latest snapshot on disk."""
        return self._files.newest

    @property
    def journal_bytes(self) -> int:
        """The total size of the journal files."""
        return self._journal.size_bytes

    def known_version(self) -> int:
        """Returns the latest command set version that all members have reported in their Hello."""
        ids = self.log.configuration.ids  # A new member has none until the leader reaches it.
        return min((self._versions.get(node_id, 1) for node_id in ids), default=1)

    def hello(self) -> Hello:
        """Returns this member's Hello message."""
        return Hello(
            term=self.raft.term,
            cluster_id=self._setup.identity.cluster_id,
            node_id=self.raft.me,
            address=self._setup.address,
            disk_id=self.disk_id,
            last_index=self.log.last_index,
            last_term=self.log.last_term,
            configuration_index=self.log.configuration_index,
            commands_version=self._setup.commands_version,
        )

    def membership_view(self) -> MembershipView:
        """Returns this member's current knowledge of its peers."""
        return MembershipView(
            possible=frozenset[str]().union(
                *(c.ids for c in self.log.possible_configurations(self.raft.commit))
            ),
            voters=self.log.configuration.voters,
            newest_index=self.log.configuration_index,
            removed=self.log.configuration_at(self.raft.commit).removed,
            acks={**self._journal.acks, **self._current_acks()},
            has_leader=elections.has_active_leader(self.raft, self._last_tick),
        )

    def check_hello(self, hello: Hello, before: MembershipView) -> Refused | StaleHello | None:
        """Checks a peer's Hello, and returns the reason to reject it, or None.

        `before` is the membership view from when the connection was opened.
        """
        cluster_id = self._setup.identity.cluster_id
        rejection = trust.check_hello(
            hello, cluster_id, self.raft.term, before, self.membership_view()
        )
        if isinstance(rejection, Refused):
            self._accepted_peers.discard(hello.node_id)
        if rejection is None:
            self._accepted_peers.add(hello.node_id)
            self._disk_ids[hello.node_id] = hello.disk_id
            self._versions[hello.node_id] = hello.commands_version
            self.refused = ""
        return rejection

    def record_peer_delay(self, peer: str, late: float) -> None:
        """Records the scheduling delay that a peer reported."""
        self._peer_delays[peer] = late

    def timeout_multiplier_for(self, peer: str) -> float:
        """Returns the timeout multiplier for the connection with a peer."""
        return scheduling_delay.timeout_multiplier(max(self.late, self._peer_delays.get(peer, 0.0)))

    def connect(self, peer: str) -> None:
        """Handles a new connection with a peer whose Hello was accepted."""
        self.raft = replication.connect(self.raft, peer)

    def disconnect(self, peer: str, now: float) -> None:
        """Handles the loss of the connection with `peer`."""
        self.raft = elections.on_disconnect(self.raft, peer, now, self._setup.rand())

    def receive(self, sender: str, message: Message, now: float) -> None:
        """Handles a message from an accepted peer. An untrusted message is ignored."""
        if isinstance(message, Refused):
            self._handle_rejection(message)
            return
        if sender not in self._accepted_peers or not trust.is_trusted(
            sender, message, self.raft, self.log, now
        ):
            return
        if self.silent:
            is_led = isinstance(message, Append | Heartbeat)
            self.silent = frozenset() if is_led else self.silent - {sender}
        if isinstance(message, VoteRequest):
            self._apply_decision(
                elections.receive_vote_request(
                    self.raft, self.log, sender, message, now, self._setup.rand()
                )
            )
            return
        if isinstance(message, VoteAnswer) and message.pre and message.term <= self.raft.term:
            # A pre-vote response is not tied to the sender's term. It names the term that it is
            # for.
            self._receive(sender, message, now)
            return
        if message.term < self.raft.term:
            if isinstance(message, Append | Heartbeat | SnapshotChunk):
                self._outbox.append(elections.stale_term_response(self.raft, sender))
            return
        if message.term > self.raft.term:
            rand = self._setup.rand()
            down = elections.observe_term(self.raft, message.term, now, rand)
            self._apply_decision(RaftDecision(raft=down))
        self._receive(sender, message, now)

    def propose(self, command: bytes, until: float, reply: Reply) -> None:
        """Appends a command to the log. Leader only."""
        role = self.raft.role
        if not isinstance(role, Leader):
            leader = self.raft.leader
            reply(
                RequestRejected(
                    reason=f"the leader is {leader}" if leader else "no leader is known"
                )
            )
        elif role.transfer is not None:
            reply(RequestRejected(reason="a leadership transfer is in progress"))
        else:
            self._add(EntryKind.COMMAND, command, until, reply)

    def read(self, until: float, reply: Reply) -> None:
        """Replies once a quorum has confirmed leadership and the commit index is applied."""
        if isinstance(self.raft.role, Leader):
            self._pending.add_read(until, reply)
        else:
            reply(RequestRejected(reason="this manager is not the leader"))

    def change(self, request: MemberChange, now: float, until: float, reply: Reply) -> None:
        """Changes the membership. Leader only."""
        if not isinstance(self.raft.role, Leader):
            reply(RequestRejected(reason="this manager is not the leader"))
            return
        before = self.log.configuration
        after = members.change(before, request, self._readiness(now))
        if isinstance(after, ChangeRejected):
            reply(RequestRejected(reason=after.reason, transient=after.transient))
        elif after is not before:
            self._add(EntryKind.MEMBERS, members.to_bytes(after), until, reply)
        elif self.log.configuration_index <= self.applied:
            reply(Done())
        else:
            place = self.log.configuration_index
            self._pending.add_proposal(place, self.log.entry(place).term, until, reply)

    def transfer(self, to: str | None, now: float, reply: Reply) -> None:
        """Transfers leadership to `to` or the most up-to-date voter, and replies with the
        result.
        """
        role = self.raft.role
        if not isinstance(role, Leader):
            reply(Done())
            return
        here = self._readiness(now).present - {self.raft.me}
        voters = sorted(here & self.log.configuration.voters)
        candidates = sorted(voters, key=lambda peer: role.progress[peer].match)
        if to not in candidates and not (to is None and candidates):
            connected = self.raft.connected & self.log.configuration.voters
            expected = bool(connected) if to is None else to in connected
            reply(
                RequestRejected(
                    reason="no other manager is ready to become the leader", transient=expected
                )
            )
        elif role.transfer is not None:
            reply(RequestRejected(reason="a leadership transfer is already in progress"))
        else:
            self._transfer_reply = reply
            self.raft = elections.begin_transfer(self.raft, to or candidates[-1], now)

    def tick(self, now: float) -> tuple[Send, ...]:
        """Runs one tick, and returns the messages that are now safe to send."""
        self._adjust_timeouts(now)
        before = self.raft
        self._apply_decision(elections.tick(self.raft, self.log, now, self._setup.rand()))
        if isinstance(before.role, Leader) and not isinstance(self.raft.role, Leader):
            self.silent = self.raft.connected - elections.recently_active(before, now)
        waits = replication.should_defer_apply(self.raft, self.log, self.durable, self.applied)
        self._commit(0 if waits else APPLY_PER_TICK)
        self._begin_round()
        self._apply_decision(
            replication.outgoing(self.raft, self.log, self._files.newest.index, now)
        )
        self._record_acks(now)
        self._journal.sync()
        self.durable = self.log.last_index
        outbox, self._outbox = tuple(self._outbox), []
        self._commit(0 if waits else APPLY_PER_TICK)
        self._compact()
        self._complete_requests(now)
        return outbox

    def has_more(self) -> bool:
        """Returns True if another tick is due immediately."""
        if self.raft.commit > self.applied or self._outbox:
            return True
        if self._pending.has_waiting_reads and replication.has_committed_in_term(self.raft):
            return True
        return replication.commit_notify_due_at(self.raft, self._last_tick) <= self._last_tick

    def is_idle(self) -> bool:
        """Returns True on a leader with no pending requests and all followers caught up."""
        return self._pending.is_empty and replication.is_fully_replicated(self.raft, self.log)

    def due_at(self) -> float:
        """Returns when the next tick is due if no message or request arrives first."""
        raft, now = self.raft, self._last_tick
        return min(
            now + TICK_INTERVAL_MAX,
            elections.due_at(raft, now),
            replication.commit_notify_due_at(raft, now),
        )

    def reject_unwritten(self, reason: str) -> None:
        """Rejects the proposals of a failed write. Call this before `close`.

        They were never sent to a peer, so they cannot commit once the journal is rolled back. If
        the rollback fails, their outcome stays unknown.
        """
        if self._journal.roll_back():
            self._pending.reject_after(self.durable, reason)

    def close(self) -> None:
        """Closes the files and fails the pending requests. Unsynced records are dropped."""
        self._pending.leadership_lost()
        self._journal.close()
        self._files.drop_incoming()

    def _adjust_timeouts(self, now: float) -> None:
        """Scales the timeouts to the scheduling delay of this member and its peers."""
        gap, self._last_tick = now - self._last_tick, now
        self._tick_gaps = scheduling_delay.record_gap(self._tick_gaps, gap, now)
        if now - self._timed_at >= RETIME_PERIOD:
            self._timed_at = now
            late = max((self.late, *self._peer_delays.values()))
            if late > scheduling_delay.TOLERATED_DELAY:
                others = {
                    p: late for p, late in self._peer_delays.items() if p in self.raft.connected
                }
                late = scheduling_delay.effective_delay(
                    self.raft.me, self.late, self.raft.leader, others, self.log.configuration
                )
            times = scheduling_delay.timeout_multiplier(late)
            if times != self._timeout_multiplier:
                self._timeout_multiplier = times
                self.raft = replace(self.raft, timing=self._setup.timing.scaled(times))
        if gap > PAUSE_THRESHOLD * scheduling_delay.timeout_multiplier(self.late):
            self.raft = elections.resume_after_pause(self.raft, now, self._setup.rand())

    def _receive(self, sender: str, message: Message, now: float) -> None:
        """Dispatches a message of the current term."""
        raft, log, rand = self.raft, self.log, self._setup.rand()
        match message:
            case Append():
                self._apply_decision(
                    replication.receive_append(raft, log, sender, message, now, rand)
                )
            case AppendAnswer():
                self.raft = replication.receive_append_response(raft, sender, message, now)
            case Heartbeat():
                self._apply_decision(
                    replication.receive_heartbeat(raft, sender, message, now, rand)
                )
            case VoteAnswer():
                self._apply_decision(
                    elections.receive_vote_response(raft, log, sender, message, now, rand)
                )
            case SnapshotChunk():
                self._apply_decision(snapshots.receive_chunk(raft, sender, message, now, rand))
            case SnapshotAnswer():
                self.raft = snapshots.receive_snapshot_response(raft, sender, message, now)
            case TimeoutNow():
                self._apply_decision(elections.receive_timeout_now(raft, log, sender, now, rand))
            case Hello() | Refused() | VoteRequest():
                pass
            case _:
                assert_never(message)

    def _apply_decision(self, decision: RaftDecision) -> None:
        """Adopts the decided state and then runs its effects. The journal keeps that order."""
        before, self.raft = self.raft, decision.raft
        if (before.term, before.vote) != (self.raft.term, self.raft.vote):
            self._journal.save_state(self.raft.term, self.raft.vote)
        for effect in decision.effects:
            self._run_effect(effect)
        if isinstance(before.role, Leader) and not isinstance(self.raft.role, Leader):
            self._pending.leadership_lost()
        elif isinstance(self.raft.role, Leader) and not isinstance(before.role, Leader):
            self.elections_won += 1

    def _run_effect(self, effect: Effect) -> None:
        match effect:
            case Send():
                self._outbox.append(effect)
            case AppendToLog(entries=entries):
                self.log.append(entries)
                self._journal.append(entries)
            case TruncateLog(first=first):
                self.log.truncate(first)
                self._journal.truncate(first, self.log.last_term)
                self.durable = min(self.durable, self.log.last_index)
            case SendSnapshot():
                self._send_chunk(effect)
            case WriteChunk():
                self._files.write_chunk(effect.offset, effect.data, first=effect.first)
            case InstallSnapshot():
                self._install(effect)
            case _:
                assert_never(effect)

    def _add(self, kind: EntryKind, data: bytes, until: float, reply: Reply) -> None:
        entry = LogEntry(self.log.last_index + 1, self.raft.term, kind, data)
        self.log.append((entry,))
        self._journal.append((entry,))
        self._pending.add_proposal(entry.index, entry.term, until, reply)

    def _commit(self, apply_max: int) -> None:
        self.raft = replication.advance_commit(self.raft, self.log, self.durable)
        if self.raft.commit > self.log.last_index:
            raise FatalRaftError(f"entry {self.raft.commit} is committed but is not in the log")
        last = min(self.raft.commit, self.applied + apply_max)
        while self.applied < last:
            entry = self.log.entry(self.applied + 1)
            outcome = b""
            if entry.kind == EntryKind.COMMAND:
                outcome = self._setup.machine.apply(entry.data)
            elif entry.kind == EntryKind.MEMBERS:
                self._drop_removed_acks(entry)
            self.applied = entry.index
            self._pending.applied(entry.index, entry.term, outcome)

    def _drop_removed_acks(self, entry: LogEntry) -> None:
        """Drops the acknowledgment records of former members, which may rejoin with empty disks."""
        members_now = members.from_bytes(entry.data).ids
        for peer, ack in list(self._journal.acks.items()):
            if peer not in members_now and ack.index < entry.index:
                self._journal.drop_ack(peer)

    def _begin_round(self) -> None:
        if self._pending.has_waiting_reads and replication.has_committed_in_term(self.raft):
            self.raft = replication.begin_round(self.raft)
            assert isinstance(self.raft.role, Leader)
            self._pending.begin_round(self.raft.role.round, self.raft.commit)

    def _complete_requests(self, now: float) -> None:
        if isinstance(self.raft.role, Leader) and self._pending.has_reads:
            self._pending.confirmed(replication.confirmed_round(self.raft, self.log), self.applied)
        if now - self._expired_at >= EXPIRE_PERIOD:
            self._expired_at = now
            if not self._pending.is_empty:
                self._pending.expire(now)
        reply, role = self._transfer_reply, self.raft.role
        if reply is None or (isinstance(role, Leader) and role.transfer is not None):
            return
        self._transfer_reply = None
        stays = isinstance(role, Leader)
        reply(RequestRejected(reason="the other manager did not take over") if stays else Done())

    def _readiness(self, now: float) -> Readiness:
        role = self.raft.role
        assert isinstance(role, Leader)
        enough = max(1, self.log.last_index - members.CAUGHT_UP)
        settled = self.log.configuration_index <= self.raft.commit
        # A new leader counts every member as active at first, even one that is down.
        connected = self.raft.connected | {self.raft.me}
        return Readiness(
            settled=settled and replication.has_committed_in_term(self.raft),
            present=elections.recently_active(self.raft, now) & connected,
            caught_up=frozenset(p for p, known in role.progress.items() if known.match >= enough),
        )

    def _current_acks(self) -> dict[str, AckRecord]:
        """Returns what each peer has acknowledged, if this member is the leader."""
        role = self.raft.role
        if not isinstance(role, Leader):
            return {}
        return {
            peer: AckRecord(
                node_id=peer,
                disk_id=self._disk_ids[peer],
                term=self.raft.term,
                index=min(known.match, self.raft.commit),
            )
            for peer, known in role.progress.items()
            if known.match and peer in self._disk_ids
        }

    def _record_acks(self, now: float) -> None:
        if now - self._acks_recorded_at < ACK_RECORD_PERIOD or not self._journal.is_dirty:
            return
        self._acks_recorded_at = now
        for peer, ack in self._current_acks().items():
            if self._journal.acks.get(peer) != ack:
                self._journal.record_ack(ack)

    def _handle_rejection(self, refused: Refused) -> None:
        if refused.fatal:
            raise RejectedByPeers(f"the other managers reject this manager: {refused.reason}")
        self.refused = refused.reason

    def _send_chunk(self, effect: SendSnapshot) -> None:
        newest = self._files.newest
        if effect.index != newest.index:
            self.raft = snapshots.abort_sending(self.raft, effect.to)
            return
        chunk = SnapshotChunk(
            term=self.raft.term,
            index=newest.index,
            last_term=newest.term,
            size=newest.size_bytes,
            offset=effect.offset,
            data=self._files.chunk(effect.offset, snapshots.CHUNK_BYTES),
            round=effect.round,
        )
        self._outbox.append(Send(to=effect.to, message=chunk))

    def _install(self, install: InstallSnapshot) -> None:
        # The term must be durable first, because a snapshot must never be ahead of the stored term.
        self._journal.sync()
        found = self._files.finish_incoming(install.index, install.term)
        if found is None:
            again = snapshots.request_restart(
                self.raft, install.sender, install.index, install.round
            )
            self._outbox.append(again)
            return
        meta, state = found
        assert meta.index > self.raft.commit
        known = (meta.index, meta.configuration)
        if snapshots.matches_log(self.log, meta.index, meta.term):
            self.log.compact(self._compaction.base(self.log, meta), known)
        else:
            self.log.restart(meta.index, meta.term, meta.configuration)
            self._journal.restart(meta.index, meta.term)
            self.durable = min(self.durable, meta.index)
        self._setup.machine.restore(state)
        # The snapshot may hide a peer's removal and return.
        for peer in list(self._journal.acks):
            self._journal.drop_ack(peer)
        self.applied = meta.index
        self.raft = replace(self.raft, commit=meta.index)
        self._pending.skipped(meta.index)
        done = snapshots.ack_snapshot(self.raft, install.sender, meta.index, install.round)
        self._outbox.append(done)

    def _compact(self) -> None:
        if self._compaction.finish(self._files):
            self.snapshots_written += 1
            newest = self._files.newest
            if newest.index > self.log.last_index:
                raise FatalRaftError(f"snapshot {newest.index} is ahead of the log")
            base = self._compaction.base(self.log, newest)
            self.log.compact(base, (newest.index, newest.configuration))
            self._journal.compact(base)
        is_due = self._compaction.is_due(self.log, self._files.newest, self.applied)
        if is_due and not self._setup.is_disk_full():
            self._journal.roll()
            state = self._setup.pace(self._setup.machine.snapshot())
            self._compaction.begin(self._files, self.log, self.applied, state)

    def _bootstrap(self, content: JournalContent) -> None:
        """Appends the first entry of a new cluster."""
        me = Member(node_id=self.raft.me, address=self._setup.address, voter=True)
        data = members.to_bytes(Configuration(members=(me,)))
        self._apply_decision(RaftDecision(raft=replace(self.raft, term=max(1, content.term))))
        entry = LogEntry(1, self.raft.term, EntryKind.MEMBERS, data)
        self._run_effect(AppendToLog(entries=(entry,)))
