"""Tests the exact bytes that members of other versions send and expect."""

from dataclasses import replace

import pytest
from warren.store.raft import messages
from warren.store.raft.entries import LogEntry
from warren.store.raft.messages import (
    Append,
    AppendAnswer,
    Heartbeat,
    Hello,
    Message,
    Ping,
    Refused,
    SnapshotAnswer,
    SnapshotChunk,
    TimeoutNow,
    VoteAnswer,
    VoteRequest,
)

SENT: tuple[tuple[Message, bytes], ...] = (
    (
        Hello(
            term=7,
            cluster_id="c1",
            node_id="n1",
            address="n1:1",
            disk_id="d1",
            last_index=9,
            last_term=6,
            configuration_index=3,
            commands_version=2,
            clock_ms=5,
        ),
        b'\x08\x07\x12 \x08\x01\x12\x02c1\x1a\x02n1"\x02d1(\x070\t8\x06@\x03H\x02R\x04n1:1X\x05',
    ),
    (
        VoteRequest(term=7, sought=8, pre=True, last_index=9, last_term=6, transfer=True),
        b"\x08\x07\x1a\n\x08\x01\x10\x08\x18\t \x06(\x01",
    ),
    (
        VoteAnswer(term=7, sought=8, pre=True, granted=True),
        b'\x08\x07"\x06\x08\x01\x10\x08\x18\x01',
    ),
    (
        Append(
            term=7,
            previous_index=9,
            previous_term=6,
            entries=(LogEntry(10, 7, 0, b"a"), LogEntry(11, 7, 2, b"")),
            commit=9,
            round=4,
        ),
        b'\x08\x07*\x19\x08\t\x10\x06\x1a\x07\x08\n\x10\x07"\x01a'
        b"\x1a\x06\x08\x0b\x10\x07\x18\x02 \t(\x04",
    ),
    (Heartbeat(term=7, round=4), b"\x08\x072\x02\x08\x04"),
    (
        AppendAnswer(term=7, accepted=True, index=11, round=4),
        b"\x08\x07:\x06\x08\x01\x10\x0b\x18\x04",
    ),
    (
        SnapshotChunk(term=7, index=9, last_term=6, size=3, offset=1, data=b"bc", round=4),
        b"\x08\x07B\x0e\x08\t\x10\x06\x18\x03 \x01*\x02bc0\x04",
    ),
    (
        SnapshotAnswer(term=7, index=9, offset=3, round=4),
        b"\x08\x07J\x06\x08\t\x10\x03\x18\x04",
    ),
    (TimeoutNow(term=7), b"\x08\x07R\x00"),
    (Refused(term=7, reason="no", fatal=True), b"\x08\x07Z\x06\n\x02no\x10\x01"),
)


@pytest.mark.parametrize(("message", "frame"), SENT, ids=lambda each: type(each).__name__)
def test_a_message_is_encoded_as_released_managers_expect(message: Message, frame: bytes) -> None:
    assert messages.encode(message) == frame
    assert messages.decode(frame) == message


@pytest.mark.parametrize("term", [1, 0x2A, 0x2A80, 2**40])
@pytest.mark.parametrize("message", [each for each, _ in SENT], ids=lambda m: type(m).__name__)
def test_only_the_start_of_entries_or_of_a_chunk_implies_a_heartbeat(
    message: Message, term: int
) -> None:
    prefix = messages.encode(replace(message, term=term))[:16]

    is_large = isinstance(message, Append | SnapshotChunk)
    assert messages.implied_heartbeat(prefix) == (
        Heartbeat(term=term, round=0) if is_large else None
    )


def test_a_ping_has_no_term() -> None:
    assert messages.decode(messages.ping(70)) == Ping(late_ms=70)


def test_an_unknown_message_kind_is_ignored() -> None:
    assert messages.decode(b"\x08\x07\xfa\x06\x00") is None
