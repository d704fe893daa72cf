"""Tests `warren volume check-driver` with programs that really mount."""

from pathlib import Path

import pytest
from warren.cli.main import main

DRIVER = """#!/bin/sh
data=%(storage)s/%(name)s
case $1 in
    describe) echo '{"protocol": 1, "local": true}' ;;
    mount)
        mkdir -p "$data"
        mountpoint -q "$WARREN_VOLUME_DIRECTORY" || %(mount)s "$data" "$WARREN_VOLUME_DIRECTORY"
        echo "{\\"path\\": \\"$WARREN_VOLUME_DIRECTORY\\"}" ;;
    unmount) umount "$WARREN_VOLUME_DIRECTORY" || true ;;
    delete) %(delete)s "$data" ;;
esac
"""
CORRECT = {"name": "$WARREN_VOLUME_ID", "mount": "mount --bind", "delete": "rm -rf"}


def check(directory: Path, **changes: str) -> int:
    program = directory / "mine.sh"
    program.write_text(DRIVER % {**CORRECT, "storage": directory, **changes})
    program.chmod(0o755)
    return main(("volume", "check-driver", str(program), "--no-measure"))


def test_a_correct_driver_passes_and_leaves_nothing(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    code, output = check(tmp_path), capsys.readouterr()

    assert (code, output.out.splitlines()[-1], output.err) == (0, "10 passed, 0 failed", "")
    assert [path.name for path in tmp_path.iterdir()] == ["mine.sh"]


@pytest.mark.parametrize(
    ("mistake", "line"),
    [
        ({"mount": "true"}, "it reported success, but nothing is mounted at"),
        ({"delete": "true"}, "FAILED  delete removes data: expected"),
        ({"name": "$WARREN_VOLUME_NAME"}, "FAILED  volumes are isolated: expected"),
    ],
)
def test_a_mistake_is_found(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], mistake: dict[str, str], line: str
) -> None:
    assert check(tmp_path, **mistake) == 1
    assert line in capsys.readouterr().out


def test_a_failed_cleanup_names_its_cause(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert check(tmp_path, delete="echo the pool is read-only >&2; false") == 1

    line = next(line for line in capsys.readouterr().out.splitlines() if "FAILED" in line)
    assert "the pool is read-only" in line
    assert "check whether test volumes remain: check-" in line


def test_storage_that_has_contents_is_not_deleted(tmp_path: Path) -> None:
    (tmp_path / "real").mkdir()
    (tmp_path / "real/row").write_text("precious")

    assert check(tmp_path, name="real") == 1
    assert (tmp_path / "real/row").read_text() == "precious"
