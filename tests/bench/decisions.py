"""Measures what plans and small changes cost the leader of a large cluster, per control loop.

Run `python -m tests.bench.decisions [--services 10000]`. Each service has three tasks, on 100
nodes. Results are the best CPU time of several runs, each on a different state. A manager's loops
share one thread, so time spent in one delays the others.
"""

import argparse
import gc
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import TypeVar

from warren.core.assignments import assignment, assignment_deltas
from warren.core.placement import scheduler
from warren.core.plans import services
from warren.core.reconcile import Reconciliation
from warren.core.rollouts import analyses, starts
from warren.core.views import events, object_views
from warren.model.nodes import Node
from warren.model.rollouts import UpdatePolicy
from warren.model.services import Placement, Port
from warren.model.tasks import Health, TaskState
from warren.state import maps
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import (
    AssignTask,
    Batch,
    Command,
    CreateTask,
    PutService,
    SetTaskStatus,
    StartRollout,
)
from warren.testing.builders import (
    GIB,
    a_node,
    a_service,
    a_spec,
    a_state,
    a_task,
    at,
    counting_ids,
)

from tests.bench import figures

T = TypeVar("T")

NODES, REPLICAS, RUNS = 100, 3, 5
PORTS = (Port(name="http", target=8080),)
POLICY = UpdatePolicy(monitor=timedelta())
NAME = "s5"


def a_cluster(count: int) -> ClusterState:
    """Returns a state with `count` converged services."""
    made = [
        replace(a_service(f"s{n}", replicas=REPLICAS, ports=PORTS, update=POLICY), vip=f"v{n}")
        for n in range(count)
    ]
    state = a_state(
        nodes=[_node(number) for number in range(NODES)],
        services=made,
        tasks=[
            a_task(slot, f"w{(number * REPLICAS + slot) % NODES}", service=service.spec.name)
            for number, service in enumerate(made)
            for slot in range(1, 1 + REPLICAS)
        ],
    )
    return replace(
        state,
        services=maps.bucketed_if_large(state.services),
        tasks=maps.bucketed_if_large(state.tasks),
    )


def _node(number: int) -> Node:
    return a_node(f"w{number}", cpus=1000, memory=1000 * GIB)


def others(state: ClusterState) -> Iterator[ClusterState]:
    """Yields successive states, each with one more task whose health has changed."""
    for number in range(100, 100 + RUNS):
        task = state.tasks[f"s{number}-1-r1"]
        status = replace(task.status, health=Health.HEALTHY)
        state, _ = apply(state, SetTaskStatus(task_id=task.id, status=status))
        yield state


def changes(state: ClusterState) -> dict[str, PutService | StartRollout]:
    """Returns named commands that each change one service."""
    stored = state.services[NAME]

    def change(**values: object) -> PutService | StartRollout:
        spec = replace(stored.spec, **values)  # type: ignore[arg-type]
        version = stored.version
        return starts.change_command(
            stored, spec, expected_version=version, new_id="x", by="bench", now=at(0)
        )

    new = a_spec("new", replicas=REPLICAS, ports=PORTS)
    return {
        "a new service": PutService(spec=new, expected_version=0, now=at(0)),
        "twice the replicas": change(replicas=2 * REPLICAS),
        "other ports": change(ports=()),
        "another image": change(image="new"),
    }


def spent(work: Callable[[], T]) -> tuple[float, T]:
    """Returns the CPU milliseconds that `work` took without garbage collection, and its result."""
    gc.collect()
    gc.disable()
    began = time.process_time()
    result = work()
    took = (time.process_time() - began) * 1000
    gc.enable()
    return took, result


def print_result(what: str, *took: float) -> None:
    print(f"{what:50} {', '.join(f'{each:.1f}' for each in took)} ms", flush=True)


def measure_plans(state: ClusterState) -> None:
    plans: dict[str, Callable[[ClusterState], object]] = {
        what: partial(services.plan, change=change, now=at(1), new_id=counting_ids())
        for what, change in changes(state).items()
    }
    removal = partial(services.removal_plan, name=NAME, now=at(1), new_id=counting_ids())
    plans["its removal"] = removal
    took = {}
    for what, plan in plans.items():
        plan(state)
        took[what] = min(spent(partial(plan, each))[0] for each in others(state))
        print_result(f"plan: {what}", took[what])
    figures.offer("plan of a new service beside 10,000 others", took["a new service"])
    updates = took["another image"], took["twice the replicas"]
    figures.offer("… of another image; of twice the replicas", *updates)


