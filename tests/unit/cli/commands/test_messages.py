"""Tests that tables, plans, progress and hints are short, current and name what the caller has."""

import io
import json
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.cli.output.progress import ProgressLine
from warren.client import drains
from warren.model.services import ServiceSpec
from warren.model.tasks import Health, TaskState
from warren.model.views import Departure, NodeView
from warren.testing.builders import a_node

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

OLD, NEW = (f"web:1@sha256:{digit * 64}" for digit in "ab")


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    "command",
    [
        "ls",
        "service history web",
        "rollout status web",
        f"service update web --image {OLD} --dry-run",
    ],
)
def test_a_digest_is_short_in_text(warren: Run, command: str) -> None:
    warren("service", "create", "web", OLD, "-d")
    warren("service", "update", "web", "--image", NEW, "-d")

    ran = warren(*command.split())

    assert (ran.code, "sha256:" in ran.out) == (0, False), ran
    assert "web:1@bbbbbbbbbbbb" in ran.out


def test_a_digest_is_complete_in_json(warren: Run) -> None:
    warren("service", "create", "web", OLD, "-d")

    assert json.loads(warren("ls", "-o", "json").out)[0]["image"] == OLD


def test_a_plan_tells_digests_with_the_same_start_apart(warren: Run) -> None:
    warren("service", "create", "web", OLD, "-d")

    planned = warren("service", "update", "web", "--image", f"{OLD[:-1]}b", "--dry-run")

    assert f"{OLD} -> {OLD[:-1]}b" in planned.out


def test_a_progress_line_has_short_digests_and_fits_a_terminal(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("COLUMNS", "31")
    pipe, terminal = io.StringIO(), Terminal()

    for stream in (pipe, terminal):
        ProgressLine(stream).report_step(f"pulling {OLD} on node w1")

    assert pipe.getvalue() == "pulling web:1@aaaaaaaaaaaa on node w1\n"
    assert terminal.getvalue() == "\r\x1b[Kpulling web:1@aaaaaaaaaaaa on "


def test_a_drain_reports_only_what_has_changed() -> None:
    def views() -> Iterator[NodeView]:
        node = NodeView(node=a_node("w1"))
        waiting = Departure(service="db", tasks=1, reason="waiting for volume data to move")
        for percent in range(25):
            reason = f"volume data is moving from w1 to w2: copied {percent} % of 1 GiB"
            moving = Departure(service="", tasks=0, volume="data", reason=reason)
            yield replace(node, departures=(waiting, moving))
        yield node

    found, lines = views(), list[str]()
    client: Any = type("Client", (), {"get_node": lambda *_: next(found)})()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(drains, "_POLL_INTERVAL", 0)
        drains.wait_drained(client, "w1", timeout=timedelta(hours=1), on_progress=lines.append)

    assert lines == [
        "db has 1 task (waiting for volume data to move)",
        *(f"volume data is moving from w1 to w2: copied {n} % of 1 GiB" for n in (0, 10, 20)),
    ]


def test_a_lost_task_has_no_health_and_does_not_describe_its_node(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    manager.change_task("web.1", health=Health.HEALTHY)
    (task,) = manager.state.tasks_of("web")

    manager.crash(task.node_id)
    manager.wait_until(lambda state: state.tasks[task.id].status.state is TaskState.LOST)

    (row,) = (line for line in warren("ps").out.splitlines() if task.id in line)
    (data,) = (t for t in json.loads(warren("ps", "-o", "json").out) if t["id"] == task.id)
    assert ("healthy" in row, data["health"]) == (False, "none")
    assert f"node {task.node_id} went down" in row


@pytest.mark.parametrize(
    ("command", "hint"),
    [
        ("node drain m1 --dry-run", "use --move-volumes"),
        ("node update m1 --availability drain --dry-run", "use warren node drain --move-volumes"),
    ],
)
def test_a_drain_says_how_to_move_a_volume(warren: Run, command: str, hint: str) -> None:
    warren("volume", "create", "data", "--node", "m1")
    warren("service", "create", "pg", "pg:1", "--mount", "source=data,target=/data")

    assert warren(*command.split()).err == (
        "warning: pg will be missing 1 task while m1 is drained: volume data is on m1; "
        f"{hint} to move it too\n"
    )


@pytest.mark.parametrize(
    ("command", "text"),
    [
        ("apply -f b.yml --owner a --prune", "kept: it holds data; use --prune-volumes to remove"),
        ("apply -f a.yml --owner b", "omit it, or use --take-over to transfer ownership"),
        ("apply -f a.yml --owner a --prune-volumes", "warren: --prune-volumes: requires --prune\n"),
        ("apply -f a.yml --take-over", "warren: --owner: is required with --take-over\n"),
        ("compose -p a up", "kept: it holds data; use warren volume rm to remove"),
        ("compose -p a up --dry-run", "kept: it holds data; use warren volume rm to remove"),
        ("node rm w1", "stop its daemons first, or use --force\n"),
    ],
)
def test_a_hint_names_an_option_of_the_command(
    warren: Run, manager: InMemoryManager, command: str, text: str
) -> None:
    Path("a.yml").write_text("volumes: {data: {}}")
    Path("b.yml").write_text("configs: {app: {content: x}}")
    Path("compose.yaml").write_text("services: {web: {image: 'web:1'}}")
    manager.add_node(a_node("w1"))
    warren("apply", "-f", "a.yml", "--owner", "a")

    ran = warren(*command.split())

    assert text in ran.out + ran.err
    assert "prune_volumes" not in ran.out + ran.err
