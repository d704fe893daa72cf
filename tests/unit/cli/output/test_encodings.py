"""Output that the terminal's encoding cannot represent is escaped, and data still parses."""

import json
import os
import subprocess
import sys

import pytest
import yaml

TEXT = "Grüße aus 東京 🚢"
COMPOSE = f"""
name: shop
services:
  web:
    image: web:1
    environment: {{GREETING: {TEXT}, LINES: "{TEXT}\\n{TEXT}"}}
"""
ENCODINGS = ["ascii", "latin-1", "utf-8"]


def run(encoding, *words, **more):
    """Runs the command in its own process, and returns its decoded output."""
    environment = {**os.environ, "PYTHONIOENCODING": encoding}
    command = [sys.executable, "-m", "warren.cli.main", *words]
    done = subprocess.run(command, env=environment, capture_output=True, check=False, **more)
    assert done.returncode == 0, done.stderr
    return done.stdout.decode(encoding)


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize(("output", "load"), [("yaml", yaml.safe_load), ("json", json.loads)])
def test_converted_manifests_keep_their_values(tmp_path, encoding, output, load):
    (tmp_path / "compose.yaml").write_text(COMPOSE, encoding="utf-8")

    (service,) = load(run(encoding, "compose", "convert", "-o", output, cwd=tmp_path))[
        "services"
    ].values()

    assert service["env"] == {"GREETING": TEXT, "LINES": f"{TEXT}\n{TEXT}"}


def test_a_table_shows_escapes(warren):
    rule = ("--kind", "route", "--require", f"route.host != '{TEXT}'")
    assert warren("admission-policy", "create", "hosts", *rule).code == 0

    assert r"Gr\u00fc\u00dfe aus \u6771\u4eac" in run("ascii", "admission-policy", "ls")
