"""The contract of `HostMounts`, for the kernel's mounts and for the fake."""

import asyncio
import os
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from warren.drivers.host.host_mounts import SystemMounts
from warren.drivers.host.protocols import HostMounts
from warren.model.errors import DriverError
from warren.testing.fake_volumes import FakeMounts


@pytest.fixture
def target(tmp_path: Path) -> Path:
    return tmp_path / "mounts" / "target"


@pytest.fixture(params=["fake", "real"])
async def mounts(request: pytest.FixtureRequest, target: Path) -> AsyncIterator[HostMounts]:
    made = FakeMounts() if request.param == "fake" else SystemMounts()
    yield made
    await made.unmount(target)


async def test_a_second_mount_keeps_the_first(mounts: HostMounts, target: Path) -> None:
    await mounts.mount("tmpfs", "tmpfs", target, ())
    (target / "row").write_text("1")

    await mounts.mount("tmpfs", "tmpfs", target, ())

    assert (target / "row").read_text() == "1"


async def test_a_tmpfs_is_gone_with_its_files_after_the_unmount(
    mounts: HostMounts, target: Path
) -> None:
    await mounts.mount("tmpfs", "tmpfs", target, ())
    (target / "row").write_text("1")

    await mounts.unmount(target)
    await mounts.unmount(target)

    assert list(target.parent.iterdir()) == []


@pytest.mark.parametrize("was_mounted", [False, True])
async def test_files_in_the_mount_point_are_never_removed(
    mounts: HostMounts, target: Path, was_mounted: bool
) -> None:
    await asyncio.to_thread(target.mkdir, parents=True)
    (target / "row").write_text("1")
    if was_mounted:
        await mounts.mount("tmpfs", "tmpfs", target, ())

    await mounts.unmount(target)

    assert (target / "row").read_text() == "1"


async def test_an_overlay_shows_the_first_layer_on_top(
    mounts: HostMounts, target: Path, tmp_path: Path
) -> None:
    upper, lower = tmp_path / "upper", tmp_path / "lower"
    for layer in (upper, lower):
        layer.mkdir()
        (layer / "both").write_text(layer.name)
        (layer / layer.name).write_text(layer.name)

    await mounts.mount("overlay", "overlay", target, (f"lowerdir={upper}:{lower}",))

    seen = {name: (target / name).read_text() for name in ("both", "upper", "lower")}
    assert seen == {"both": "upper", "upper": "upper", "lower": "lower"}


async def test_an_overlay_has_as_many_layers_as_an_image_can(
    mounts: HostMounts, target: Path, tmp_path: Path
) -> None:
    snapshots = tmp_path / "io.containerd.snapshotter.v1.overlayfs/snapshots"
    layers = [snapshots / str(1_000_000 + number) / "fs" for number in range(128)]
    for layer in layers:
        layer.mkdir(parents=True)
        (layer / layer.parent.name).touch()

    await mounts.mount("overlay", "overlay", target, (f"lowerdir={':'.join(map(str, layers))}",))

    assert len(await asyncio.to_thread(os.listdir, target)) == len(layers)


async def test_options_that_the_kernel_would_truncate_are_refused(target: Path) -> None:
    layers = ":".join(f"/snapshots/{number}/fs" for number in range(1000))

    with pytest.raises(DriverError, match="the kernel accepts at most 4095"):
        await SystemMounts().mount("overlay", "overlay", target, (f"lowerdir={layers}",))


async def test_a_mount_point_that_cannot_be_made_is_a_driver_error(
    mounts: HostMounts, target: Path
) -> None:
    target.parent.write_text("a file")

    with pytest.raises(DriverError, match=f"cannot create {target}: Not a directory"):
        await mounts.mount("tmpfs", "tmpfs", target, ())
