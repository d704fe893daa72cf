"""Finds an image in the files of an OCI layout or a `docker save` archive.

Blobs are passed on as they are, so an image keeps its digest, and a layer has the same digest in
every image that contains it. Only two documents are ever written here, both from the input alone:
the manifest that an archive of Docker 24 or older lacks, and a shorter index if the archive has
only some platforms of a multi-architecture image.
"""

import hashlib
import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from warren.compression import GZIP_MAGIC, ZSTD_MAGIC
from warren.images.archives import CHUNK_BYTES, Extent, damaged
from warren.model import image_settings
from warren.model.errors import InvalidInput
from warren.model.image_trees import DIGEST

OCI_INDEX = "application/vnd.oci.image.index.v1+json"
OCI_MANIFEST = "application/vnd.oci.image.manifest.v1+json"
_OCI_CONFIG = "application/vnd.oci.image.config.v1+json"
_OCI_LAYER = "application/vnd.oci.image.layer.v1.tar"
_INDEXES = (OCI_INDEX, "application/vnd.docker.distribution.manifest.list.v2+json")
_MANIFESTS = (OCI_MANIFEST, "application/vnd.docker.distribution.manifest.v2+json")
_DOCUMENT_BYTES_MAX = 4 << 20
_NESTING_MAX = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class Descriptor:
    """Identifies a blob, as an OCI descriptor does."""

    media_type: str
    digest: str
    size: int


@dataclass(frozen=True, slots=True, kw_only=True)
class LocalImage:
    """An image on the control node. Its blobs can be read while its source is open."""

    label: str
    """The image or file as the user named it, for messages."""
    name: str
    """The name that the source gives to the image, or empty if it has none."""
    root: Descriptor
    """The manifest, or the index of a multi-architecture image."""
    blobs: tuple[Descriptor, ...]
    """Every blob once. A blob comes after those that it refers to, so `root` is the last."""
    architectures: tuple[str, ...]
    volumes: tuple[str, ...]
    user: str
    settings: image_settings.ImageSettings | None = None
    contents: Mapping[str, Extent | bytes] = field(repr=False)

    @property
    def size(self) -> int:
        return sum(blob.size for blob in self.blobs)

    def read(self, digest: str, *, chunk_bytes: int = CHUNK_BYTES) -> Iterator[bytes]:
        """Yields a blob in chunks. Raises InvalidInput instead of yielding the last chunk if the
        bytes do not match the digest, so that no reader ever gets a complete, damaged blob.
        """
        return _verified(self.contents[digest], digest, self.label, chunk_bytes)


def find_image(files: Mapping[str, Extent], *, label: str, name: str = "") -> LocalImage:
    """Returns the image in an archive. `name` selects one if the archive has several."""
    reader = _Reader(files, label)
    try:
        if "index.json" in files and (index := reader.document(files["index.json"])).get(
            "manifests"
        ):
            found, root = reader.from_layout(index, name)
        elif "manifest.json" in files:
            found, root = reader.from_docker_archive(reader.document(files["manifest.json"]), name)
        else:
            raise InvalidInput(
                f"{label} contains no image; use an OCI layout or archive, "
                "or the output of docker save (not of docker export)"
            )
        return reader.image(found, root)
    except (KeyError, TypeError, ValueError, AttributeError, RecursionError) as error:
        raise damaged(label, f"its metadata is invalid: {type(error).__name__} {error}") from error


def combine(images: list[LocalImage]) -> LocalImage:
    """Returns one multi-architecture image, from images that have one architecture each."""
    if len(images) == 1:
        return images[0]
    reader = _Reader({}, images[0].label)
    entries = []
    for image in images:
        reader.contents |= image.contents
        for blob in image.blobs:
            if blob.media_type in _MANIFESTS:
                config = reader.load(_descriptor(reader.load(blob)["config"]))
                platform = {
                    key: config[key] for key in ("architecture", "os", "variant") if config.get(key)
                }
                entries.append(_entry(blob) | {"platform": platform})
    return reader.image(images[0].name, reader.write(OCI_INDEX, manifests=entries))


