"""Tests the agent's virtual environments, including when /opt is a link to another disk."""

import os
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import (
    environments,
    versioned_directories,
)


@pytest.fixture
def opt(tmp_path: Path) -> Path:
    """Creates a directory that is reached through a symbolic link."""
    (tmp_path / "disk").mkdir()
    (tmp_path / "opt").symlink_to("disk")
    return tmp_path / "opt"


def an_environment(directory: Path, name: str) -> Path:
    (directory / name).mkdir()
    (directory / name / environments.COMPLETE).touch()
    return directory / name


def test_the_current_environment_is_recognized_through_a_link(opt: Path) -> None:
    link, current = opt / "venv", an_environment(opt, "venv-1")
    other = an_environment(opt, "venv-2")

    versioned_directories.activate(link, current)

    assert environments.is_current(link, current)
    assert not environments.is_current(link, other)
    assert not environments.is_current(link, opt / "venv-3")


def test_the_previous_environment_is_kept_for_running_daemons(opt: Path) -> None:
    link = opt / "venv"
    for name in ("venv-1", "venv-2", "venv-3"):
        versioned_directories.activate(link, an_environment(opt, name))

    assert sorted(path.name for path in opt.glob("venv-*")) == ["venv-2", "venv-3"]


def test_other_users_can_run_the_environment_whatever_the_umask_is(tmp_path: Path) -> None:
    (tmp_path / "warren").mkdir(mode=0o700)
    (tmp_path / "pip-1.whl").write_bytes(b"PK\x05\x06" + bytes(18))
    environment = tmp_path / "warren" / "venv-1"
    before = os.umask(0o077)

    try:
        with pytest.raises(environments.InstallError):  # The wheel of pip is empty.
            environments.create_environment(
                environment, environments.Recipe("warren-cluster", tmp_path)
            )
    finally:
        os.umask(before)

    modes = [path.stat().st_mode & 0o777 for path in (environment.parent, environment / "bin")]
    assert modes == [0o711, 0o755]
