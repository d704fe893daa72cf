"""Implements leader election: timeouts, votes, stepping down and leadership transfer. No I/O.

Invariants: a member casts one vote per term, and only for a log that is at least as up to date as
its own. Only voters of the latest configuration in the log are counted, each once. A member that an
uncommitted change removes may still campaign, because its log may be the only one that can win.

A member runs a pre-vote (`pre`) before it increments its term, and a member that hears from a
leader denies all votes except for a leadership transfer, so a returning member does not disrupt the
cluster. A leader that loses contact with a quorum steps down and names a successor: if it can send
but not receive, the others need not wait for a timeout. A candidate that is denied a vote retries
soon, because the vote was probably split.
"""

import math

from warren.model.records import replace
from warren.store.raft.entries import EntryKind, LogEntry, MemoryLog
from warren.store.raft.messages import AppendAnswer, TimeoutNow, VoteAnswer, VoteRequest
from warren.store.raft.raft_state import (
    NEVER,
    AppendToLog,
    Candidate,
    Effect,
    Follower,
    Leader,
    LeadershipTransfer,
    MemberProgress,
    RaftDecision,
    RaftState,
    Send,
)

SHORT_TIMEOUT_RATIO = 0.1
"""The minimum fraction of `election_min` to wait when the timeout is shortened. A lost connection
to the leader may need this long to reconnect.
"""


def tick(raft: RaftState, log: MemoryLog, now: float, rand: float) -> RaftDecision:
    """Handles the timeouts that have expired by `now`."""
    if isinstance(raft.role, Leader):
        return _tick_leader(raft, raft.role, log, now, rand)
    if now < raft.deadline or not log.may_be_voter(raft.me, raft.commit):
        return RaftDecision(raft=raft)
    return start_pre_vote(raft, log, now, rand)


def due_at(raft: RaftState, now: float) -> float:
    """Returns the next timeout: a leader's heartbeat or quorum check, or the election timeout."""
    role, timing = raft.role, raft.timing
    if not isinstance(role, Leader):
        return raft.deadline if raft.deadline > now else math.inf
    at = role.broadcast_at + timing.heartbeat
    for known in role.progress.values():
        if now < known.responded_at + timing.quorum_check < at:
            at = known.responded_at + timing.quorum_check
    return at


def start_pre_vote(raft: RaftState, log: MemoryLog, now: float, rand: float) -> RaftDecision:
    """Starts a pre-vote, which asks all voters whether this member would win."""
    role = raft.role
    votes = frozenset[str]()
    if isinstance(role, Candidate):
        votes = role.votes if role.pre else role.granted
    raft = replace(
        raft,
        role=Candidate(pre=True, granted=frozenset({raft.me}), votes=votes),
        deadline=_deadline(raft, now, rand),
    )
    return _tally(raft, log, now, rand, _requests(raft, log, transfer=False))


def start_election(
    raft: RaftState, log: MemoryLog, now: float, rand: float, *, transfer: bool
) -> RaftDecision:
    """Requests votes in a new term. With `transfer`, members that have a leader vote too."""
    raft = replace(
        raft,
        term=raft.term + 1,
        vote=raft.me,
        role=Candidate(pre=False, granted=frozenset({raft.me})),
        deadline=_deadline(raft, now, rand),
    )
    return _tally(raft, log, now, rand, _requests(raft, log, transfer=transfer))


def receive_vote_request(
    raft: RaftState, log: MemoryLog, sender: str, request: VoteRequest, now: float, rand: float
) -> RaftDecision:
    """Responds to a vote request. Denying a vote is always safe."""
    if has_active_leader(raft, now) and not request.transfer:
        return _deny(raft, sender, request)
    if request.term > raft.term:  # This is the candidate's current term, even in a pre-vote.
        raft = observe_term(raft, request.term, now, rand)
    if not _may_vote(raft, log, sender, request):
        return _deny(raft, sender, request)
    if not request.pre:
        raft = replace(raft, vote=sender, deadline=_deadline(raft, now, rand))
    return RaftDecision(raft=raft, effects=(_vote_response(raft, sender, request, granted=True),))


def receive_vote_response(
    raft: RaftState, log: MemoryLog, sender: str, response: VoteAnswer, now: float, rand: float
) -> RaftDecision:
    """Counts a vote if it belongs to the current election."""
    role = raft.role
    if not isinstance(role, Candidate) or sender not in log.configuration.voters:
        return RaftDecision(raft=raft)
    if response.sought != (raft.term + 1 if response.pre else raft.term):
        return RaftDecision(raft=raft)
    if role.pre and not response.pre:
        return _receive_late_vote(raft, role, log, sender, response, now)
    if response.pre and not role.pre:
        return RaftDecision(raft=raft)
    if not response.granted:
        soon = raft.deadline if role.pre else min(raft.deadline, _short_deadline(raft, now, rand))
        return RaftDecision(raft=replace(raft, deadline=soon))
    raft = replace(raft, role=replace(role, granted=role.granted | {sender}))
    return _tally(raft, log, now, rand, ())


