"""Plays of an operator: all are told in one table, ask nobody, and touch one manager at a time."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[3]
PLAYBOOKS = sorted((ROOT / "playbooks").glob("*.yml"))
PAGE = (ROOT / "docs/day-two.md").read_text()
ON_HOSTS = ("remove_node", "rename_node", "replace_node", "upgrade", "upgrade_os")
OF_SERVICES = ("bundle", "mesh", "promote", "rollback", "rotate_secret", "run_job", "site")
"""And those that end in `_service`: they are told where services are."""
OF_CLUSTERS = [
    path
    for path in PLAYBOOKS
    if path.stem not in OF_SERVICES and not path.stem.endswith("_service")
]
ASKING = ("ansible.builtin.pause", "vars_prompt")
INNER = ("tasks", "block", "rescue", "always")


def read(name: str) -> list[dict[str, Any]]:
    return yaml.safe_load((ROOT / f"playbooks/{name}.yml").read_text())


def tasks_of(entries: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """In order, with those of files that are named."""
    for each in entries:
        yield each
        for key in INNER:
            yield from tasks_of(each.get(key, []))
        for word in ("ansible.builtin.import_tasks", "ansible.builtin.include_tasks"):
            if word in each and "{" not in str(each[word]):
                file = Path(each[word]).name
                yield from tasks_of(yaml.safe_load((ROOT / "playbooks/tasks" / file).read_text()))


@pytest.mark.parametrize("path", PLAYBOOKS, ids=lambda path: path.stem)
def test_a_playbook_asks_nobody(path: Path) -> None:
    """AWX could not answer."""
    found = [task.get("name") for task in tasks_of(read(path.stem)) if set(ASKING) & set(task)]

    assert found == []


@pytest.mark.parametrize("path", PLAYBOOKS, ids=lambda path: path.stem)
def test_a_playbook_is_there_by_the_name_of_its_command(path: Path) -> None:
    (entry,) = yaml.safe_load((ROOT / f"{path.stem.replace('_', '-')}.yml").read_text())

    assert list(entry) == ["name", "ansible.builtin.import_playbook"]
    assert entry["ansible.builtin.import_playbook"] == f"playbooks/{path.name}"


@pytest.mark.parametrize("path", OF_CLUSTERS, ids=lambda path: path.stem)
def test_the_table_has_every_playbook_with_the_variables_of_its_header(path: Path) -> None:
    header = path.read_text().partition("\n- name:")[0].partition("# Variables")[2]
    own = re.findall(r"^#   ((?:\w+, )*\w+)  ", header, re.MULTILINE)
    variables = {name for names in own for name in names.split(", ")} - {"warren_context"}
    name = path.stem.replace("_", "-")
    rows = [row for row in PAGE.splitlines() if row.startswith(f"| `{name}.yml` |")]

    assert len(rows) == 1
    assert variables - set(re.findall(r"`(\w+)`", rows[0])) == set()


@pytest.mark.parametrize("name", ON_HOSTS)
def test_a_play_that_takes_managers_down_takes_one_and_ends_at_the_first_failure(name: str) -> None:
    plays = [play for play in read(name) if "serial" in play]
    first = plays[0]

    assert (first["serial"], [play["any_errors_fatal"] for play in plays]) == (
        1,
        [True] * len(plays),
    )


@pytest.mark.parametrize("name", ON_HOSTS)
def test_managers_are_asked_before_one_of_them_goes_down(name: str) -> None:
    touching = (
        "Host has the version of the bundle",
        "All its tasks are elsewhere",
        "Cluster has the new name",
        "Cluster forgets the node",
    )
    plays = [play for play in read(name) if "serial" in play]
    names = [task.get("name") for task in tasks_of(plays[:1])]

    gate = names.index("Managers take part, and have what was decided")
    assert gate < min(names.index(each) for each in touching if each in names)
