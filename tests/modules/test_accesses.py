"""Tests warren_access."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import yaml
from warren.model import units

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


@pytest.mark.parametrize("token", [False, True])
@pytest.mark.parametrize(
    ("change", "is_revoked"),
    [
        ({"role": "viewer", "controls": []}, True),
        ({"controls": []}, True),
        ({"not_after": "2999-01-01"}, True),
        ({"role": "operator"}, False),
        ({"valid": "60d"}, False),
        ({"name": "ben", "controls": []}, False),
    ],
)
def test_a_credential_that_is_replaced_by_a_more_limited_one_is_revoked(
    call: Call,
    manager: InMemoryManager,
    tmp_path: Path,
    change: dict[str, object],
    is_revoked: bool,
    token: bool,
) -> None:
    file = str(tmp_path / "ci")
    wide = {"name": "ci", "role": "deployer", "controls": ["site"], "token": token, "file": file}

    first, checked, second = call(
        task("warren_access", wide),
        task("warren_access", wide | change, check=True),
        task("warren_access", wide | change),
    ).results

    old = first["access"]["id"]
    assert (old not in manager.state.accesses) is is_revoked
    assert checked["revoked"] == second["revoked"] == ([old] if is_revoked else [])


@pytest.mark.parametrize("token", [False, True])
def test_a_credential_near_its_final_date_is_issued_once_and_not_again_after_it(
    call: Call, manager: InMemoryManager, tmp_path: Path, token: bool
) -> None:
    end = units.format_time(datetime.now(UTC).replace(microsecond=0) + timedelta(minutes=2))
    ben = {"name": "ben", "token": token, "not_after": end, "file": str(tmp_path / "ben")}
    past = ben | {"not_after": "2020-01-01"}

    results = call(
        task("warren_access", ben),
        task("warren_access", ben),
        task("warren_access", past, check=True),
        task("warren_access", past),
        task("warren_access", past),
    ).results

    assert [each["changed"] for each in results] == [True, False, True, True, False]
    assert (results[0]["access"]["expires_at"], results[0]["access"]["not_after"]) == (end, end)
    assert manager.state.accesses == {}


@pytest.mark.parametrize("check", [False, True])
@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"not_after": "soon"}, "not_after: 'soon' is not a date"),
        ({"not_after": "2999-01-01"}, "not_after: not all managers"),
        ({"valid": "1m"}, "valid: must be at least 10 minutes"),
    ],
)
def test_check_mode_refuses_what_the_real_run_refuses(
    call: Call,
    manager: InMemoryManager,
    tmp_path: Path,
    options: dict[str, str],
    message: str,
    check: bool,
) -> None:
    manager.downgrade_managers(6)
    ben = {"name": "ben", "file": str(tmp_path / "ben.yml"), **options}

    assert message in call(task("warren_access", ben, check=check)).result["msg"]


def test_limiting_a_credential_to_stacks_lists_their_objects_and_revokes_the_wider_one(
    call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    wide = {"name": "ci", "role": "deployer", "file": str(tmp_path / "ci")}
    limited, stacks = {**wide, "stacks": ["shop"]}, {"stacks": {"shop": None}}

    _, first, early, configured, unchanged, checked, second, third = call(
        task("warren_config", {"name": "shop-settings", "content": "a"}),
        task("warren_access", wide),
        task("warren_access", limited, check=True),
        task("warren_cluster", stacks),
        task("warren_cluster", stacks),
        task("warren_access", limited, check=True),
        task("warren_access", limited),
        task("warren_access", limited),
    ).results

    assert [each["changed"] for each in (configured, unchanged, second, third)] == [True, False] * 2
    assert early["objects"] == checked["objects"] == second["objects"] == ["config shop-settings"]
    assert checked["revoked"] == second["revoked"] == [first["access"]["id"]]
    assert [each.stacks for each in manager.state.accesses.values()] == [("shop",)]
