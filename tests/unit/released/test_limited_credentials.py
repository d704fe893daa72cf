"""Tests that the manager of 0.3.0 never takes a credential with stacks for an unlimited one."""

import shutil
import subprocess
import sys
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
from warren.client import issuing
from warren.client.client import connect
from warren.model.accesses import AccessRole
from warren.model.errors import FailedPrecondition, PermissionDenied, Unavailable

from tests.contract.support.manager_processes import wait_until
from tests.harness.stacks import apply
from tests.unit.released import managers

LIMITS = {"role": AccessRole.DEPLOYER, "valid": timedelta(days=1), "stacks": ["shop"]}
MAIN = ("-c", "from warren.manager.main import main; main()", "--config", "warren.toml")


@contextmanager
def started(python, directory):
    # Only the release's interpreter may find the release's package in the directory.
    with subprocess.Popen([python, "-P", *MAIN], cwd=directory, stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def test_it_cannot_issue_one_and_accepts_none_after_a_downgrade(tmp_path_factory, monkeypatch):
    home = tmp_path_factory.mktemp("old")
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(home / "config"))
    with managers.running("fde201a", home) as old:
        with pytest.raises(FailedPrecondition, match="stacks: not all managers have been upgraded"):
            issuing.issue(old.client, "ci", **LIMITS)
        assert old.client.list_accesses() == ()
    shutil.copytree(home / "state_dir", home / "before")
    with started(sys.executable, home) as process, connect(endpoints=[old.endpoint]) as client:
        wait_until(lambda: managers.leads(process, old.endpoint), "the new manager leads")
        wait_until(lambda: client.get_cluster().commands_version > old.version, "it is upgraded")
        apply(client, cluster={"stacks": {"shop": {}}})
        context = replace(issuing.issue(client, "ci", **LIMITS), renew_at="")
        issuing.write(home / "config/contexts/ci.yml", context)

    with started(home / "python", home) as process:
        assert b"contains a command of version 7" in process.communicate(timeout=60)[1]
        with connect(context="ci", timeout=1) as limited, pytest.raises(Unavailable):
            limited.list_services()

    # A manager that missed the new entries has no record of the credential.
    shutil.rmtree(home / "state_dir")
    (home / "before").rename(home / "state_dir")
    with started(home / "python", home) as process, connect(context="ci") as limited:
        wait_until(lambda: managers.leads(process, old.endpoint), "the old manager leads")
        with pytest.raises(PermissionDenied, match="the credential of ci was revoked"):
            limited.list_services(stale=True)