def receive_timeout_now(
    raft: RaftState, log: MemoryLog, sender: str, now: float, rand: float
) -> RaftDecision:
    """Starts an election immediately, without a pre-vote, as the leader requested."""
    if raft.leader != sender or raft.me not in log.configuration.voters:
        return RaftDecision(raft=raft)
    return start_election(raft, log, now, rand, transfer=True)


def become_follower(raft: RaftState, leader: str, now: float, rand: float) -> RaftState:
    """Records a message from the leader of this term and resets the election timeout."""
    assert not isinstance(raft.role, Leader), (
        f"both {leader} and {raft.me} are the leader of term {raft.term}"
    )
    role = Follower(leader=leader, heard_at=now)
    return replace(raft, role=role, deadline=_deadline(raft, now, rand))


def step_down(raft: RaftState, term: int, now: float, rand: float) -> RaftState:
    """Becomes a follower without a leader in `term`, which must not be older than the current
    one.
    """
    assert term >= raft.term
    vote = raft.vote if term == raft.term else None
    was_leader = isinstance(raft.role, Leader)
    deadline = _deadline(raft, now, rand) if was_leader else raft.deadline
    return replace(raft, term=term, vote=vote, role=Follower(), deadline=deadline)


def observe_term(raft: RaftState, term: int, now: float, rand: float) -> RaftState:
    """Steps down after seeing a newer term.

    A former leader or candidate campaigns again soon, because its log may be the only one that can
    win, and the election timeout can be many seconds on busy hosts.
    """
    down = step_down(raft, term, now, rand)
    if isinstance(raft.role, Follower):
        return down
    return replace(down, deadline=min(down.deadline, _short_deadline(down, now, rand)))


def on_disconnect(raft: RaftState, peer: str, now: float, rand: float) -> RaftState:
    """Handles a closed connection. If the peer was the leader, the election timeout is
    shortened.
    """
    raft = replace(raft, connected=raft.connected - {peer})
    if raft.leader != peer:
        return raft
    role = raft.role
    assert isinstance(role, Follower)
    role = replace(role, heard_at=NEVER)
    return replace(raft, role=role, deadline=min(raft.deadline, _short_deadline(raft, now, rand)))


def resume_after_pause(raft: RaftState, now: float, rand: float) -> RaftState:
    """Extends the timeouts after this process was paused, as it could not hear its peers.

    This is rate-limited, or a member that is constantly paused would never detect a failure.
    """
    if now - raft.resumed_at < 2 * raft.timing.election_max:
        return raft
    raft = replace(raft, resumed_at=now)
    if isinstance(raft.role, Leader):
        return raft
    return replace(raft, deadline=max(raft.deadline, _deadline(raft, now, rand)))


def begin_transfer(raft: RaftState, to: str, now: float) -> RaftState:
    """Starts a leadership transfer to `to`, which proceeds once that member has caught up."""
    assert isinstance(raft.role, Leader)
    transfer = LeadershipTransfer(to=to, until=now + raft.timing.election_max)
    return replace(raft, role=replace(raft.role, transfer=transfer))


def has_active_leader(raft: RaftState, now: float) -> bool:
    """Returns True if this member is the leader or has heard from one recently."""
    match raft.role:
        case Leader():
            return True
        case Follower(heard_at=heard_at):
            return now - heard_at < raft.timing.election_min
        case _:
            return False


def recently_active(raft: RaftState, now: float) -> frozenset[str]:
    """Returns the leader itself and the members that responded to it recently."""
    assert isinstance(raft.role, Leader)
    since = now - raft.timing.quorum_check
    heard = {peer for peer, p in raft.role.progress.items() if p.responded_at > since}
    return frozenset({raft.me, *heard})


def _tick_leader(
    raft: RaftState, role: Leader, log: MemoryLog, now: float, rand: float
) -> RaftDecision:
    configuration = log.configuration
    left = raft.me not in configuration.voters and log.configuration_index <= raft.commit
    if left or not configuration.has_quorum(_assumed_active(raft, now)):
        down = step_down(raft, raft.term, now, rand)
        return RaftDecision(raft=down, effects=_name_successor(raft, role, log))
    transfer = role.transfer
    if transfer is None:
        return RaftDecision(raft=raft)
    if now > transfer.until or transfer.to not in configuration.voters:
        return RaftDecision(raft=replace(raft, role=replace(role, transfer=None)))
    progress = role.progress.get(transfer.to)
    if transfer.asked or progress is None or progress.match < log.last_index:
        return RaftDecision(raft=raft)
    raft = replace(raft, role=replace(role, transfer=replace(transfer, asked=True)))
    return RaftDecision(
        raft=raft, effects=(Send(to=transfer.to, message=TimeoutNow(term=raft.term)),)
    )


