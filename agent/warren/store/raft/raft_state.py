"""Defines a member's Raft state as one immutable value, and the effects that decisions request.

A decision is `(raft, log, …, now) -> RaftDecision`: the next state and an ordered list of effects.
`node.py` runs the effects, and writes the term and vote to the journal whenever they change. No
message is sent before all of that is on disk. `now` is a monotonic time in seconds, and `rand` is a
number in [0, 1) from the member's own generator.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.model.records import replace
from warren.store.raft.entries import LogEntry
from warren.store.raft.messages import Message

NEVER = float("-inf")


@dataclass(frozen=True, slots=True, kw_only=True)
class Timing:
    """The Raft timeouts in seconds.

    On busy hosts, `scheduling_delay.py` scales all except `heartbeat` and `commit_notify_delay`.
    """

    heartbeat: float = 0.1
    """The longest interval between a leader's messages to each member."""
    commit_notify_delay: float = 0.01
    """The time for which a commit notification waits to be sent along with the next entries. This
    halves the messages for consecutive writes, and a single write gets its response first.
    """
    election_min: float = 0.45
    """The minimum election timeout. A leader that was heard within this time is trusted."""
    election_max: float = 0.9
    """The maximum election timeout. Each member picks a random one, so that one goes first."""
    quorum_check: float = 0.5
    """The time without responses from a quorum after which a leader steps down."""
    pause_after: float = 0.16
    """The time without a response after which a leader stops sending to a member, until it responds
    or `quorum_check` expires. A leader that cannot receive must not keep resetting the election
    timeouts of the others.
    """

    def scaled(self, times: float) -> "Timing":
        """Returns the timing with its timeouts multiplied by `times`."""
        return replace(
            self,
            election_min=self.election_min * times,
            election_max=self.election_max * times,
            quorum_check=self.quorum_check * times,
            pause_after=self.pause_after * times,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class IncomingSnapshot:
    """A snapshot that a follower is receiving. Another leader's file may have different bytes."""

    leader: str
    term: int
    index: int
    size: int
    offset: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Follower:
    """The follower role, with or without a known leader."""

    leader: str | None = None
    heard_at: float = NEVER


@dataclass(frozen=True, slots=True, kw_only=True)
class Candidate:
    """The candidate role. `pre` marks a pre-vote, which does not increment the term."""

    pre: bool
    granted: frozenset[str]
    """The voters that granted the request, including this member. No vote counts twice."""
    votes: frozenset[str] = frozenset()
    """The votes for the current term, kept during the pre-vote for the next term. A vote that
    arrives after the election timeout still counts.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class OutgoingSnapshot:
    """A snapshot that is being sent to a follower."""

    index: int
    offset: int = 0
    sent_at: float = NEVER
    """The time at which the unacknowledged chunk was sent, or NEVER if the next may be sent."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberProgress:
    """The leader's replication state for one other member."""

    next: int
    """The next index to send. It moves back only after a rejection or a new connection."""
    match: int = 0
    """The highest index up to which the follower's log durably matches the leader's."""
    probing: bool = True
    """True until an append is accepted. Only one message is in flight while probing."""
    waiting: bool = False
    """True while that probe is in flight."""
    responded_at: float = NEVER
    unanswered_since: float | None = None
    """The time at which the oldest unanswered message was sent."""
    acked_round: int = 0
    """The latest read round that the member has acknowledged."""
    sent_commit: int = 0
    sending: OutgoingSnapshot | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class LeadershipTransfer:
    """A leadership transfer in progress."""

    to: str
    until: float
    asked: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Leader:
    """The leader role."""

    noop_index: int
    """The index of the leader's no-op entry. The commit index is unknown until it commits."""
    progress: Mapping[str, MemberProgress] = field(default_factory=dict)
    round: int = 0
    sent_round: int = 0
    broadcast_at: float = NEVER
    transfer: LeadershipTransfer | None = None


Role = Follower | Candidate | Leader


@dataclass(frozen=True, slots=True, kw_only=True)
class RaftState:
    """A member's Raft state. Between ticks, `term` and `vote` match what is on disk."""

    me: str
    timing: Timing
    term: int = 0
    vote: str | None = None
    commit: int = 0
    role: Role = Follower()
    deadline: float = 0.0
    """The time at which a follower or candidate starts an election."""
    resumed_at: float = NEVER
    """The last time at which the timeouts were extended after a process pause."""
    connected: frozenset[str] = frozenset()
    """The members that are connected to this one."""
    incoming: IncomingSnapshot | None = None
    """The partly received snapshot. It outlasts a pre-vote, so that a stall does not discard it."""

    @property
    def leader(self) -> str | None:
        """The node ID of the leader, if known."""
        match self.role:
            case Leader():
                return self.me
            case Follower(leader=leader):
                return leader
            case _:
                return None

    def with_progress(self, peer: str, progress: MemberProgress) -> "RaftState":
        """Returns the leader's state with new progress for one member."""
        assert isinstance(self.role, Leader)
        known = {**self.role.progress, peer: progress}
        return replace(self, role=replace(self.role, progress=known))


@dataclass(frozen=True, slots=True, kw_only=True)
class Send:
    """Sends a message to `to`, if it is connected."""

    to: str
    message: Message


@dataclass(frozen=True, slots=True, kw_only=True)
class AppendToLog:
    """Appends entries to the log."""

    entries: tuple[LogEntry, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class TruncateLog:
    """Deletes the entries from `first` on, which another leader's entries replace."""

    first: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SendSnapshot:
    """Sends the chunk of the latest snapshot at `offset`."""

    to: str
    index: int
    offset: int
    round: int


@dataclass(frozen=True, slots=True, kw_only=True)
class WriteChunk:
    """Writes a chunk of an incoming snapshot. `first` starts a new file."""

    offset: int
    data: bytes
    first: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class InstallSnapshot:
    """Verifies, persists and restores a fully received snapshot, and responds to its sender."""

    sender: str
    index: int
    term: int
    round: int


Effect = Send | AppendToLog | TruncateLog | SendSnapshot | WriteChunk | InstallSnapshot


@dataclass(frozen=True, slots=True, kw_only=True)
class RaftDecision:
    """The next state and the effects that must be run to reach it."""

    raft: RaftState
    effects: tuple[Effect, ...] = ()


class FatalRaftError(Exception):
    """A Raft invariant was violated. The daemon must exit, as continuing could destroy data."""


class RejectedByPeers(FatalRaftError):
    """The peers rejected this member because of the data on its disk."""
