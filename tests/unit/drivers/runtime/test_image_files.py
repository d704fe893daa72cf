"""Tests populating an empty volume from the image."""

import os
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any, cast

import grpc
import pytest
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime.image_files import VolumePopulator, copy, layers_of, resolve_in_root
from warren.model.errors import DriverError
from warren.testing.fake_volumes import FakeMounts


async def test_a_volume_gets_the_files_with_their_modes(tmp_path: Path) -> None:
    image, volume = tmp_path / "image", tmp_path / "site.v1"
    (image / "pages").mkdir(parents=True)
    (image / "pages" / "index").write_text("1")
    (image / "pages").chmod(0o500)
    (image / "latest").symlink_to("pages/index")
    image.chmod(0o1750)
    volume.mkdir()
    (tmp_path / ".site.v1.filling").mkdir()  # An interrupted copy left this behind.

    await copy(image, volume)

    assert (volume / "latest").readlink() == Path("pages/index")
    assert (volume / "latest").read_text() == "1"
    assert (volume / "pages").stat().st_mode & 0o7777 == 0o500
    assert volume.stat().st_mode & 0o7777 == 0o1750
    assert sorted(os.listdir(tmp_path)) == ["image", "site.v1"]  # noqa: PTH208


def test_a_link_in_the_image_cannot_escape_the_image(tmp_path: Path) -> None:
    root = tmp_path / "image"
    (root / "srv").mkdir(parents=True)
    (root / "srv" / "whole").symlink_to("/etc/app")
    (root / "srv" / "up").symlink_to("../../../../../etc")
    (root / "srv" / "round").symlink_to("round")

    assert resolve_in_root(root, "/srv/whole/data") == root / "etc/app/data"
    assert resolve_in_root(root, "/srv/up") == root / "etc"
    with pytest.raises(DriverError, match="too many levels of symbolic links"):
        resolve_in_root(root, "/srv/round")


def test_the_layers_exclude_the_writable_layer() -> None:
    options = ["index=off", "upperdir=/s/9/fs", "workdir=/s/9/work", "lowerdir=/s/2/fs:/s/1/fs"]

    assert layers_of("overlay", "overlay", options) == ["/s/2/fs", "/s/1/fs"]
    assert layers_of("bind", "/s/9", ["rbind", "rw"]) == ["/s/9"]
    assert layers_of("btrfs", "/dev/sdb", []) == []


# ------------------------------------------------------------------ before a container starts


class Channel:
    """A fake channel to a containerd that has one container with the given layers."""

    def __init__(self, *layers: Path) -> None:
        self._lower = ":".join(map(str, layers))

    def unary_unary(self, method: str, *_: object) -> Callable[..., Awaitable[bytes]]:
        async def call(request: bytes, **_options: Any) -> bytes:
            if method.endswith("Containers/Get"):
                container = own.Container(snapshotter="overlayfs", snapshot_key="c1")
                return own.GetContainerResponse(container=container).SerializeToString()
            asked = own.SnapshotRequest.FromString(request)
            assert (asked.snapshotter, asked.key) == ("overlayfs", "c1")
            options = ["upperdir=/none", f"lowerdir={self._lower}"]
            mount = own.SnapshotMount(type="overlay", options=options)
            return own.SnapshotMounts(mounts=[mount]).SerializeToString()

        return call


async def test_only_empty_volumes_that_request_it_are_populated(tmp_path: Path) -> None:
    upper, lower = tmp_path / "2", tmp_path / "1"
    for layer, text in ((lower, "old"), (upper, "new")):
        (layer / "www").mkdir(parents=True)
        (layer / "www" / "index").write_text(text)
    (lower / "www" / "style").write_text("plain")
    volumes = {name: tmp_path / name for name in ("empty", "used", "bare", "elsewhere")}
    for path in volumes.values():
        path.mkdir()
    (volumes["used"] / "mine").write_text("mine")
    mounts = [
        Mount(source=volumes["empty"], target="/www", from_image=True),
        Mount(source=volumes["used"], target="/www", from_image=True),
        Mount(source=volumes["bare"], target="/www"),
        Mount(source=volumes["elsewhere"], target="/not/in/the/image", from_image=True),
    ]

    channel = cast(grpc.aio.Channel, Channel(upper, lower))
    await VolumePopulator(FakeMounts(), tmp_path / "image").fill(channel, "c1", mounts)

    found = {
        name: {file.name: file.read_text() for file in path.iterdir()}
        for name, path in volumes.items()
    }
    assert found == {
        "empty": {"index": "new", "style": "plain"},
        "used": {"mine": "mine"},
        "bare": {},
        "elsewhere": {},
    }
