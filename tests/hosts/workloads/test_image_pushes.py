"""Tests pushes that the managers or the user interrupt, and the drain of a holder."""

import random
from collections.abc import Iterator
from pathlib import Path

import pytest
from warren.client.client import Client
from warren.images import sources
from warren.images.contents import LocalImage
from warren.model.nodes import Availability, NodeSpec

from tests.contract.support.image_blobs import Blobs
from tests.harness.shared import on_host
from tests.harness.waiting import wait_until

NAME = "interrupted:1"
LAYER_BYTES = 8 * 2**20


@pytest.fixture
def image(client: Client, tmp_path: Path) -> Iterator[LocalImage]:
    """Provides an image of three layers that no node has seen."""
    blobs, seeded = Blobs(), random.Random(str(tmp_path))
    layers = ({"data": seeded.randbytes(LAYER_BYTES)} for _ in range(3))
    blobs.write_archive(tmp_path / "image.tar", blobs.manifest(*layers))
    yield sources.read_archive(tmp_path / "image.tar", tmp_path, label=NAME)
    client.delete_pushed_image(NAME)


def test_a_push_continues_when_the_leader_is_killed(client: Client, image: LocalImage) -> None:
    leaders = [client.get_cluster().leader]

    def kill_leader(sent: int, _total: int) -> None:
        if leaders and sent > 1.5 * LAYER_BYTES:
            on_host(leaders.pop(), "systemctl", "kill", "--signal=KILL", "warren-manager")

    pushed = client.push_image(image, NAME, progress=kill_leader)

    assert (leaders, pushed.changed, len(pushed.nodes)) == ([], True, 2)
    assert pushed.sent_bytes < image.size + LAYER_BYTES
    wait_until(lambda: all(each.reachable for each in client.get_cluster().managers), seconds=60)


def test_an_interrupted_push_records_nothing(client: Client, image: LocalImage) -> None:
    def interrupt(sent: int, _total: int) -> None:
        if sent > 1.5 * LAYER_BYTES:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        client.push_image(image, NAME, progress=interrupt)

    assert client.find_pushed_image(NAME) is None
    assert client.push_image(image, NAME).sent_bytes < image.size - LAYER_BYTES


def test_another_node_copies_the_image_of_a_drained_holder(
    client: Client, image: LocalImage
) -> None:
    def set_availability(availability: Availability) -> None:
        client.apply_node(
            holder, NodeSpec(name=holder, availability=availability), ["availability"]
        )

    def copies() -> int:
        return sum(len(each.nodes) for each in [client.find_pushed_image(NAME)] if each)

    holder = client.push_image(image, NAME).nodes[0]
    try:
        set_availability(Availability.DRAIN)
        wait_until(lambda: copies() == 3, seconds=60)
    finally:
        set_availability(Availability.ACTIVE)
