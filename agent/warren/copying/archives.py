"""Reads the members of a tar archive from a stream, and rejects a truncated archive."""

import io
import tarfile
from collections.abc import Iterator
from typing import IO, Self

from warren.model.errors import FailedPrecondition


class ChunkReader(io.RawIOBase):
    """Presents an iterator of bytes as a readable file."""

    def __init__(self, chunks: Iterator[bytes]) -> None:
        self._chunks = filter(None, chunks)
        self._rest = memoryview(b"")

    def readable(self) -> bool:
        """Returns True."""
        return True

    def readinto(self, buffer: "bytearray | memoryview") -> int:  # type: ignore[override]
        """Fills the buffer and returns the number of bytes read, which is 0 at the end."""
        self._rest = self._rest or memoryview(next(self._chunks, b""))
        size = min(len(buffer), len(self._rest))
        buffer[:size], self._rest = self._rest[:size], self._rest[size:]
        return size


class _Member(tarfile.TarInfo):
    @classmethod
    def fromtarfile(cls, archive: tarfile.TarFile) -> Self:
        """Raises ReadError for a missing or corrupt header, which tarfile would treat as the
        end.
        """
        try:
            return super().fromtarfile(archive)
        except tarfile.EOFHeaderError:  # type: ignore[attr-defined]
            raise
        except tarfile.HeaderError as error:
            raise tarfile.ReadError(str(error)) from error


def members(source: IO[bytes]) -> Iterator[tuple[tarfile.TarInfo, IO[bytes] | None]]:
    """Yields each member, with the content of a regular file. The archive may be compressed."""
    with tarfile.open(fileobj=source, mode="r|*", tarinfo=_Member, bufsize=2**16) as archive:
        while member := archive.next():
            yield member, archive.extractfile(member) if member.isreg() else None
            archive.members.clear()  # type: ignore[attr-defined]  # It would keep every header.


def corrupt_archive_error(error: tarfile.TarError) -> FailedPrecondition:
    """Returns the user-facing error for a corrupt archive."""
    return FailedPrecondition(f"the input is not a complete tar archive: {error}")
