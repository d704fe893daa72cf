"""Tests the upload of a blob as the stream sees it."""

import pytest
from warren.model.errors import DriverError, InvalidInput
from warren.testing.fake_content import FakeContent, FakePeers
from warren.worker.session import blob_uploads
from warren.worker.tasks.pushed_images import PushedImages

from tests.contract.support.image_blobs import Blobs

BLOB = Blobs().add(b"abc").blob


async def upload(content: FakeContent, *pieces: bytes) -> int:
    async with blob_uploads.receiving(PushedImages(content, FakePeers(content)), BLOB) as running:
        for piece in pieces:
            await running.write(piece)
        await running.end_input()
        return await running.wait()


async def test_a_blob_is_stored_and_can_be_sent_again() -> None:
    content = FakeContent()

    codes = [await upload(content, b"a", b"b", b"c") for _ in range(2)]

    assert (codes, content.blobs) == ([0, 0], {BLOB.digest: b"abc"})


async def test_other_data_is_rejected() -> None:
    with pytest.raises(InvalidInput, match="does not match"):
        await upload(FakeContent(), b"abd")


async def test_a_full_disk_is_reported_before_any_data_arrives() -> None:
    content = FakeContent()
    content.disk_size = 2

    async with blob_uploads.receiving(PushedImages(content, FakePeers(content)), BLOB) as running:
        with pytest.raises(DriverError, match="the image needs 3 B, but 2 B is free"):
            await running.wait()


async def test_an_interrupted_upload_stores_nothing() -> None:
    content = FakeContent()

    async with blob_uploads.receiving(PushedImages(content, FakePeers(content)), BLOB) as running:
        await running.write(b"ab")
        await running.write(b"c")

    assert content.blobs == {}
