"""Tests the `ContentStore` contract against the fake and the real driver."""

import asyncio
import random
import subprocess
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.runtime.content_store import ContainerdContent
from warren.drivers.runtime.cri_images import CriImages
from warren.drivers.runtime.protocols import ContentStore, ImageStore, Runtime
from warren.model.errors import DriverError, InvalidInput, NotFound
from warren.model.image_trees import ImageTree
from warren.model.images import HostImage
from warren.model.services import PullPolicy
from warren.testing.fake_content import FakeContent
from warren.testing.fake_images import FakeImages
from warren.testing.fake_runtime import FakeRuntime

from tests.contract.drivers.runtime.test_runtime import wait_exited
from tests.contract.support.image_blobs import Blobs, chunks, program
from tests.contract.support.private_containerd import PrivateContainerd
from tests.contract.support.start_requests import a_start_request

REAL_ONLY = pytest.mark.parametrize("runtime", ["real"], indirect=True)


@dataclass(frozen=True, slots=True)
class Host:
    """The drivers of a host, and the images of one test."""

    runtime: Runtime
    images: ImageStore
    content: ContentStore
    containerd: PrivateContainerd | None
    blobs: Blobs

    async def read(self, tree: ImageTree) -> bytes:
        return b"".join([chunk async for chunk in self.content.read(tree.blob.digest)])

    async def present(self, tree: ImageTree) -> list[bool]:
        return [await self.content.has(blob) for blob in tree.blobs]

    async def install(self, tree: ImageTree) -> str:
        await self.blobs.stage(self.content, tree)
        await self.content.install(name := f"shop:1@{tree.blob.digest}", tree)
        await self.unstage(tree)
        return name

    async def hold(self, tree: ImageTree) -> None:
        await self.content.hold(tree)
        await self.unstage(tree)

    async def unstage(self, tree: ImageTree) -> None:
        await self.content.unstage({blob.digest for blob in tree.blobs})

    async def installed(self) -> list[HostImage]:
        images = await self.images.images()
        return [image for image in images if any("shop@" in name for name in image.digests)]

    async def expire(self) -> None:
        """Deletes the staged blobs, and collects the garbage."""
        if isinstance(self.content, FakeContent):
            self.content.is_overdue = True
        await self.content.expire()
        if self.containerd is not None:
            self.ctr("warren", "leases", "create", "--id", "collect")
            self.ctr("warren", "leases", "delete", "--sync", "collect")

    def corrupt(self, tree: ImageTree) -> None:
        data = self.blobs.data[tree.blob.digest][::-1]
        if isinstance(self.content, FakeContent):
            self.content.blobs[tree.blob.digest] = data
        if self.containerd is not None:
            (path,) = self.containerd.directory.glob(f"root/*/blobs/*/{tree.blob.digest[7:]}")
            path.write_bytes(data)

    def ctr(self, namespace: str, *words: str) -> list[str]:
        assert self.containerd is not None
        command = ["ctr", "-a", str(self.containerd.socket), "-n", namespace, *words]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout.split()


@pytest.fixture
async def host(request: pytest.FixtureRequest, runtime: Runtime) -> AsyncIterator[Host]:
    if isinstance(runtime, FakeRuntime):
        yield Host(runtime, FakeImages(runtime), FakeContent(runtime), None, Blobs())
        return
    containerd: PrivateContainerd = request.getfixturevalue("containerd")
    content = ContainerdContent(containerd.endpoint)
    found = Host(runtime, CriImages(containerd.endpoint), content, containerd, Blobs())
    yield found
    for instance in await runtime.instances():
        await runtime.remove(instance)
    for image in await found.installed():
        await found.images.remove(image.id)
    for held in await content.held():
        await content.release(held.digest)
    if leases := found.ctr("warren", "leases", "list", "--quiet"):
        found.ctr("warren", "leases", "delete", "--sync", *leases)
    await content.close()
    await found.images.close()


