"""Implements log replication: sending, receiving, committing and confirming leadership. No I/O.

Invariants: a follower deletes entries only where they conflict with the leader's, and never a
committed one. It commits no further than the leader's message confirms. The next index never moves
back after an accepted append. Only entries of the leader's own term are committed by counting
replicas. The leader counts only what is on its own disk, as it does for every member.
"""

import math
from collections.abc import Mapping

from warren.model.records import replace
from warren.store.raft import elections
from warren.store.raft.entries import LogEntry, MemoryLog
from warren.store.raft.members import Configuration
from warren.store.raft.messages import Append, AppendAnswer, Heartbeat
from warren.store.raft.raft_state import (
    AppendToLog,
    Effect,
    FatalRaftError,
    Leader,
    MemberProgress,
    OutgoingSnapshot,
    RaftDecision,
    RaftState,
    Send,
    SendSnapshot,
    TruncateLog,
)

BATCH_ENTRIES = 1024
BATCH_BYTES = 1 << 20
PROBE_BYTES = 4 << 10
"""The limit on entries that the follower may reject. It would also reject each heartbeat that waits
behind them on a slow link, and each rejection makes the leader send another probe.
"""
WINDOW_ENTRIES = 4096
WINDOW_BYTES = 4 << 20
"""The limit on data that was sent to a follower and is not acknowledged yet."""
RESEND_CHUNK = 10.0
"""The seconds without a response after which a snapshot chunk is sent again, in case the member
ignored it. A chunk can take seconds to arrive, and each copy would delay the next chunk as much.
"""


def receive_append(
    raft: RaftState, log: MemoryLog, sender: str, append: Append, now: float, rand: float
) -> RaftDecision:
    """Handles a leader's `Append` message."""
    return _handle_append(elections.become_follower(raft, sender, now, rand), log, sender, append)


def receive_heartbeat(
    raft: RaftState, sender: str, heartbeat: Heartbeat, now: float, rand: float
) -> RaftDecision:
    """Handles a heartbeat from a leader that is sending a snapshot."""
    raft = elections.become_follower(raft, sender, now, rand)
    response = AppendAnswer(term=raft.term, accepted=True, index=0, round=heartbeat.round)
    return RaftDecision(raft=raft, effects=(Send(to=sender, message=response),))


def receive_append_response(
    raft: RaftState, sender: str, response: AppendAnswer, now: float
) -> RaftState:
    """Updates a follower's progress from its response."""
    role = raft.role
    if not isinstance(role, Leader) or sender not in role.progress:
        return raft
    before = role.progress[sender]
    acked_rounds = max(before.acked_round, response.round)
    # A follower that was paused gets a message immediately, instead of with the next heartbeat.
    sent_commit = 0 if is_paused(raft, before, now) else before.sent_commit
    after = replace(
        before,
        responded_at=now,
        unanswered_since=None,
        acked_round=acked_rounds,
        sent_commit=sent_commit,
    )
    if response.accepted and response.index:
        match = max(before.match, response.index)
        after = replace(
            after,
            match=match,
            next=max(before.next, match + 1),
            probing=False,
            waiting=False,
            sending=None,
        )
    elif not response.accepted and response.index:
        hint = max(before.match + 1, min(response.index, before.next))
        after = replace(after, next=hint, probing=True, waiting=False)
    return raft.with_progress(sender, after)


def connect(raft: RaftState, peer: str) -> RaftState:
    """Resets a peer's progress for a new connection, as messages on the old one may be lost."""
    raft = replace(raft, connected=raft.connected | {peer})
    role = raft.role
    if not isinstance(role, Leader) or peer not in role.progress:
        return raft
    before = role.progress[peer]
    first = before.match + 1 if before.match else before.next
    after = replace(
        before,
        next=first,
        probing=True,
        waiting=False,
        unanswered_since=None,
        sent_commit=0,
        sending=None,
    )
    return raft.with_progress(peer, after)


def outgoing(raft: RaftState, log: MemoryLog, snapshot_index: int, now: float) -> RaftDecision:
    """Returns the messages that a leader must send now. Runs once per tick, after all input."""
    role = raft.role
    if not isinstance(role, Leader):
        return RaftDecision(raft=raft)
    progress = _for_members(role.progress, log, raft.me, now)
    due = now - role.broadcast_at >= raft.timing.heartbeat
    urgent = due or role.round > role.sent_round
    effects: list[Effect] = []
    after: dict[str, MemberProgress] = {}
    for peer, known in progress.items():
        after[peer] = known
        if peer not in raft.connected or is_paused(raft, known, now):
            continue
        effect_count = len(effects)
        if known.next <= log.base_index:
            after[peer] = _send_snapshot_chunk(
                known, peer, snapshot_index, role.round, now, effects
            )
            if urgent:
                beat = Heartbeat(term=raft.term, round=role.round)
                effects.append(Send(to=peer, message=beat))
        else:
            must_send = urgent or _commit_notify_at(raft, known) <= now
            after[peer] = _send_entries(raft, log, known, peer, effects, urgent=must_send)
        if known.unanswered_since is None and len(effects) > effect_count:
            after[peer] = replace(after[peer], unanswered_since=now)
    if after != role.progress or urgent:
        told_at = now if urgent else role.broadcast_at
        role = replace(role, progress=after, broadcast_at=told_at, sent_round=role.round)
        raft = replace(raft, role=role)
    return RaftDecision(raft=raft, effects=tuple(effects))


