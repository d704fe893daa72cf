"""Implements snapshot transfer between members. This module does no I/O.

Invariants: a snapshot that is not ahead of the local commit index changes nothing. Chunks are
accepted in order and from one leader's file only. The member's state does not change until the
whole file is verified and durable (`node.py` does that for `InstallSnapshot`). The log's suffix is
then kept if the log matches the snapshot. `snapshot_files.py` handles the files.
"""

from warren.model.records import replace
from warren.store.raft import elections
from warren.store.raft.entries import MemoryLog
from warren.store.raft.messages import AppendAnswer, SnapshotAnswer, SnapshotChunk
from warren.store.raft.raft_state import (
    NEVER,
    Effect,
    IncomingSnapshot,
    InstallSnapshot,
    Leader,
    OutgoingSnapshot,
    RaftDecision,
    RaftState,
    Send,
    WriteChunk,
)

CHUNK_BYTES = 1 << 18


def receive_chunk(
    raft: RaftState, sender: str, chunk: SnapshotChunk, now: float, rand: float
) -> RaftDecision:
    """Accepts a chunk, or responds with the offset that is expected."""
    raft = elections.become_follower(raft, sender, now, rand)
    if chunk.index <= raft.commit:
        return RaftDecision(
            raft=raft, effects=(ack_snapshot(raft, sender, chunk.index, chunk.round),)
        )
    expected = _expected_offset(raft.incoming, sender, chunk)
    if chunk.offset != expected or not chunk.data:
        return RaftDecision(raft=raft, effects=(_offset_response(raft, sender, chunk, expected),))
    received = expected + len(chunk.data)
    keep = WriteChunk(offset=expected, data=chunk.data, first=expected == 0)
    if received >= chunk.size:
        raft = replace(raft, incoming=None)
        install = InstallSnapshot(
            sender=sender, index=chunk.index, term=chunk.last_term, round=chunk.round
        )
        return RaftDecision(raft=raft, effects=(keep, install))
    incoming = IncomingSnapshot(
        leader=sender, term=chunk.term, index=chunk.index, size=chunk.size, offset=received
    )
    raft = replace(raft, incoming=incoming)
    effects: tuple[Effect, ...] = (keep, _offset_response(raft, sender, chunk, received))
    return RaftDecision(raft=raft, effects=effects)


def receive_snapshot_response(
    raft: RaftState, sender: str, response: SnapshotAnswer, now: float
) -> RaftState:
    """Records on the leader which chunk the follower expects next."""
    role = raft.role
    if not isinstance(role, Leader) or sender not in role.progress:
        return raft
    known = role.progress[sender]
    sending = known.sending
    # The response to a second copy of a chunk asks for the chunk that is already on its way.
    if (
        sending is not None
        and sending.index == response.index
        and sending.offset != response.offset
    ):
        sending = OutgoingSnapshot(index=response.index, offset=response.offset, sent_at=NEVER)
    echoed = max(known.acked_round, response.round)
    known = replace(
        known, responded_at=now, unanswered_since=None, acked_round=echoed, sending=sending
    )
    return raft.with_progress(sender, known)


def abort_sending(raft: RaftState, peer: str) -> RaftState:
    """Restarts a transfer whose file has been replaced by a newer snapshot."""
    role = raft.role
    if not isinstance(role, Leader) or peer not in role.progress:
        return raft
    return raft.with_progress(peer, replace(role.progress[peer], sending=None))


def matches_log(log: MemoryLog, index: int, term: int) -> bool:
    """Returns True if the log has the snapshot's last entry, so later entries can be kept."""
    return log.term_at(index) == term


def ack_snapshot(raft: RaftState, sender: str, index: int, round_: int) -> Send:
    """Acknowledges everything up to `index`, which is committed here and so matches the leader."""
    response = AppendAnswer(term=raft.term, accepted=True, index=index, round=round_)
    return Send(to=sender, message=response)


def request_restart(raft: RaftState, sender: str, index: int, round_: int) -> Send:
    """Asks the leader to resend a snapshot that failed verification."""
    response = SnapshotAnswer(term=raft.term, index=index, offset=0, round=round_)
    return Send(to=sender, message=response)


def _expected_offset(incoming: IncomingSnapshot | None, sender: str, chunk: SnapshotChunk) -> int:
    if incoming is None:
        return 0
    same = (incoming.leader, incoming.term, incoming.index, incoming.size) == (
        sender,
        chunk.term,
        chunk.index,
        chunk.size,
    )
    return incoming.offset if same else 0


def _offset_response(raft: RaftState, sender: str, chunk: SnapshotChunk, offset: int) -> Send:
    response = SnapshotAnswer(term=raft.term, index=chunk.index, offset=offset, round=chunk.round)
    return Send(to=sender, message=response)
