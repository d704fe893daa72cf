"""Tests that only a manager gets the libraries of a manager, from a bundle or at its promotion."""

import os
import subprocess
import zipfile
from dataclasses import replace
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle import (
    bundle_files,
    bundle_parts,
    bundle_wheels,
)
from ansible_collections.warren.core.plugins.module_utils.host import (
    environments,
    versioned_directories,
    wheel_files,
)

ROOT = Path(__file__).resolve().parents[3]
AGENT, CEL = "warren_cluster-1-py3-none-any.whl", "cel-1-py3-none-any.whl"
CONTENTS = {
    AGENT: {
        "warren/__init__.py": "def main():\n    print('hello')",
        "warren_cluster-1.dist-info/entry_points.txt": "[console_scripts]\nwrn = warren:main",
    },
    CEL: {"cel-1.data/platlib/cel.py": ""},
}


def write_wheel(path, files):
    with zipfile.ZipFile(path, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)


@pytest.fixture
def wheels(tmp_path):
    (tmp_path / "wheels").mkdir()
    for name, files in CONTENTS.items():
        write_wheel(tmp_path / "wheels" / name, files)
    return tmp_path / "wheels"


def test_the_agent_lists_the_libraries_of_managers():
    assert bundle_wheels.manager_packages(ROOT / "agent") == [
        "cel-expr-python",
        "jsonschema-rs",
        "pyjwt",
        "apprise",
        "markdown",
        "oauthlib",
        "requests-oauthlib",
    ]


def test_a_promotion_adds_the_libraries_and_a_demotion_keeps_them(tmp_path, wheels, monkeypatch):
    monkeypatch.setattr(versioned_directories, "LOCK", tmp_path / "lock")
    monkeypatch.setattr(os, "umask", lambda _mask: 0o022)
    link = tmp_path / "venv"
    checksums = {name: bundle_files.sha256(wheels / name) for name in CONTENTS}
    manager = environments.Recipe("agent", wheels, checksums=checksums, manager_wheels=(CEL,))
    worker = replace(manager, worker_only=True)

    environments.install(link, worker)
    environment = link.resolve()
    assert subprocess.check_output(link / "bin/wrn", text=True) == "hello\n"
    assert not any(link.glob("lib/*/site-packages/cel.py"))
    assert not environments.suffices(environment, manager)
    environments.install(link, replace(manager, imports=("cel",)))

    assert link.resolve() == environment
    assert all(environments.suffices(environment, each) for each in (worker, manager))


def test_a_worker_is_sent_the_wheels_of_managers_when_it_is_promoted(tmp_path, wheels):
    files = {name: bundle_wheels.describe(wheels / name) for name in CONTENTS}
    files[CEL]["managers_only"] = True
    own = architectures.normalized(os.uname().machine)
    part = {"format": bundle_files.FORMAT, "digest": "d", "architecture": own, "files": files}
    host, sent = tmp_path / "host", []

    for manager in (False, False, True, False):
        sent.append(bundle_parts.missing(host, part, manager=manager))
        with (tmp_path / "part.tar").open("wb") as archive:
            bundle_parts.pack(wheels, sent[-1], archive)
        bundle_parts.receive(host, part, tmp_path / "part.tar", manager=manager)

    assert sent == [[AGENT], [], [CEL], []]
    assert bundle_files.problems(host, files) == []


def test_a_wheel_cannot_write_outside_of_the_environment(tmp_path):
    write_wheel(tmp_path / CEL, {"../outside": ""})

    with pytest.raises(zipfile.BadZipFile, match="outside of the wheel"):
        wheel_files.unpack(tmp_path / CEL, tmp_path / "site-packages", tmp_path / "bin")
