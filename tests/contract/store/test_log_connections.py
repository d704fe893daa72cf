"""Tests that Raft connections in one thread do not affect each other, on real sockets and TLS."""

import os
import select
import socket
import struct
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from warren.store.raft import messages
from warren.store.raft.connections import (
    FRAME_BYTES_MAX,
    ConnectionClosed,
    ConnectionStage,
    PeerConnection,
    prepare,
)
from warren.store.raft.tls import TlsContexts

from tests.contract.support.raft_members import a_pki

RESET = struct.pack("ii", 1, 0)
"""The SO_LINGER value that makes `close` send RST, as the kernel does for a killed process."""


@pytest.fixture
def contexts(tmp_path: Path) -> TlsContexts:
    return TlsContexts(a_pki(tmp_path / "pki").files("n1"))


@contextmanager
def a_pair(contexts: TlsContexts) -> Iterator[tuple[PeerConnection, PeerConnection]]:
    """Yields both ends of an established TLS connection with no unread data."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        dialing = socket.create_connection(listener.getsockname())
        accepting, _ = listener.accept()
    ends = []
    for sock, dialed in ((dialing, "n1"), (accepting, "")):
        prepare(sock)
        ends.append(PeerConnection(sock, dialed=dialed, now=0.0))
    ends[0].secure(contexts.dialing())
    ends[1].secure(contexts.accepting())
    standing: set[int] = set()
    while len(standing) < 2:
        standing |= {n for n, end in enumerate(ends) if n in standing or end.handshake()}
    for end in ends:
        end.receive(0.0, lambda _: None)
    try:
        yield ends[0], ends[1]
    finally:
        for end in ends:
            end.close()


@pytest.mark.parametrize("dialed", ["n1", ""])
def test_a_reset_before_the_handshake_leaks_no_socket(contexts: TlsContexts, dialed: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        local = socket.create_connection(listener.getsockname())
        peer, _ = listener.accept()
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
    peer.close()
    assert select.select([local], [], [], 5)[0]
    prepare(local)
    connection = PeerConnection(local, dialed=dialed, now=0.0)

    # The traceback stays referenced, so the garbage collector cannot close a leaked socket.
    with pytest.raises(ConnectionResetError) as _raised:
        connection.secure(contexts.dialing() if dialed else contexts.accepting())
    connection.close()

    with pytest.raises(OSError, match="Bad file descriptor"):
        os.fstat(connection.descriptor)


@pytest.mark.parametrize("attempt", range(10))
@pytest.mark.parametrize("failing", ["write", "read"])
def test_a_peer_that_was_killed_ends_no_other_connection(
    contexts: TlsContexts, failing: str, attempt: int
) -> None:
    with a_pair(contexts) as (here, killed), a_pair(contexts) as (other, peer):
        killed.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        killed.close()
        with pytest.raises(ConnectionClosed):
            _fail(here, failing)
        here.close()

        other.receive(0.0, lambda _: None)

        peer.send_frame(messages.ping(0))
        peer.flush(0.0)
        heard: list[bytes] = []
        _read_until(other, heard)
        assert len(heard) == 1


def test_the_start_of_a_large_frame_is_known_before_its_end(contexts: TlsContexts) -> None:
    frame = os.urandom(FRAME_BYTES_MAX)  # The socket buffers cannot take all of it at once.
    heard: list[bytes] = []
    with a_pair(contexts) as (here, peer):
        here.stage = ConnectionStage.UP
        peer.send_frame(frame)
        peer.send_frame(b"next")
        peer.flush(0.0)

        assert select.select([here.sock], [], [], 5)[0]
        here.receive(0.0, heard.append)
        assert (heard, here.unfinished) == ([], frame[:16])

        while len(heard) < 2:
            peer.flush(0.0)
            assert select.select([here.sock], [], [], 5)[0]
            here.receive(0.0, heard.append)
        assert (heard, here.unfinished) == ([frame, b"next"], b"")


def _fail(connection: PeerConnection, failing: str) -> None:
    if failing == "write":
        connection.send_frame(messages.ping(0))
        connection.flush(0.0)
    connection.receive(0.0, lambda _: None)


def _read_until(connection: PeerConnection, heard: list[bytes]) -> None:
    deadline = time.monotonic() + 5
    while not heard and time.monotonic() < deadline:
        connection.receive(0.0, heard.append)
