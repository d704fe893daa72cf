"""Tests what silent nodes mean for scheduling, traffic, rollouts and events."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.assignments import assignment, assignment_deltas
from warren.core.base.decisions import Decision
from warren.core.cluster.failure_detector import Findings
from warren.core.placement import rebalancing, scheduler
from warren.core.plans import drain_status
from warren.core.reconcile import reconcile
from warren.core.rollouts import analyses
from warren.core.services import orchestrator
from warren.core.tasks import endpoints
from warren.core.traffic import dns
from warren.core.views import events
from warren.drivers.balancer import plan
from warren.model.events import EventKind
from warren.model.nodes import Availability, Node
from warren.model.rollouts import (
    Analysis,
    RolloutPhase,
    RolloutState,
    Strategy,
    UpdateOrder,
    UpdatePolicy,
)
from warren.model.services import Port, PortMode
from warren.model.tasks import TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, SetTaskDesired, SetTaskStatus
from warren.testing.builders import a_node, a_service, a_state, a_task, an_update, at, counting_ids

from tests.unit.core.placement.test_preemption import high, low, victims
from tests.unit.core.rollout_kit import a_world, next_step, of

SILENT, HEARD = a_node("w1", silent_since=at(0), message="no heartbeat"), a_node("w2")
POLICY = UpdatePolicy(progress_deadline=timedelta(seconds=60))
FIRST_BATCH = {"batch": (1,), "batches": 1}
HOST_PORT = Port(target=80, published=80, mode=PortMode.HOST)


def serving(*nodes: Node) -> ClusterState:
    web = a_service(replicas=2, ports=(HOST_PORT,))
    return a_world(web, a_task(1, "w1"), a_task(2, "w2"), nodes=nodes)


def stopped(decision: Decision) -> list[str]:
    return [each.task_id for each in decision.commands if isinstance(each, SetTaskDesired)]


def test_a_task_is_placed_on_a_busier_node_rather_than_on_a_silent_one() -> None:
    tasks = [a_task(1, "w2"), a_task(2)]
    state = a_state(nodes=[SILENT, HEARD], services=[a_service(replicas=2)], tasks=tasks)

    decision = scheduler.decide(state, at(100))

    assert decision.commands == (AssignTask(task_id=tasks[1].id, node_id="w2", now=at(100)),)


def test_a_task_waits_if_only_silent_nodes_could_run_it() -> None:
    task = a_task(1)
    state = a_state(nodes=[SILENT], services=[a_service()], tasks=[task])

    status = replace(task.status, message="every node is silent (1 of 1)")
    assert scheduler.decide(state, at(100)).commands == (
        SetTaskStatus(task_id=task.id, status=status),
    )


@pytest.mark.parametrize("incremental", [False, True])
def test_the_tasks_of_a_node_are_draining_while_it_is_silent(*, incremental: bool) -> None:
    heard = serving(a_node("w1"), HEARD)
    silent = replace(heard, nodes={"w1": SILENT, "w2": HEARD})
    sent = assignment.build(heard)
    on_worker, seen = sent.of("w2"), []

    for state in (silent, heard):
        newest = assignment.advance(sent, state)
        delta = assignment_deltas.services_delta(sent, newest, incremental=incremental)
        delta = replace(delta, base=sent.index, index=newest.index)
        on_worker, sent = assignment_deltas.apply_delta(on_worker, delta), newest
        web = on_worker.services["web"]
        seen.append(([e.node_id for e in web.endpoints], [e.node_id for e in web.draining]))

    assert seen == [(["w2"], ["w1"]), (["w1", "w2"], [])]


def test_dns_omits_the_tasks_on_silent_nodes() -> None:
    services = assignment.build(serving(SILENT, HEARD)).services

    records = str(dns.RecordCache().of("warren", services))

    assert ("10.88.0.1" in records, "10.88.0.2" in records) == (False, True)


def test_a_node_with_weight_zero_gets_the_traffic_of_a_silent_node() -> None:
    standby = replace(HEARD, spec=replace(HEARD.spec, weight=0))

    web = assignment.build(serving(SILENT, standby)).services["web"]

    assert [each.address for each in plan.shares(web.endpoints, 80)] == ["10.88.0.2"]


def test_a_service_that_has_only_silent_nodes_keeps_its_endpoints_and_their_weights() -> None:
    standby = replace(HEARD, spec=replace(HEARD.spec, weight=0), status=SILENT.status)

    web = assignment.build(serving(SILENT, standby)).services["web"]

    assert ([each.weight for each in web.endpoints], web.draining) == ([100, 0], ())


def test_a_silent_node_keeps_its_own_tasks_as_endpoints() -> None:
    """Their host ports would otherwise refuse connections."""
    assigned = assignment.build(serving(SILENT, HEARD)).of("w1")

    services = endpoints.with_local_statuses(assigned, "w1", {}, {})

    assert services == assignment.build(serving(a_node("w1"), HEARD)).services


@pytest.mark.parametrize(("drained", "expected"), [("w1", ["web-1-r1"]), ("w2", [])])
def test_a_drain_may_stop_the_task_on_a_silent_node_but_not_the_other_one(
    drained: str, expected: list[str]
) -> None:
    nodes = {"w1": SILENT, "w2": HEARD}
    spec = replace(nodes[drained].spec, availability=Availability.DRAIN)
    nodes[drained] = replace(nodes[drained], spec=spec)
    web = a_service(replicas=2, ports=(HOST_PORT,))
    tasks = a_task(1, "w1"), a_task(2, "w2"), a_task(int(drained[1]), id="replacement")
    state = a_world(web, *tasks, nodes=tuple(nodes.values()))

    decision = orchestrator.decide(state, at(100), counting_ids())

    assert stopped(decision) == expected
    (departure,) = drain_status.remaining_tasks(state, nodes[drained])
    assert departure.reason.endswith("1 of 2 tasks are ready")


@pytest.mark.parametrize(
    ("nodes", "expected"), [(("w2", "w1"), ["web-2-r2"]), (("w1", "w1"), ["web-1-r2"])]
)
def test_a_rollback_keeps_min_healthy_whether_a_silent_node_is_dead_or_alive(
    nodes: tuple[str, str], expected: list[str]
) -> None:
    policy = UpdatePolicy(order=UpdateOrder.STOP_FIRST, min_healthy="1")
    web = an_update(replicas=2, update=policy, rollout={"state": RolloutState.ROLLING_BACK})
    tasks = (a_task(slot, node, revision=2) for slot, node in enumerate(nodes, 1))
    state = a_world(web, *tasks, nodes=(SILENT, HEARD))

    assert stopped(orchestrator.decide(state, at(100), counting_ids())) == expected


def test_a_task_is_not_stopped_in_the_decision_that_marks_its_replacement_as_silent() -> None:
    nodes = a_node("w1"), a_node("w2", availability=Availability.DRAIN)
    state = a_world(a_service(), a_task(1, "w2"), a_task(1, "w1", id="new"), nodes=nodes)

    decision = reconcile(state, at(100), counting_ids(), Findings(statuses={"w1": SILENT.status}))

    assert stopped(decision) == []


def test_a_task_on_a_silent_node_does_not_make_another_one_preemptible() -> None:
    services = high(), low(update=UpdatePolicy(min_healthy="1"))

    assert len(victims(*services)) == 1
    assert victims(*services, nodes=(SILENT, HEARD)) == set()


def test_a_service_with_a_task_on_a_silent_node_is_not_rebalanced() -> None:
    tasks = a_task(1, "w1"), a_task(2, "w2"), a_task(3, "w2")
    states = (
        a_world(a_service(replicas=3), *tasks, nodes=(first, HEARD, a_node("w3")))
        for first in (a_node("w1"), SILENT)
    )

    assert [len(rebalancing.plan(state, at(1000), 1)) for state in states] == [1, 0]


def test_a_rollout_starts_no_batch_while_a_task_is_on_a_silent_node() -> None:
    web = an_update(replicas=2, update=POLICY)
    state = a_world(web, a_task(1, "w2"), a_task(2, "w1"), nodes=(SILENT, HEARD))

    step = next_step(state, 10)

    assert (step.rollout, step.wake_at) == (of(state), at(30))
    assert step.waits_for == "waiting for silent nodes, which have 1 task of the service"


def test_the_progress_deadline_is_renewed_while_a_new_task_is_on_a_silent_node() -> None:
    web = an_update(replicas=1, update=POLICY, rollout=FIRST_BATCH)
    new = a_task(1, "w1", revision=2, state=TaskState.ASSIGNED)
    state = a_world(web, a_task(1, "w2"), new, nodes=(SILENT, HEARD))

    assert next_step(state, 100).rollout == replace(of(state), progress_at=at(100))


def test_the_progress_deadline_is_renewed_while_a_new_task_may_need_a_silent_node() -> None:
    web = an_update(replicas=1, update=POLICY, rollout=FIRST_BATCH)
    state = a_world(web, a_task(1, "w2"), a_task(1, revision=2), nodes=(SILENT, HEARD))

    assert next_step(state, 100).rollout == replace(of(state), progress_at=at(100))


def test_a_new_leader_waits_for_a_report_before_it_enforces_the_progress_deadline() -> None:
    web = an_update(replicas=1, update=POLICY, rollout=FIRST_BATCH)
    state = a_world(web, a_task(1, "w2"), a_task(1, "w3", revision=2, state=TaskState.STARTING))

    assert next_step(state, 100, unreported=("w3",)).rollout == of(state)
    assert next_step(state, 100).rollout.state is RolloutState.ROLLING_BACK


def test_a_task_on_a_silent_node_is_not_analyzed() -> None:
    policy = UpdatePolicy(strategy=Strategy.BLUE_GREEN, smoke=Analysis())
    web = an_update(replicas=2, update=policy, rollout={"phase": RolloutPhase.TRIAL})
    new = a_task(1, "w1", revision=2), a_task(2, "w2", revision=2)

    checks, _ = analyses.due(a_world(web, *new, nodes=(SILENT, HEARD)), at(100))

    assert [each.task.node_id for each in checks] == ["w2"]


def test_the_start_and_the_end_of_a_silence_are_events() -> None:
    heard, silent = a_state(nodes=[a_node("w1")]), replace(a_state(nodes=[SILENT]), index=101)

    found = (*events.derive(heard, silent, at(0)), *events.derive(silent, heard, at(0)))

    assert [(each.kind, each.message) for each in found] == [
        (EventKind.NODE_SILENT, "w1 is silent: no heartbeat"),
        (EventKind.NODE_READY, "w1 is no longer silent"),
    ]
