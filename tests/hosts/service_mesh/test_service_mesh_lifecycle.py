"""Tests that a task's proxy serves its containers from their first packet to their last.

The callee is strict, so a call is answered only through the caller's proxy.
"""

import json
import uuid
from contextlib import contextmanager

import pytest
from warren.client import drains
from warren.client.runs import wait_run
from warren.model.jobs import RunState
from warren.model.nodes import Availability

from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh
from tests.hosts.support.sidecars import (
    STARTS,
    STOPS,
    TIMEOUT,
    a_recording_service,
    deploy,
    shell,
    wait_story,
)
from tests.hosts.support.tasks import run_in_task
from tests.hosts.support.volumes import remove_service

CALLEE = "mesh-witness"
CALL = f"busybox wget -qO- http://{CALLEE}:8080/"


@contextmanager
def a_callee_of(client, caller):
    keys = {"mtls": "strict", "placement": service_mesh.on_node("m2")}
    with service_mesh.deployed(client, service_mesh.a_callee(CALLEE, caller, **keys)):
        yield


@contextmanager
def a_calling_service(client, node):
    """Yields a deployed service whose containers record a start or stop only if a call succeeds."""
    with a_recording_service(client, node) as service:
        name = service["name"]
        for container in (service, *service["sidecars"]):
            *program, script = container["command"]
            checked = script.replace("echo st", f"{CALL} | busybox grep -q {name} && echo st")
            container["command"] = [*program, checked]
        service |= {"proxy": True, "restart": {"delay": "100ms"}}
        with a_callee_of(client, name):
            deploy(client, service)
            wait_story(client, name, STARTS)
            yield service


def test_all_containers_have_the_proxy_at_start_restart_rollout_and_drain(client):
    with a_calling_service(client, "w1") as service:
        name = service["name"]

        run_in_task(client, name, "busybox kill 1")
        wait_story(client, name, ["stop web", "start web"])

        service["env"] = {"VERSION": "2"}
        deploy(client, service)
        wait_story(client, name, STOPS + STARTS)

        try:
            drains.set_availability(client, "w1", Availability.DRAIN)
            wait_until(lambda: _has_stopped(client, name), seconds=90)
        finally:
            drains.set_availability(client, "w1", Availability.ACTIVE)
        wait_story(client, name, STOPS + STARTS)


def test_the_proxy_starts_first_after_a_power_cut(client, fleet):
    with a_calling_service(client, "w2") as service:
        on_host("w2", "sync")

        fleet("kill", "w2")
        fleet("start", "w2")

        wait_story(client, service["name"], STARTS)


@pytest.mark.parametrize("node", ["w1", "w2"])
def test_a_job_completes_and_its_first_and_last_calls_are_answered(client, node):
    name = f"job-{uuid.uuid4().hex[:6]}"
    script = (
        f"trap '{CALL}; exit' TERM; {CALL} || exit 1; [ -z \"$WAIT\" ] || busybox sleep 999 & wait"
    )
    job = shell(script) | {
        "name": name,
        "job": {"backoff_limit": 0},
        "proxy": True,
        "placement": service_mesh.on_node(node),
        "sidecars": [shell("trap exit TERM; busybox sleep 999 & wait") | {"name": "shipper"}],
    }

    def callers(run):
        return [json.loads(each.line)["caller"] for each in client.logs(service=name, run=run)]

    with a_callee_of(client, name):
        try:
            deploy(client, job, wait=False)

            client.run_job(name)
            first = wait_run(client, name, 1, timeout=TIMEOUT).run
            assert (first.state, first.exit_code, first.failures) == (RunState.SUCCEEDED, 0, 0)
            assert callers(1) == [name]

            client.run_job(name, env={"WAIT": "yes"})
            wait_until(lambda: callers(2), seconds=30)
            client.cancel_run(name, 2)
            wait_until(lambda: callers(2) == [name] * 2, seconds=30)
        finally:
            remove_service(client, name)


def _has_stopped(client, name):
    tasks = client.get_service(name).tasks
    return all(task.status.state.terminal for task in tasks if task.node_id)