class _Reader:
    def __init__(self, files: Mapping[str, Extent], label: str) -> None:
        self._files = files
        self._label = label
        self.contents: dict[str, Extent | bytes] = {
            "sha256:" + name.removeprefix("blobs/sha256/"): extent
            for name, extent in files.items()
            if name.startswith("blobs/sha256/")
        }
        self._blobs: dict[str, Descriptor] = {}
        self._configs: list[Any] = []

    def from_layout(self, index: Any, wanted: str) -> tuple[str, Descriptor]:
        entries = index["manifests"]
        names = [_name_in(entry.get("annotations") or {}) for entry in entries]
        digests = [entry["digest"] for entry in entries]
        platforms = {
            json.dumps(entry["platform"], sort_keys=True)
            for entry in entries
            if "platform" in entry
        }
        if len(set(names)) == 1 and len(platforms) == len(set(digests)) > 1:
            return names[0], self.write(OCI_INDEX, manifests=entries)
        chosen = self._choose(list(zip(names, digests, strict=True)), wanted)
        # A name without a tag or repository, such as `latest`, is only a tag within the layout.
        name = names[chosen] if re.search("[:/]", names[chosen]) else ""
        return name, _descriptor(entries[chosen])

    def from_docker_archive(self, entries: Any, wanted: str) -> tuple[str, Descriptor]:
        tagged = [(tag, entry) for entry in entries for tag in entry.get("RepoTags") or [""]]
        name, entry = tagged[
            self._choose([(tag, entry["Config"]) for tag, entry in tagged], wanted)
        ]
        config = self._hashed(self._file(entry["Config"]), _OCI_CONFIG)
        unpacked_digests = self.load(config)["rootfs"]["diff_ids"]
        layers = [
            _entry(self._layer(self._file(path), digest))
            for path, digest in zip(entry["Layers"], unpacked_digests, strict=True)
        ]
        return str(name), self.write(OCI_MANIFEST, config=_entry(config), layers=layers)

    def image(self, name: str, root: Descriptor) -> LocalImage:
        root = self._visit(root, depth=0)
        configs = [config for config in self._configs if config.get("os") == "linux"]
        if not configs:
            raise InvalidInput(f"{self._label} is not a container image for Linux")
        settings = [config.get("config") or {} for config in configs]
        return LocalImage(
            label=self._label,
            name=name,
            root=root,
            blobs=tuple(self._blobs.values()),
            architectures=tuple(sorted({str(config["architecture"]) for config in configs})),
            volumes=tuple(
                sorted({str(path) for each in settings for path in each.get("Volumes") or ()})
            ),
            user=str(settings[0].get("User") or ""),
            settings=image_settings.from_config(settings[0]),
            contents={digest: self.contents[digest] for digest in self._blobs},
        )

    def document(self, content: Extent | bytes, digest: str = "") -> Any:
        if _size(content) > _DOCUMENT_BYTES_MAX:
            raise InvalidInput(f"{self._label} has a manifest or config of more than 4 MiB")
        chunks = (
            _verified(content, digest, self._label, CHUNK_BYTES)
            if digest
            else _chunks(content, CHUNK_BYTES)
        )
        return json.loads(b"".join(chunks))

    def load(self, blob: Descriptor) -> Any:
        return self.document(self._content(blob), blob.digest)

    def write(self, media_type: str, **fields: object) -> Descriptor:
        document = {"schemaVersion": 2, "mediaType": media_type, **fields}
        return self._hashed(
            json.dumps(document, separators=(",", ":"), sort_keys=True).encode(), media_type
        )

    def _visit(self, blob: Descriptor, *, depth: int) -> Descriptor:
        """Collects a manifest or index and its parts. Returns it, or its replacement."""
        if blob.digest in self._blobs:
            return blob
        document = self.load(blob)
        if blob.media_type in _INDEXES and depth < _NESTING_MAX:
            # Docker keeps the whole index of a pulled image, but only the platforms that it pulled.
            entries = [
                entry | _entry(self._visit(_descriptor(entry), depth=depth + 1))
                for entry in document["manifests"]
                if entry["digest"] in self.contents
            ]
            if not entries:
                raise damaged(self._label, f"it has no manifest of the index {blob.digest}")
            if entries != document["manifests"]:
                blob = self.write(blob.media_type, manifests=entries)
        elif blob.media_type in _MANIFESTS:
            config = _descriptor(document["config"])
            self._configs.append(self.load(config))
            for part in (*map(_descriptor, document["layers"] or ()), config):
                self._content(part)
                self._blobs.setdefault(part.digest, part)
        else:
            raise InvalidInput(
                f"{self._label} is not a container image: its type is {blob.media_type!r}"
            )
        self._blobs[blob.digest] = blob
        return blob

    def _choose(self, images: list[tuple[str, str]], wanted: str) -> int:
        """Returns the position of the wanted image, among pairs of a name and an identity."""
        for position, (name, _) in enumerate(images):
            if wanted and _short(name) == _short(wanted):
                return position
        if not images:
            raise InvalidInput(f"{self._label} contains no image")
        if len({identity for _, identity in images}) > 1:
            names = ", ".join(repr(name) if name else "one without a name" for name, _ in images)
            raise InvalidInput(
                f"{self._label} contains several images ({names}); give the name of one"
            )
        return 0

    def _layer(self, extent: Extent, unpacked_digest: str) -> Descriptor:
        start = next(extent.chunks(4), b"")
        if start.startswith(GZIP_MAGIC):
            return self._hashed(extent, _OCI_LAYER + "+gzip")
        if start.startswith(ZSTD_MAGIC):
            return self._hashed(extent, _OCI_LAYER + "+zstd")
        self.contents[unpacked_digest] = extent
        return Descriptor(media_type=_OCI_LAYER, digest=unpacked_digest, size=extent.size)

    def _hashed(self, content: Extent | bytes, media_type: str) -> Descriptor:
        hashed = hashlib.sha256()
        for chunk in _chunks(content, CHUNK_BYTES):
            hashed.update(chunk)
        digest = "sha256:" + hashed.hexdigest()
        self.contents[digest] = content
        return Descriptor(media_type=media_type, digest=digest, size=_size(content))

    def _file(self, name: str) -> Extent:
        if name not in self._files:
            raise damaged(self._label, f"it lacks the file {name!r}")
        return self._files[name]

    def _content(self, blob: Descriptor) -> Extent | bytes:
        if blob.digest not in self.contents:
            raise damaged(self._label, f"it lacks the blob {blob.digest}")
        content = self.contents[blob.digest]
        if _size(content) != blob.size:
            raise damaged(
                self._label, f"{blob.digest} has {_size(content)} bytes instead of {blob.size}"
            )
        return content


