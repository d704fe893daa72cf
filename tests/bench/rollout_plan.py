"""Measures the time to plan a rollout of 1,000 tasks on 100 nodes, at 10% parallelism.

Run `python -m tests.bench.rollout_plan [TASKS]`. For each strategy, it prints the median and best
milliseconds of several runs, and the best CPU time, which other load affects less.
"""

import statistics
import sys
import time
from collections.abc import Iterator

from warren.core.plans import services
from warren.core.rollouts import starts
from warren.model.rollouts import CanaryStep, Strategy, UpdatePolicy
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task, at, counting_ids

from tests.bench import figures

NODES = 100
RUNS = 7


def measure(tasks: int, strategy: Strategy) -> Iterator[tuple[float, float]]:
    """Yields each run's wall-clock and CPU milliseconds, from the new spec to the formatted
    plan.
    """
    steps = (CanaryStep(weight=10), CanaryStep(weight=50)) if strategy is Strategy.CANARY else ()
    policy = UpdatePolicy(strategy=strategy, parallelism="10%", steps=steps)
    web = a_service(replicas=tasks, update=policy)
    state = a_state(
        nodes=[a_node(f"w{n}", number=n) for n in range(1, NODES + 1)],
        services=[web],
        tasks=[a_task(n, f"w{n % NODES + 1}") for n in range(1, tasks + 1)],
    )
    for _ in range(RUNS):
        began, spent = time.perf_counter(), time.process_time()
        spec = services.merge(web.spec, a_service(image="new").spec, ["image"])
        change = starts.change_command(
            web, spec, expected_version=web.version, new_id="x", by="bench", now=NOON
        )
        lines, _ = services.plan(state, change, at(1), counting_ids())
        assert lines
        yield (time.perf_counter() - began) * 1000, (time.process_time() - spent) * 1000


def main() -> None:
    """Prints one line per strategy."""
    tasks = int(sys.argv[1]) if len(sys.argv) > 1 else 1000
    best = {}
    for strategy in Strategy:
        runs, spent = zip(*measure(tasks, strategy), strict=True)
        best[strategy] = min(spent)
        print(
            f"{strategy.value}: {statistics.median(runs):.0f} ms, best {min(runs):.0f} ms, "
            f"{best[strategy]:.0f} ms of CPU time"
        )
    rolling = "plan of 1,000 tasks on 100 nodes, a tenth at a time: rolling"
    figures.offer(rolling, best[Strategy.ROLLING])
    figures.offer("… canary; blue/green", best[Strategy.CANARY], best[Strategy.BLUE_GREEN])


if __name__ == "__main__":
    main()
