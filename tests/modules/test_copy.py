"""Tests warren_copy with fake containers that use this machine's shell."""

import hashlib
from pathlib import Path

import pytest
from warren.model.errors import DriverError
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task


@pytest.fixture(autouse=True)
def commands_run(manager: InMemoryManager) -> None:
    manager.hosts.commands.run_locally = True
    manager.put(a_spec("web"))


def test_content_is_written_once_and_check_mode_previews_it(call: Call, tmp_path: Path) -> None:
    path = tmp_path / "it's there"
    path.write_text("old\n")
    path.chmod(0o600)
    options = {"task": "web", "content": "new\n", "dest": str(path), "mode": "0640"}
    owned = {"owner": "root", "group": "0"}

    check = call(task("warren_copy", options, check=True)).result
    kept = path.read_text()
    wrote, again, owner = call(
        task("warren_copy", options),
        task("warren_copy", options),
        task("warren_copy", {**options, **owned}),
    ).results

    content = {"before_header": str(path), "after_header": str(path)}
    assert check["diff"] == [
        {**content, "before": "old\n", "after": "new\n"},
        {"before": {"mode": "0600"}, "after": {"mode": "0640"}},
    ]
    assert (kept, path.read_text(), path.stat().st_mode & 0o777) == ("old\n", "new\n", 0o640)
    assert [each["changed"] for each in (check, wrote, again, owner)] == [True, True, False, False]
    assert {name: wrote[name] for name in ("dest", "checksum", "mode", "owner", "task_id")} == {
        "dest": str(path),
        "checksum": hashlib.sha256(b"new\n").hexdigest(),
        "mode": "0640",
        "owner": "root",
        "task_id": "web-1-00001",
    }
    assert sorted(tmp_path.glob("*.warren-*")) == []


def test_mode_alone_is_changed_and_else_kept(call: Call, tmp_path: Path) -> None:
    path, link = tmp_path / "file", tmp_path / "link"
    path.write_text("a")
    path.chmod(0o600)
    link.symlink_to(path)

    written, changed = call(
        task("warren_copy", {"task": "web", "content": {"a": [1]}, "dest": str(link)}),
        task(
            "warren_copy", {"task": "web", "content": {"a": [1]}, "dest": str(path), "mode": "444"}
        ),
    ).results

    assert (written["mode"], changed["mode"]) == ("0600", "0444")
    assert (link.is_symlink(), path.read_text()) == (True, '{"a": [1]}')


def test_files_round_trip_intact(play: Play, tmp_path: Path) -> None:
    (tmp_path / "files").mkdir()
    here, there = tmp_path / "files/here.bin", tmp_path / "there"
    here.write_bytes(bytes(range(256)) * 5000)
    there.mkdir()
    into = {"task": "web", "src": "here.bin", "dest": f"{there}/"}
    back = {"task": "web", "src": f"{there}/here.bin", "dest": f"{tmp_path}/back/", "fetch": True}

    sent, missing, first, second = play(
        task("warren_copy", into),
        task("warren_copy", back, check=True),
        task("warren_copy", {**back, "mode": "0600"}),
        task("warren_copy", {**back, "mode": "0600"}),
    ).results

    assert [each["changed"] for each in (sent, missing, first, second)] == [True, True, True, False]
    found = tmp_path / "back/here.bin"
    assert found.read_bytes() == here.read_bytes() == (there / "here.bin").read_bytes()
    assert (first["dest"], first["mode"]) == (str(found), "0600")


@pytest.mark.parametrize(
    ("options", "path", "message"),
    [
        ({"content": "a", "dest": "a"}, "dest", "must be an absolute path in the container"),
        ({"content": "a", "dest": "/a/"}, "dest", "must include a file name"),
        (
            {"content": "a", "dest": "/a", "mode": "u=rw"},
            "mode",
            "'u=rw' is not a valid octal mode, such as",
        ),
        ({"content": "a", "dest": "/tmp"}, "", "/tmp is a directory: specify a file"),
        ({"content": "a", "dest": "/nowhere/a"}, "", "cannot write /nowhere/a: "),
        ({"src": "/nowhere", "dest": "/tmp/a"}, "src", "cannot read /nowhere: No such file"),
        ({"src": "/nowhere", "dest": "a", "fetch": True}, "", "/nowhere does not exist in web"),
    ],
)
def test_copy_errors_are_reported(
    call: Call, options: dict[str, object], path: str, message: str
) -> None:
    result = call(task("warren_copy", {"task": "web", **options})).result

    assert (result["failed"], result["path"]) == (True, path)
    assert message in result["msg"]


def test_a_directory_is_copied_once_and_fetched_once(play: Play, tmp_path: Path) -> None:
    (tmp_path / "files/site/empty").mkdir(parents=True)
    (tmp_path / "files/site/index").write_text("new\n")
    there = tmp_path / "there/www"
    into = {"task": "web", "src": "site/", "dest": str(there), "owner": "7"}
    back = {"task": "web", "src": str(there), "dest": str(tmp_path / "back"), "fetch": True}

    results = play(
        task("warren_copy", into, check=True),
        task("warren_copy", into),
        task("warren_copy", into),
        task("warren_copy", back, check=True),
        task("warren_copy", back),
        task("warren_copy", back),
    ).results

    assert [each["changed"] for each in results] == [True, True, False] * 2
    headers = {"before_header": f"{there}/index", "after_header": f"{there}/index"}
    assert results[0]["diff"][1:] == [
        {"prepared": f"created: {there}/empty"},
        {**headers, "before": "", "after": "new\n"},
    ]
    assert (there / "index").stat().st_uid == 7
    assert sorted(each.name for each in (tmp_path / "back/www").iterdir()) == ["empty", "index"]


def test_a_volume_needs_no_task(call: Call, manager: InMemoryManager) -> None:
    options = {"volume": "data", "node": "m3", "content": "a\n", "dest": "/etc/motd"}

    _, check = call(
        task("warren_volume", {"name": "data"}), task("warren_copy", options, check=True)
    ).results
    unplaced = manager.state.volumes["data"].node_name
    wrote, again = call(task("warren_copy", options), task("warren_copy", options)).results

    assert [each["changed"] for each in (check, wrote, again)] == [True, True, False]
    assert (unplaced, manager.state.volumes["data"].node_name) == ("", "m3")
    assert wrote["files"] == [{"path": "/etc/motd", "change": "created"}]
    assert (manager.volume_directory("data") / "etc/motd").read_text() == "a\n"


def test_an_image_needs_no_shell(call: Call, manager: InMemoryManager, tmp_path: Path) -> None:
    manager.hosts.commands.failure = DriverError("cannot run sh: executable file not found")

    call(task("warren_copy", {"task": "web", "content": "a", "dest": f"{tmp_path}/a"}))

    assert (tmp_path / "a").read_text() == "a"


def test_a_file_is_written_with_the_permissions_of_the_user(call: Call, tmp_path: Path) -> None:
    options = {"task": "web", "content": "a", "dest": f"{tmp_path}/a", "user": "4321"}

    assert "Permission denied" in call(task("warren_copy", options)).result["msg"]