def advance_commit(raft: RaftState, log: MemoryLog, durable: int) -> RaftState:
    """Advances the commit index to what a quorum of the voters has on disk."""
    role = raft.role
    if not isinstance(role, Leader):
        return raft
    if raft.commit == log.last_index:
        return raft
    configuration = log.configuration
    held = {peer: p.match for peer, p in role.progress.items()}
    held[raft.me] = durable
    index = _quorum_value(configuration, held)
    if index <= raft.commit or log.term_at(index) != raft.term:
        return raft
    return replace(raft, commit=index)


def should_defer_apply(raft: RaftState, log: MemoryLog, durable: int, applied: int) -> bool:
    """Returns True if a follower should acknowledge new entries before it applies one.

    The leader is waiting for that response, so a single entry is deferred to the next tick. More
    than one is never deferred, so the follower cannot fall behind.
    """
    follows = not isinstance(raft.role, Leader)
    return follows and durable < log.last_index and raft.commit == applied + 1


def begin_round(raft: RaftState) -> RaftState:
    """Starts a round that confirms leadership. Round numbers increase within a term."""
    assert isinstance(raft.role, Leader)
    return replace(raft, role=replace(raft.role, round=raft.role.round + 1))


def confirmed_round(raft: RaftState, log: MemoryLog) -> int:
    """Returns the latest round that a quorum acknowledged. No other leader existed at its start."""
    assert isinstance(raft.role, Leader)
    acked_rounds = {peer: p.acked_round for peer, p in raft.role.progress.items()}
    acked_rounds[raft.me] = raft.role.round
    return _quorum_value(log.configuration, acked_rounds)


def is_paused(raft: RaftState, known: MemberProgress, now: float) -> bool:
    """Returns True if the leader has paused sending to a member that stopped responding."""
    timing = raft.timing
    return (
        known.unanswered_since is not None
        and timing.pause_after < now - known.unanswered_since < timing.quorum_check
    )


def commit_notify_due_at(raft: RaftState, now: float) -> float:
    """Returns when a leader must next send the commit index to a responsive follower."""
    if not isinstance(raft.role, Leader):
        return math.inf
    times = (
        _commit_notify_at(raft, known)
        for peer, known in raft.role.progress.items()
        if known.sent_commit < raft.commit
        and peer in raft.connected
        and not known.sending
        and not is_paused(raft, known, now)
    )
    return min(times, default=math.inf)


def is_fully_replicated(raft: RaftState, log: MemoryLog) -> bool:
    """Returns True on a leader with no transfer pending and all entries on all members."""
    role, last = raft.role, log.last_index
    return (
        isinstance(role, Leader)
        and role.transfer is None
        and raft.commit == last
        and all(known.match == last for known in role.progress.values())
    )


def has_committed_in_term(raft: RaftState) -> bool:
    """Returns True on a leader that has committed an entry of its own term."""
    return isinstance(raft.role, Leader) and raft.commit >= raft.role.noop_index


def _handle_append(raft: RaftState, log: MemoryLog, sender: str, append: Append) -> RaftDecision:
    if append.previous_index < log.base_index:
        return _handle_append_below_base(raft, log, sender, append)
    term = log.term_at(append.previous_index)
    if term != append.previous_term:
        hint = log.last_index + 1 if term is None else _first_of_term(raft, log, append, term)
        return RaftDecision(
            raft=raft, effects=(_append_response(raft, sender, append, hint, accepted=False),)
        )
    known = _already_known(log, append)
    fresh = append.entries[known:]
    effects: list[Effect] = []
    if fresh and fresh[0].index <= log.last_index:
        if fresh[0].index <= raft.commit:
            raise FatalRaftError(f"{sender} would replace committed entry {fresh[0].index}")
        effects.append(TruncateLog(first=fresh[0].index))
    if fresh:
        effects.append(AppendToLog(entries=fresh))
    confirmed = append.previous_index + len(append.entries)
    commit = max(raft.commit, min(append.commit, confirmed))
    if commit != raft.commit:
        raft = replace(raft, commit=commit)
    effects.append(_append_response(raft, sender, append, confirmed, accepted=True))
    return RaftDecision(raft=raft, effects=tuple(effects))