def measure_leader(state: ClusterState) -> None:
    """Runs the loops until the change is complete. Workers respond immediately."""
    contacts = dict.fromkeys(state.nodes, at(0))
    reconciliation = Reconciliation()
    decide = partial(reconciliation.decide, now=at(1), new_id=counting_ids(), contacts=contacts)
    print_result("leader: its first decision", spent(partial(decide, state))[0])
    told = {"a task status update": Batch(commands=()), **changes(state)}
    for what, change in told.items():
        decide(state)
        *_, after = others(state)
        after, _ = apply(after, change)
        took: list[float] = []
        while len(took) < 10:
            cost, decision = spent(partial(decide, after))
            took.append(cost)
            if not decision.commands:
                break
            after = _carried_out(after, decision.commands)
        print_result(f"leader: {what}", *took)


def _carried_out(state: ClusterState, commands: tuple[Command, ...]) -> ClusterState:
    state, _ = apply(state, Batch(commands=commands))
    for command in commands:
        if isinstance(command, AssignTask):
            task = state.tasks[command.task_id]
            status = replace(task.status, state=TaskState.RUNNING, address="10.88.0.9")
            state, _ = apply(state, SetTaskStatus(task_id=task.id, status=status))
    return state


def measure_others(state: ClusterState) -> None:
    known = assignment.build(state)
    *_, after = others(state)
    then = assignment.advance(known, after)
    published = a_spec("new", ports=(Port(name="http", target=80, published=80),))
    loops: dict[str, Callable[[], object]] = {
        "dispatcher: assignments": lambda: assignment.advance(known, after),
        "dispatcher: deltas of all nodes": lambda: [
            assignment_deltas.services_delta(known, then, incremental=True),
            *(assignment_deltas.node_delta(known, then, node_id) for node_id in state.nodes),
        ],
        "analyst: what is due": lambda: analyses.due(after, at(1)),
        "events": lambda: events.derive(state, after, at(1)),
        "a watcher: its service": lambda: object_views.service_view(after, NAME, at(1)),
        "API: checking a service that publishes a port": lambda: services.check(published, after),
    }
    for what, work in loops.items():
        print_result(what, min(spent(work)[0] for _ in range(RUNS)))


def measure_placement(nodes: int = 1000, count: int = 100, replicas: int = 100) -> None:
    """Places many tasks with constraints and spread over zones and racks, and then one more."""
    placement = Placement(
        constraints=("node.labels.disk in ssd, nvme", "node.kernel >= 6.1", "node.arch == amd64"),
        spread=("node.labels.zone", "node.labels.rack"),
        max_per_node=5,
    )
    made = [a_service(f"s{n}", replicas=replicas, placement=placement) for n in range(count)]
    state = a_state(
        nodes=[_labelled(number) for number in range(nodes)],
        services=made,
        tasks=[a_task(n, service=s.spec.name) for s in made for n in range(1, 1 + replicas)],
    )
    state = replace(
        state,
        services=maps.bucketed_if_large(state.services),
        tasks=maps.bucketed_if_large(state.tasks),
    )
    cost, decision = spent(lambda: scheduler.decide(state, at(100)))
    assert len(decision.commands) == count * replicas
    print_result(f"scheduler: {count * replicas} tasks on {nodes} nodes", cost)
    state = _carried_out(state, decision.commands)
    took = []
    for number in range(RUNS):
        scheduler.decide(state, at(100))  # warms the cache, as on a real leader
        task = a_task(replicas + 1, service=f"s{number}", spec=made[number].spec)
        state, _ = apply(state, CreateTask(task=task))
        cost, decision = spent(partial(scheduler.decide, state, at(100)))
        took.append(cost)
        state = _carried_out(state, decision.commands)
    print_result("scheduler: one more task there", *took)


def _labelled(number: int) -> Node:
    labels = {"zone": f"z{number % 3}", "rack": f"r{number % 40}", "disk": "ssd"}
    node = a_node(f"w{number}", cpus=64, memory=256 * GIB, labels=labels, kernel="6.1.0-18-amd64")
    address = f"10.86.{number // 250}.{number % 250 + 1}"
    return replace(node, mesh=replace(node.mesh, address=address))


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--services", type=int, default=10_000)
    parser.add_argument("--placement", action="store_true", help="measure only placement")
    options = parser.parse_args()
    measure_placement()
    if options.placement:
        return
    state = a_cluster(options.services)
    measure_leader(state)
    measure_plans(state)
    measure_others(state)


if __name__ == "__main__":
    main()
