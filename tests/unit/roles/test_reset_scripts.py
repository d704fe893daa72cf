"""Tests that the scripts of the reset role do not report a failed removal as done."""

import subprocess
from pathlib import Path

import pytest
import yaml

TASKS = Path(__file__).parents[3] / "roles/reset/tasks"


@pytest.mark.parametrize(
    ("file", "result", "refused"),
    [
        ("main.yml", "__reset_rules", "delete table"),
        ("main.yml", "__reset_rules", "route flush"),
        ("main.yml", "__reset_rules", "addr flush"),
        ("dns.yml", "__reset_address", "address delete"),
    ],
)
def test_a_refused_removal_fails(tmp_path: Path, file: str, result: str, refused: str) -> None:
    tasks = yaml.safe_load((TASKS / file).read_text())
    (task,) = (each for each in tasks if each.get("register") == result)
    for program in (tmp_path / "ip", tmp_path / "nft"):
        program.write_text(f'#!/bin/sh\ncase "$*" in *"{refused}"*) exit 2 ;; esac\necho found\n')
        program.chmod(0o755)

    script = ["/bin/sh", "-c", task["ansible.builtin.shell"]["cmd"]]
    done = subprocess.run(script, env={"PATH": str(tmp_path)}, capture_output=True, check=False)

    assert done.returncode == 2
