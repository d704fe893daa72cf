"""Defines the Raft messages and their wire encoding.

Every message carries the sender's term, so a message from an older term is never counted in a newer
one. The wire format is a protobuf `Frame`, and nothing is ever unpickled. An undecodable frame
raises `MalformedFrame`, which closes the connection that it came from.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import get_args

from google.protobuf.message import DecodeError

from warren.store.raft import raft_pb2
from warren.store.raft.entries import LogEntry

FORMAT = 1
"""The wire format version. Members with different versions do not communicate."""


_SHORT_BYTES = 64
"""The largest frame whose decoding is cached. Most frames of an idle cluster are this small."""
_LEADER_PREFIX = re.compile(rb"(\x08[\x80-\xff]{0,8}[\x00-\x7f])[\x2a\x42]")
"""Matches the encoded term of a frame, followed by the tag of `append` or `snapshot_chunk`."""


class MalformedFrame(Exception):
    """The bytes are not a valid frame for this version."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Hello:
    """The first message on a connection, with the sender's identity and log position."""

    term: int
    cluster_id: str
    node_id: str
    address: str
    disk_id: str
    """The ID generated with the journal. A different one means that the disk was replaced."""
    last_index: int
    last_term: int
    configuration_index: int
    commands_version: int
    clock_ms: int = 0
    """The sender's Unix time in milliseconds, or 0 if not provided."""
    format: int = FORMAT


@dataclass(frozen=True, slots=True, kw_only=True)
class VoteRequest:
    """Requests a vote in term `sought`. `pre` marks a pre-vote."""

    term: int
    sought: int
    pre: bool
    last_index: int
    last_term: int
    transfer: bool = False
    """True if the leader requested this election for a leadership transfer."""


@dataclass(frozen=True, slots=True, kw_only=True)
class VoteAnswer:
    """The response to a `VoteRequest`, with the term that the request sought."""

    term: int
    sought: int
    pre: bool
    granted: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Append:
    """The leader's AppendEntries message. Without entries, it is a heartbeat."""

    term: int
    previous_index: int
    previous_term: int
    entries: tuple[LogEntry, ...]
    commit: int
    round: int
    """The read round. The follower echoes it to confirm leadership after the round began."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Heartbeat:
    """Asserts leadership to a follower that is receiving a snapshot, without changing its log."""

    term: int
    round: int


@dataclass(frozen=True, slots=True, kw_only=True)
class AppendAnswer:
    """The response to `Append`. It also makes a leader of an older term step down."""

    term: int
    accepted: bool
    index: int
    """The match index if accepted. Otherwise, the next index to try, or 0 for no hint."""
    round: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotChunk:
    """A chunk of a snapshot file."""

    term: int
    index: int
    """The index of the last entry in the snapshot."""
    last_term: int
    """The term of that entry."""
    size: int
    """The size of the whole file in bytes."""
    offset: int
    data: bytes
    round: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotAnswer:
    """Reports how many bytes of the snapshot at `index` the follower has."""

    term: int
    index: int
    offset: int
    round: int


@dataclass(frozen=True, slots=True, kw_only=True)
class TimeoutNow:
    """Asks the receiver to start an election immediately, for a leadership transfer."""

    term: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Refused:
    """The reason why the sender rejects the receiver."""

    term: int
    reason: str
    fatal: bool
    """True if the receiver's disk cannot be trusted, so it must stop instead of retrying."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Ping:
    """A keepalive message."""

    late_ms: int = 0
    """The sender's typical scheduling delay."""


Message = (
    Hello
    | VoteRequest
    | VoteAnswer
    | Append
    | Heartbeat
    | AppendAnswer
    | SnapshotChunk
    | SnapshotAnswer
    | TimeoutNow
    | Refused
)


def encode(message: Message) -> bytes:
    """Returns the frame for a message, without the length prefix."""
    if isinstance(message, Append) and not message.entries:
        return _encode_cached(message)
    return _encode(message)


def _encode(message: Message) -> bytes:
    kind, fields = _FORMS[type(message)]
    frame = raft_pb2.Frame(term=message.term)
    body = getattr(frame, kind)
    body.SetInParent()
    for name in fields:
        setattr(body, name, getattr(message, name))
    if isinstance(message, Append):
        body.entries.extend(
            raft_pb2.Entry(index=index, term=term, kind=kind, data=data)
            for index, term, kind, data in message.entries
        )
    return frame.SerializeToString()


def ping(late_ms: int) -> bytes:
    """Returns the frame for a `Ping`."""
    return raft_pb2.Frame(ping=raft_pb2.Ping(late_ms=late_ms)).SerializeToString()


def decode(data: bytes) -> Message | Ping | None:
    """Decodes a frame. Returns None for a message type that this version does not know."""
    return _decode_cached(data) if len(data) <= _SHORT_BYTES else _decode(data)


def implied_heartbeat(prefix: bytes) -> Heartbeat | None:
    """Returns a heartbeat of the frame's term if these bytes start a leader's message."""
    found = _LEADER_PREFIX.match(prefix)
    return found and Heartbeat(term=raft_pb2.Frame.FromString(found[1]).term, round=0)


def _decode(data: bytes) -> Message | Ping | None:
    try:
        frame = raft_pb2.Frame.FromString(data)
    except DecodeError as error:
        raise MalformedFrame("not a valid Raft frame") from error
    kind = frame.WhichOneof("body")
    if kind == "ping":
        return Ping(late_ms=frame.ping.late_ms)
    if kind is None:
        return None
    message, fields = _KINDS[kind]
    body = getattr(frame, kind)
    values = {name: getattr(body, name) for name in fields}
    if kind == "append":
        values["entries"] = _entries(frame.append)
    values["term"] = frame.term
    return message(**values)


_encode_cached = lru_cache(maxsize=4)(_encode)
_decode_cached = lru_cache(maxsize=16)(_decode)


def _entries(append: raft_pb2.Append) -> tuple[LogEntry, ...]:
    entries = tuple(LogEntry(e.index, e.term, e.kind, e.data) for e in append.entries)
    if any(e.index != append.previous_index + 1 + n for n, e in enumerate(entries)):
        raise MalformedFrame("the entries are not consecutive")
    return entries


def _kinds() -> Iterator[tuple[str, type[Message], tuple[str, ...]]]:
    """Pairs the message classes and their fields with those in `raft.proto` by name."""
    messages = {message.__name__: message for message in get_args(Message)}
    for kind in raft_pb2.Frame.DESCRIPTOR.oneofs_by_name["body"].fields:
        body = kind.message_type
        assert body is not None
        if body.name in messages:
            fields = tuple(field.name for field in body.fields if field.name != "entries")
            yield kind.name, messages[body.name], fields


_KINDS = {kind: (message, fields) for kind, message, fields in _kinds()}
_FORMS = {message: (kind, fields) for kind, (message, fields) in _KINDS.items()}
