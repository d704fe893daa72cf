"""Tests that the control node's work for one host does not grow with the number of hosts.

Ansible evaluates a variable each time that a task uses it, for each host. A task that reads a list
of all hosts, directly or through other variables, must therefore have `run_once`.
"""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[3]
ALL_HOSTS = re.compile(
    r"\bansible_play_(hosts|batch)|\binventory_hostnames\b|\bgroups\b(?!\['warren_(managers|etcd)'\])"
)
ONLY_MANAGERS = {"__agent_live_managers", "__cluster_creates", "__cluster_identities"}
"""The variables that read all hosts only when they are evaluated for a manager."""
FEW_HOSTS = (
    *("backup_volumes.yml", "restore_volumes.yml", "maintain_node.yml", "remove_node.yml"),
    *("blue_green_service.yml", "canary_service.yml"),
)
"""The playbooks that run on the control node, or only on the hosts that the user names."""
FILES = sorted(
    path
    for pattern in ("playbooks/**/*.yml", "roles/*/tasks/*.yml", "roles/*/handlers/*.yml")
    for path in ROOT.glob(pattern)
    if "recovery" not in path.parts and not str(path).endswith(FEW_HOSTS)
)
SECTIONS = ("tasks", "block", "rescue", "always")


@pytest.fixture(scope="module")
def definitions() -> dict[str, str]:
    """Returns the text of all role variables and templates, by name."""
    found = {path.name: path.read_text() for path in ROOT.glob("roles/*/templates/*")}
    for path in (*ROOT.glob("roles/*/vars/*.yml"), *ROOT.glob("roles/*/defaults/*.yml")):
        found |= {name: str(value) for name, value in yaml.safe_load(path.read_text()).items()}
    return {name: text for name, text in found.items() if name not in ONLY_MANAGERS}


def reads_all_hosts(text: str, definitions: Mapping[str, str]) -> bool:
    if ALL_HOSTS.search(text.replace("\\'", "'")):
        return True
    used = set(re.findall(r"[\w.-]+\.j2|\w+", text)) & definitions.keys()
    rest = {name: value for name, value in definitions.items() if name not in used}
    return any(reads_all_hosts(definitions[name], rest) for name in used)


def offenders(entries: list[dict[str, Any]], definitions: Mapping[str, str]) -> Iterator[str]:
    """Yields the names of the tasks that read all hosts once for each host."""
    for entry in entries:
        if entry.get("run_once") or entry.get("hosts") == "localhost":
            continue
        known = {**definitions, **{name: str(text) for name, text in entry.get("vars", {}).items()}}
        own = [v for key, v in entry.items() if key not in (*SECTIONS, "name", "vars", "hosts")]
        if reads_all_hosts(str(own), known):
            yield entry["name"]
        for section in SECTIONS:
            yield from offenders(entry.get(section, []), known)


def test_only_tasks_that_run_once_read_all_hosts(definitions: dict[str, str]) -> None:
    found = [
        f"{path.relative_to(ROOT)}: {name}"
        for path in FILES
        for name in offenders(yaml.safe_load(path.read_text()), definitions)
    ]

    assert found == []


def test_a_read_through_other_variables_is_found(definitions: dict[str, str]) -> None:
    task = {"name": "Join", "when": "joins", "vars": {"joins": "{{ 'w1' in __cluster_joining }}"}}

    assert list(offenders([task, {**task, "run_once": True}], definitions)) == ["Join"]


def test_only_the_handlers_of_managers_run_one_host_at_a_time() -> None:
    handlers = yaml.safe_load((ROOT / "roles/agent/handlers/main.yml").read_text())
    tasks = "".join(path.read_text() for path in ROOT.glob("roles/*/tasks/*.yml"))

    assert {each["listen"] for each in handlers if "loop" in each} == {"Restart the manager"}
    assert not any("throttle" in each for each in handlers)
    assert "Restart the manager" not in tasks, "notify __agent_restarts, which omits it on workers"
