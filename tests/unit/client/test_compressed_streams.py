"""Counts the bytes that pushes and copies put on the client's connection to a manager."""

import io
import json
import random
import socket
import socketserver
import tarfile
import threading
import zlib
from collections.abc import Iterator
from contextlib import closing, suppress
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest
from warren import compression
from warren.api import warren_pb2
from warren.client import Client, connect, copies
from warren.images import sources
from warren.images.contents import LocalImage
from warren.model.copies import CopyOrder
from warren.model.errors import InvalidInput
from warren.testing.builders import a_spec
from warren.worker.session import command_streams

from tests.harness.in_memory.images import an_image
from tests.harness.in_memory.manager import InMemoryManager

TEXT = "".join(f"line {number} of the file\n" for number in range(100_000)).encode()


class Wire(socketserver.ThreadingUnixStreamServer):
    """Relays connections to a Unix socket, and counts the bytes of both directions."""

    def __init__(self, path: Path, target: str) -> None:
        super().__init__(str(path), socketserver.BaseRequestHandler)
        self._target = target
        self._sizes: list[int] = []

    @property
    def size(self) -> int:
        return sum(self._sizes)

    def finish_request(self, request: Any, client_address: Any) -> None:
        with socket.socket(socket.AF_UNIX) as far:
            far.connect(self._target)
            back = threading.Thread(target=self._copy, args=(far, request))
            back.start()
            self._copy(request, far)
            back.join()

    def _copy(self, source: socket.socket, target: socket.socket) -> None:
        with suppress(OSError):
            while data := source.recv(2**16):
                self._sizes.append(len(data))
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


@pytest.fixture
def wire(endpoint: str, tmp_path: Path) -> Iterator[Wire]:
    with Wire(tmp_path / "wire", endpoint.removeprefix("unix://")) as relay:
        threading.Thread(target=relay.serve_forever, args=(0.01,)).start()
        yield relay
        relay.shutdown()


@pytest.fixture
def client(wire: Wire, tmp_path: Path) -> Iterator[Client]:
    with connect(endpoints=[f"unix://{tmp_path}/wire"]) as connected:
        yield connected


def a_saved_image(directory: Path, layer: bytes) -> LocalImage:
    """Returns an image as `docker save` writes it with the classic store, which is uncompressed."""
    rootfs = {"type": "layers", "diff_ids": [f"sha256:{sha256(layer).hexdigest()}"]}
    files = {
        "layer.tar": layer,
        "config": json.dumps({"architecture": "amd64", "os": "linux", "rootfs": rootfs}).encode(),
        "manifest.json": json.dumps([{"Config": "config", "Layers": ["layer.tar"]}]).encode(),
    }
    with tarfile.open(directory / "saved.tar", "w") as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return sources.read_archive(directory / "saved.tar", directory, label="test")


def test_an_uncompressed_layer_travels_compressed_and_keeps_its_digest(
    client: Client, wire: Wire, manager: InMemoryManager, tmp_path: Path
) -> None:
    image = a_saved_image(tmp_path, TEXT)

    planned = client.push_image(image, "shop", dry_run=True)
    pushed = client.push_image(image, "shop")
    again = client.push_image(image, "shop")

    assert wire.size < len(TEXT) / 5
    assert (pushed.digest, pushed.sent_bytes) == (image.root.digest, planned.sent_bytes)
    assert (again.changed, again.sent_bytes) == (False, 0)
    stores = manager.hosts.image_stores
    layer = f"sha256:{sha256(TEXT).hexdigest()}"
    stored = [stores.contents[node].blobs[layer] for node in stores.holding(pushed.digest)]
    assert stored == [TEXT, TEXT]


def test_a_compressed_layer_is_not_compressed_again(
    client: Client, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    image, sizes, compress = an_image(tmp_path), [], zlib.compress

    def counted(data: bytes, *options: int) -> bytes:
        sizes.append(len(data))
        return compress(data, *options)

    monkeypatch.setattr(zlib, "compress", counted)

    assert client.push_image(image, "shop").changed
    assert sum(sizes) < 2000, "only the manifest and the configuration are compressed"


def test_an_older_node_gets_plain_data(
    client: Client, wire: Wire, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write = command_streams._Stream._write

    async def write_as_before(stream: Any, message: warren_pb2.ExecOutput) -> None:
        message.ClearField("accepts_compressed")
        await write(stream, message)

    monkeypatch.setattr(command_streams._Stream, "_write", write_as_before)

    assert client.push_image(a_saved_image(tmp_path, TEXT), "shop").changed
    assert wire.size > len(TEXT)


def test_a_copy_is_compressed_in_both_directions(
    client: Client, wire: Wire, manager: InMemoryManager, tmp_path: Path
) -> None:
    noise = random.Random(0).randbytes(200_000)
    (tmp_path / "root").mkdir()
    (tmp_path / "sent").write_bytes(TEXT + noise + TEXT)
    manager.hosts.commands.root = tmp_path / "root"
    manager.put(a_spec("web"))
    task = copies.Remote(task="web.1")

    copies.upload(client, str(tmp_path / "sent"), task, CopyOrder(path="/file", name="sent"))
    back = CopyOrder(path=str(tmp_path / "received"), name="file")
    copies.download(client, task, "/file", back)

    assert (tmp_path / "received").read_bytes() == TEXT + noise + TEXT
    assert wire.size < len(TEXT), "it would be four times as much without compression"


def test_a_caller_that_does_not_accept_compressed_output_gets_none(
    client: Client, manager: InMemoryManager
) -> None:
    commands = manager.hosts.commands
    commands.output = type(commands.output)(stdout=TEXT[:10_000], stderr=b"", exit_code=0)
    manager.put(a_spec("web"))

    request = warren_pb2.ExecRequest(task="web.1", command=["cat"], user="0")

    assert client._call("ExecAsUser", request).stdout == TEXT[:10_000]


@pytest.mark.parametrize(
    ("size", "reason"),
    [
        (compression.PIECE_BYTES_MAX + 1, "expands to more than 262144 bytes"),
        (compression.PIECE_BYTES_MAX, "more input than the flow-control window allows"),
    ],
)
def test_a_node_refuses_input_that_expands_too_much(
    client: Client,
    manager: InMemoryManager,
    monkeypatch: pytest.MonkeyPatch,
    size: int,
    reason: str,
) -> None:
    manager.put(a_spec("web"))
    monkeypatch.setattr(command_streams, "WINDOW", 2**16)
    member = zlib.compress(bytes(size), wbits=31)
    monkeypatch.setattr(compression.Compressor, "compress", lambda *_: member)
    start = warren_pb2.ExecStart(task="web.1", command=["cat"], input=True)

    with closing(client.open_stream("ExecStream", start)) as running:
        running.write(b"x")
        running.end_input()
        with pytest.raises(InvalidInput, match=reason):
            list(running)
