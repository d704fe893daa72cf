"""Tests which failed builds are repeated, with a script in place of Docker."""

from types import SimpleNamespace

import pytest
from warren.images import building
from warren.images.tools import Tool
from warren.model.errors import DriverError

from tests.unit.images.builder_contract import build
from tests.unit.images.image_kit import write_files

LOST_SNAPSHOT = (
    "ERROR: failed to solve: failed to prepare extraction snapshot extract-590958944-xtwq "
    "sha256:226b62e4: parent snapshot sha256:c93bc6d3 does not exist: not found"
)


def failing_docker(directory, error, failures):
    """Returns a Docker whose first builds fail. Each build adds a line to the file `builds`."""
    script = f"""#!/bin/sh
        [ "$2" = build ] || exit 0
        echo >> {directory}/builds
        [ "$(wc -l < {directory}/builds)" -gt {failures} ] || {{ echo '{error}'; exit 1; }}
    """
    write_files(directory, {"docker": script, "app/Dockerfile": "FROM scratch\n"})
    (directory / "docker").chmod(0o755)
    return Tool(name="docker", program=str(directory / "docker"))


def test_a_build_succeeds_although_docker_loses_a_snapshot(tmp_path, monkeypatch):
    image = SimpleNamespace(architectures=("amd64",))
    monkeypatch.setattr(building, "export", lambda *_arguments, **_options: image)

    assert build(failing_docker(tmp_path, LOST_SNAPSHOT, 1), tmp_path / "app") is image


@pytest.mark.parametrize(("error", "builds"), [(LOST_SNAPSHOT, 2), ("ERROR: make failed", 1)])
def test_a_lasting_failure_is_reported(tmp_path, error, builds):
    with pytest.raises(DriverError, match=error):
        build(failing_docker(tmp_path, error, 9), tmp_path / "app")

    assert (tmp_path / "builds").read_text().count("\n") == builds
