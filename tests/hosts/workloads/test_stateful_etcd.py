"""Tests that the etcd of docs/storage/stateful-services.md loses no acknowledged write.

The tests run in order on one etcd cluster, to which a client writes throughout. After each
disruption, every member must have every key that etcd has acknowledged.
"""

import json
import threading
import time
from collections.abc import Callable, Iterator
from datetime import timedelta
from itertools import pairwise

import pytest
from warren.client import drains, volumes
from warren.client.client import Client, connect
from warren.client.waits import wait_service
from warren.model import manifest
from warren.model.errors import WaitFailed, WarrenError
from warren.model.nodes import Availability
from warren.model.tasks import TaskState

from tests.harness import etcd_service
from tests.harness.etcd_service import SLOTS, Writer, etcdctl
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.volumes import remove_service

IMAGE = f"{REGISTRY}/etcd:debian"
TIMEOUT = timedelta(minutes=3)
Fleet = Callable[..., str]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Client]:
    etcd_service.push_image(IMAGE, tmp_path_factory.mktemp("etcd"))
    with connect(context=FLEET) as client:
        try:
            deploy(client)
            yield client
        finally:
            remove_service(client, "etcd")
            for slot in SLOTS:
                volumes.remove(client, f"etcd-data-{slot}", timeout=TIMEOUT)


@pytest.fixture(scope="module")
def running_writer(cluster: Client, addresses: dict[str, str]) -> Iterator[Writer]:
    writer = Writer(addresses.values())
    thread = threading.Thread(target=writer.run)
    thread.start()
    yield writer
    writer.stopped.set()
    thread.join()


@pytest.fixture
def writer(running_writer: Writer) -> Iterator[Writer]:
    """Yields the writer, and prints what it experienced during the test."""
    wait_writes(running_writer)
    began, failures = time.monotonic(), running_writer.failures
    yield running_writer
    times = [began, *(at for at in list(running_writer.acknowledged.values()) if at > began)]
    pause = max((later - earlier for earlier, later in pairwise(times)), default=0)
    failed = running_writer.failures - failures
    print(f"\n{len(times) - 1} writes acknowledged, {failed} failed, longest pause {pause:.1f} s")


def test_a_rolling_update_keeps_every_member_with_its_data(cluster: Client, writer: Writer) -> None:
    before, tasks = nodes_of(cluster), task_ids(cluster)

    deploy(cluster, ETCD_SNAPSHOT_COUNT="5000")

    assert nodes_of(cluster) == before
    assert not tasks & task_ids(cluster)
    assert_nothing_is_lost(cluster, writer)


def test_a_second_drain_waits_for_the_first_member_to_return(
    cluster: Client, writer: Writer
) -> None:
    before = nodes_of(cluster)
    first, second = before[1], before[2]

    try:
        drains.set_availability(cluster, first, Availability.DRAIN)
        drains.wait_drained(cluster, first, timeout=TIMEOUT)
        drains.set_availability(cluster, second, Availability.DRAIN)
        wait_writes(writer)
        with pytest.raises(WaitFailed, match=r"2 of 3 tasks are ready \(min_healthy is 2\)"):
            drains.wait_drained(cluster, second, timeout=timedelta(seconds=3))
        drains.set_availability(cluster, first, Availability.ACTIVE)
        drains.wait_drained(cluster, second, timeout=TIMEOUT)
        wait_writes(writer)
    finally:
        for node in (first, second):
            drains.set_availability(cluster, node, Availability.ACTIVE)

    assert_nothing_is_lost(cluster, writer)
    assert nodes_of(cluster) == before


def test_a_drain_can_move_a_member_with_its_data(cluster: Client, writer: Writer) -> None:
    before = nodes_of(cluster)

    try:
        drains.apply_availability(cluster, before[1], Availability.DRAIN, move_volumes=True)
        drains.wait_drained(cluster, before[1], timeout=TIMEOUT)
        assert_nothing_is_lost(cluster, writer)
    finally:
        drains.set_availability(cluster, before[1], Availability.ACTIVE)

    after = nodes_of(cluster)
    assert after[1] not in before.values()
    assert after == before | {1: after[1]}


def test_writes_continue_while_the_leader_has_no_power(
    cluster: Client, writer: Writer, fleet: Fleet
) -> None:
    before = nodes_of(cluster)
    slot = next(each for each in SLOTS if is_leader(cluster, each))

    fleet("kill", before[slot])
    try:
        wait_until(lambda: is_pending(cluster, slot), seconds=120)
        wait_writes(writer)
    finally:
        fleet("start", before[slot])

    assert_nothing_is_lost(cluster, writer)
    assert nodes_of(cluster) == before


def test_the_members_find_each_other_after_all_have_lost_power(
    cluster: Client, writer: Writer, fleet: Fleet
) -> None:
    before = nodes_of(cluster)

    for node in before.values():
        fleet("kill", node)
    for node in before.values():
        fleet("start", node)

    assert_nothing_is_lost(cluster, writer)
    assert nodes_of(cluster) == before


def wait_writes(writer: Writer) -> None:
    """Waits until etcd has acknowledged more writes."""
    enough = len(writer.acknowledged) + 20
    wait_until(lambda: len(writer.acknowledged) >= enough, seconds=90)


def deploy(client: Client, **env: str) -> None:
    client.apply_service(*manifest.parse_service(etcd_service.manifest(IMAGE, **env)))
    wait_service(client, "etcd", timeout=TIMEOUT)


def assert_nothing_is_lost(client: Client, writer: Writer) -> None:
    """Waits until all members are back, and compares each one's own keys with the acknowledged."""
    wait_writes(writer)
    wait_until(
        lambda: all(etcdctl(client, slot, "get", "key-0000000", "-w=json") for slot in SLOTS),
        seconds=180,
    )
    wait_service(client, "etcd", timeout=TIMEOUT)
    acknowledged = set(writer.acknowledged.copy())
    for slot in SLOTS:
        assert acknowledged - etcd_service.keys_of(client, slot) == set(), (
            f"slot {slot} has lost writes"
        )


def is_leader(client: Client, slot: int) -> bool:
    status = json.loads(etcdctl(client, slot, "endpoint", "status", "-w=json"))[0]["Status"]
    return bool(status["leader"] == status["header"]["member_id"])


def is_pending(client: Client, slot: int) -> bool:
    try:
        tasks = client.get_service("etcd").tasks
    except WarrenError:  # The managers may be electing a leader.
        return False
    return any(task.slot == slot and task.status.state is TaskState.PENDING for task in tasks)


def nodes_of(client: Client) -> dict[int, str]:
    view = client.get_service("etcd")
    return {t.slot: node for t, node in zip(view.tasks, view.node_names, strict=True) if t.wanted}


def task_ids(client: Client) -> set[str]:
    return {task.id for task in client.get_service("etcd").tasks if task.wanted}
