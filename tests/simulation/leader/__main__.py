"""Simulates the whole leader on small, nearly full clusters, with all features together.

To shrink a failing seed and see what happens in it, pass `--shrink SEED`. To replay a scenario
that this has printed, pass `--replay FILE`.
"""

import sys
from datetime import timedelta
from pathlib import Path

from warren.testing.builders import NOON

from tests.simulation import seeds
from tests.simulation.leader import scenarios, shrinking
from tests.simulation.leader.simulation import Simulation

PROGRAM = "tests.simulation.leader"


def run_seed(seed: int) -> seeds.SeedResult:
    """Runs one seed, possibly in a worker process."""
    simulation = Simulation(scenarios.generate(seed))
    try:
        simulation.run()
    except Exception as error:  # noqa: BLE001 - any end but a good one is a finding
        return seeds.failed_result(error, seed)
    hours = (simulation.cluster.now - NOON) / timedelta(hours=1)
    return seeds.SeedResult(seed=seed, hours=hours, counts=simulation.cluster.counts)


def main(arguments: list[str]) -> int:
    """Runs the command and returns its exit code."""
    match arguments:
        case ["--shrink", seed]:
            scenario = shrinking.shrink(scenarios.generate(int(seed)))
        case ["--replay", file]:
            scenario = scenarios.load(Path(file).read_text())
        case _:
            return seeds.run(PROGRAM, __doc__, run_seed, arguments, replay="--shrink")
    try:
        Simulation(scenario, print).run()
    except AssertionError as error:
        print(f"\n{error}\n\n{scenario.to_yaml()}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
