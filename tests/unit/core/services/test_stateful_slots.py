"""Tests how all controllers together start, update and drain the slots of a stateful service."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.cluster import nodes
from warren.core.plans import drain_status
from warren.core.reconcile import Reconciliation
from warren.core.rollouts import starts
from warren.model.nodes import Availability
from warren.model.rollouts import UpdatePolicy
from warren.model.services import Placement, SlotOrder
from warren.model.sidecars import Sidecar
from warren.model.tasks import Health, Task, TaskState
from warren.state import commands as c
from warren.state import mounts
from warren.state.apply import apply
from warren.testing import invariants
from warren.testing.builders import NOON, a_mount, a_node, a_spec, a_state, counting_ids

PER_SLOT = (a_mount(per_slot=True),)


class Cluster:
    """Three nodes and the service `web`, whose tasks change only when the test says so."""

    def __init__(self, **values: Any) -> None:
        self.state = a_state(nodes=[a_node(f"w{number}") for number in (1, 2, 3)])
        self._now = NOON + timedelta(hours=1)
        self._new_id = counting_ids()
        self._reconciliation = Reconciliation()
        update = UpdatePolicy(monitor=timedelta())
        self.put(**{"replicas": 3, "stateful": True, "update": update, **values})

    def put(self, **values: Any) -> None:
        before = self.state.services.get("web")
        spec = replace(before.spec, **values) if before else a_spec(**values)
        version, new_id = before.version if before else 0, self._new_id()
        self._commit(
            starts.change_command(
                before, spec, expected_version=version, new_id=new_id, by="", now=self._now
            )
        )

    def set_node_of(self, task: Task, availability: Availability) -> None:
        node = self.state.nodes[task.node_id]
        spec = replace(node.spec, availability=availability)
        self._commit(c.PutNodeSpec(node_id=node.id, spec=spec, expected_version=node.version))

    def start(self, *slots: int, health: Health = Health.HEALTHY) -> None:
        for slot in slots:
            self._report(slot, state=TaskState.RUNNING, health=health, address=f"10.88.0.{slot}")

    def end(self, slot: int) -> None:
        assert not self.task(slot).wanted
        self._report(slot, state=TaskState.STOPPED)

    def task(self, slot: int) -> Task:
        (task,) = (each for each in self._live() if each.slot == slot)
        return task

    def summary(self) -> str:
        """Describes the live tasks, such as `1:r2 2:stopping 3:pending`."""
        return " ".join(f"{task.slot}:{_describe(task)}" for task in self._live())

    def _live(self) -> list[Task]:
        live = (task for task in self.state.tasks.values() if not task.status.state.terminal)
        return sorted(live, key=lambda task: task.slot)

    def _report(self, slot: int, **values: Any) -> None:
        task = self.task(slot)
        status = replace(task.status, since=self._now, **values)
        self._commit(c.SetTaskStatus(task_id=task.id, status=status))

    def _commit(self, command: c.Command) -> None:
        self.state, outcome = apply(self.state, command)
        assert isinstance(outcome, c.Applied), outcome
        for _ in range(10):
            self._now += timedelta(milliseconds=1)
            contacts = nodes.initial_heartbeats(self.state, self._now)
            decision = self._reconciliation.decide(self.state, self._now, self._new_id, contacts)
            self.state, _ = apply(self.state, c.Batch(commands=decision.commands))
        assert not decision.commands
        assert not invariants.check_reconciled(self.state)


def _describe(task: Task) -> str:
    if not task.wanted:
        return "stopping"
    return f"r{task.revision}" if task.node_id else "pending"


def running(**values: Any) -> Cluster:
    cluster = Cluster(**values)
    cluster.start(1, 2, 3)
    return cluster


def test_each_slot_gets_its_own_volumes_also_for_a_sidecar() -> None:
    own = (a_mount(per_slot=True, mode="0700"), a_mount("spool", "/spool", per_slot=True))
    cluster = Cluster(mounts=PER_SLOT, sidecars=(Sidecar(name="a", image="a:1", mounts=own),))

    for slot in (1, 2, 3):
        task, volume = cluster.task(slot), cluster.state.volumes[f"data-{slot}"]
        assert mounts.writable_volumes(task.template) == {f"data-{slot}", f"spool-{slot}"}
        assert (volume.node_id, volume.spec.mode) == (task.node_id, "0700")


@pytest.mark.parametrize("values", [{"mounts": PER_SLOT}, {}])
def test_an_update_replaces_one_slot_after_another_and_never_runs_two_tasks_in_one(
    values: dict[str, Any],
) -> None:
    cluster = running(**values)

    cluster.put(image="web:2")
    assert cluster.summary() == "1:stopping 2:r1 3:r1"
    cluster.end(1)
    assert cluster.summary() == "1:r2 2:r1 3:r1"
    cluster.start(1)
    assert cluster.summary() == "1:r2 2:stopping 3:r1"


def test_a_parallel_update_replaces_all_slots_at_once() -> None:
    cluster = running(mounts=PER_SLOT, update=UpdatePolicy(parallelism="100%"))

    cluster.put(image="web:2")

    assert cluster.summary() == "1:stopping 2:stopping 3:stopping"


def test_an_update_stops_no_second_member_while_one_is_down() -> None:
    cluster = running(mounts=PER_SLOT)
    cluster.set_node_of(cluster.task(3), Availability.DRAIN)
    cluster.end(3)

    cluster.put(image="web:2")

    assert cluster.summary() == "1:r1 2:r1 3:pending"


def test_an_update_does_not_stop_a_member_whose_node_takes_no_tasks() -> None:
    cluster = running(mounts=PER_SLOT)
    cluster.set_node_of(cluster.task(1), Availability.PAUSE)

    cluster.put(image="web:2")

    assert cluster.summary() == "1:r1 2:r1 3:r1"


def test_an_update_reaches_all_members_if_none_ever_became_healthy() -> None:
    cluster = Cluster(mounts=PER_SLOT)
    cluster.start(1, 2, 3, health=Health.STARTING)

    cluster.put(image="web:2")

    assert cluster.summary() == "1:stopping 2:stopping 3:stopping"


def test_an_update_replaces_an_unhealthy_member_first() -> None:
    cluster = running(mounts=PER_SLOT)
    cluster.start(2, health=Health.STARTING)

    cluster.put(image="web:2")

    assert cluster.summary() == "1:r1 2:stopping 3:r1"


def test_a_second_drain_waits_until_the_first_member_is_ready_again() -> None:
    cluster = running(mounts=PER_SLOT)
    first, second = cluster.task(1), cluster.task(2)

    cluster.set_node_of(first, Availability.DRAIN)
    cluster.set_node_of(second, Availability.DRAIN)
    cluster.end(1)
    assert cluster.summary() == "1:pending 2:r1 3:r1"
    cluster.set_node_of(first, Availability.ACTIVE)
    assert cluster.summary() == "1:r1 2:r1 3:r1"
    cluster.start(1)
    assert cluster.summary() == "1:r1 2:stopping 3:r1"


def test_a_drain_keeps_a_member_without_a_volume_until_another_node_has_room() -> None:
    cluster = running(placement=Placement(max_per_node=1))
    task = cluster.task(1)

    cluster.set_node_of(task, Availability.DRAIN)

    (departure,) = drain_status.remaining_tasks(cluster.state, cluster.state.nodes[task.node_id])
    assert cluster.summary() == "1:r1 2:r1 3:r1"
    assert departure.reason.startswith("its replacement could not be placed: ")


@pytest.mark.parametrize("stateful", [True, False])
def test_ordered_slots_start_from_the_lowest_and_stop_from_the_highest(stateful: bool) -> None:
    cluster = Cluster(slot_order=SlotOrder.ORDERED, stateful=stateful)

    cluster.start(1, health=Health.STARTING)
    assert cluster.summary() == "1:r1"
    cluster.start(1)
    assert cluster.summary() == "1:r1 2:r1"
    cluster.start(2, 3)
    cluster.put(replicas=0)
    assert cluster.summary() == "1:r1 2:r1 3:stopping"
    cluster.end(3)
    assert cluster.summary() == "1:r1 2:stopping"
    cluster.end(2)
    cluster.end(1)
    cluster.put(replicas=3)
    assert cluster.summary() == "1:r1"


def test_the_replacement_of_an_ordered_slot_does_not_wait_for_a_lower_one() -> None:
    cluster = running(slot_order=SlotOrder.ORDERED)
    cluster.set_node_of(cluster.task(3), Availability.DRAIN)
    cluster.start(1, health=Health.STARTING)

    cluster.end(3)

    assert cluster.summary() == "1:r1 2:r1 3:r1"
