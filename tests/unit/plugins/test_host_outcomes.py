"""Tests that the modules that run on hosts report what really happened."""

import json
import os
from pathlib import Path

import pytest
from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.testing import patch_module_args
from ansible_collections.warren.core.plugins.modules import warren_os_upgrade, warren_units

FAILED_FETCH = "Failed to fetch http://127.0.0.1:1/./InRelease  Could not connect to 127.0.0.1:1"


@pytest.mark.parametrize(
    ("update", "expected"),
    [
        ("Hit:1 file:/srv ./ InRelease\nW: Key is stored in legacy trusted.gpg keyring", []),
        (
            f"W: {FAILED_FETCH}\nW: Some index files failed to download.",
            [f"upgrades may be missing, because a package list is outdated: {FAILED_FETCH}"],
        ),
    ],
)
def test_a_host_whose_repository_is_unreachable_does_not_pass_as_up_to_date(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    update: str,
    expected: list[str],
) -> None:
    warnings: list[str] = []
    apt_get = tmp_path / "apt-get"
    apt_get.write_text(f"#!/bin/sh\n[ $2 != update ] || echo '{update}' >&2\n")
    apt_get.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setattr(warren_os_upgrade.host_system, "package_manager", lambda: "apt")
    monkeypatch.setattr(AnsibleModule, "warn", lambda _, text: warnings.append(text))

    with patch_module_args({}), pytest.raises(SystemExit):
        warren_os_upgrade.main()

    assert json.loads(capsys.readouterr().out)["packages"] == []
    assert warnings == expected


def test_a_unit_that_keeps_failing_does_not_pass_as_running(tmp_path, monkeypatch):
    warnings = []
    systemctl = tmp_path / "systemctl"
    shown = "ActiveState=activating\nSubState=auto-restart\nUnitFileState=enabled"
    systemctl.write_text(f"#!/bin/sh\necho '{shown}'\n")
    systemctl.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setattr(AnsibleModule, "warn", lambda _, text: warnings.append(text))

    with patch_module_args({"names": ["dns"]}), pytest.raises(SystemExit):
        warren_units.main()

    assert warnings == ["dns has failed and is waiting for a restart; see journalctl -u dns"]