@pytest.mark.parametrize("size", [0, 10, 5 * 2**20])
async def test_a_written_blob_can_be_read(host: Host, size: int) -> None:
    data = random.Random(size).randbytes(size)
    tree = host.blobs.add(data)
    before = await host.content.keep(tree.blob), await host.content.size(tree.blob.digest)

    await host.content.write(tree.blob, chunks(data[:3], data[3:]))
    await host.content.write(tree.blob, chunks(data))

    assert before == (False, None)
    assert (await host.content.keep(tree.blob), await host.content.expire()) == (True, True)
    assert (await host.content.size(tree.blob.digest), await host.read(tree)) == (size, data)


@pytest.mark.parametrize("sent", [b"0123456780", b"012345678", b"01234567890", b""])
async def test_wrong_data_is_rejected_and_leaves_nothing(host: Host, sent: bytes) -> None:
    tree = host.blobs.add(b"0123456789")

    with pytest.raises(InvalidInput, match="does not match its digest and size"):
        await host.content.write(tree.blob, chunks(sent))

    assert (await host.present(tree), await host.content.expire()) == ([False], False)


async def test_a_canceled_write_leaves_nothing_and_can_be_repeated(host: Host) -> None:
    tree, stalled = host.blobs.add(b"first, second"), asyncio.Event()

    async def half() -> AsyncIterator[bytes]:
        yield b"first, "
        stalled.set()
        await asyncio.Event().wait()

    writing = asyncio.create_task(host.content.write(tree.blob, half()))
    await stalled.wait()
    writing.cancel()
    await asyncio.wait([writing])

    assert not await host.content.expire()
    if host.containerd is not None:
        assert not list(host.containerd.directory.glob("root/*content*/ingest/*"))
    await host.blobs.stage(host.content, tree)
    assert await host.read(tree) == b"first, second"


@REAL_ONLY
async def test_an_abandoned_blob_is_deleted_from_the_disk(host: Host) -> None:
    assert host.containerd is not None
    tree = host.blobs.add(b"abandoned")
    content = ContainerdContent(host.containerd.endpoint, staged_for=timedelta(seconds=-1))
    await host.blobs.stage(host.content, tree)
    for lease in host.ctr("warren", "leases", "list", "--quiet"):
        await content.keep(tree.blob)
        host.ctr("warren", "leases", "delete", lease)

    assert not await content.expire()

    await content.close()
    assert not list(host.containerd.directory.glob(f"root/*/blobs/*/{tree.blob.digest[7:]}"))


async def test_the_disk_has_free_space(host: Host) -> None:
    disk = await host.content.disk()

    assert 0 < disk.available <= disk.total


async def test_a_held_index_is_kept_whole_until_it_is_released(host: Host) -> None:
    amd64 = host.blobs.manifest({"base": b"1"}, {"app": b"amd64"})
    arm64 = host.blobs.manifest({"base": b"1"}, {"app": b"arm64"}, architecture="arm64")
    index = host.blobs.index(amd64=amd64, arm64=arm64)
    await host.blobs.stage(host.content, index)

    await host.hold(index)
    await host.hold(index)
    await host.expire()
    held, present = await host.content.held(), await host.present(index)
    await host.content.release(index.blob.digest)
    await host.content.release(index.blob.digest)

    size = sum(blob.size for blob in index.blobs)
    assert [(each.digest, each.size) for each in held] == [(index.blob.digest, size)]
    assert (present, await host.present(index)) == ([True] * 8, [False] * 8)
    assert await host.content.held() == ()


async def test_a_release_keeps_the_layers_of_other_images(host: Host) -> None:
    old, new = (host.blobs.manifest({"base": b"2"}, {"app": each}) for each in (b"1", b"2"))
    for tree in (old, new):
        await host.blobs.stage(host.content, tree)
        await host.hold(tree)

    await host.content.release(old.blob.digest)

    assert await host.present(old) == [False, False, True, False]
    assert [each.digest for each in await host.content.held()] == [new.blob.digest]


async def test_an_incomplete_image_is_not_held(host: Host) -> None:
    tree = host.blobs.manifest({"app": b"incomplete"})
    await host.blobs.stage(host.content, replace(tree, children=tree.children[:1]))

    with pytest.raises(NotFound, match="is missing"):
        await host.hold(tree)

    assert await host.content.held() == ()


