"""Tests when a wait for a service succeeds and when it fails."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client import Client, connect, waits
from warren.client.waits import ServiceWaitFailed
from warren.model.errors import NotFound
from warren.model.services import Bytes, ResourceReservations, Resources, ServiceSpec
from warren.model.tasks import Health, TaskState
from warren.model.views import ServiceView

from tests.harness.in_memory.manager import InMemoryManager

SHORT = timedelta(milliseconds=200)
LONG = timedelta(seconds=20)


@pytest.fixture
def client(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint], timeout=5.0) as connected:
        yield connected


def test_a_running_service_is_waited_for_until_it_is_stable(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=3))

    view = waits.wait_service(client, "web", timeout=LONG, stable_for=SHORT)

    assert view.status.running == 3
    assert manager.calls.count("WatchService") == 2


def test_an_unchanged_service_that_has_run_before_is_not_waited_for(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    waits.wait_service(client, "web", timeout=LONG, stable_for=SHORT)
    manager.calls.clear()

    waits.wait_service(client, "web", timeout=LONG, stable_for=SHORT, changed=False)

    assert manager.calls == ["WatchService"]


def test_a_service_that_becomes_running_is_waited_for(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="hangs"))
    seen: list[str] = []

    def start_after_first_look(view: ServiceView) -> None:
        seen.append(view.status.reason)
        if len(seen) == 1:
            manager.change_task("web.1", state=TaskState.RUNNING, message="")

    view = waits.wait_service(
        client, "web", timeout=LONG, stable_for=SHORT, on_progress=start_after_first_look
    )

    assert view.status.converged
    assert "pulling the image" in seen[0]


def test_a_task_that_keeps_failing_ends_the_wait_with_its_last_line(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="fails"))

    with pytest.raises(ServiceWaitFailed) as failure:
        waits.wait_service(client, "web", timeout=LONG)

    assert str(failure.value) == f"web: {manager.reason('web')}"
    assert "web.1 on m1 failed 3 times: exit code 1" in str(failure.value)
    assert "KeyError: DATABASE_URL" in str(failure.value)
    assert failure.value.view is not None
    assert failure.value.view.status.failing == 1


def test_a_timeout_reports_the_unhealthy_task_and_its_check_output(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    said = "GET /healthz on 10.88.1.1:8080: 503"
    manager.change_task("web.1", health=Health.STARTING, health_output=said)

    with pytest.raises(ServiceWaitFailed) as failure:
        waits.wait_service(client, "web", timeout=timedelta(seconds=0.5))

    assert str(failure.value) == (
        "web: not running after 500ms: 0 of 1 tasks are running; web.1 on m1 is not healthy yet: "
        f"{said}"
    )


def test_a_task_that_keeps_getting_unhealthy_ends_the_wait_while_it_runs(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    manager.change_task("web.1", health=Health.STARTING, health_output="x", failures=3)

    with pytest.raises(ServiceWaitFailed, match=r"web\.1 on m1 failed 3 times: not healthy yet: x"):
        waits.wait_service(client, "web", timeout=LONG)


@pytest.mark.parametrize("state", [TaskState.FAILED, TaskState.COMPLETE])
def test_a_permanently_stopped_task_ends_the_wait(
    client: Client, manager: InMemoryManager, state: TaskState
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    manager.change_task("web.1", state=state, exit_code=0)

    with pytest.raises(ServiceWaitFailed, match=r"^web: "):
        waits.wait_service(client, "web", timeout=LONG)


def test_a_timeout_reports_why_a_task_is_unschedulable(
    client: Client, manager: InMemoryManager
) -> None:
    too_much = Resources(reservations=ResourceReservations(memory=Bytes(512 * 2**30)))
    manager.put(ServiceSpec(name="web", image="web:1", resources=too_much))

    with pytest.raises(ServiceWaitFailed) as failure:
        waits.wait_service(client, "web", timeout=timedelta(milliseconds=300))

    assert str(failure.value) == f"web: not running after 300ms: {manager.reason('web')}"
    assert "no node has 512 GiB" in str(failure.value)


def test_an_unknown_service_is_not_waited_for(client: Client) -> None:
    with pytest.raises(NotFound):
        waits.wait_service(client, "web", timeout=LONG)


def test_a_cluster_without_a_leader_is_waited_for(client: Client, manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    manager.stop()

    with pytest.raises(ServiceWaitFailed, match=r"^web: not running after 300ms: unix:"):
        waits.wait_service(client, "web", timeout=timedelta(milliseconds=300))


def test_a_removed_service_is_waited_for_until_it_is_gone(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    client.delete_service("web")

    waits.wait_service_gone(client, "web", timeout=LONG)

    assert client.list_services() == ()


def test_a_timeout_reports_a_service_that_is_not_removed(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))

    with pytest.raises(ServiceWaitFailed, match=r"^web: not removed after 200ms"):
        waits.wait_service_gone(client, "web", timeout=SHORT)


def converged_group(client: Client, manager: InMemoryManager) -> waits.WaitGroup:
    """Returns a group that has seen the services a and b converged."""
    group = waits.WaitGroup(client, timeout=LONG, stable_for=SHORT)
    for name in "ab":
        manager.put(ServiceSpec(name=name, image="web:1"))
        group.wait_converged(name)
    return group


def test_the_time_in_which_another_service_is_watched_counts_as_stable(
    client: Client, manager: InMemoryManager
) -> None:
    group = converged_group(client, manager)
    waits.wait_service(client, "b", timeout=LONG, stable_for=SHORT)
    manager.calls.clear()

    views = group.wait_stable()

    assert (list(views), manager.calls) == (["a", "b"], ["WatchService"] * 2)


def test_a_service_that_was_unhealthy_while_it_was_not_watched_begins_again(
    client: Client, manager: InMemoryManager
) -> None:
    group = converged_group(client, manager)
    waits.wait_service(client, "b", timeout=LONG, stable_for=SHORT)
    manager.change_task("a.1", health=Health.UNHEALTHY)
    manager.change_task("a.1", health=Health.HEALTHY)

    assert list(group.wait_stable()) == ["b", "a"]


def test_a_service_that_fails_while_it_is_not_watched_fails_the_wait(
    client: Client, manager: InMemoryManager
) -> None:
    group = converged_group(client, manager)
    manager.change_task("b.1", state=TaskState.FAILED, exit_code=1)

    with pytest.raises(ServiceWaitFailed, match=r"^b: "):
        group.wait_stable()


def test_a_service_is_not_stable_if_no_manager_confirms_it(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))

    def hang(_: ServiceView) -> None:
        manager.faults.hanging = True

    with pytest.raises(ServiceWaitFailed, match=r"^web: not running after 1s: no manager respon"):
        waits.wait_service(
            client, "web", timeout=timedelta(seconds=1), stable_for=SHORT, on_progress=hang
        )


def test_a_timeout_during_the_period_of_stability_says_so(
    client: Client, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))

    with pytest.raises(ServiceWaitFailed) as failure:
        waits.wait_service(client, "web", timeout=timedelta(seconds=1), stable_for=LONG)

    assert str(failure.value) == (
        "web: not running after 1s: its tasks have been ready for less than 20s"
    )
