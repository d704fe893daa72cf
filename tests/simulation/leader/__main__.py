"""Simulates the whole leader on small, nearly full clusters, with all features together.

To shrink a failing seed and see what happens in it, pass `--shrink SEED`. To replay a scenario
that this has printed, pass `--replay FILE`.
"""

import sys
from pathlib import Path

from tests.simulation import seeds
from tests.simulation.leader import scenarios, shrinking
from tests.simulation.leader.simulation import Simulation, run_seed

PROGRAM = "tests.simulation.leader"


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
