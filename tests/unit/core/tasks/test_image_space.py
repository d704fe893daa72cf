"""Tests whether an image fits on a disk."""

import pytest
from warren.core.tasks.image_space import shortage
from warren.model.images import DiskSpace

MIB = 2**20


def a_disk(total: int, available: int) -> DiskSpace:
    return DiskSpace(total=total * MIB, available=available * MIB, used=(total - available) * MIB)


@pytest.mark.parametrize(("total", "available"), [(1000, 300), (100_000, 712)])
def test_an_image_fits_exactly_up_to_the_reserve(total: int, available: int) -> None:
    assert shortage(200 * MIB, a_disk(total, available)) == ""
    assert shortage(200 * MIB + 1, a_disk(total, available)) != ""


def test_the_message_has_the_needed_and_the_free_space() -> None:
    assert shortage(200 * MIB, a_disk(1000, 250)) == (
        "not enough disk space: the image needs 200 MiB, but 250 MiB is free and 100 MiB must stay "
        "free"
    )


def test_an_image_that_is_already_there_needs_no_space() -> None:
    assert shortage(0, a_disk(1000, 0)) == ""
