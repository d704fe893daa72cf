"""Tests that the layers of a pull are not trusted after a power failure, with a real containerd."""

import asyncio
import secrets
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest.mock import AsyncMock

import grpc
import pytest
from warren.drivers.runtime import content_leases, image_syncing, interrupted_pulls
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.containerd_calls import NAMESPACE
from warren.drivers.runtime.containerd_pb2 import LeaseResource
from warren.drivers.runtime.cri_pb2 import RemoveImageRequest
from warren.drivers.runtime.cri_pb2_grpc import ImageServiceStub
from warren.model.services import PullPolicy

from tests.contract.support import namespaces
from tests.contract.support.image_blobs import Blobs

CONTENT = b"complete"


@pytest.fixture
def file_name():
    return f"file-{secrets.token_hex(4)}"


@pytest.fixture
def repository(private_network, file_name):
    """Serves one image of two layers under every tag."""
    blobs = Blobs()
    manifest = blobs.manifest({file_name: CONTENT}, {f"other-{file_name}": b""})

    class Registry(BaseHTTPRequestHandler):
        # containerd 2 tries TLS first, and uses HTTP only if the reply has a status line.
        default_request_version = "HTTP/1.0"

        def do_HEAD(self):
            digest = self.path.rpartition("/")[2]
            data = blobs.data.get(digest) or blobs.data[manifest.blob.digest]
            self.send_response(200)
            self.send_header("Content-Type", manifest.media_type)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            return data

        def do_GET(self):
            self.wfile.write(self.do_HEAD())

    with ThreadingHTTPServer(("127.0.0.1", 0), Registry) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"localhost:{server.server_port}/app"
        server.shutdown()


@pytest.fixture
def unpacked(containerd, file_name):
    return lambda: list(containerd.directory.glob(f"root/*overlayfs/snapshots/*/fs/{file_name}"))


@pytest.fixture
def ensure(containerd):
    """Provides a function that has a newly started agent ensure an image."""

    async def ensure(image, policy=PullPolicy.MISSING):
        runtime = Containerd(containerd.endpoint, cluster_id="c")
        try:
            return await runtime.ensure_image(image, policy, None)
        finally:
            await runtime.close()

    return ensure


@pytest.fixture
def die_during_pull(ensure, monkeypatch):
    """Provides a function that pulls an image, but neither syncs it nor ends its record."""

    async def pull(image):
        with monkeypatch.context() as patch:
            patch.setattr(content_leases, "delete", AsyncMock())
            patch.setattr(image_syncing, "sync", AsyncMock(side_effect=asyncio.CancelledError))
            with pytest.raises(asyncio.CancelledError):
                await ensure(image)

    return pull


@pytest.fixture
def reboot(monkeypatch, tmp_path):
    (tmp_path / "boot_id").write_text("another boot")
    return lambda: monkeypatch.setattr(interrupted_pulls, "BOOT_ID", tmp_path / "boot_id")


async def leave_only_layers(containerd, image):
    """Turns a finished pull into one that has only unpacked the layers, under its lease."""
    ctr, lease = f"ctr -a {containerd.socket} -n k8s.io", f"pull-{secrets.token_hex(4)}"
    namespaces.run(f"{ctr} leases create --id {lease} --expires 24h")
    async with grpc.aio.insecure_channel(containerd.endpoint) as channel:
        for line in namespaces.run(f"{ctr} snapshots ls").splitlines()[1:]:
            layer = LeaseResource(id=line.split()[0], type="snapshots/overlayfs")
            await content_leases.add(channel, (*NAMESPACE, ("containerd-lease", lease)), layer)
        await ImageServiceStub(channel).RemoveImage(RemoveImageRequest(image={"image": image}))


async def test_an_image_that_was_never_synced_is_pulled_again(
    repository, die_during_pull, unpacked, reboot, ensure
):
    await die_during_pull(f"{repository}:1")
    unpacked()[0].write_bytes(b"")
    reboot()

    await ensure(f"{repository}:1")

    assert [each.read_bytes() for each in unpacked()] == [CONTENT]


async def test_the_layers_of_an_unfinished_pull_are_unpacked_again(
    containerd, repository, die_during_pull, unpacked, reboot, ensure
):
    await die_during_pull(f"{repository}:1")
    await leave_only_layers(containerd, f"{repository}:1")
    unpacked()[0].write_bytes(b"")
    reboot()

    await ensure(f"{repository}:2")

    assert [each.read_bytes() for each in unpacked()] == [CONTENT]


async def test_an_image_that_the_node_had_under_another_name_stays(
    repository, die_during_pull, reboot, ensure
):
    digest = await ensure(f"{repository}:1")
    await die_during_pull(f"{repository}:2")
    reboot()

    assert await ensure(f"{repository}:1", PullPolicy.NEVER) == digest


async def test_an_image_stays_if_only_the_agent_died_during_its_pull(
    repository, die_during_pull, reboot, ensure
):
    await die_during_pull(f"{repository}:1")
    digest = await ensure(f"{repository}:1", PullPolicy.NEVER)
    reboot()

    assert await ensure(f"{repository}:1", PullPolicy.NEVER) == digest
