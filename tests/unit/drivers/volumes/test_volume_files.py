"""Tests that a mount of one file cannot be redirected to a path outside its volume."""

from pathlib import Path

import pytest
from warren.drivers.volumes import volume_files
from warren.model.errors import FailedPrecondition


@pytest.fixture
def volume(tmp_path: Path) -> Path:
    (tmp_path / "data.v1/folder").mkdir(parents=True)
    (tmp_path / "data.v1/file").write_text("own")
    (tmp_path / "outside").write_text("other")
    (tmp_path / "data.v1/link").symlink_to(tmp_path / "outside")
    return tmp_path / "data.v1"


def test_writes_reach_the_volume_also_after_a_restart(volume: Path) -> None:
    volume_files.pin(volume, "file")

    volume_files.pin(volume, "file").write_text("new")

    assert (volume / "file").read_text() == "new"


def test_replacing_the_file_does_not_change_what_is_mounted(volume: Path) -> None:
    pinned = volume_files.pin(volume, "file")

    (volume / "link").replace(volume / "file")

    assert pinned.read_text() == "own"


@pytest.mark.parametrize("name", ["link", "folder", "missing"])
def test_only_a_regular_file_is_mounted(volume: Path, name: str) -> None:
    with pytest.raises(FailedPrecondition, match=f"volume data has no regular file named {name}"):
        volume_files.pin(volume, name)