async def test_a_corrupt_blob_is_deleted_so_that_the_copy_can_be_repaired(host: Host) -> None:
    tree = host.blobs.manifest({"app": b"damaged"})
    await host.install(tree)
    await host.hold(tree)
    host.corrupt(layer := tree.children[1])

    with pytest.raises(DriverError, match="was corrupt on the disk"):
        await host.read(layer)

    assert (await host.content.held(), await host.present(layer)) == ((), [False])
    await host.blobs.stage(host.content, layer)
    await host.hold(tree)
    assert await host.read(layer) == host.blobs.data[layer.blob.digest]
    assert len(await host.content.held()) == 1


@REAL_ONLY
async def test_unpacking_finds_a_corrupt_blob_and_succeeds_with_a_new_one(host: Host) -> None:
    tree = host.blobs.manifest({"app": b"not unpacked"})
    await host.blobs.stage(host.content, tree)
    host.corrupt(tree.children[1])

    with pytest.raises(DriverError, match="was corrupt on the disk"):
        await host.install(tree)

    await host.runtime.ensure_image(await host.install(tree), PullPolicy.NEVER, None)


async def test_an_installed_image_is_local_and_can_be_pruned_but_its_held_copy_stays(
    host: Host,
) -> None:
    tree = host.blobs.manifest({"app": b"pruned"})
    await host.blobs.stage(host.content, tree)
    await host.hold(tree)

    name = await host.install(tree)
    await host.runtime.ensure_image(name, PullPolicy.NEVER, None)
    (image,) = await host.installed()
    await host.images.remove(image.id)
    await host.expire()

    assert (image.tags, await host.installed()) == ((), [])
    assert [each.digest for each in await host.content.held()] == [tree.blob.digest]
    await host.content.install(name, tree)
    await host.runtime.ensure_image(name, PullPolicy.NEVER, None)


async def test_the_layers_of_an_installed_image_are_reused_but_not_served(host: Host) -> None:
    tree = host.blobs.manifest({"app": b"reused"})
    await host.install(tree)
    await host.expire()
    layer = tree.children[1]

    served = await host.content.size(layer.blob.digest)

    assert (served, await host.content.keep(layer.blob)) == (None, True)
    assert await host.read(layer) == host.blobs.data[layer.blob.digest]


@REAL_ONLY
async def test_a_container_runs_from_the_layers_of_one_build(host: Host, log_dir: Path) -> None:
    base = {"busybox": program("busybox"), "code": b"exit 1"}
    amd64 = host.blobs.manifest(base, {"other": b""}, {"code": b"exit 7"})
    index = host.blobs.index(arm64=host.blobs.manifest({}, architecture="arm64"), amd64=amd64)

    name = await host.install(replace(index, children=(amd64,)))
    await host.expire()
    unpacked = host.ctr("k8s.io", "images", "check", "--quiet")
    order = a_start_request(log_dir, image=name, command=("/busybox", "sh", "/code"))
    await host.runtime.start(order)
    instance = await wait_exited(host.runtime, order.task.id)

    assert f"docker.io/library/shop@{index.blob.digest}" in unpacked
    assert instance.exit_code == 7


@REAL_ONLY
async def test_a_reset_deletes_all_pushed_images_and_no_other(host: Host) -> None:
    assert isinstance(host.content, ContainerdContent)
    before = await host.images.images()
    held, staged = host.blobs.manifest({"app": b"held"}), host.blobs.manifest({"app": b"staged"})
    await host.install(held)
    await host.hold(held)
    await host.blobs.stage(host.content, staged)

    await host.content.clear()

    assert await host.present(held) + await host.present(staged) == [False] * 6
    names = host.ctr("k8s.io", "images", "list", "--quiet")
    assert {name for name in names if name.startswith("sha256:")} == {each.id for each in before}


@REAL_ONLY
async def test_a_layer_that_differs_from_the_configuration_is_not_unpacked(host: Host) -> None:
    claimed = f"sha256:{'1' * 64}"
    tree = host.blobs.manifest({"app": b"forged"}, rootfs={"type": "layers", "diff_ids": [claimed]})

    with pytest.raises(InvalidInput, match="differs from the configuration"):
        await host.install(tree)

    assert await host.installed() == []
    snapshots = host.ctr("k8s.io", "snapshots", "list")
    assert not [key for key in snapshots if key == claimed or key.startswith("extract-")]
