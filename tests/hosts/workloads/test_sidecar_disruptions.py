"""Tests that a task's containers keep their order through agent crashes, drains and reboots."""

from datetime import timedelta

import pytest
from warren.client import drains
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition, Unavailable
from warren.model.nodes import Availability

from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.sidecars import (
    STARTS,
    STOPS,
    TIMEOUT,
    a_recording_service,
    deploy,
    wait_story,
)

KILL_AGENT = (
    "systemctl kill -s KILL --kill-who=main warren-worker; "
    "systemctl reset-failed warren-worker; systemctl restart warren-worker"
)


@pytest.mark.parametrize("node", ["w1", "w2"])
def test_no_container_starts_twice_if_the_agent_is_killed_at_each_step(client, node):
    with a_recording_service(client, node, gate="[ -e /data/go-$ME ]") as service:
        name = service["name"]
        deploy(client, service, wait=False)

        def succeeds(container, *command):
            target = name if container == "web" else f"{name}/{container}"
            try:
                return not client.execute(target, ("busybox", *command), timeout=TIMEOUT).exit_code
            except (FailedPrecondition, Unavailable):
                return False

        for step in ("tunnel", "prepare", "shipper", "web"):
            wait_until(lambda step=step: succeeds(step, "true"), seconds=90)
            on_host(node, KILL_AGENT)
            # The first container opens each gate, because the init container exits at once.
            wait_until(
                lambda step=step: succeeds("tunnel", "touch", f"/data/go-{step}"), seconds=90
            )

        wait_story(client, name, STARTS)


def test_the_order_holds_at_a_drain(client):
    with a_recording_service(client, "w1") as service:
        deploy(client, service)
        wait_story(client, service["name"], STARTS)

        try:
            drains.set_availability(client, "w1", Availability.DRAIN)
            wait_until(lambda: _has_stopped(client, service["name"]), seconds=90)
        finally:
            drains.set_availability(client, "w1", Availability.ACTIVE)

        wait_story(client, service["name"], STOPS + STARTS)


@pytest.fixture
def patient_managers(client):
    """Keeps a node from being declared down during its boot, which would replace its tasks."""
    fields = ("node_down_after",)
    before = client.apply_cluster(ClusterSpec(node_down_after=timedelta(minutes=5)), fields).before
    yield
    client.apply_cluster(before, fields)


@pytest.mark.usefixtures("patient_managers")
def test_init_containers_run_again_after_a_power_cut(client, fleet):
    with a_recording_service(client, "w2") as service:
        deploy(client, service)
        wait_story(client, service["name"], STARTS)
        on_host("w2", "sync")

        fleet("kill", "w2")
        fleet("start", "w2")

        wait_story(client, service["name"], STARTS)


def _has_stopped(client, name):
    return all(
        task.status.state.terminal for task in client.get_service(name).tasks if task.node_id
    )
