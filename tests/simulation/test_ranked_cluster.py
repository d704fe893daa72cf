"""Runs the cluster simulation with a ranking that changes, expires and is removed at random."""

import sys
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

from warren.model.rankings import RankingSpec
from warren.model.services import ServiceSpec
from warren.state import commands as c

from tests.simulation.cluster import Simulation

NAME = "power"
SEEDS = 6


class RankedSimulation(Simulation):
    """Adds the writes of a custom scheduler to the faults."""

    replay = "python -m tests.simulation.test_ranked_cluster"

    def _actions(self) -> list[tuple[float, Callable[[], None]]]:
        remove = c.RemoveRanking(name=NAME, expected_version=0)

        def remove_ranking() -> None:
            self._apply(remove)

        return [*super()._actions(), (6, self._rank), (1, remove_ranking)]

    def _new_spec(self, name: str) -> ServiceSpec:
        spec = super()._new_spec(name)
        ranking, required = self.random.choice([("", False), (NAME, False), (NAME, True)])
        placement = replace(spec.placement, ranking=ranking, ranking_required=required)
        return replace(spec, placement=placement)

    def _rank(self) -> None:
        self._write(
            RankingSpec(
                name=NAME,
                scores={name: self.random.randint(-2, 2) for name in self.workers},
                exclude={name: "hot" for name in self.workers if self.random.random() < 0.4},
                valid=timedelta(seconds=self.random.choice([2, 5, 60])),
            )
        )

    def _write(self, spec: RankingSpec) -> None:
        self.say(f"user: {spec}")
        stored = self.state.rankings.get(NAME)
        version = stored.version if stored is not None else 0
        self._apply(c.PutRanking(spec=spec, expected_version=version, now=self.now))

    def _end_faults(self) -> None:
        self._write(RankingSpec(name=NAME, valid=timedelta(days=1)))
        super()._end_faults()


def test_the_invariants_hold_with_a_ranking() -> None:
    for seed in range(SEEDS):
        RankedSimulation(seed).run()


if __name__ == "__main__":
    RankedSimulation(int(sys.argv[1]), log=print).run()
