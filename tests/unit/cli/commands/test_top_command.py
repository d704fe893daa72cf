"""Tests `warren top` against an in-memory manager."""

import json
from dataclasses import replace

import pytest
from warren.cli.commands import top
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.usages import AFTER, BEFORE
from tests.unit.cli.command import CliResult, Run


@pytest.fixture(autouse=True)
def two_measurements(manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch) -> None:
    state = manager.state
    manager.state = replace(state, nodes={name: state.nodes[name] for name in ("m1", "m2")})
    for name in ("web", "db"):
        manager.put(a_spec(name, replicas=2))
    manager.hosts.usages = {"m1": [BEFORE[0], AFTER[0]]}
    manager.disconnect("m2")
    monkeypatch.setattr(top.time, "sleep", lambda _: None)


def test_tasks_are_shown_once_without_a_terminal(warren: Run) -> None:
    assert warren("top") == CliResult(
        0,
        "NAME   NODE  CPU     MEMORY  LIMIT   NET IN   NET OUT  PROCESSES  RESTARTS\n"
        "web.1  m1    12.5 %  3 MiB   64 MiB  2 MiB/s  0 B/s    4          1\n"
        "db.1   m1    -       5 MiB   -       -        -        7          0\n",
        "m2: the node is not connected\n",
    )


def test_nodes_are_shown_with_their_total_usage(warren: Run) -> None:
    assert warren("top", "--nodes").out == (
        "NAME  TASKS  CPU     CPUS  MEMORY  TOTAL  NET IN   NET OUT  PROCESSES  RESTARTS\n"
        "m1    2      50.0 %  2     1 MiB   4 MiB  2 MiB/s  0 B/s    11         1\n"
        "m2    -      -       -     -       -      -        -        -          -\n"
    )


@pytest.mark.parametrize(
    ("words", "names"),
    [
        (("--sort", "memory"), ["db.1", "web.1"]),
        (("--sort", "name"), ["db.1", "web.1"]),
        (("--sort", "network"), ["web.1", "db.1"]),
        (("--filter", "service=db"), ["db.1"]),
        (("--services",), ["web", "db"]),
        (("web", "--once"), ["web.1"]),
    ],
)
def test_options_select_and_sort_the_rows(
    warren: Run, words: tuple[str, ...], names: list[str]
) -> None:
    ran = warren("top", *words, "-o", "json")

    assert [each["name"] for each in json.loads(ran.out)] == names


def test_count_sets_the_number_of_measurements(warren: Run, manager: InMemoryManager) -> None:
    manager.hosts.usages["m1"].append(BEFORE[0])

    ran = warren("top", "web", "-n", "2")

    assert (ran.code, [line.split()[0] for line in ran.out.splitlines()]) == (
        0,
        ["NAME", "web.1", "m2:", "NAME", "web.1", "m2:"],
    )


def test_count_must_be_a_number(warren: Run) -> None:
    ran = warren("top", "-n", "often")

    assert (
        ran.err.splitlines()[0]
        == "warren top: argument -n/--count: 'often' is not a positive integer"
    )