def _verified(
    content: Extent | bytes, digest: str, label: str, chunk_bytes: int
) -> Iterator[bytes]:
    hashed = hashlib.sha256()
    held = b""
    for chunk in _chunks(content, chunk_bytes):
        if held:
            yield held
        hashed.update(chunk)
        held = chunk
    if "sha256:" + hashed.hexdigest() != digest:
        raise damaged(label, f"the content of {digest} does not match its digest")
    if held:
        yield held


def _chunks(content: Extent | bytes, chunk_bytes: int) -> Iterator[bytes]:
    if isinstance(content, Extent):
        return content.chunks(chunk_bytes)
    return (content[start : start + chunk_bytes] for start in range(0, len(content), chunk_bytes))


def _size(content: Extent | bytes) -> int:
    return content.size if isinstance(content, Extent) else len(content)


def _descriptor(entry: Any) -> Descriptor:
    if not DIGEST.fullmatch(entry["digest"]):
        raise ValueError(f"{entry['digest']!r} is not a SHA-256 digest")
    return Descriptor(
        media_type=str(entry["mediaType"]), digest=entry["digest"], size=int(entry["size"])
    )


def _entry(blob: Descriptor) -> dict[str, object]:
    return {"mediaType": blob.media_type, "digest": blob.digest, "size": blob.size}


def _name_in(annotations: Mapping[str, str]) -> str:
    return annotations.get("io.containerd.image.name") or annotations.get(
        "org.opencontainers.image.ref.name", ""
    )


def _short(name: str) -> str:
    return re.sub(r"^(localhost/|docker\.io/(library/)?)|:latest$", "", name)
