"""Tests stopping and restoring the tasks that use a volume, against an in-memory manager."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.client import Client, connect, volume_holding
from warren.client.volume_holding import Quiesce
from warren.model.autoscaling import AutoscalePolicy
from warren.model.errors import FailedPrecondition, WaitFailed
from warren.model.services import MountSpec, ServiceMode, ServiceSpec
from warren.model.volumes import VolumeSpec

from tests.harness.in_memory.manager import InMemoryManager

PATIENCE = timedelta(seconds=30)


@pytest.fixture
def client(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint]) as connected:
        yield connected


@pytest.fixture(autouse=True)
def services(manager: InMemoryManager, client: Client) -> None:
    """Creates two services that share a volume."""
    client.apply_volume(
        VolumeSpec(name="data", shared=True, labels={"mine": "1"}), ("shared", "labels")
    )
    for name, replicas in (("api", 2), ("web", 1)):
        manager.put(a_spec(name, replicas))


def a_spec(name: str, replicas: int = 1, image: str = "app:1") -> ServiceSpec:
    mounts = (MountSpec(source="data", target="/data"),)
    return ServiceSpec(name=name, image=image, replicas=replicas, mounts=mounts)


def replicas(manager: InMemoryManager) -> dict[str, int]:
    return {name: service.spec.replicas for name, service in manager.state.services.items()}


def labels(manager: InMemoryManager) -> dict[str, str]:
    return dict(manager.state.volumes["data"].spec.labels)


def hold(client: Client, name: str = "data", **options: timedelta) -> None:
    holding = volume_holding.find(client, name)
    volume_holding.check(holding, Quiesce.STOP)
    volume_holding.stop(client, holding, timeout=PATIENCE, **options)


def give_back(client: Client, name: str = "data") -> tuple[str, ...]:
    return volume_holding.start(client, volume_holding.find(client, name), timeout=PATIENCE)


def running(manager: InMemoryManager, service: str) -> list[str]:
    return sorted(task.name for task in manager.state.tasks_of(service) if task.ready)


def a_stateful_spec() -> ServiceSpec:
    mounts = (MountSpec(source="db", target="/data", per_slot=True),)
    return ServiceSpec(name="db", image="db:1", replicas=3, stateful=True, mounts=mounts)


def test_a_hold_stops_the_tasks_and_changes_no_spec(
    manager: InMemoryManager, client: Client
) -> None:
    before = manager.state

    hold(client)
    held, view, reason = manager.state, client.get_volume("data"), manager.reason("web")
    started = give_back(client)

    assert (view.tasks, view.volume.spec) == ((), before.volumes["data"].spec)
    assert held.services == before.services
    assert "if it was interrupted, run warren volume resume data" in reason
    assert view.trouble in reason
    assert started == ("api", "web")
    assert client.get_volume("data").tasks == ("api.1", "api.2", "web.1")


def test_the_volumes_of_a_group_are_resumed_together(
    manager: InMemoryManager, client: Client
) -> None:
    manager.put(a_stateful_spec())
    holdings = [volume_holding.find(client, name) for name in ("db-1", "db-2")]
    volume_holding.stop_all(client, holdings, timeout=PATIENCE, group="shop", restoring=True)
    hold(client, "db-3")

    names = volume_holding.group_of(client, volume_holding.find(client, "db-2"))
    volume_holding.resume_all(client, names)

    assert [name for name, each in manager.state.volumes.items() if each.hold] == ["db-3"]


def test_with_old_managers_the_services_are_scaled_to_zero_and_back(
    manager: InMemoryManager, client: Client
) -> None:
    manager.downgrade_managers(6)

    hold(client)
    held = (replicas(manager), labels(manager), client.get_volume("data").tasks)
    started = give_back(client)

    marks = {"warren.replicas-of/api": "2", "warren.replicas-of/web": "1"}
    assert held == ({"api": 0, "web": 0}, {"mine": "1", **marks}, ())
    assert started == ("api", "web")
    assert (replicas(manager), labels(manager)) == ({"api": 2, "web": 1}, {"mine": "1"})


@pytest.mark.parametrize(("version", "others"), [(7, ["db.1", "db.3"]), (6, [])])
def test_the_service_of_a_per_slot_volume_comes_back(
    manager: InMemoryManager, client: Client, version: int, others: list[str]
) -> None:
    manager.downgrade_managers(version)
    manager.put(a_stateful_spec())

    hold(client, "db-2")
    hold(client, "db-2")  # The first run was killed.
    during = running(manager, "db")
    started = give_back(client, "db-2")

    assert (during, started) == (others, ("db",))
    assert running(manager, "db") == ["db.1", "db.2", "db.3"]


@pytest.mark.parametrize(
    "values",
    [{"mode": ServiceMode.GLOBAL}, {"autoscale": AutoscalePolicy(min=1, max=3, cpu_percent=50)}],
)
def test_a_service_that_cannot_be_scaled_is_held_once_the_managers_are_upgraded(
    manager: InMemoryManager, client: Client, values: dict[str, Any]
) -> None:
    manager.put(replace(a_spec("special"), **values))
    before = running(manager, "special")
    manager.downgrade_managers(6)
    with pytest.raises(FailedPrecondition, match="special, which cannot be stopped until all"):
        hold(client)
    manager.downgrade_managers(7)

    hold(client)
    during = running(manager, "special")
    give_back(client)

    assert (during, running(manager, "special")) == ([], before)
    assert before


def test_an_apply_neither_ends_a_hold_nor_is_undone_by_it(
    manager: InMemoryManager, client: Client
) -> None:
    hold(client)

    client.apply_volume(VolumeSpec(name="data", labels={"new": "2"}), ("labels",))
    client.apply_service(a_spec("web", 2, "app:2"), ("replicas", "image"))
    during = client.get_volume("data").tasks
    give_back(client)

    assert (during, labels(manager)) == ((), {"new": "2"})
    assert running(manager, "web") == ["web.1", "web.2"]


def test_the_labels_of_an_earlier_release_outlast_an_apply_and_are_given_back(
    manager: InMemoryManager, client: Client
) -> None:
    manager.downgrade_managers(6)
    hold(client)
    manager.downgrade_managers(7)

    client.apply_volume(VolumeSpec(name="data", labels={"new": "2"}), ("labels",))
    hold(client)
    give_back(client)

    assert (replicas(manager), labels(manager)) == ({"api": 2, "web": 1}, {"new": "2"})


def test_the_hold_of_a_killed_run_ends_by_itself(manager: InMemoryManager, client: Client) -> None:
    manager.report_volumes(manager.state.volumes["data"].node_id)
    before = set(manager.state.tasks)

    client.hold_volume("data", timeout=timedelta(milliseconds=200))

    manager.wait_until(
        lambda state: sum(t.ready and t.id not in before for t in state.tasks.values()) == 3
    )
    assert manager.state.volumes["data"].hold is None


def test_a_service_that_another_volume_still_holds_is_not_waited_for(
    manager: InMemoryManager, client: Client
) -> None:
    manager.put(a_stateful_spec())
    hold(client, "db-1")
    hold(client, "db-2")

    assert give_back(client, "db-1") == ("db",)
    assert running(manager, "db") == ["db.1", "db.3"]


def test_a_live_backup_fails_while_a_container_has_the_data(
    manager: InMemoryManager, client: Client
) -> None:
    manager.change_task("web.1", image_volumes=("/data/db", "/elsewhere"))

    with pytest.raises(FailedPrecondition, match=r"web\.1 still keeps /data/db in its container"):
        volume_holding.check_stored(volume_holding.find(client, "data"))


def test_a_service_scaled_in_the_meantime_keeps_its_replicas(
    manager: InMemoryManager, client: Client
) -> None:
    manager.downgrade_managers(6)
    hold(client)
    client.apply_service(a_spec("api", 5), ("replicas",))

    started = volume_holding.start(client, volume_holding.find(client, "data"), timeout=PATIENCE)

    assert started == ("web",)
    assert (replicas(manager), labels(manager)) == ({"api": 5, "web": 1}, {"mine": "1"})


def test_a_service_that_had_no_replicas_gets_none(manager: InMemoryManager, client: Client) -> None:
    client.apply_service(a_spec("api", 0), ("replicas",))

    volume_holding.stop(client, volume_holding.find(client, "data"), timeout=PATIENCE)
    volume_holding.start(client, volume_holding.find(client, "data"), timeout=PATIENCE)

    assert replicas(manager) == {"api": 0, "web": 1}


def test_releasing_a_volume_that_is_not_held_changes_nothing(
    manager: InMemoryManager, client: Client
) -> None:
    before = manager.state

    started = volume_holding.start(client, volume_holding.find(client, "data"), timeout=PATIENCE)

    assert started == ()
    assert manager.state.services == before.services
    assert manager.state.volumes == before.volumes


def test_tasks_that_do_not_stop_are_named(
    manager: InMemoryManager, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    manager.hosts.stop_tasks = False

    with pytest.raises(
        WaitFailed, match=r"volume data: api\.1, api\.2, web\.1 did not stop within 0s"
    ):
        volume_holding.stop(client, volume_holding.find(client, "data"), timeout=timedelta())


def test_a_service_that_is_being_rolled_out_is_not_stopped(
    manager: InMemoryManager, client: Client
) -> None:
    manager.put(a_spec("web", image="hangs:2"))

    with pytest.raises(FailedPrecondition, match="service web, which uses volume data, is being"):
        volume_holding.check(volume_holding.find(client, "data"), Quiesce.STOP)


def test_a_command_is_tried_in_all_tasks(manager: InMemoryManager, client: Client) -> None:
    said = volume_holding.run(
        client, volume_holding.find(client, "data"), ("sync",), timeout=PATIENCE
    )

    assert said == {"api.1": "hello", "api.2": "hello", "web.1": "hello"}
    assert manager.hosts.commands.started == [("sync",)] * 3


def test_no_command_is_run_without_running_tasks(manager: InMemoryManager, client: Client) -> None:
    for name in ("api", "web"):
        client.apply_service(a_spec(name, 0), ("replicas",))

    with pytest.raises(
        FailedPrecondition, match="volume data has no task in which to run a command"
    ):
        volume_holding.check(volume_holding.find(client, "data"), Quiesce.EXEC)


def test_invalid_hold_labels_are_ignored(manager: InMemoryManager, client: Client) -> None:
    client.apply_service(a_spec("web", 0), ("replicas",))
    marked = VolumeSpec(name="data", labels={"warren.replicas-of/web": "many"})
    client.apply_volume(marked, ("labels",))

    found = volume_holding.find(client, "data")

    assert found.replicas == {"api": 2, "web": 0}
    assert replace(found).stopped == {"api": 2}
