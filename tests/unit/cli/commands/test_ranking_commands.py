"""Tests `warren ranking`, `--ranking` and the example scheduler with an in-memory manager."""

import json
import runpy
from datetime import timedelta
from pathlib import Path

import pytest
from warren import sdk
from warren.manager.api import rankings
from warren.testing.builders import a_ranking

from tests.harness.documented import DOCS
from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

EXAMPLE = DOCS.parent / "examples/schedulers/cheap_power.py"
SET = ("ranking", "set", "power")
WEB = ("service", "create", "web", "web:1", "--ranking", "power")


@pytest.fixture(autouse=True)
def without_rate_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rankings, "WRITE_INTERVAL", timedelta())


def test_a_ranking_is_set_listed_and_removed(warren: Run, manager: InMemoryManager) -> None:
    options = ("--score", "m2=9.5", "--exclude", "m1=on battery", "--exclude", "w9")
    created = warren(*SET, *options)
    renewed = warren(*SET, *options)
    planned = warren(*SET, "--score", "m2=-1", "--dry-run")
    warren(*WEB)
    service_plan = warren("service", "update", "web", "--replicas", "2", "--dry-run")
    inspected = json.loads(warren("ranking", "inspect", "power", "-o", "json").out)
    listed = warren("ranking", "ls")
    removed = warren("ranking", "rm", "power")
    twice = warren("ranking", "rm", "power")
    service = json.loads(warren("service", "inspect", "web", "-o", "json").out)

    scale = ("service", "update", "web", "--replicas", "1", "-d")
    warned = [warren(*scale).err, warren(*scale, "--dry-run").err]

    missing = "ranking power does not exist, so new tasks are placed without it"
    unknown = "ranking power lists unknown nodes: w9\n"
    assert created == CliResult(0, "power: created, valid for 10m\n", unknown)
    assert renewed.out == "power: renewed, valid for 10m\n"
    assert "scores.m2   9.5 -> -1" in planned.out
    assert "exclude.w9  (no reason) -> " in planned.out
    assert "  slot 2  +task on m3\n  placement follows ranking power, written " in service_plan.out
    assert (inspected["scores"], inspected["services"]) == ({"m2": 9.5}, ["web"])
    assert listed.out.splitlines()[1].split()[:3] == ["power", "1", "2"]
    assert removed == CliResult(0, "power: removed\n", f"web: {missing}\n")
    assert twice == CliResult(1, "", "warren: ranking power not found\n")
    assert warned == [f"web: {missing}\n"] * 2
    assert missing in json.dumps(service)
    assert [task.node_id for task in manager.state.tasks.values()] == ["m2"]


@pytest.mark.parametrize("text", ['{"scores": {"w1": 1e-05}}', "scores:\r\n  w1: 0.00001\r\n"])
def test_a_ranking_is_read_from_a_file(
    warren: Run, manager: InMemoryManager, tmp_path: Path, text: str
) -> None:
    (tmp_path / "out").write_text(text)

    warren(*SET, "-f", str(tmp_path / "out"))

    assert manager.state.rankings["power"].spec == a_ranking(scores={"w1": 1e-05}).spec


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ((*SET, "--score", "w1=high"), "power.scores.w1: 'high' is not a number"),
        ((*SET, "--score", "w1=1,5"), "power.scores.w1: '1,5' is not a number"),
        ((*SET, "--valid", "0"), "power.valid: must be between 2s and 30d"),
        ((*SET, "-f", "/dev/null"), "/dev/null: must have one document, but has 0"),
        ((*WEB[:4], "--ranking-required"), "ranking_required: requires placement.ranking"),
    ],
)
def test_bad_input_gets_one_line(warren: Run, words: tuple[str, ...], message: str) -> None:
    result = warren(*words)

    assert (result.code, result.err.count("\n")) == (1, 1)
    assert message in result.err


def test_the_documented_scheduler_is_the_example_and_ranks_by_labels() -> None:
    nodes = (
        sdk.Node(name="w1", labels={"price": "12.5"}),
        sdk.Node(name="w2", labels={"power": "battery"}),
    )

    ranking = runpy.run_path(str(EXAMPLE))["cheap_power"](sdk.Cluster(nodes=nodes))

    assert ranking == sdk.Ranking(scores={"w1": 87.5, "w2": 50}, exclude={"w2": "on battery"})
    assert (
        EXAMPLE.read_text().split("\n", 2)[2] in (DOCS / "extend/custom-schedulers.md").read_text()
    )
