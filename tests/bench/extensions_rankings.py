"""Measures scheduling by a ranking: `python -m tests.bench.extensions_rankings`.

The scheduler runs as it does on the leader, whose caches are warm. The times are CPU time.
"""

import random
import re
import statistics
import time
from dataclasses import replace

from warren.core.placement import scheduler
from warren.core.plans import services
from warren.core.reconcile import reconcile
from warren.model.services import Placement
from warren.model.tasks import TaskState
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, PutService
from warren.testing.builders import (
    a_node,
    a_ranking,
    a_service,
    a_spec,
    a_state,
    a_task,
    at,
    counting_ids,
)

from tests.bench import targets

NODES, TASKS, ROUNDS = 1000, 100, 40
NOW = at(100)
RANKED = Placement(ranking="power")


def main() -> None:
    chance = random.Random(1)
    nodes = [a_node(f"w{number}") for number in range(1, NODES + 1)]
    ranking = a_ranking(
        scores={node.id: chance.uniform(0, 100) for node in nodes},
        exclude={node.id: "on battery" for node in chance.sample(nodes, NODES // 10)},
    )
    empty = a_state(nodes=nodes, rankings=[ranking])
    title = f"{TASKS} tasks on {NODES:,} nodes"
    targets.report(f"{title}, without a ranking", scheduling_ms(empty, Placement()), None, "ms")
    targets.report(f"{title}, ranked", scheduling_ms(empty, RANKED), 15, "ms")
    targets.report(f"{title}, ranked: tasks not on their planned node", misplaced(empty), 0)
    print()


def scheduling_ms(empty: ClusterState, placement: Placement) -> float:
    """Returns the median time of the decision that places all tasks."""
    tasks = [a_task(slot, state=TaskState.PENDING) for slot in range(1, TASKS + 1)]
    own = a_state(services=[a_service(replicas=TASKS, placement=placement)], tasks=tasks)
    state = replace(empty, services=own.services, tasks=own.tasks).fork()
    times = []
    for _ in range(ROUNDS):
        began = time.process_time()
        decision = scheduler.decide(state, NOW)
        times.append((time.process_time() - began) * 1000)
        assert sum(isinstance(each, AssignTask) for each in decision.commands) == TASKS
    return statistics.median(times)


def misplaced(empty: ClusterState) -> int:
    """Returns the number of tasks that the leader puts on another node than the plan named."""
    put = PutService(spec=a_spec(replicas=TASKS, placement=RANKED), expected_version=0, now=NOW)
    lines, _ = services.plan(empty.fork(), put, NOW, counting_ids())
    planned = dict(re.findall(r"slot (\d+)  \+task on (\w+)", "\n".join(lines)))
    state, _ = apply(empty.fork(), put)
    for command in reconcile(state, NOW, counting_ids(), dict.fromkeys(state.nodes, NOW)).commands:
        state, _ = apply(state, command)
    return TASKS - sum(planned.get(str(t.slot)) == t.node_id for t in state.tasks.values())


if __name__ == "__main__":
    main()
