"""Tests autoscaling by seed. `python -m tests.simulation.autoscaling --seeds n` runs more."""

from collections import Counter

from tests.simulation.autoscaling import AutoscaleSimulation

SEEDS = 8
"""The seeds that cover each metric with and without faults."""


def test_each_step_in_the_load_is_answered_in_time_and_without_oscillation() -> None:
    counts: Counter[str] = Counter()

    for seed in range(SEEDS):
        simulation = AutoscaleSimulation(seed)
        simulation.run_phases()
        counts += simulation.counts

    faults = ("leader changes", "outages", "rollouts", "steps up during a rollout")
    for what in ("ScaleService", "SetAutoscaleProblem", *faults):
        assert counts[what], what
    assert not counts["corrections by one task"]
