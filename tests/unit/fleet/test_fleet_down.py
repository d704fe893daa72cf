"""Tests that `down` continues after a failure and reports what is left."""

import os
from pathlib import Path

import pytest

from tests.harness.fleet import (
    cgroups,
    command_line,
    commands,
    fleets,
    host,
    locks,
    mounts,
    network,
)
from tests.harness.fleet.errors import FleetError


def test_down_removes_what_it_can_and_reports_the_rest(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    done: list[str] = []

    def kill(group: str) -> None:
        if group == "warren-x-m1":
            raise FleetError("warren-x-m1: cannot kill processes [7]")
        done.append(group)

    def remove_network(name: str, bridge: str) -> None:
        raise OSError("no ip here")

    monkeypatch.setattr("os.geteuid", lambda: 0)
    monkeypatch.setattr(locks, "LOCKS", tmp_path)
    monkeypatch.setattr(fleets, "STATE", tmp_path / "state")
    monkeypatch.setattr(cgroups, "groups", lambda name: {f"warren-{name}-m1", f"warren-{name}-m2"})
    monkeypatch.setattr(cgroups, "kill", kill)
    monkeypatch.setattr(network, "remove", remove_network)
    monkeypatch.setattr(host, "clean_up", lambda fleet: done.append("nspawn's files"))
    monkeypatch.setattr(mounts, "remove_tree", lambda path: done.append(path.name))

    code = command_line.main(["down", "--name", "x"])

    assert (code, done) == (1, ["warren-x-m2", "nspawn's files", "x"])
    assert capsys.readouterr().err == (
        "fleet: fleet x: removal is incomplete; run `down --name x` again: "
        "warren-x-m1: cannot kill processes [7]; no ip here\n"
    )


def test_an_interface_that_vanished_with_its_host_is_not_an_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def run(argv: list[str], **_: object) -> str:
        if argv[:3] == ["ip", "-json", "link"]:
            return '[{"ifname": "vb-x-m1"}]'
        raise FleetError("Cannot find device")

    monkeypatch.setattr(commands, "run", run)

    network._delete_cables("vb-x-m1")

    assert not network.exists("vb-x-m1")


def test_nothing_is_deleted_below_a_mount_that_stays(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "tree" / "data").mkdir(parents=True)
    (tmp_path / "tree" / "data" / "theirs").touch()
    asked: list[list[str]] = []

    def run(argv: list[str]) -> str:
        asked.append(argv)
        raise FleetError("umount: target is busy")

    monkeypatch.setattr(mounts, "below", lambda directory: [str(directory / "data")])
    monkeypatch.setattr(commands, "run", run)

    with pytest.raises(FleetError, match="busy"):
        mounts.remove_tree(tmp_path / "tree")

    point = str(tmp_path / "tree" / "data")
    assert asked == [["umount", point], ["umount", "--lazy", point]]
    assert (tmp_path / "tree" / "data" / "theirs").exists()


def test_a_file_that_disappears_during_the_removal_is_not_an_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "tree").mkdir()
    (tmp_path / "tree/control-socket").touch()
    unlink = os.unlink

    def unlink_after_ssh(name: str, *, dir_fd: int) -> None:
        unlink(name, dir_fd=dir_fd)
        raise FileNotFoundError(name)

    monkeypatch.setattr(os, "unlink", unlink_after_ssh)

    mounts.remove_tree(tmp_path / "tree")

    assert not (tmp_path / "tree").exists()
