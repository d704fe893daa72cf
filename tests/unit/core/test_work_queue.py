"""Tests that a reconciliation does only the work that a change requires, and takes fair turns.

Work is counted in function calls at two cluster sizes.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from functools import partial

import pytest
from warren.core.base import decisions
from warren.core.base.decisions import Decision
from warren.core.cluster.failure_detector import Findings
from warren.core.reconcile import Inputs, Reconciliation
from warren.core.traffic import drain
from warren.model.jobs import JobPolicy
from warren.model.services import Placement, Priority, Service, ServiceMode
from warren.model.tasks import DesiredState, Health, Task, TaskState
from warren.state import maps
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, Batch, PutService, SetTaskDesired, SetTaskStatus
from warren.testing.builders import a_service, a_spec, a_state, a_task, an_update, at, counting_ids

from tests.unit.core.scale_kit import many_nodes
from tests.unit.core.test_costs import calls


class Leader:
    """Decides and commits, for a cluster whose nodes all stay ready."""

    def __init__(
        self, nodes: int, services: Iterable[Service], tasks: Iterable[Task] = (), limit: int = 20
    ) -> None:
        state = a_state(services=[replace(s, vip=s.spec.name) for s in services], tasks=tasks)
        self.state = replace(
            state,
            nodes=many_nodes(nodes),
            services=maps.bucketed(state.services),
            tasks=maps.bucketed(state.tasks),
        )
        self.reconciliation = Reconciliation(limit)
        self.inputs = Inputs(now=at(100), new_id=counting_ids(), contacts=Findings())

    def decide(self) -> Decision:
        return decisions.complete(self.reconciliation.steps(self.state, self.inputs))

    def turn(self) -> Decision:
        decision = self.decide()
        self.state, _ = apply(self.state, Batch(commands=decision.commands))
        return decision

    def settle(self) -> list[Decision]:
        found = []
        while (decision := self.turn()).commands:
            found.append(decision)
        return found


def placed(state: ClusterState) -> Counter[str]:
    return Counter(task.service for task in state.tasks.values() if task.node_id)


def test_a_status_change_costs_the_same_in_a_larger_cluster() -> None:
    """The cluster has tasks that are starting, and tasks that fit nowhere."""
    nowhere = a_service("nowhere", placement=Placement(constraints=("node.labels.a == b",)))
    costs = []
    for size in (20, 200):
        leader = Leader(size, [a_service(replicas=size), nowhere], limit=1000)
        leader.settle()
        task = leader.state.tasks_of("web")[0]
        status = replace(task.status, state=TaskState.RUNNING, health=Health.HEALTHY)
        leader.state, _ = apply(leader.state, SetTaskStatus(task_id=task.id, status=status))

        costs.append(calls(leader.decide))

    assert costs[1] < 1.2 * costs[0]


def test_a_service_without_replicas_costs_the_same_in_a_larger_cluster() -> None:
    costs = []
    for size in (20, 200):
        leader = Leader(size, [a_service(mode=ServiceMode.GLOBAL)], limit=1000)
        leader.settle()
        new = PutService(spec=a_spec("new", replicas=0), expected_version=0, now=at(100))
        leader.state, _ = apply(leader.state, new)

        costs.append(calls(leader.settle))

    assert costs[1] < 1.2 * costs[0]


def test_the_cost_of_a_deployment_grows_linearly() -> None:
    leaders = [Leader(5, [a_service(f"s{n}", replicas=10) for n in range(c)]) for c in (6, 24)]

    costs = [calls(leader.settle) for leader in leaders]

    assert placed(leaders[1].state).total() == 240
    assert costs[1] < 4.6 * costs[0]


def test_the_cost_of_a_global_service_grows_linearly() -> None:
    leaders = [Leader(n, [a_service(mode=ServiceMode.GLOBAL)], limit=1000) for n in (50, 300)]

    costs = [calls(leader.settle) for leader in leaders]

    assert placed(leaders[1].state).total() == 300
    assert costs[1] < 6.2 * costs[0]


def test_no_step_decides_about_all_services() -> None:
    """The longest step only sorts the queue, which takes a few calls for each service."""
    longest = []
    for count in (10, 100):
        names = [f"s{n}" for n in range(count)]
        tasks = [a_task(slot, "w1", service=name) for name in names for slot in range(1, 11)]
        leader = Leader(1, [a_service(name, replicas=11) for name in names], tasks)
        leader.turn()
        steps = leader.reconciliation.steps(leader.state, leader.inputs)
        costs = [calls(partial(next, steps, None)) for _ in range(100)]

        longest.append(max(costs))

    assert longest[1] - longest[0] < 20 * 90


def test_a_large_service_takes_turns_with_the_others() -> None:
    leader = Leader(3, [a_service("a", replicas=100), a_service("b", replicas=100)])

    sizes = [len(leader.turn().commands) for _ in range(4)]

    assert sizes == [40] * 4
    assert placed(leader.state) == {"a": 40, "b": 40}


def test_a_service_with_a_higher_priority_gets_its_turns_first() -> None:
    important = a_service("b", replicas=40, priority=Priority.HIGH)
    leader = Leader(3, [a_service("a", replicas=40), important])

    leader.turn()
    leader.turn()

    assert placed(leader.state) == {"b": 40}


def test_commands_that_were_not_committed_are_decided_again() -> None:
    leader = Leader(3, [a_service(replicas=3)])
    leader.decide()

    again = leader.decide()

    assert sum(isinstance(each, AssignTask) for each in again.commands) == 3


@pytest.mark.parametrize("count", range(1, 30, 2))
def test_an_abandoned_decision_loses_no_work(count: int) -> None:
    leader = Leader(3, [a_service("a", replicas=2), a_service("b", replicas=2)])
    steps = leader.reconciliation.steps(leader.state, leader.inputs)
    for _ in range(count):
        next(steps, None)

    leader.settle()

    assert placed(leader.state) == {"a": 2, "b": 2}


def test_the_commands_that_stop_a_pending_task_stay_together() -> None:
    pending = [a_task(slot) for slot in range(1, 5)]
    leader = Leader(1, [a_service(replicas=0)], pending, limit=3)

    first = leader.turn()

    stopped = [each.task_id for each in first.commands if isinstance(each, SetTaskDesired)]
    assert stopped == [each.task_id for each in first.commands if isinstance(each, SetTaskStatus)]
    assert len(stopped) == 2


@pytest.mark.parametrize(
    ("service", "kept"),
    [
        (a_service(replicas=2), 2),
        (replace(a_service(replicas=30), removing=True), 0),
        (an_update(replicas=30), 0),
        (a_service(mode=ServiceMode.JOB, job=JobPolicy()), 0),
    ],
    ids=["scaled down", "removed", "updated", "run ended"],
)
def test_pending_tasks_that_wait_to_be_stopped_are_not_placed(service: Service, kept: int) -> None:
    pending = [a_task(slot) for slot in range(1, 31)]
    leader = Leader(3, [service], pending, limit=4)

    commands = [each for decision in leader.settle() for each in decision.commands]

    assigned = {each.task_id for each in commands if isinstance(each, AssignTask)}
    assert [task for task in pending if task.id in assigned] == pending[:kept]


def test_a_service_that_waits_for_its_turn_gets_only_its_desired_tasks_placed() -> None:
    pending = [a_task(slot, service="b") for slot in (1, 2, 3)]
    leader = Leader(3, [a_service("a", replicas=4), a_service("b")], pending, limit=4)

    leader.turn()

    assert placed(leader.state) == {"a": 4, "b": 1}


def test_a_truncated_decision_keeps_the_commands_for_one_task_together() -> None:
    stops = [drain.stop(a_service(), a_task(slot), at(0)) for slot in (1, 2, 3)]
    whole = Decision(commands=(*stops[0], *stops[1], *stops[2]))

    assert decisions.truncate(whole, 3) == Decision(commands=(*stops[0], *stops[1]))


def test_a_shorter_task_history_applies_to_unchanged_services() -> None:
    ended = a_task(1, "w1", id="old", state=TaskState.STOPPED, desired=DesiredState.STOPPED)
    leader = Leader(1, [a_service()], [ended, a_task(1, "w1")])
    leader.settle()
    cluster = leader.state.cluster
    assert cluster is not None
    shorter = replace(cluster, spec=replace(cluster.spec, task_history=0))
    leader.state = replace(leader.state, cluster=shorter)

    leader.settle()

    assert list(leader.state.tasks) == ["web-1-r1"]
