"""Compresses streams in transit: pushed blobs, copies, and the input and output of commands.

Each piece of a stream is a gzip member of its own, so a sender can skip those that do not shrink.
Only the two ends of a stream do this work. Managers relay the pieces as they are, and nothing is
stored in this form, so digests do not depend on it.
"""

import zlib
from collections.abc import Iterator

from warren.model.errors import InvalidInput

GZIP_MAGIC = b"\x1f\x8b"
ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
PIECE_BYTES_MAX = 2**18
"""The most that a receiver decompresses at a time."""
_PIECE_BYTES_MIN = 512
_GZIP = 16 + zlib.MAX_WBITS
_LEVEL = 1
"""The fastest level. Higher ones save about a tenth more, but would slow down a local network."""
_USEFUL_RATIO = 0.95
_SKIPS_MAX = 15


def is_compressed(start: bytes) -> bool:
    """Returns whether data that begins with these bytes is in a compressed format of layers."""
    return start.startswith((GZIP_MAGIC, ZSTD_MAGIC))


class Compressor:
    """Compresses the pieces of one stream.

    It leaves a stream alone that is already compressed. While pieces do not shrink, as in a video,
    it tries fewer and fewer of them.
    """

    def __init__(self, *, enabled: bool = True) -> None:
        self._enabled = enabled
        self._is_first = True
        self._backoff = 0
        self._skips = 0

    def compress(self, piece: bytes) -> bytes | None:
        """Returns the piece as a gzip member, or None if it is to be sent as it is."""
        if self._is_first and is_compressed(piece):
            self._enabled = False
        self._is_first = False
        if not (self._enabled and _PIECE_BYTES_MIN <= len(piece) <= PIECE_BYTES_MAX):
            return None
        if self._skips:
            self._skips -= 1
            return None
        member = zlib.compress(piece, _LEVEL, _GZIP)
        if len(member) <= _USEFUL_RATIO * len(piece):
            self._backoff = 0
            return member
        self._skips, self._backoff = self._backoff, min(2 * self._backoff + 1, _SKIPS_MAX)
        return None

    def member(self, piece: bytes) -> bytes:
        """Returns the piece as a gzip member, even if that is not smaller."""
        return self.compress(piece) or zlib.compress(piece, zlib.Z_NO_COMPRESSION, _GZIP)


def decompress(member: bytes) -> bytes:
    """Returns one piece. Raises InvalidInput if it is damaged or too large."""
    decompressor = zlib.decompressobj(_GZIP)
    try:
        piece = decompressor.decompress(member, PIECE_BYTES_MAX + 1)
    except zlib.error as error:
        raise _damaged() from error
    if len(piece) > PIECE_BYTES_MAX:
        raise InvalidInput(f"a compressed message expands to more than {PIECE_BYTES_MAX} bytes")
    if not decompressor.eof or decompressor.unused_data:
        raise _damaged()
    return piece


class Decompressor:
    """Decompresses consecutive gzip members that arrive without their boundaries."""

    def __init__(self) -> None:
        self._member = zlib.decompressobj(_GZIP)

    def feed(self, data: bytes) -> Iterator[bytes]:
        """Yields the content in bounded pieces. Raises InvalidInput if the data is damaged."""
        while data:
            try:
                yield self._member.decompress(data, PIECE_BYTES_MAX)
            except zlib.error as error:
                raise _damaged() from error
            if self._member.eof:
                data, self._member = self._member.unused_data, zlib.decompressobj(_GZIP)
            else:
                data = self._member.unconsumed_tail


def _damaged() -> InvalidInput:
    return InvalidInput("the compressed data is damaged")
