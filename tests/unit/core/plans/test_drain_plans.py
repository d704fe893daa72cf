"""Tests that the plan of a drain names the nodes that the controllers then choose."""

import re
from dataclasses import replace
from random import Random

import pytest
from warren.core.plans import actions
from warren.core.reconcile import reconcile
from warren.model.nodes import Availability
from warren.model.services import Placement
from warren.model.tasks import DesiredState, TaskState
from warren.state.apply import apply
from warren.state.commands import Batch
from warren.testing.builders import a_node, a_service, a_state, a_task, at, counting_ids

NODES = ("w1", "w2", "w3", "w4", "w5")
NOW = at(600)


def draining_w1(services, tasks):
    nodes = [a_node("w1", availability=Availability.DRAIN), *map(a_node, NODES[1:])]
    return a_state(nodes=nodes, services=services, tasks=tasks)


def planned_nodes(state):
    lines = actions.of_node(state, "w1", NOW, counting_ids())
    found = (re.match(r"(\S+)  .* on (w[2-5])", line) for line in lines)
    return {each[1]: each[2] for each in found if each}


def with_stopped_tasks_ended(state):
    tasks = {key: task for key, task in state.tasks.items() if task.desired is DesiredState.RUNNING}
    return replace(state, tasks=tasks)


def chosen_nodes(state):
    after, new_id = state, counting_ids()
    for _ in range(3):
        decision = reconcile(after, NOW, new_id, dict.fromkeys(NODES, NOW))
        after = with_stopped_tasks_ended(apply(after, Batch(commands=decision.commands))[0])
    new = [task for task in after.tasks.values() if task.status.state is TaskState.ASSIGNED]
    return {task.name: task.node_id for task in new}


@pytest.mark.parametrize("seed", range(10))
def test_services_that_move_together_get_the_planned_nodes(seed):
    random = Random(seed)
    services = [a_service(f"s{number}", replicas=random.randint(1, 3)) for number in range(8)]
    tasks = [
        a_task(slot, "w1" if slot == 1 else random.choice(NODES), service=service.spec.name)
        for service in services
        for slot in range(1, service.spec.replicas + 1)
    ]
    state = draining_w1(services, tasks)

    planned = planned_nodes(state)

    assert len(planned) >= len(services)
    assert planned == chosen_nodes(state)


def test_a_task_that_must_stop_first_is_placed_after_the_others():
    services = [a_service("db", stateful=True), a_service("web")]
    state = draining_w1(services, [a_task(1, "w1", service=name) for name in ("db", "web")])

    assert planned_nodes(state) == chosen_nodes(state) == {"web.1": "w2", "db.1": "w3"}


def test_the_plan_lists_the_stop_of_a_task_whose_replacement_is_already_pending():
    web = a_service(placement=Placement(constraints=("node.name == w1",)))
    tasks = [a_task(1, "w1"), a_task(1, id="pending")]

    lines = actions.of_node(draining_w1([web], tasks), "w1", NOW, counting_ids())

    assert lines == ("web.1  -task on w1",)


def test_a_task_follows_the_one_that_it_is_placed_with():
    app = a_service("app", placement=Placement(with_=("db",)))
    services = [app, a_service("db", stateful=True)]
    state = draining_w1(services, [a_task(1, "w1", service=name) for name in ("app", "db")])

    assert planned_nodes(state) == chosen_nodes(state) == {"db.1": "w2", "app.1": "w2"}


def test_a_task_does_not_wait_if_its_partner_also_runs_elsewhere():
    app = a_service("app", placement=Placement(with_=("db",)))
    services = [app, a_service("db", stateful=True, replicas=2)]
    tasks = [a_task(1, "w1", service="app"), *(a_task(n, f"w{n}", service="db") for n in (1, 2))]
    state = draining_w1(services, tasks)

    assert planned_nodes(state) == chosen_nodes(state) == {"app.1": "w2", "db.1": "w3"}
