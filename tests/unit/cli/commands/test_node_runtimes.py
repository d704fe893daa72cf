"""Tests how the CLI shows the runtimes and floating addresses of nodes."""

import json
import re
from datetime import UTC, datetime, timedelta

import pytest
from warren.cli import common
from warren.cli.common import age
from warren.client import redaction
from warren.model.host_runtimes import HostRuntime, RuntimeName
from warren.testing.builders import a_floating_node, a_node, a_portable_runtime

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

REFRESH = (
    "is older than 60 days; to install security updates, run: "
    "warren upgrade -e warren_runtime_refresh=true\n"
)


def aged(days: int) -> HostRuntime:
    return a_portable_runtime(datetime.now(UTC) - timedelta(days=days))


def test_the_list_shows_each_runtime_if_one_is_portable(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(common, "age", age)  # The `warren` fixture shows every age as 1s.
    unknown = HostRuntime(name=RuntimeName.PORTABLE, message="cannot read runtime.json")
    manager.add_node(a_node("w4", host_runtime=aged(59)))
    manager.add_node(a_node("w5", host_runtime=unknown))

    ran = warren("node", "ls")

    assert [re.split(r"  +", line)[-2:] for line in ran.out.splitlines()] == [
        ["RUNTIME", "MESSAGE"],
        *[["system", "-"]] * 3,
        ["portable, 59d", "-"],
        ["portable, age unknown", "cannot read runtime.json"],
    ]
    assert (ran.code, ran.err) == (0, "")


def test_the_list_shows_the_holder_of_a_floating_address(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.add_node(a_floating_node("w4", held=True))
    manager.add_node(a_floating_node("w5", problem="it stops"))

    ran = warren("node", "ls")

    assert [re.split(r"  +", line)[-2:] for line in ran.out.splitlines()] == [
        ["FLOATING", "MESSAGE"],
        *[["-", "-"]] * 3,
        ["192.0.2.100", "-"],
        ["-", "192.0.2.100: it stops"],
    ]


def test_a_hint_follows_the_table_if_a_runtime_is_outdated(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.add_node(a_node("w4", host_runtime=aged(61)))
    one = warren("node", "ls")
    manager.add_node(a_node("w5", host_runtime=aged(400)))

    two = warren("node", "ls")

    assert (one.code, one.err) == (0, f"the portable runtime of w4 {REFRESH}")
    assert two.err == f"the portable runtime of 2 nodes {REFRESH}"
    assert warren("node", "ls", "-q").err == warren("node", "ls", "-o", "json").err == ""


def test_the_report_has_the_runtime_and_a_support_bundle_keeps_it(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.add_node(a_node("w4", host_runtime=a_portable_runtime()))

    nodes = json.loads(warren("node", "inspect", "m1", "w4", "-o", "json").out)

    shown = redaction.without_secrets(nodes, set())
    assert [node["description"]["host_runtime"] for node in shown] == [
        {"name": "system", "id": "", "updated": None, "message": ""},
        {
            "name": "portable",
            "id": "1a2b3c4d5e6f",
            "updated": "2026-06-01T12:00:00.000Z",
            "message": "",
        },
    ]
