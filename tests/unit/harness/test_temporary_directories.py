"""Suites run side by side, and each pytest process deletes old temporary directories as it ends."""

import getpass
import os
import subprocess
import sys

from tests.harness import ROOT

# The second process takes the lock of a directory between its last unlink and its rmdir.
COMPETING_CLEANUP = """
import os

remove_directory = os.rmdir


def remove_after_another_process_locks(path, **options):
    if "garbage-" in str(path):
        print("locked by another process")
        open(f"{path}/.lock", "w").close()
    remove_directory(path, **options)


def test_with_a_temporary_directory(tmp_path):
    os.rmdir = remove_after_another_process_locks
"""


def test_a_run_passes_while_another_one_deletes_the_same_old_directory(tmp_path):
    for number in range(4):
        (tmp_path / f"pytest-of-{getpass.getuser()}/pytest-{number}").mkdir(parents=True)
    test = tmp_path / "test_example.py"
    test.write_text(COMPETING_CLEANUP)

    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-sq", "-c", ROOT / "pyproject.toml", test],
        env=os.environ | {"TMPDIR": str(tmp_path), "PYTEST_ADDOPTS": f"--rootdir={tmp_path}"},
        capture_output=True,
        text=True,
    )

    assert "locked by another process" in done.stdout
    assert done.returncode == 0, done.stderr