def _handle_append_below_base(
    raft: RaftState, log: MemoryLog, sender: str, append: Append
) -> RaftDecision:
    """Skips the entries that the snapshot covers. They are committed, so they match the
    leader's.
    """
    skipped = log.base_index - append.previous_index
    if len(append.entries) < skipped:
        end = append.previous_index + len(append.entries)
        return RaftDecision(
            raft=raft, effects=(_append_response(raft, sender, append, end, accepted=True),)
        )
    if append.entries[skipped - 1].term != log.term_at(log.base_index):
        raise FatalRaftError(
            f"{sender} would replace entry {log.base_index}, which is in the snapshot"
        )
    rest = replace(
        append,
        previous_index=log.base_index,
        previous_term=append.entries[skipped - 1].term,
        entries=append.entries[skipped:],
    )
    return _handle_append(raft, log, sender, rest)


def _first_of_term(raft: RaftState, log: MemoryLog, append: Append, term: int) -> int:
    """Returns the first index of the conflicting term, so the leader skips it in one round trip."""
    first = append.previous_index
    while first - 1 > max(log.base_index, raft.commit) and log.term_at(first - 1) == term:
        first -= 1
    return first


def _already_known(log: MemoryLog, append: Append) -> int:
    for position, entry in enumerate(append.entries):
        if log.term_at(entry.index) != entry.term:
            return position
    return len(append.entries)


def _append_response(
    raft: RaftState, sender: str, append: Append, index: int, *, accepted: bool
) -> Send:
    response = AppendAnswer(term=raft.term, accepted=accepted, index=index, round=append.round)
    return Send(to=sender, message=response)


def _for_members(
    progress: Mapping[str, MemberProgress], log: MemoryLog, me: str, now: float
) -> Mapping[str, MemberProgress]:
    """Returns the progress map, adjusted to the members of the latest configuration."""
    others = log.configuration.ids - {me}
    if progress.keys() == others:
        return progress
    new = MemberProgress(next=log.last_index + 1, responded_at=now)
    return {peer: progress.get(peer, new) for peer in sorted(others)}


def _send_entries(
    raft: RaftState,
    log: MemoryLog,
    known: MemberProgress,
    peer: str,
    effects: list[Effect],
    *,
    urgent: bool,
) -> MemberProgress:
    role = raft.role
    assert isinstance(role, Leader)
    sent = False
    while _may_send(log, known):
        entries = _next_entries(log, known)
        effects.append(_append(raft, role, log, known.next - 1, peer, entries))
        known = replace(known, next=known.next + len(entries), waiting=known.probing)
        sent = True
    if not (sent or urgent):
        return known
    if not sent:
        effects.append(_append(raft, role, log, known.next - 1, peer, ()))
    if known.sent_commit >= raft.commit:
        return known
    return replace(known, sent_commit=raft.commit)


def _next_entries(log: MemoryLog, known: MemberProgress) -> tuple[LogEntry, ...]:
    """Returns the next batch, or a probe, which is empty if its first entry is too large."""
    if not known.probing:
        return log.slice(known.next, count=BATCH_ENTRIES, size_bytes=BATCH_BYTES)
    entries = log.slice(known.next, count=BATCH_ENTRIES, size_bytes=PROBE_BYTES)
    return entries if len(entries[0].data) <= PROBE_BYTES else ()


def _commit_notify_at(raft: RaftState, known: MemberProgress) -> float:
    """Returns when to send the commit index to a member, if no other message carries it first."""
    if known.sent_commit >= raft.commit:
        return math.inf
    return known.responded_at + raft.timing.commit_notify_delay if known.sent_commit else -math.inf


def _may_send(log: MemoryLog, known: MemberProgress) -> bool:
    if known.next > log.last_index or (known.probing and known.waiting):
        return False
    if known.probing:
        return True
    sent = known.next - 1
    if sent - known.match >= WINDOW_ENTRIES:
        return False
    return log.size_between(known.match, sent) < WINDOW_BYTES


def _append(
    raft: RaftState,
    role: Leader,
    log: MemoryLog,
    previous: int,
    peer: str,
    entries: tuple[LogEntry, ...],
) -> Send:
    term = log.term_at(previous)
    assert term is not None
    message = Append(
        term=raft.term,
        previous_index=previous,
        previous_term=term,
        entries=entries,
        commit=raft.commit,
        round=role.round,
    )
    return Send(to=peer, message=message)


def _send_snapshot_chunk(
    known: MemberProgress, peer: str, index: int, round_: int, now: float, effects: list[Effect]
) -> MemberProgress:
    """Sends the next snapshot chunk, one at a time. A newer snapshot restarts the transfer."""
    sending = known.sending
    if sending is None:
        sending = OutgoingSnapshot(index=index)
    if now - sending.sent_at < RESEND_CHUNK:
        return known
    effects.append(SendSnapshot(to=peer, index=sending.index, offset=sending.offset, round=round_))
    return replace(known, sending=replace(sending, sent_at=now))


def _quorum_value(configuration: Configuration, values: Mapping[str, int]) -> int:
    """Returns the largest value that a quorum of the voters has reached."""
    reached = sorted((values.get(voter, 0) for voter in configuration.voters), reverse=True)
    return reached[configuration.quorum - 1] if reached else 0
