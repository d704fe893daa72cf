"""Tests whole clusters on virtual time. A failing seed prints the command that replays it."""

import time
from collections.abc import Callable

import pytest

from tests.simulation.cluster import InvariantError, Simulation

SEEDS = 60


def test_the_invariants_hold_for_every_seed(record_property: Callable[[str, object], None]) -> None:
    began = time.perf_counter()

    events = sum(Simulation(seed).run() for seed in range(SEEDS))

    rate = SEEDS / (time.perf_counter() - began)
    record_property("seeds_per_second", rate)
    print(f"\n{SEEDS} seeds, {events} events, {rate:.1f} seeds/s")


def test_a_seed_is_reproducible() -> None:
    stories: list[list[str]] = [[], []]

    for story in stories:
        Simulation(7, log=story.append).run()

    assert stories[0] == stories[1]
    assert len(stories[0]) > 50


def test_a_violation_names_its_seed() -> None:
    simulation = Simulation(5)

    with pytest.raises(InvariantError) as caught:
        simulation.fail("nothing holds")

    assert str(caught.value) == (
        "seed 5 at 0.000 s: nothing holds\nreplay: python -m tests.simulation.cluster --seed 5"
    )
