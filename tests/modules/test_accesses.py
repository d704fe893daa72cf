"""Tests warren_access."""

from pathlib import Path

import yaml

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task


def test_a_user_gets_a_file_once_and_another_for_another_role(
    call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "vera.yml"
    vera = {"name": "vera", "role": "viewer", "file": str(file)}

    checked, first, second, other = call(
        task("warren_access", vera, check=True),
        task("warren_access", vera),
        task("warren_access", vera),
        task("warren_access", {**vera, "role": "operator"}),
    ).results

    assert [each["changed"] for each in (checked, first, second, other)] == [
        True,
        True,
        False,
        True,
    ]
    assert (checked["access"], first["access"]["role"]) == ({}, "viewer")
    assert second["access"] == first["access"]
    assert (file.stat().st_mode & 0o777, yaml.safe_load(file.read_text())["cluster"]) == (
        0o600,
        "demo",
    )


def test_a_token_is_issued_once_and_renewed_before_it_expires(
    call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "token"
    page = {"name": "page", "role": "viewer", "token": True, "file": str(file)}

    first, second, longer = call(
        task("warren_access", page),
        task("warren_access", page),
        task("warren_access", {**page, "valid": "60d"}),
    ).results

    assert [each["changed"] for each in (first, second, longer)] == [True, False, True]
    assert first["access"]["id"] != longer["access"]["id"]
    assert file.read_text().startswith(f"warren-access-{longer['access']['id']}-")
    assert file.stat().st_mode & 0o777 == 0o600


def test_a_user_who_has_left_has_no_access(
    call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    ben = {"name": "ben", "file": str(tmp_path / "ben.yml")}
    gone = {"name": "ben", "state": "absent"}

    _, checked, first, second, again = call(
        task("warren_access", ben),
        task("warren_access", gone, check=True),
        task("warren_access", gone),
        task("warren_access", gone, check=True),
        task("warren_access", gone),
    ).results

    assert [e["changed"] for e in (checked, first, second, again)] == [True, True, False, False]
    assert [access.revoked for access in manager.state.accesses.values()] == [True]


def test_invalid_options_are_reported(call: Call, manager: InMemoryManager, tmp_path: Path) -> None:
    wrong = {"name": "ben", "file": str(tmp_path / "ben.yml"), "valid": "soon"}
    nowhere = {"name": "ben", "file": str(tmp_path / "gone" / "no" / "ben.yml"), "valid": "5s"}

    results = call(task("warren_access", wrong), task("warren_access", nowhere)).results

    assert [each["path"] for each in results] == ["valid", "valid"]
