"""Reads the files of an image archive or an OCI layout directory, by name.

An archive is never extracted. Its members are read in place, so a path or link in it cannot lead
to any other file of this machine. A compressed archive is first decompressed into one temporary
file, because the members are needed in another order than the one in which they are stored.
"""

import bz2
import gzip
import lzma
import posixpath
import shutil
import subprocess
import tarfile
import zlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from warren.compression import GZIP_MAGIC, ZSTD_MAGIC
from warren.model.errors import DriverError, InvalidInput

CHUNK_BYTES = 1 << 20
_OPENERS = {GZIP_MAGIC: gzip.open, b"BZh": bz2.open, b"\xfd7zXZ\x00": lzma.open}
_MEMBERS_MAX = 100_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Extent:
    """A range of bytes in a file."""

    path: Path
    offset: int
    size: int

    def chunks(self, chunk_bytes: int = CHUNK_BYTES) -> Iterator[bytes]:
        """Yields the bytes of the range. Ends early if the file has become shorter."""
        try:
            with self.path.open("rb") as file:
                file.seek(self.offset)
                left = self.size
                while left and (chunk := file.read(min(left, chunk_bytes))):
                    left -= len(chunk)
                    yield chunk
        except OSError as error:
            raise InvalidInput(f"cannot read {self.path}: {error.strerror}") from error


def list_files(path: Path, *, label: str, scratch: Path) -> Mapping[str, Extent]:
    """Returns the files of an archive or directory by name. `label` names it in errors."""
    try:
        if path.is_dir():
            return _layout_files(path)
        return _members(_decompressed(path, scratch / "decompressed.tar", label), label)
    except (EOFError, zlib.error, lzma.LZMAError, tarfile.TarError) as error:
        raise damaged(label, str(error)) from error
    except OSError as error:
        if error.errno is None:  # gzip and bz2 report invalid data in this way.
            raise damaged(label, str(error)) from error
        raise InvalidInput(
            f"cannot read {label}: {error.strerror} ({error.filename or scratch})"
        ) from error


def damaged(label: str, cause: str) -> InvalidInput:
    return InvalidInput(f"{label} is damaged or incomplete ({cause}); export the image again")


def _layout_files(directory: Path) -> Mapping[str, Extent]:
    paths = [directory / "index.json", *directory.glob("blobs/*/*")]
    return {
        path.relative_to(directory).as_posix(): Extent(
            path=path, offset=0, size=path.stat().st_size
        )
        for path in paths
        if path.is_file()
    }


def _decompressed(path: Path, target: Path, label: str) -> Path:
    with path.open("rb") as file:
        start = file.read(8)
    for magic, opener in _OPENERS.items():
        if start.startswith(magic):
            with opener(path, "rb") as source, target.open("wb") as output:  # type: ignore[operator]
                shutil.copyfileobj(source, output, CHUNK_BYTES)
            return target
    if not start.startswith(ZSTD_MAGIC):
        return path
    if not (zstd := shutil.which("zstd")):
        raise DriverError(f"{label} is compressed with zstd; install the zstd program to read it")
    with path.open("rb") as compressed, target.open("wb") as output:
        done = subprocess.run(
            [zstd, "-dc"], stdin=compressed, stdout=output, stderr=subprocess.PIPE, check=False
        )
    if done.returncode:
        raise damaged(label, " ".join(done.stderr.decode(errors="replace").split()))
    return target


def _members(path: Path, label: str) -> Mapping[str, Extent]:
    files: dict[str, Extent] = {}
    links: dict[str, str] = {}
    try:
        archive = tarfile.open(path, "r:")  # noqa: SIM115 - only opening has this meaning
    except tarfile.ReadError as error:
        raise InvalidInput(f"{label} is not a tar archive of an image ({error})") from error
    with archive:
        for count, member in enumerate(archive):
            if count == _MEMBERS_MAX:
                raise InvalidInput(
                    f"{label} has more than {_MEMBERS_MAX} files, so it is not an image archive"
                )
            name = posixpath.normpath(member.name)
            if member.isreg() and not member.issparse():
                files[name] = Extent(path=path, offset=member.offset_data, size=member.size)
            elif member.issym():  # `docker save` stores a repeated layer as a link.
                links[name] = posixpath.normpath(
                    posixpath.join(posixpath.dirname(name), member.linkname)
                )
            elif member.islnk():
                links[name] = posixpath.normpath(member.linkname)
        # tarfile stops silently at a header that is cut off or invalid.
        end = Extent(path=path, offset=archive.offset, size=tarfile.BLOCKSIZE)
        if b"".join(end.chunks()) != bytes(tarfile.BLOCKSIZE):
            raise damaged(label, "unexpected end of data")
    return files | {name: files[target] for name, target in links.items() if target in files}
