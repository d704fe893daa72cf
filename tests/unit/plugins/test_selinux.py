"""Tests that files get their SELinux labels. A script stands in for restorecon."""

from pathlib import Path

import pytest
from ansible.module_utils.testing import patch_module_args
from ansible_collections.warren.core.plugins.module_utils.host import selinux
from ansible_collections.warren.core.plugins.modules import warren_files


@pytest.fixture
def calls(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Enables SELinux, and returns the file in which restorecon records its arguments."""
    program = tmp_path / "restorecon"
    program.write_text(f'#!/bin/sh\necho "$*" >> {tmp_path}/calls\n')
    program.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(selinux, "mode", lambda: "enforcing")
    (tmp_path / "calls").touch()
    return tmp_path / "calls"


def run_warren_files(**arguments: object) -> None:
    with patch_module_args(arguments), pytest.raises(SystemExit):
        warren_files.main()


@pytest.mark.parametrize(("enforce", "mode"), [("1", "enforcing"), ("0", "permissive")])
def test_the_mode_is_read_from_the_kernel(tmp_path: Path, enforce: str, mode: str) -> None:
    assert selinux.mode(tmp_path) == "disabled"
    (tmp_path / "sys/fs/selinux").mkdir(parents=True)
    (tmp_path / "sys/fs/selinux/enforce").write_text(enforce)

    assert selinux.mode(tmp_path) == mode


def test_nothing_runs_without_selinux(calls: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(selinux, "mode", lambda: "disabled")

    assert (selinux.relabel([calls]), calls.read_text()) == ("", "")


def test_a_tree_is_labeled_through_a_link(tmp_path: Path, calls: Path) -> None:
    (tmp_path / "link").symlink_to("tree")

    selinux.relabel([tmp_path / "link"], recursive=True)

    assert calls.read_text() == f"-i -R -- {tmp_path}/tree\n"


def test_only_what_warren_files_puts_in_place_is_labeled(tmp_path: Path, calls: Path) -> None:
    (tmp_path / "old").touch()
    wanted = {
        "files": {f"{tmp_path}/new/file": "text"},
        "links": {f"{tmp_path}/link": "new/file"},
        "absent": [f"{tmp_path}/old"],
    }

    run_warren_files(**wanted, _ansible_check_mode=True)
    run_warren_files(**wanted)
    run_warren_files(**wanted)

    assert calls.read_text() == f"-i -- {tmp_path}/new {tmp_path}/new/file {tmp_path}/link\n"


def test_a_failure_is_a_warning(tmp_path: Path, calls: Path, monkeypatch: pytest.MonkeyPatch):
    (tmp_path / "restorecon").write_text("#!/bin/sh\necho Permission denied >&2; exit 255\n")
    warnings: list[str] = []
    monkeypatch.setattr(warren_files.AnsibleModule, "warn", lambda _, text: warnings.append(text))

    run_warren_files(files={f"{tmp_path}/file": "text"})

    assert (tmp_path / "file").read_text() == "text"
    assert warnings == [f"cannot set the SELinux labels of {tmp_path}/file: Permission denied"]
