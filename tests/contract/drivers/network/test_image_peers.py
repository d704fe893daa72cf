"""Tests the `ImagePeers` contract against the fake and the real driver, over loopback."""

import asyncio
import gzip
import random
import subprocess
from collections.abc import AsyncGenerator, AsyncIterator
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import pytest
from warren.drivers.images.image_peers import PORT, MeshImagePeers
from warren.drivers.images.protocols import ImagePeers
from warren.model.errors import DriverError, ImageUnavailable, Unavailable
from warren.pki import certificates
from warren.testing.fake_content import FakeContent, FakePeers

from tests.contract.support import namespaces
from tests.contract.support.image_blobs import Blobs

ADDRESS = "127.0.0.1"
REAL_ONLY = pytest.mark.parametrize("nodes", ["real"], indirect=True)


@dataclass(frozen=True, slots=True)
class Nodes:
    """A node that serves its store, and one that reads from it."""

    content: FakeContent
    holder: ImagePeers
    reader: ImagePeers
    admitted: set[str]

    async def add(self, data: bytes) -> str:
        blobs = Blobs()
        await blobs.stage(self.content, tree := blobs.add(data))
        return tree.blob.digest


async def fetch(reader: ImagePeers, digest: str, *, manifest: bool = False) -> bytes:
    return b"".join([chunk async for chunk in reader.fetch(ADDRESS, digest, manifest=manifest)])


def write_identity(directory: Path) -> Path:
    """Writes the files of a node in a new cluster."""
    now, key = datetime.now(UTC), certificates.new_key()
    ca = certificates.create_ca("id", "test", now)
    request = certificates.signing_request(key, "w1")
    signed = certificates.sign_node(ca, request, node_id="n", name="w1", roles=["worker"], now=now)
    directory.mkdir(exist_ok=True)
    for name, text in {"ca.crt": ca.certificate, "node.cert": signed, "node.key": key}.items():
        (directory / name).write_text(text)
    return directory


def a_driver(content: FakeContent, pki: Path, stall_timeout: float = 20) -> MeshImagePeers:
    return MeshImagePeers(
        content,
        ca=pki / "ca.crt",
        certificate=pki / "node.cert",
        key=pki / "node.key",
        stall_timeout=stall_timeout,
    )


@pytest.fixture(params=["fake", "real"])
async def nodes(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[Nodes]:
    content = FakeContent()
    if request.param == "fake":
        holder = FakePeers(content)
        found = Nodes(content, holder, FakePeers(FakeContent(), ADDRESS, holder.network), {ADDRESS})
    else:
        pki = write_identity(tmp_path)
        found = Nodes(content, a_driver(content, pki), a_driver(FakeContent(), pki), {ADDRESS})
    await found.holder.serve(ADDRESS, found.admitted.__contains__)
    yield found
    await found.holder.stop()


@pytest.mark.parametrize("size", [0, 2**18, 3 * 2**20 + 1])
async def test_a_node_reads_a_blob(nodes: Nodes, size: int) -> None:
    data = random.Random(size).randbytes(size)

    assert await fetch(nodes.reader, await nodes.add(data)) == data


@REAL_ONLY
@pytest.mark.parametrize("is_gzipped", [False, True])
async def test_a_blob_travels_compressed_once(
    nodes: Nodes, monkeypatch: pytest.MonkeyPatch, is_gzipped: bool
) -> None:
    text = "".join(f"line {number} of the file\n" for number in range(100_000)).encode()
    data = gzip.compress(text, 0) if is_gzipped else text
    digest, sizes, write = await nodes.add(data), [], asyncio.StreamWriter.write

    def counted(writer: asyncio.StreamWriter, sent: bytes) -> None:
        sizes.append(len(sent))
        write(writer, sent)

    monkeypatch.setattr(asyncio.StreamWriter, "write", counted)

    assert await fetch(nodes.reader, digest) == data
    assert sum(sizes) > len(text) if is_gzipped else sum(sizes) < len(text) / 5


async def test_an_unknown_blob_is_an_error(nodes: Nodes) -> None:
    with pytest.raises(ImageUnavailable, match=r"^does not have it$"):
        await fetch(nodes.reader, f"sha256:{'0' * 64}")


async def test_an_address_that_is_not_a_node_reads_nothing(nodes: Nodes) -> None:
    digest = await nodes.add(b"private")
    nodes.admitted.clear()

    with pytest.raises(ImageUnavailable, match=r"^closed the connection$"):
        await fetch(nodes.reader, digest)


async def test_a_node_can_stop_serving_and_start_again(nodes: Nodes) -> None:
    digest = await nodes.add(b"again")

    await nodes.holder.stop()

    with pytest.raises(ImageUnavailable, match=r"^refused the connection$"):
        await fetch(nodes.reader, digest)
    for _ in range(2):
        await nodes.holder.serve(ADDRESS, nodes.admitted.__contains__)
    assert await fetch(nodes.reader, digest) == b"again"


@REAL_ONLY
async def test_a_certificate_of_another_ca_reads_nothing(nodes: Nodes, tmp_path: Path) -> None:
    stranger = a_driver(FakeContent(), write_identity(tmp_path / "other"))

    with pytest.raises(ImageUnavailable, match=r"^closed the connection$"):
        await fetch(stranger, await nodes.add(b"private"))


@REAL_ONLY
async def test_a_port_that_is_in_use_is_an_error(nodes: Nodes, tmp_path: Path) -> None:
    with pytest.raises(DriverError, match=f"{ADDRESS}:{PORT}: Address already in use"):
        await a_driver(FakeContent(), tmp_path).serve(ADDRESS, bool)


@REAL_ONLY
async def test_stalled_transfers_time_out_and_make_the_holder_busy(
    nodes: Nodes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    digest, stalled = await nodes.add(b"slow"), asyncio.Semaphore(0)

    async def stall(_: str) -> AsyncGenerator[bytes, None]:
        yield b"s"
        stalled.release()
        await asyncio.Event().wait()

    monkeypatch.setattr(nodes.content, "read", stall)

    with pytest.raises(ImageUnavailable, match=r"^does not respond$"):
        await fetch(a_driver(FakeContent(), tmp_path, stall_timeout=0.2), digest)
    waiting = [asyncio.create_task(fetch(nodes.reader, digest)) for _ in range(16)]
    for _ in range(16):
        await stalled.acquire()
    with pytest.raises(Unavailable, match=r"^is busy$"):
        await fetch(nodes.reader, digest)
    await nodes.holder.stop()
    await asyncio.gather(*waiting, return_exceptions=True)


@REAL_ONLY
async def test_skopeo_copies_an_image_by_digest(nodes: Nodes, tmp_path: Path) -> None:
    namespaces.require("skopeo")
    blobs = Blobs()
    index = blobs.index(amd64=blobs.manifest({"app": b"1"}))
    await blobs.stage(nodes.content, index)
    source = f"docker://{ADDRESS}:{PORT}/any/name@{index.blob.digest}"
    options = ("--all", "--src-tls-verify=false", f"--src-cert-dir={tmp_path}")

    command = ("skopeo", "copy", *options, source, f"oci:{tmp_path}/copy")
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, check=False)

    assert done.returncode == 0, done.stderr
    copied = {f"sha256:{path.name}" for path in (tmp_path / "copy/blobs/sha256").iterdir()}
    assert copied == set(blobs.data)
