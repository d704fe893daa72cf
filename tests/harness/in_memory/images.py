"""Gives the simulated workers the real code for pushed images, over content stores in memory."""

import random
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from warren.images import sources
from warren.images.contents import LocalImage
from warren.testing.fake_content import FakeContent, FakePeers
from warren.worker.tasks.pushed_images import PushedImages

from tests.contract.support.image_blobs import Blobs

LAYER_BYTES = 200_000


@dataclass(kw_only=True)
class ImageStores:
    """The content store of each node, by node ID."""

    contents: dict[str, FakeContent] = field(default_factory=dict)
    network: dict[str, FakePeers] = field(default_factory=dict)

    def add(self, node_id: str, address: str) -> PushedImages:
        """Returns the pushed images of a worker that starts. Its host may have some already."""
        content = self.contents.setdefault(node_id, FakeContent())
        return PushedImages(content, FakePeers(content, address, self.network))

    def fill(self, *node_ids: str) -> None:
        """Leaves no free space on the disks of these nodes."""
        for node_id in node_ids:
            self.contents[node_id].disk_size = 0

    def holding(self, digest: str) -> list[str]:
        """Returns the nodes that keep the image permanently."""
        return sorted(
            node_id
            for node_id, content in self.contents.items()
            if digest in content._held and digest in content.blobs
        )


def an_archive(directory: Path, version: int = 1, **settings: Any) -> Path:
    """Writes an image with a base layer that all versions share, and a layer of its own."""
    blobs, path = Blobs(), directory / f"image-{version}.tar"
    base = {"base": random.Random(0).randbytes(5 * LAYER_BYTES)}
    own = {"app": random.Random(version).randbytes(LAYER_BYTES)}
    blobs.write_archive(path, blobs.manifest(base, own, **settings))
    return path


def an_image(directory: Path, version: int = 1, **settings: Any) -> LocalImage:
    """Returns the image of `an_archive`."""
    return sources.read_archive(an_archive(directory, version, **settings), directory, label="test")
