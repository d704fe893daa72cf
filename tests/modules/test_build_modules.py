"""Tests `build` in the modules and playbooks, with buildah."""

import os
from pathlib import Path

import pytest
import yaml

from tests.harness import documented
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import ROOT, Call, Play, task
from tests.unit.images.image_kit import builder_environment, write_files


@pytest.fixture
def project(tmp_path: Path, environment: dict[str, str]) -> Path:
    environment |= builder_environment(tmp_path / "builder")
    (service,) = documented.services_in("images/building-images.md")
    files = {
        "Dockerfile": "FROM scratch\nCOPY index.html /\n",
        "index.html": "1",
        "compose.yaml": "{name: shop, services: {web: {build: .}}}",
        "api.yml": yaml.safe_dump({"service": service}),
    }
    return write_files(tmp_path / "shop", files)


@pytest.mark.parametrize("module", ["warren_service", "warren_apply", "warren_compose"])
def test_check_mode_builds_nothing_and_predicts_each_run(
    call: Call, manager: InMemoryManager, project: Path, module: str
) -> None:
    options = {
        "warren_service": {"name": "web", "build": str(project)},
        "warren_apply": {"src": [f"{project}/api.yml"]},
        "warren_compose": {"src": [f"{project}/compose.yaml"]},
    }[module]
    check, run = task(module, options, check=True), task(module, options)

    planned = call(check).result
    is_untouched = (
        "PushImage" not in manager.calls and not (project.parent / "builder/images").exists()
    )
    results = call(
        run, check, run, task(module, options | {"build_pull": True}, check=True)
    ).results

    assert is_untouched
    assert ":latest (to be built)" in str(planned["diff"])
    assert "nothing was built" in str(planned["warnings"])
    expected = [True, True, False, False, True]
    assert [each["changed"] for each in (planned, *results)] == expected
    assert [each["builds"][0]["built"] for each in (planned, *results)] == expected


def test_changed_sources_are_drift(playbook: Play, project: Path) -> None:
    file = os.path.relpath(project / "api.yml", ROOT)

    deployed = playbook("deploy-service.yml", "-e", f"deploy_src={file}")
    write_files(project, {"index.html": "2"})
    drifted = playbook("drift.yml", "-e", f"drift_src={file}")

    assert "image warren.internal/api:latest: built for linux/amd64" in deployed.output
    assert "drift detected in service api" in drifted.output
    assert "(to be built)" in drifted.output
