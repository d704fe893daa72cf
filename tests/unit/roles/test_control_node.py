"""Tests that control node tasks run locally, as the user who runs Ansible.

Inventory variables for all hosts also apply to `localhost`, so `ansible_become` would use sudo
there. Each task that runs on the control node therefore sets the connection `control_node`.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[3]
PATTERNS = ("playbooks/**/*.yml", "roles/*/tasks/*.yml", "roles/*/handlers/*.yml")
FILES = sorted(path for pattern in PATTERNS for path in ROOT.glob(pattern))
CONTROL_NODE = "warren.core.control_node"
BLOCKS = ("block", "rescue", "always")
WITHOUT_CONNECTION = {
    f"ansible.builtin.{name}"
    for name in (
        *("assert", "debug", "fail", "meta", "set_fact", "set_stats"),
        *("import_playbook", "import_role", "import_tasks", "include_role", "include_tasks"),
    )
} | {"warren.core.warren_component"}
"""The modules that Ansible runs without a connection."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Place:
    """The host and connection of a task, which it inherits from its play and blocks."""

    host: str
    connection: str = ""
    names: tuple[str, ...] = field(default=())

    def inside(self, each: Mapping[str, Any]) -> "Place":
        return replace(
            self,
            host=each.get("delegate_to", self.host),
            connection=each.get("vars", {}).get("ansible_connection", self.connection),
            names=(*self.names, each.get("name", "")),
        )


def tasks_of(entries: list[dict[str, Any]], around: Place) -> Iterator[tuple[Place, str]]:
    """Yields the location and module of each task that needs a connection."""
    for each in entries:
        place = around.inside(each)
        if "hosts" in each:
            place = replace(place, host=each["hosts"])
        inner = [key for key in (*BLOCKS, "tasks", "pre_tasks", "post_tasks") if key in each]
        for key in inner:
            yield from tasks_of(each[key], place)
        modules = [key for key in each if "." in key and key not in WITHOUT_CONNECTION]
        modules += ["roles"] if "localhost" in each.get("hosts", "") and "roles" in each else []
        for module in modules:
            yield place, module


def wrong(place: Place) -> bool:
    """Returns True unless the task uses the control node's connection exactly when it runs
    there.
    """
    return ("localhost" in place.host) != (place.connection == CONTROL_NODE)


@pytest.mark.parametrize("path", FILES, ids=lambda path: str(path.relative_to(ROOT)))
def test_control_node_tasks_set_their_connection(path: Path) -> None:
    # Task files next to playbooks are included by plays that run on the control node.
    is_local = "playbooks" in path.parts and path.name != "install.yml"
    start = Place(host="localhost" if is_local else "")

    found = [
        f"{' / '.join(place.names)}: {module}"
        for place, module in tasks_of(yaml.safe_load(path.read_text()), start)
        if wrong(place)
    ]

    assert found == [], f"set ansible_connection: {CONTROL_NODE} exactly on localhost tasks"
