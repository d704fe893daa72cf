"""Tests autoscaling by seed. `python -m tests.simulation.autoscaling --seeds n` runs more."""

from collections import Counter

from tests.simulation.autoscaling import RESERVED, AutoscaleSimulation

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


def test_tasks_at_their_cpu_limit_answer_a_fivefold_load_in_time() -> None:
    simulation = AutoscaleSimulation(0, cpu_limit=RESERVED.cpus)
    simulation.start_seconds = 1

    simulation.run_phases(5.5 * simulation.policy.min)

    assert simulation.service.spec.replicas >= 5 * simulation.policy.min
