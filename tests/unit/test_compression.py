"""Tests the compression of streams, piece by piece."""

import gzip
import random
import zlib

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.compression import PIECE_BYTES_MAX, ZSTD_MAGIC, Compressor, Decompressor, decompress
from warren.model.errors import InvalidInput

TEXT = b"some text " * 1000
NOISE = random.Random(0).randbytes(10_000)


@given(
    pieces=st.lists(st.sampled_from([b"", b"short", TEXT, NOISE, bytes(PIECE_BYTES_MAX + 1)])),
    step=st.integers(100, 50_000),
)
def test_members_form_a_gzip_stream_that_can_be_cut_anywhere(
    pieces: list[bytes], step: int
) -> None:
    stream, decompressor = b"".join(map(Compressor().member, pieces)), Decompressor()

    parts = (stream[start : start + step] for start in range(0, len(stream), step))
    content = b"".join(piece for part in parts for piece in decompressor.feed(part))

    assert content == gzip.decompress(stream) == b"".join(pieces)


@pytest.mark.parametrize("start", [gzip.compress(b""), ZSTD_MAGIC], ids=["gzip", "zstd"])
def test_only_the_start_of_a_stream_marks_it_as_compressed(start: bytes) -> None:
    skipped = list(map(Compressor().compress, [start + TEXT, TEXT]))
    compressed = list(map(Compressor().compress, [TEXT, start + TEXT]))

    assert skipped == [None, None]
    assert None not in compressed


def test_few_pieces_are_tried_while_they_do_not_shrink(monkeypatch: pytest.MonkeyPatch) -> None:
    compressor, tried, compress = Compressor(), [], zlib.compress
    monkeypatch.setattr(zlib, "compress", lambda *given: tried.append(1) or compress(*given))

    assert {compressor.compress(NOISE) for _ in range(160)} == {None}
    assert len(tried) < 16
    assert None not in [compressor.compress(TEXT) for _ in range(32)][15:]


def test_a_stream_is_decompressed_in_bounded_pieces() -> None:
    pieces = Decompressor().feed(gzip.compress(bytes(8 * PIECE_BYTES_MAX)))

    assert max(map(len, pieces)) == PIECE_BYTES_MAX


@pytest.mark.parametrize(
    "member",
    [b"", TEXT, gzip.compress(TEXT)[:-1], gzip.compress(TEXT) * 2],
    ids=["empty", "plain", "truncated", "two members"],
)
def test_a_damaged_member_is_refused(member: bytes) -> None:
    with pytest.raises(InvalidInput, match="damaged"):
        decompress(member)


def test_a_damaged_stream_is_refused() -> None:
    with pytest.raises(InvalidInput, match="damaged"):
        list(Decompressor().feed(gzip.compress(TEXT) + TEXT))
