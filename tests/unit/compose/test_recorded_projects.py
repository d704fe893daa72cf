"""Tests that Warren loads the files in `cases` exactly as Docker Compose does.

The expected results are recorded by tests/harness/compose_oracle/record.py.
"""

import json
from pathlib import Path
from typing import Any

import pytest
from warren.compose import reading
from warren.compose.project import Project

CASES = sorted((Path(__file__).parent / "cases").iterdir())
SECTIONS = ("services", "networks", "volumes", "configs", "secrets")


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_reads_as_docker_compose_does(case: Path) -> None:
    recorded = (case / "answer.json").read_text().replace("/project", str(case))
    question = case / "question.json"
    asked = json.loads(question.read_text()) if question.exists() else {}
    environment = {"HOME": "/home/somebody", **asked.pop("environment", {})}

    project = reading.load(**asked, directory=case, environment=environment)

    assert as_printed(project) == without_derived_restart(json.loads(recorded)["project"])


def without_derived_restart(project: dict[str, Any]) -> dict[str, Any]:
    """Removes what Compose copies from `deploy.restart_policy`. Warren converts that directly."""
    for service in project.get("services", {}).values():
        if (service.get("deploy") or {}).get("restart_policy"):
            del service["restart"]
    return project


def as_printed(project: Project) -> dict[str, Any]:
    """Returns the project as `docker compose config` prints it, without content from variables."""
    sections = {name: getattr(project, name) for name in SECTIONS if getattr(project, name)}
    for section in ("configs", "secrets"):
        sections[section] = {
            name: {key: each[key] for key in each if key != "content" or "environment" not in each}
            for name, each in sections.get(section, {}).items()
        }
    return {"name": project.name, **{key: each for key, each in sections.items() if each}}
