"""Tests `warren node drain` against an in-memory manager."""

from concurrent.futures import ThreadPoolExecutor

from warren.model.nodes import Availability, NodeState
from warren.model.services import Placement, ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.jobs import wait_until
from tests.unit.cli.command import Run


def test_a_node_is_drained_when_its_last_task_is_gone(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3))

    drained = warren("node", "drain", "m3")

    assert (drained.code, drained.out) == (0, "m3: drained\n")
    assert all(task.status.state.terminal for task in manager.state.tasks_on("m3"))


def test_force_stops_a_task_that_fits_on_no_other_node(
    warren: Run, manager: InMemoryManager
) -> None:
    placement = Placement(max_per_node=1)
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3, placement=placement))

    drained = warren("node", "drain", "m3", "--force")

    assert (drained.code, drained.out) == (0, "m3: drained\n")
    assert len([task for task in manager.state.tasks_of("web") if task.ready]) == 2


def test_a_node_that_cannot_be_drained_takes_tasks_again(
    warren: Run, manager: InMemoryManager
) -> None:
    placement = Placement(max_per_node=1)
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3, placement=placement))

    failed = warren("node", "drain", "m3", "--wait-timeout", "0s")
    undone = manager.state.nodes["m3"].spec.availability
    warren("node", "drain", "m3", "--wait-timeout", "0s", "--keep-drained")

    why = "no suitable node (3 nodes): 2 already have 1 task of web, 1 is draining"
    reason = f"web has 1 task (its replacement is pending: {why})"
    assert failed.err == (
        f"m3: {reason}\n"
        "m3: availability restored to active\n"
        f"warren: m3: not drained after 0s: {reason}\n"
    )
    assert (undone, manager.state.nodes["m3"].spec.availability) == (
        Availability.ACTIVE,
        Availability.DRAIN,
    )


def test_a_node_that_goes_down_is_not_reported_as_drained(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3))
    manager.hosts.stop_tasks = False

    with ThreadPoolExecutor() as pool:
        drain = pool.submit(warren, "node", "drain", "m3")
        wait_until(lambda: manager.calls.count("GetNode") > 1)
        manager.crash("m3")
    failed = drain.result()

    assert (failed.code, failed.out) == (1, "")
    assert "warren: m3: went down during the drain" in failed.err
    assert manager.state.nodes["m3"].spec.availability is Availability.ACTIVE


def test_a_node_that_is_already_down_can_be_drained(warren: Run, manager: InMemoryManager) -> None:
    manager.crash("m3")
    manager.wait_until(lambda state: state.nodes["m3"].status.state is NodeState.DOWN)

    drained = warren("node", "drain", "m3")

    assert (drained.code, drained.out) == (0, "m3: drained\n")


def test_a_drain_does_not_wait_for_the_volumes_of_a_node_that_is_down(
    warren: Run, manager: InMemoryManager
) -> None:
    warren("volume", "create", "data", "--node", "m3")
    warren("service", "create", "pg", "pg:1", "--mount", "source=data,target=/data")
    manager.crash("m3")
    manager.wait_until(lambda state: state.nodes["m3"].status.state is NodeState.DOWN)

    failed = warren("node", "drain", "m3", "--move-volumes", "--wait-timeout", "5s")

    assert failed.code == 1
    assert "warren: m3: is down, so its volumes cannot move: data;" in failed.err


def test_a_drain_warns_about_tasks_without_a_replacement(
    warren: Run, manager: InMemoryManager
) -> None:
    placement = Placement(constraints=("node.name == m3",))
    manager.put(ServiceSpec(name="db", image="db:1", placement=placement))

    planned = warren("node", "drain", "m3", "--dry-run")
    unchanged = manager.state.nodes["m3"].spec.availability
    drained = warren("node", "drain", "m3", "--wait-timeout", "10s")

    said = (
        "warning: db will be missing 1 task while m3 is drained: only m3 meets its placement "
        "rules\n"
    )
    assert planned.out.startswith(
        "m3: would be drained\n  db.1  -task on m3\n  db.1  stays pending"
    )
    assert planned.err == said
    assert unchanged is Availability.ACTIVE
    assert (drained.out, drained.err.startswith(said)) == ("m3: drained\n", True)
