"""Tests that real versions of containerd read every setting of the role's configuration."""

import subprocess
import sys
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import runtimes

from tests.contract import ROOT
from tests.contract.support.private_containerd import role_config

CHECK = ROOT / "roles/containerd/files/check-containerd-config"


@pytest.fixture(params=["selected", "trixie"])
def program(request: pytest.FixtureRequest, trixie_containerd: Path) -> str:
    """Provides the containerd of all contract tests, and that of Debian 13."""
    return "containerd" if request.param == "selected" else str(trixie_containerd)


def problem(program: str, text: str, directory: Path) -> str:
    (directory / "config.toml").write_text(text)
    argv = [sys.executable, CHECK, program, directory / "config.toml"]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    assert bool(done.returncode) == bool(done.stderr)
    return done.stderr


@pytest.mark.parametrize("name", runtimes.TABLE)
def test_containerd_reads_every_setting(program: str, name: str, tmp_path: Path) -> None:
    host = {"cgroup": "v2", "cap_sys_resource": False, "containerd": {"root": "/srv/containerd"}}

    assert problem(program, role_config(runtimes.TABLE[name], host), tmp_path) == ""


@pytest.mark.parametrize(
    "key", ["bin_dir", "sandbox_image", "restrict_oom_score_adj", "container_annotations"]
)
def test_an_ignored_key_is_reported(program: str, key: str, tmp_path: Path) -> None:
    runtime = runtimes.TABLE["portable"]  # Debian's containerd has the system's paths built in.
    text = role_config(runtime, {"cgroup": "v2", "cap_sys_resource": False})

    found = problem(program, text.replace(f" {key} =", f" old_{key} ="), tmp_path)

    assert "would ignore cri." in found
    assert f".old_{key}: upgrade Warren" in found


def test_a_rejected_file_is_reported(program: str, tmp_path: Path) -> None:
    assert "TOML" in problem(program, "version = [", tmp_path)
