"""Opens the image that a user names: an archive, an OCI layout, or an image of a local tool."""

import os
import re
import shutil
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from warren.images import archives, contents, tools
from warren.images.contents import LocalImage
from warren.model.errors import InvalidInput, NotFound

_FILE_PREFIX = re.compile(r"(oci-archive|docker-archive|oci):(?=.*[/.])")
_LOOKS_LIKE_PATH = re.compile(r"[/.~].*|[^:]*\.(tar|tgz|oci|gz|bz2|xz|zst)", re.IGNORECASE)
_REFERENCE = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.:/@-]*")


@contextmanager
def open_image(
    source: str, *, builder: str = "", name: str = "", base: Path = Path()
) -> Iterator[LocalImage]:
    """Opens an image, and removes its temporary files afterward.

    `source` is a path relative to `base`, `-` for an archive on standard input, or the name or ID
    of an image in Docker, Podman or buildah. `builder` limits the search to one of these tools.
    `name` selects an image if an archive has several.
    """
    with scratch_directory() as scratch:
        if source == "-":
            yield read_archive(_spooled_input(scratch), scratch, label="standard input", name=name)
        elif path := _path_of(source, base):
            yield read_archive(path, scratch, label=source, name=name)
        else:
            yield export(_tool_with(source, builder), source, scratch)


@contextmanager
def scratch_directory() -> Iterator[Path]:
    """Provides a private directory for exported images."""
    # /tmp is in memory on many systems, and an image can be larger than the memory.
    on_disk = "/var/tmp" if "TMPDIR" not in os.environ and os.access("/var/tmp", os.W_OK) else None
    with tempfile.TemporaryDirectory(prefix="warren-image-", dir=on_disk) as directory:
        yield Path(directory)


def read_archive(path: Path, scratch: Path, *, label: str, name: str = "") -> LocalImage:
    return contents.find_image(
        archives.list_files(path, label=label, scratch=scratch), label=label, name=name
    )


def export(tool: tools.Tool, reference: str, scratch: Path, *, label: str = "") -> LocalImage:
    """Exports a tool's image into a new directory in `scratch`, and opens it."""
    directory = Path(tempfile.mkdtemp(dir=scratch))
    image = read_archive(
        tool.export(reference, directory), directory, label=label or reference, name=reference
    )
    is_id = re.fullmatch("(sha256:)?[0-9a-f]{12,64}", reference)
    return replace(image, name="" if is_id else reference.partition("@")[0])


def _path_of(source: str, base: Path) -> Path | None:
    text = _FILE_PREFIX.sub("", source, count=1) if _FILE_PREFIX.match(source) else source
    path = base / os.path.expanduser(text)  # noqa: PTH111 - this accepts an unknown user
    try:
        # An image often has the name of the directory or program that it was built from.
        if (path / "oci-layout").is_file():
            return path
        if text == source and not _LOOKS_LIKE_PATH.fullmatch(source):
            return path if path.is_file() and tarfile.is_tarfile(path) else None
        if not path.exists():
            raise NotFound(f"the image archive {path} does not exist")
    except OSError as error:
        raise InvalidInput(f"cannot read {path}: {error.strerror}") from error
    return path


def _tool_with(reference: str, builder: str) -> tools.Tool:
    if not _REFERENCE.fullmatch(reference):
        raise InvalidInput(f"{reference!r} is neither the name of an image nor an image archive")
    asked = []
    for tool in tools.usable_tools(builder):
        if tool.has_image(reference):
            return tool
        asked.append(tool.name)
    raise NotFound(
        f"the image {reference} is not in {' or '.join(asked)} on this machine; "
        "build or pull it first, or give the path of an archive"
    )


def _spooled_input(scratch: Path) -> Path:
    path = scratch / "input"
    try:
        with path.open("wb") as file:
            shutil.copyfileobj(sys.stdin.buffer, file, archives.CHUNK_BYTES)
    except OSError as error:
        raise InvalidInput(f"cannot copy standard input to {scratch}: {error.strerror}") from error
    return path
