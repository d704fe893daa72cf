"""Tests which tasks hold the slots of a stateful service, on the leader and on a worker."""

from dataclasses import replace

from warren.core.assignments import assignment
from warren.core.tasks import endpoints
from warren.model.assignments import SlotHolder
from warren.model.tasks import Health, TaskState
from warren.testing.builders import a_node, a_service, a_state, a_task

STATE = a_state(
    nodes=[a_node("w1"), a_node("w2")],
    services=[
        a_service(replicas=3, stateful=True, placeholders=True, hostname="$(WARREN_NODE)-db")
    ],
    tasks=[
        a_task(1, "w1", health=Health.STARTING),
        a_task(2, "w2", state=TaskState.PREPARING),
        a_task(3),
        a_task(3, "w1", state=TaskState.STOPPED, id="ended"),
    ],
)
FIRST = SlotHolder(slot=1, task_id="web-1-r1", address="10.88.0.1", host_name="w1-db")
SECOND = SlotHolder(slot=2, task_id="web-2-r1", host_name="w2-db")


def test_a_placed_task_holds_its_slot_without_being_an_endpoint() -> None:
    traffic = assignment.build(STATE).services["web"]

    assert (traffic.holders, traffic.endpoints) == ((FIRST, SECOND), ())


def test_a_worker_knows_the_address_of_its_own_task_without_the_managers() -> None:
    assigned = assignment.build(STATE).of("w2")
    status = a_task(2, "w2", health=Health.STARTING).status

    services = endpoints.with_local_statuses(assigned, "w2", {"web-2-r1": status}, {})

    assert services["web"].holders == (FIRST, replace(SECOND, address="10.88.0.2"))
