"""Tests how `warren_files` treats existing files and the files that it created."""

import sys
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import managed_files

MARK = "# Ours"


def test_a_preexisting_file_is_restored(tmp_path: Path) -> None:
    path = tmp_path / "config.toml"
    path.write_text("theirs")
    for content in ("ours", "ours, later"):
        wanted = {"files": {str(path): content}, "backup": True, "mode": "0644"}
        assert list(managed_files.write_files(wanted, act=True)) != []

    first = list(managed_files.restore_files([str(path), str(tmp_path / "other")], act=True))
    second = list(managed_files.restore_files([str(path)], act=True))

    assert (first, second) == ([(str(path), "ours, later", "theirs")], [])
    assert {each.name: each.read_text() for each in tmp_path.iterdir()} == {"config.toml": "theirs"}


def test_a_file_that_fails_validation_is_not_written(tmp_path: Path) -> None:
    path = tmp_path / "warren.toml"
    path.write_text('log_level = "info"\n')
    load = "from warren import config; config.load(pathlib.Path(sys.argv[1]))"
    check = f"{sys.executable} -c 'import pathlib, sys; {load}' %s"

    refusals = [
        managed_files.validation_error(path, content, command)
        for content, command in (
            ('log_level = "debug"  # 🐇\n', check),
            ('log_level = "info\n', check),
            ('log_levle = "info"\n', check),
            ("anything", "no-such-program %s"),
        )
    ]

    assert [bool(refusal) for refusal in refusals] == [False, True, True, False]
    assert "warren.toml: log_levle: unknown key" in refusals[2]
    assert [each.name for each in tmp_path.iterdir()] == ["warren.toml"]


def test_a_file_that_is_no_longer_managed_is_removed(tmp_path: Path) -> None:
    texts = {"gone/hosts.toml": MARK, "kept/hosts.toml": MARK, "theirs/hosts.toml": "theirs"}
    for name, text in texts.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text)
    swept = {"directory": str(tmp_path), "mark": MARK}
    wanted = {
        "files": {str(tmp_path / "kept/hosts.toml"): MARK},
        "absent": [],
        "follow": False,
        "swept": swept,
    }

    foreseen = list(managed_files.remove_paths(wanted, act=False))
    done = list(managed_files.remove_paths(wanted, act=True))

    assert foreseen == done == [(str(tmp_path / "gone/hosts.toml"), "present\n", "absent\n")]
    assert sorted(each.name for each in tmp_path.iterdir()) == ["kept", "theirs"]


@pytest.fixture
def disk(tmp_path: Path) -> Path:
    """Creates a non-empty directory and a symbolic link to it."""
    (tmp_path / "disk").mkdir()
    (tmp_path / "disk" / "key").write_text("secret")
    (tmp_path / "state").symlink_to("disk")
    return tmp_path / "disk"


@pytest.mark.parametrize(
    ("name", "follow", "gone", "left"),
    [
        ("state", False, ["state"], ["disk", "disk/key"]),
        ("state", True, ["state/key"], ["disk", "state"]),
        ("disk", False, ["disk/key"], ["disk", "state"]),  # The test treats it as a mount point.
    ],
)
def test_a_linked_or_mounted_directory_is_emptied_but_not_removed(
    disk: Path,
    monkeypatch: pytest.MonkeyPatch,
    name: str,
    follow: bool,
    gone: list[str],
    left: list[str],
) -> None:
    monkeypatch.setattr(managed_files, "mount_points", lambda: [str(disk)])
    wanted = {"absent": [str(disk.with_name(name))], "follow": follow, "swept": None}

    first = [path for path, _, _ in managed_files.remove_paths(wanted, act=True)]
    second = list(managed_files.remove_paths(wanted, act=True))

    assert first == [str(disk.parent / each) for each in gone]
    assert second == []
    assert sorted(str(each.relative_to(disk.parent)) for each in disk.parent.rglob("*")) == left


def test_a_linked_file_is_replaced_and_kept(disk: Path) -> None:
    link = disk.with_name("config")
    link.symlink_to("disk/key")
    wanted = {"files": {str(link): "ours"}, "backup": True, "mode": "0644"}

    assert list(managed_files.write_files(wanted, act=True)) == [(str(link), "", "ours")]

    assert managed_files.backup_path(link).read_text() == (disk / "key").read_text() == "secret"
    assert link.read_text() == "ours"


def test_a_kept_directory_survives_the_removal_of_what_contains_it(disk: Path) -> None:
    (disk / "data/volumes").mkdir(parents=True)
    (disk / "data/volumes/rows").write_text("400")
    (disk / "data/cache").write_text("")
    disk.with_name("volumes").symlink_to("disk/data/volumes")
    wanted = {
        "absent": [str(disk.with_name("state"))],
        "keep": [str(disk.with_name("volumes"))],
        "follow": True,
        "swept": None,
    }

    list(managed_files.remove_paths(wanted, act=True))

    left = sorted(str(each.relative_to(disk)) for each in disk.rglob("*"))
    assert left == ["data", "data/volumes", "data/volumes/rows"]


@pytest.mark.parametrize("name", ["disk", "state"])
def test_nothing_is_removed_from_a_tree_with_another_file_system_in_it(
    disk: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    (disk / "share").mkdir()
    (disk / "share/theirs").write_text("")
    monkeypatch.setattr(managed_files, "mount_points", lambda: [str(disk / "share")])
    wanted = {"absent": [str(disk.with_name(name))], "follow": True, "swept": None}

    with pytest.raises(OSError, match=f"{disk}/share is a mount point"):
        list(managed_files.remove_paths(wanted, act=True))

    assert sorted(each.name for each in disk.rglob("*")) == ["key", "share", "theirs"]


@pytest.mark.parametrize("act", [False, True])
def test_only_an_empty_plain_directory_counts_as_empty(tmp_path, monkeypatch, act):
    for name in ("empty", "mounted", "target", "used/.hidden"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "link").symlink_to("target")
    (tmp_path / "file").touch()
    monkeypatch.setattr(managed_files, "mount_points", lambda: [str(tmp_path / "mounted")])
    before = set(tmp_path.rglob("*"))
    names = [str(tmp_path / name) for name in ("empty", "mounted", "used", "link", "file", "gone")]

    changes = list(managed_files.remove_directories(names, act=act))

    assert [change[0] for change in changes] == [str(tmp_path / "empty")]
    assert before - set(tmp_path.rglob("*")) == ({tmp_path / "empty"} if act else set())


@pytest.mark.parametrize(("act", "is_assumed"), [(False, False), (True, True)])
def test_only_check_mode_ignores_a_mount_and_only_on_request(
    tmp_path, monkeypatch, act, is_assumed
):
    monkeypatch.setattr(managed_files, "mount_points", lambda: [str(tmp_path / "shm")])
    params = {"absent": [str(tmp_path)], "follow": False}
    assumed = {**params, "assume_unmounted": [str(tmp_path)]}

    assert managed_files.removable_paths(assumed, act=False) == [tmp_path]
    with pytest.raises(OSError, match="shm is a mount point"):
        managed_files.removable_paths(assumed if is_assumed else params, act=act)
