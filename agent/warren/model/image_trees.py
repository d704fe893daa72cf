"""Describes the blobs of an OCI image as a tree, and reads its indexes and manifests.

An index lists manifests, and a manifest lists a configuration and layers. Docker's media types have
the same structure as OCI's.
"""

import hashlib
import json
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from typing import Any

from warren.model.errors import InvalidInput
from warren.model.pushed_images import ImageBlob
from warren.model.records import dataclass

DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
DOCUMENT_BYTES_MAX = 4 * 2**20
"""The size limit of an index, a manifest or a configuration, which are read into memory."""
_INDEXES = (
    "application/vnd.oci.image.index.v1+json",
    "application/vnd.docker.distribution.manifest.list.v2+json",
)
_MANIFESTS = (
    "application/vnd.oci.image.manifest.v1+json",
    "application/vnd.docker.distribution.manifest.v2+json",
)
_BASELINE_VARIANTS = ("", "v1", "v8")
"""The variants that every amd64 or arm64 CPU runs."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageTree:
    """A blob with the blobs that it refers to."""

    blob: ImageBlob
    media_type: str
    children: tuple["ImageTree", ...] = ()
    """An index's manifests, or a manifest's configuration followed by its layers."""

    @property
    def is_index(self) -> bool:
        """True if the blob lists manifests."""
        return self.media_type in _INDEXES

    @property
    def is_parent(self) -> bool:
        """True if the blob is an index or a manifest."""
        return self.media_type in (*_INDEXES, *_MANIFESTS)

    def walk(self) -> Iterator["ImageTree"]:
        """Yields this tree and all trees in it, parents first."""
        yield self
        for child in self.children:
            yield from child.walk()

    @property
    def blobs(self) -> tuple[ImageBlob, ...]:
        """Every blob of the tree once."""
        return tuple({each.blob.digest: each.blob for each in self.walk()}.values())


@dataclass(frozen=True, slots=True, kw_only=True)
class HeldImage:
    """A copy of a pushed image that a node keeps for the cluster."""

    digest: str
    size: int
    """The total size of the blobs in bytes."""
    since: datetime


def root_of(data: bytes) -> ImageTree:
    """Describes an index or a manifest, without its children. Raises InvalidInput."""
    blob = ImageBlob(digest=f"sha256:{hashlib.sha256(data).hexdigest()}", size=len(data))
    with _parsing(blob):
        document = json.loads(data)
        implied = _INDEXES[0] if "manifests" in document else _MANIFESTS[0]
        root = ImageTree(blob=blob, media_type=document.get("mediaType") or implied)
        if not root.is_parent:
            raise ValueError("unknown media type")
        return root


def children_of(parent: ImageTree, data: bytes, architecture: str = "") -> tuple[ImageTree, ...]:
    """Describes the blobs that an index or a manifest refers to. Raises InvalidInput.

    With an `architecture`, an index yields only the build that a runtime would choose, if any.
    """
    with _parsing(parent.blob):
        document = json.loads(data)
        if not parent.is_index:
            return tuple(map(_child, (document["config"], *(document["layers"] or ()))))
        entries = document["manifests"]
        return tuple(map(_child, _chosen(entries, architecture) if architecture else entries))


@contextmanager
def _parsing(blob: ImageBlob) -> Iterator[None]:
    try:
        yield
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise InvalidInput(f"{blob.digest[:19]} is not a valid image manifest or index") from error


def _chosen(entries: list[Mapping[str, Any]], architecture: str) -> list[Mapping[str, Any]]:
    """Returns the first entry for the platform, or else the first one that names no platform."""
    matching = [
        entry
        for entry in entries
        if (platform := entry.get("platform") or {}).get("architecture") == architecture
        and platform.get("os", "linux") == "linux"
        and platform.get("variant", "") in _BASELINE_VARIANTS
    ]
    return (matching or [entry for entry in entries if not entry.get("platform")])[:1]


def _child(entry: Mapping[str, Any]) -> ImageTree:
    blob = ImageBlob(digest=entry["digest"], size=int(entry["size"]))
    if not DIGEST.fullmatch(blob.digest) or blob.size < 0:
        raise ValueError("invalid descriptor")
    return ImageTree(blob=blob, media_type=str(entry["mediaType"]))
