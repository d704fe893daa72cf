"""Tests a real acceptor against a scripted dialer that has a valid credential and sends junk."""

import queue
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from datetime import timedelta

import grpc
import pytest
from warren.api import channels, methods, warren_pb2
from warren.manager.federation import catalog_codec, session
from warren.model.catalogs import Catalog
from warren.model.peerings import DialerCredential
from warren.testing.federation_builders import an_export

from tests.harness.in_memory.fixtures import manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.in_memory.peering import admit

__all__ = ["manager", "start_manager"]

GOOD = Catalog(cluster_id="east-id", services=(an_export(),))


class ScriptedDialer:
    """One stream, on which a test sends any bytes."""

    def __init__(self, credential: DialerCredential) -> None:
        pems = credential.ca_certificates, credential.key, credential.certificate
        tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
        self._channel = channels.for_user(credential.managers[0], tls)
        self.outbox: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        method = self._channel.stream_stream(methods.BY_NAME["Peers", "Exchange"].path)
        self._call = method(iter(self.outbox.get, None), timeout=30)

    def send(self, **kind: object) -> None:
        self.outbox.put(warren_pb2.PeerMessage(**kind).SerializeToString())

    def send_catalog(self, catalog: Catalog) -> None:
        self.send(catalog=catalog_codec.encode(catalog))

    def receive(self, kind: str) -> object:
        """Returns the next message of this kind, or None if the stream ends first."""
        messages = map(warren_pb2.PeerMessage.FromString, self._call)
        return next((getattr(m, kind) for m in messages if m.WhichOneof("kind") == kind), None)

    def close(self) -> None:
        self.outbox.put(None)
        self._channel.close()


@pytest.fixture
def connect(manager: InMemoryManager) -> Iterator[Callable[[], ScriptedDialer]]:
    credential = admit(manager, "east", "east-id")
    with ExitStack() as stack:

        def open_stream() -> ScriptedDialer:
            dialer = ScriptedDialer(credential)
            stack.callback(dialer.close)
            dialer.send_catalog(GOOD)
            dialer.receive("catalog")
            manager.wait_until(lambda state: state.peerings["east"].catalog == GOOD)
            return dialer

        yield open_stream


def test_a_huge_catalog_is_dropped_until_a_valid_one_follows(
    manager: InMemoryManager, connect: Callable[[], ScriptedDialer]
) -> None:
    dialer = connect()

    dialer.send(catalog=b"x" * 10_000_000)
    told = dialer.receive("catalog_error")
    manager.wait_until(lambda state: state.peerings["east"].problem)

    peering = manager.state.peerings["east"]
    assert told == "it is larger than 256 KiB"
    assert peering.problem == "the last catalog from east was dropped: it is larger than 256 KiB"
    assert peering.catalog == GOOD
    connect()
    manager.wait_until(lambda state: not state.peerings["east"].problem)


def test_text_from_a_peer_is_stored_as_one_short_line(
    manager: InMemoryManager, connect: Callable[[], ScriptedDialer]
) -> None:
    connect().send(catalog_error="\x1b[2J\n" + "a" * 100_000)

    manager.wait_until(lambda state: state.peerings["east"].problem)

    assert manager.state.peerings["east"].problem == (
        f"east has dropped this cluster's catalog:  [2J {'a' * 195}..."
    )


def test_a_flood_of_catalogs_ends_in_the_last_one_after_few_entries(
    manager: InMemoryManager,
    connect: Callable[[], ScriptedDialer],
) -> None:
    dialer, index = connect(), manager.state.index

    for number in range(400):
        dialer.send_catalog(replace(GOOD, cluster_name=f"n{number}"))
    manager.wait_until(lambda state: state.peerings["east"].catalog.cluster_name == "n399")

    assert manager.state.index - index < session.WRITES_BURST + 30 * session.WRITES_PER_SECOND


def test_unknown_messages_are_ignored_and_malformed_ones_end_the_stream(
    manager: InMemoryManager, connect: Callable[[], ScriptedDialer]
) -> None:
    dialer = connect()

    dialer.outbox.put(b"\xf8\x07\x01")  # Field 127, from a newer release.
    dialer.send(file_response=warren_pb2.PeerFileResponse(id=7))
    dialer.send(file_request=warren_pb2.PeerFileRequest(id=1))
    response = dialer.receive("file_response")
    dialer.outbox.put(b"\xff\xff\xff")

    assert (response.id, response.value, bool(response.error)) == (1, b"", True)
    assert dialer.receive("paused") is None
    assert manager.state.peerings["east"].catalog == GOOD


def test_a_peer_that_hangs_loses_its_stream(
    manager: InMemoryManager, connect: Callable[[], ScriptedDialer], monkeypatch: pytest.MonkeyPatch
) -> None:
    dialer = connect()
    monkeypatch.setattr("warren.manager.federation.stream.SILENCE_TIMEOUT", timedelta())

    dialer.send(heartbeat=warren_pb2.PeerHeartbeat())

    assert (dialer.receive("paused"), manager.contact("east").connected) == (None, False)


def test_a_second_stream_replaces_the_first(
    manager: InMemoryManager, connect: Callable[[], ScriptedDialer]
) -> None:
    first, second = connect(), connect()

    ended = first.receive("paused")
    second.send_catalog(replace(GOOD, services=()))
    manager.wait_until(lambda state: not state.peerings["east"].catalog.services)

    assert (ended, manager.contact("east").connected) == (None, True)


def test_a_new_credential_ends_the_stream_of_the_old_one(
    manager: InMemoryManager, connect: Callable[[], ScriptedDialer]
) -> None:
    dialer = connect()

    admit(manager, "east", "east-id")

    assert dialer.receive("paused") is None
    with pytest.raises(grpc.RpcError, match="was revoked"):
        connect()