def _assumed_active(raft: RaftState, now: float) -> frozenset[str]:
    """Returns the members that count as active: all connected ones just after a process pause."""
    was_paused = now - raft.resumed_at < raft.timing.quorum_check
    return raft.connected | {raft.me} if was_paused else recently_active(raft, now)


def _name_successor(raft: RaftState, role: Leader, log: MemoryLog) -> tuple[Effect, ...]:
    """Sends TimeoutNow to the best successor, so that no one waits for an election timeout."""
    voters = [peer for peer in role.progress if peer in log.configuration.voters]
    best = max(
        voters, key=lambda p: (role.progress[p].match, role.progress[p].responded_at), default=None
    )
    return () if best is None else (Send(to=best, message=TimeoutNow(term=raft.term)),)


def _may_vote(raft: RaftState, log: MemoryLog, sender: str, request: VoteRequest) -> bool:
    """Returns True if the vote can be granted.

    A member with no configuration never votes, because it may have lost its disk.
    """
    if not log.configuration.members or isinstance(raft.role, Leader):
        return False
    if (request.last_term, request.last_index) < (log.last_term, log.last_index):
        return False
    if request.pre:
        return request.sought > raft.term
    return request.sought == raft.term and raft.vote in (None, sender)


def _tally(
    raft: RaftState, log: MemoryLog, now: float, rand: float, effects: tuple[Effect, ...]
) -> RaftDecision:
    role = raft.role
    assert isinstance(role, Candidate)
    if not log.configuration.has_quorum(role.granted):
        return RaftDecision(raft=raft, effects=effects)
    if role.pre:
        return start_election(raft, log, now, rand, transfer=False)
    return _become_leader(raft, log, now)


def _receive_late_vote(
    raft: RaftState, role: Candidate, log: MemoryLog, sender: str, response: VoteAnswer, now: float
) -> RaftDecision:
    """Counts a vote for the current term that arrived after the next pre-vote had started."""
    if not response.granted or not role.votes:
        return RaftDecision(raft=raft)
    votes = role.votes | {sender}
    if log.configuration.has_quorum(votes):
        return _become_leader(raft, log, now)
    return RaftDecision(raft=replace(raft, role=replace(role, votes=votes)))


def _become_leader(raft: RaftState, log: MemoryLog, now: float) -> RaftDecision:
    """Becomes the leader and appends a no-op entry, whose commit also commits all earlier ones."""
    noop = LogEntry(log.last_index + 1, raft.term, EntryKind.NOOP, b"")
    others = log.configuration.ids - {raft.me}
    progress = {peer: MemberProgress(next=noop.index, responded_at=now) for peer in sorted(others)}
    role = Leader(noop_index=noop.index, progress=progress)
    return RaftDecision(raft=replace(raft, role=role), effects=(AppendToLog(entries=(noop,)),))


def _requests(raft: RaftState, log: MemoryLog, *, transfer: bool) -> tuple[Effect, ...]:
    role = raft.role
    assert isinstance(role, Candidate)
    request = VoteRequest(
        term=raft.term,
        sought=raft.term + 1 if role.pre else raft.term,
        pre=role.pre,
        last_index=log.last_index,
        last_term=log.last_term,
        transfer=transfer,
    )
    others = sorted(log.configuration.voters - {raft.me})
    return tuple(Send(to=peer, message=request) for peer in others)


def _deny(raft: RaftState, sender: str, request: VoteRequest) -> RaftDecision:
    """Denies a vote. The response carries this member's term, so a stale candidate learns it."""
    return RaftDecision(raft=raft, effects=(_vote_response(raft, sender, request, granted=False),))


def _vote_response(raft: RaftState, sender: str, request: VoteRequest, *, granted: bool) -> Send:
    response = VoteAnswer(term=raft.term, sought=request.sought, pre=request.pre, granted=granted)
    return Send(to=sender, message=response)


def stale_term_response(raft: RaftState, sender: str) -> Send:
    """Returns the response that informs a stale leader of the newer term."""
    response = AppendAnswer(term=raft.term, accepted=False, index=0, round=0)
    return Send(to=sender, message=response)


def _short_deadline(raft: RaftState, now: float, rand: float) -> float:
    return now + raft.timing.election_min * (SHORT_TIMEOUT_RATIO + rand / 2)


def _deadline(raft: RaftState, now: float, rand: float) -> float:
    low, high = raft.timing.election_min, raft.timing.election_max
    return now + low + (high - low) * rand
