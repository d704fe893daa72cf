"""Builds OCI images in memory, as the blobs that a push sends."""

import gzip
import hashlib
import io
import json
import shutil
import tarfile
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from warren.drivers.runtime.protocols import ContentStore
from warren.model.image_trees import ImageTree
from warren.model.pushed_images import ImageBlob

_OCI = "application/vnd.oci.image"


@dataclass
class Blobs:
    """The blobs of any number of images."""

    data: dict[str, bytes] = field(default_factory=dict)

    def add(self, data: bytes, kind: str = "layer.v1.tar", *children: ImageTree) -> ImageTree:
        """Adds one blob."""
        blob = ImageBlob(digest=_digest(data), size=len(data))
        self.data[blob.digest] = data
        return ImageTree(blob=blob, media_type=f"{_OCI}.{kind}", children=children)

    def manifest(
        self, *layers: Mapping[str, bytes], architecture: str = "amd64", **settings: Any
    ) -> ImageTree:
        """Adds an image with these files in each layer. `settings` go into its configuration."""
        archives = [_tar(files) for files in layers]
        rootfs = {"type": "layers", "diff_ids": list(map(_digest, archives))}
        document = {"architecture": architecture, "os": "linux", "rootfs": rootfs, **settings}
        config = self.add(json.dumps(document).encode(), "config.v1+json")
        packed = [
            self.add(gzip.compress(each, 1, mtime=0), "layer.v1.tar+gzip") for each in archives
        ]
        listed = {"config": _described(config), "layers": list(map(_described, packed))}
        data = json.dumps({"schemaVersion": 2, **listed}).encode()
        return self.add(data, "manifest.v1+json", config, *packed)

    def index(self, **builds: ImageTree) -> ImageTree:
        """Adds an index of these manifests, by architecture."""
        entries = [
            {**_described(tree), "platform": {"os": "linux", "architecture": architecture}}
            for architecture, tree in builds.items()
        ]
        data = json.dumps({"schemaVersion": 2, "manifests": entries}).encode()
        return self.add(data, "index.v1+json", *builds.values())

    async def stage(self, store: ContentStore, tree: ImageTree) -> None:
        """Writes all blobs of an image to a store."""
        for blob in tree.blobs:
            await store.write(blob, chunks(self.data[blob.digest]))

    def write_archive(self, path: Path, tree: ImageTree) -> None:
        """Writes an image as an OCI archive."""
        index = {"schemaVersion": 2, "manifests": [_described(tree)]}
        files = {
            "oci-layout": b'{"imageLayoutVersion": "1.0.0"}',
            "index.json": json.dumps(index).encode(),
            **{f"blobs/{b.digest.replace(':', '/')}": self.data[b.digest] for b in tree.blobs},
        }
        path.write_bytes(_tar(files))


async def chunks(*pieces: bytes) -> AsyncIterator[bytes]:
    """Yields the pieces."""
    for piece in pieces:
        yield piece


def program(name: str) -> bytes:
    """Returns a program of this machine."""
    return Path(str(shutil.which(name))).read_bytes()


def _described(tree: ImageTree) -> dict[str, object]:
    return {"mediaType": tree.media_type, "digest": tree.blob.digest, "size": tree.blob.size}


def _digest(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def _tar(files: Mapping[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), 0o755
            archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()
