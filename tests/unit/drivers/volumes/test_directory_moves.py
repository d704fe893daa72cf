"""Tests that a move of a directory into a volume never deletes files or leaves the volume."""

import os
from dataclasses import replace

import pytest
from warren.drivers.volumes import directory_moves
from warren.drivers.volumes.directory_moves import DirectoryMove
from warren.model.errors import DriverError


@pytest.fixture(params=[False, True], ids=["rename", "copy"])
def order(request, tmp_path):
    for name in ("source", "volume", "outside"):
        (tmp_path / name).mkdir()
    (tmp_path / "source" / "table").write_text("rows")
    return DirectoryMove(
        source=str(tmp_path / "source"),
        root=str(tmp_path / "volume"),
        below="a/data",
        suffix="t1",
        copies=request.param,
    )


def files(directory):
    found = (each for each in directory.rglob("*") if each.is_file())
    return sorted(str(each.relative_to(directory)) for each in found)


@pytest.mark.parametrize(
    ("replaces", "expected"),
    [
        (True, ["a/data.before-t1/other", "a/data/table"]),
        (False, ["a/data.from-t1/table", "a/data/other"]),
    ],
)
def test_both_sides_of_a_conflict_are_kept(order, tmp_path, replaces, expected):
    (tmp_path / "volume/a/data").mkdir(parents=True)
    (tmp_path / "volume/a/data/other").touch()

    directory_moves.perform(replace(order, replaces=replaces))

    assert files(tmp_path / "volume") == expected


@pytest.mark.parametrize(("link", "expected"), [("a", "data.from-t1"), ("a/data", "a/data")])
def test_a_symbolic_link_is_not_followed(order, tmp_path, link, expected):
    (tmp_path / "volume" / link).parent.mkdir(exist_ok=True)
    (tmp_path / "volume" / link).symlink_to(tmp_path / "outside")

    directory_moves.perform(replace(order, replaces=True))

    assert files(tmp_path / "outside") == []
    assert files(tmp_path / "volume") == [f"{expected}/table"]


def test_an_interrupted_move_is_finished(order, tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(directory_moves, "_parent", lambda *_: os.close(-1))
        with pytest.raises(OSError, match="Bad file descriptor"):
            directory_moves.perform(order)

    directory_moves.perform(order)

    assert files(tmp_path / "volume") == ["a/data/table"]


def test_a_move_can_fill_the_volume_itself_and_keeps_special_modes(order, tmp_path):
    (tmp_path / "source").chmod(0o2770)

    directory_moves.perform(replace(order, below=""))

    assert files(tmp_path / "volume") == ["table"]
    assert (tmp_path / "volume").stat().st_mode & 0o7777 == 0o2770


async def test_a_failure_names_its_cause_and_keeps_the_source(order, tmp_path):
    with pytest.raises(DriverError, match=r"cannot move .*: .*No such file or directory"):
        await directory_moves.move(replace(order, root=str(tmp_path / "unmounted")))

    assert files(tmp_path / "source") == ["table"]
