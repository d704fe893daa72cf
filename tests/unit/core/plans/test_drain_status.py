"""Tests the status of a draining node: which services still have tasks on it, and why."""

from warren.core.plans import drain_status
from warren.model.nodes import Availability, Node
from warren.model.rollouts import UpdatePolicy
from warren.model.services import Placement, Service
from warren.model.tasks import DesiredState, TaskState
from warren.model.views import Departure
from warren.state import commands as c
from warren.testing.builders import a_node, a_service, a_task

from tests.unit.core.rollout_kit import World, a_world

W1 = a_node("w1", availability=Availability.DRAIN)
NODES = (W1, a_node("w2"), a_node("w3"))


def said(world: World, node: Node = W1) -> tuple[Departure, ...]:
    return drain_status.remaining_tasks(world.state, node)


def a_drain(service: Service, nodes: tuple[Node, ...] = NODES) -> World:
    """Returns a simulation with one task on each node, in which w1 is draining."""
    tasks = [a_task(n, f"w{n}") for n in range(1, 1 + len(nodes))]
    return World(a_world(service, *tasks, nodes=nodes), 100)


def test_a_node_that_is_not_draining_has_no_departures() -> None:
    assert said(a_drain(a_service(replicas=3)), a_node("w2")) == ()


def test_a_task_leaves_once_its_replacement_is_ready() -> None:
    world = a_drain(a_service(replicas=3))
    world.decide()

    started = said(world)
    world.run()

    reason = "its replacement on w2 is assigned"
    assert started == (Departure(service="web", tasks=1, reason=reason),)
    assert said(world) == ()


def test_a_service_that_would_have_too_few_tasks_stays_and_says_why() -> None:
    """A node holds at most one of the three tasks, so no node can take the drained one."""
    policy = UpdatePolicy(min_healthy="3")
    world = a_drain(a_service(replicas=3, placement=Placement(max_per_node=1), update=policy))

    world.run()

    why = "no suitable node (3 nodes): 2 already have 1 task of web, 1 is draining"
    assert said(world) == (
        Departure(service="web", tasks=1, reason=f"its replacement is pending: {why}"),
    )
    assert sum(task.ready for task in world.state.tasks_of("web")) == 3


def test_tasks_that_are_stopping_still_count() -> None:
    world = a_drain(a_service(replicas=3))
    task = world.state.tasks_on("w1")[0]

    world.apply(c.SetTaskDesired(task_id=task.id, desired=DesiredState.STOPPED))

    assert task.status.state is TaskState.RUNNING
    assert said(world) == (Departure(service="web", tasks=1, reason="waiting for 1 task to stop"),)
