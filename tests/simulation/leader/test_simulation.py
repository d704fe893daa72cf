"""Tests the whole leader by seed, and replays the scenarios that have found bugs.

`make simulate-leader SEEDS=n START=m` runs more seeds.
"""

from collections import Counter
from pathlib import Path

import pytest
from warren.core.outage_plans.simulation import SettledCluster
from warren.core.placement.disruptions import DisruptionBudget

from tests.simulation.leader import scenarios, shrinking
from tests.simulation.leader.simulation import Simulation

SEEDS = range(1, 31)
REGRESSIONS = sorted((Path(__file__).parent / "regressions").glob("*.yml"))


def test_the_invariants_hold_and_the_seeds_reach_every_outcome() -> None:
    counts: Counter[str] = Counter()

    for seed in SEEDS:
        simulation = Simulation(scenarios.generate(seed))
        try:
            simulation.run()
        except AssertionError as error:
            pytest.fail(f"{error}\npython -m tests.simulation.leader --shrink {seed}")
        counts += simulation.cluster.counts

    ends = ("complete", "rolled_back", "paused")
    expected = {
        *(f"{strategy} {end}" for strategy in ("rolling", "blue_green", "canary") for end in ends),
        *("runs succeeded", "runs failed", "runs cancelled", "runs of rollouts", "moves done"),
        *("back_up", "autoscaler steps", "leaders lost at a step", "dry runs compared"),
        *(f"outages with service {each}" for each in ("down", "degraded")),
        *(f"outages with {each} degraded" for each in ("volume", "image")),
    }
    assert expected <= set(counts)


@pytest.mark.parametrize("file", REGRESSIONS, ids=lambda file: file.stem)
def test_a_scenario_that_has_found_a_bug_violates_no_invariant(file: Path) -> None:
    assert shrinking.violation(scenarios.load(file.read_text())) == ""


def test_a_scenario_is_reproducible_from_its_yaml() -> None:
    generated = scenarios.generate(7)
    logs: list[list[str]] = [[], []]

    for scenario, log in zip((generated, scenarios.load(generated.to_yaml())), logs, strict=True):
        Simulation(scenario, log.append).run()

    assert logs[0] == logs[1]
    assert len(logs[0]) > 50


def test_a_missing_guard_is_found_and_shrunk(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(DisruptionBudget, "_successor_obstacle", lambda *_: None)
    web = {"name": "web", "image": "good:1", "update": {"order": "stop_first"}}
    too_large = {"name": "web", "resources": {"reservations": {"memory": "9GiB"}}}
    needed = [{"do": "apply", "service": web}, {"after": 9, "do": "apply", "service": too_large}]
    padded = [
        {"do": "apply", "service": {**web, "replicas": 2}},
        {"do": "add_node"},
        needed[1],
        {"do": "restart", "name": "web"},
    ]

    found = shrinking.shrink(scenarios.Scenario(seed=1, nodes=2, steps=padded, dry_runs=[]))

    assert (found.steps, shrinking.violation(found)) == (needed, "successor_has_a_node")


def test_an_outage_plan_that_is_wrong_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    steps = [{"do": "apply", "service": {"name": n, "image": "good:1"}} for n in ("web", "db")]
    scenario = scenarios.Scenario(seed=1, nodes=2, steps=steps, dry_runs=[])
    simulation = Simulation(scenario)
    simulation.run()

    monkeypatch.setattr(SettledCluster, "_report", lambda _, state, waiting: state)

    assert simulation.cluster.counts["outages with service interrupted"] == 1
    assert shrinking.violation(scenario) == "outage_plan_tells_the_truth"
