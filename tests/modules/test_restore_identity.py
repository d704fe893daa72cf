"""Tests what warren_restore changes when it identifies a host."""

from pathlib import Path

from tests.modules.conftest import Call, task


def test_identifying_a_host_reports_its_new_key_and_creates_none_in_check_mode(
    call: Call, tmp_path: Path
) -> None:
    config = tmp_path / "warren.toml"
    config.write_text(f'state_dir = "{tmp_path}"\nadvertise_address = "127.0.0.1"\n')
    wanted = {"state": "identified", "name": "m1", "roles": ["worker"], "config": str(config)}

    results = call(
        task("warren_restore", wanted, check=True),
        task("warren_restore", wanted),
        task("warren_restore", wanted, check=True),
    ).results

    found = [(each["changed"], bool(each["host"]["public_key"])) for each in results]
    assert found == [(True, False), (True, True), (False, True)]
