"""Tests that playbooks are documented, never prompt, and take down one manager at a time."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from tools import playbook_reference

ROOT = Path(__file__).resolve().parents[3]
PLAYBOOKS = sorted((ROOT / "playbooks").glob("*.yml"))
ON_HOSTS = ("remove_node", "rename_node", "replace_node", "upgrade", "upgrade_os")
PROMPTING = ("ansible.builtin.pause", "vars_prompt")
INNER = ("tasks", "block", "rescue", "always")


def read(name: str) -> list[dict[str, Any]]:
    return yaml.safe_load((ROOT / f"playbooks/{name}.yml").read_text())


def tasks_of(entries: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yields the tasks in order, including those of imported and included files."""
    for each in entries:
        yield each
        for key in INNER:
            yield from tasks_of(each.get(key, []))
        for word in ("ansible.builtin.import_tasks", "ansible.builtin.include_tasks"):
            if word in each and "{" not in str(each[word]):
                file = Path(each[word]).name
                yield from tasks_of(yaml.safe_load((ROOT / "playbooks/tasks" / file).read_text()))


@pytest.mark.parametrize("path", PLAYBOOKS, ids=lambda path: path.stem)
def test_a_playbook_never_prompts(path: Path) -> None:
    """AWX cannot answer a prompt."""
    found = [task.get("name") for task in tasks_of(read(path.stem)) if set(PROMPTING) & set(task)]

    assert found == []


@pytest.mark.parametrize("path", PLAYBOOKS, ids=lambda path: path.stem)
def test_a_playbook_has_a_wrapper_in_the_repository_root(path: Path) -> None:
    (entry,) = yaml.safe_load((ROOT / f"{path.stem.replace('_', '-')}.yml").read_text())

    assert list(entry) == ["name", "ansible.builtin.import_playbook"]
    assert entry["ansible.builtin.import_playbook"] == f"playbooks/{path.name}"


def test_the_reference_is_up_to_date() -> None:
    page = playbook_reference.PAGE.read_text()

    assert playbook_reference.render(PLAYBOOKS) == page, "run `make generate`"


@pytest.mark.parametrize("path", PLAYBOOKS, ids=lambda path: path.stem)
def test_the_reference_has_every_playbook_with_the_variables_of_its_header(path: Path) -> None:
    header = path.read_text().partition("\n- name:")[0].partition("# Variables")[2]
    own = re.findall(r"^#   ((?:\w+, )*\w+)  ", header, re.MULTILINE)
    variables = {name for names in own for name in names.split(", ")} - {"warren_context"}
    title = path.name.replace("_", "-")

    sections = playbook_reference.PAGE.read_text().split("\n## ")
    (section,) = (each for each in sections if each.startswith(f"{title}\n"))

    cells = " ".join(re.findall(r"^\| (`.*?) \|", section, re.MULTILINE))
    assert set(re.findall(r"`(\w+)`", cells)) == variables


@pytest.mark.parametrize("path", PLAYBOOKS, ids=lambda path: path.stem)
def test_a_header_lists_warren_context_if_the_playbook_reads_it(path: Path) -> None:
    header, _, plays = path.read_text().partition("\n- name:")

    assert ("#   warren_context " in header) == ("warren.core.context_name" in plays)


def test_the_reference_puts_defaults_in_their_own_column(tmp_path: Path) -> None:
    path = tmp_path / "run_it.yml"
    path.write_text(
        "---\n# Runs it. See docs/deploy/jobs.md.\n#\n# Variables:\n"
        "#   run_timeout  seconds to wait for run_key\n#                (default: 5)\n"
    )

    page = playbook_reference.render([path])

    assert page.partition("## run-it.yml\n\n")[2].splitlines() == [
        "Runs it. See [deploy/jobs.md](../deploy/jobs.md).",
        "",
        "| Variable | Default | Description |",
        "|---|---|---|",
        "| `run_timeout` | 5 | seconds to wait for `run_key` |",
    ]


@pytest.mark.parametrize(
    ("header", "message"),
    [("", "has no header"), ("# Variables:\n#   name one space\n", "expected a variable")],
)
def test_the_reference_rejects_a_malformed_header(
    tmp_path: Path, header: str, message: str
) -> None:
    path = tmp_path / "bad.yml"
    path.write_text(f"---\n{header}- name: Run\n")

    with pytest.raises(ValueError, match=message):
        playbook_reference.render([path])


@pytest.mark.parametrize("name", ON_HOSTS)
def test_managers_go_down_one_at_a_time_and_a_failure_stops_the_play(name: str) -> None:
    plays = [play for play in read(name) if "serial" in play]
    first = plays[0]

    assert (first["serial"], [play["any_errors_fatal"] for play in plays]) == (
        1,
        [True] * len(plays),
    )


@pytest.mark.parametrize("name", ON_HOSTS)
def test_manager_health_is_checked_before_a_manager_goes_down(name: str) -> None:
    touching = (
        "Install the version in the bundle",
        "Drain the node",
        "Rename the node in the cluster",
        "Remove the node from the cluster",
    )
    plays = [play for play in read(name) if "serial" in play]
    names = [task.get("name") for task in tasks_of(plays[:1])]

    gate = names.index("Wait until the managers are reachable and have caught up")
    assert gate < min(names.index(each) for each in touching if each in names)


@pytest.mark.parametrize("name", ON_HOSTS)
def test_a_play_with_batches_first_checks_the_earlier_ones(name: str) -> None:
    """`any_errors_fatal` alone lets the next batch start after an unreachable host."""
    plays = [play for play in read(name) if "serial" in play]
    steps = [
        (t for t in tasks_of(p["tasks"]) if "ansible.builtin.import_tasks" not in t) for p in plays
    ]

    assert {next(each)["name"] for each in steps} == {
        "Require the earlier batches to have succeeded"
    }
