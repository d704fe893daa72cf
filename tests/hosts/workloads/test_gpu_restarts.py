"""Checks that two tasks on a node with two stand-in GPUs never have the same one."""

from datetime import timedelta

import pytest
from warren.client.waits import wait_service, wait_service_gone
from warren.model.errors import WarrenError

from tests.harness import stand_in_gpus
from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import wait_connected

MINUTES = timedelta(minutes=2)
WARREN = ("warren", "--context", FLEET)
BOTH = ["/dev/nvidia0", "/dev/nvidia1"]


@pytest.fixture
def trainer(client):
    on_host("w2", stand_in_gpus.install_command(2))
    run(
        *(*WARREN, "service", "create", "trainer", f"{REGISTRY}/hello:1", "--detach"),
        *("--replicas", "2", "--gpus", "1", "--stop-grace-period", "1s", "--monitor", "1s"),
    )
    wait_service(client, "trainer", timeout=MINUTES, stable_for=timedelta())
    yield
    client.delete_service("trainer")
    wait_service_gone(client, "trainer", timeout=MINUTES)
    wait_until(
        lambda: on_host("w2", "cat /var/lib/warren/worker/devices.json") == "{}\n", seconds=30
    )
    on_host("w2", stand_in_gpus.REMOVE)


def gpus(client):
    """Returns the GPU of each slot, or None while a task is not running."""
    command = ("busybox", "sh", "-c", "echo /dev/nvidia[0-9]*")
    try:
        outputs = [client.execute(f"trainer.{slot}", command, timeout=MINUTES) for slot in (1, 2)]
    except WarrenError:
        return None
    return [each.stdout.decode().strip() for each in outputs]


def task_ids(client):
    return {task.id for task in client.get_service("trainer").tasks if task.wanted}


@pytest.mark.usefixtures("trainer")
def test_a_rollout_after_an_agent_restart_reuses_each_gpu_in_turn(client):
    before, old = gpus(client), task_ids(client)
    assert sorted(before) == BOTH

    on_host("w2", "systemctl restart warren-worker")
    wait_connected(client, "trainer")
    run(*WARREN, "service", "update", "trainer", "--image", f"{REGISTRY}/hello:2")

    assert task_ids(client).isdisjoint(old)
    assert gpus(client) == before


@pytest.mark.usefixtures("trainer")
def test_tasks_wait_for_their_gpus_after_a_power_cut(client, fleet):
    fleet("kill", "w2")
    fleet("start", "w2")

    def is_reported():
        problems = client.get_node("w2").node.description.devices.problems
        wanted = (task for task in client.get_service("trainer").tasks if task.wanted)
        return problems and all(
            "/dev/stand-inctl does not exist" in t.status.message for t in wanted
        )

    wait_until(is_reported, seconds=90)
    on_host("w2", stand_in_gpus.install_command(2))

    wait_until(lambda: sorted(gpus(client) or ()) == BOTH, seconds=90)
