"""Tests restarts of the worker and containerd on real hosts."""

from collections.abc import Callable
from datetime import timedelta

import pytest
from warren.client import waits
from warren.client.client import Client

from tests.hosts.support.containers import running_containers


@pytest.mark.parametrize("daemon", ["warren-worker", "containerd"])
def test_restarting_an_agent_touches_no_container(
    client: Client, fleet: Callable[..., str], daemon: str
) -> None:
    # the previous test moved tasks
    waits.wait_service(client, "hello", timeout=timedelta(minutes=1))
    before = {task.id: task.status.since for task in client.get_service("hello").tasks}
    containers = {name: running_containers(fleet, name) for name in ("m1", "w1", "w2")}

    for name in containers:
        fleet("ssh", name, f"systemctl restart {daemon}")

    after = {name: running_containers(fleet, name) for name in containers}
    assert after == containers
    assert {task.id: task.status.since for task in client.get_service("hello").tasks} == before
