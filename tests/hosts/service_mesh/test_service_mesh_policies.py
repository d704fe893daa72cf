"""Checks the traffic policies with the HAProxy of Debian 13 (on w1) and of Debian 12 (on w2)."""

import itertools

import pytest
from warren.client.client import connect
from warren.client.rollouts import wait_rollout
from warren.model import manifest

from tests.bench import targets
from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh
from tests.hosts.support.service_mesh import (
    GRPC,
    HTTP,
    TIMEOUT,
    a_callee,
    a_caller,
    call,
    control,
    on_node,
)

API, WEB = "policy-api", "policy-web"
URL = f"http://{API}:8080/"
TASKS = [f"{API}.{slot}" for slot in (1, 2, 3)]
CALLERS = 8
POLICY = {"circuit_breaker": {"ejection_time": "10m"}}


class Services:
    """Three tasks of a callee, and a caller with an unused proxy for each test."""

    def __init__(self, client, node):
        self.client, self.node = client, node
        self._slots = itertools.count(1)

    def api(self, version=1, **keys):
        keys = {"replicas": 3, "ports": [HTTP, GRPC], "traffic_policy": POLICY, **keys}
        env = {"GRPC": "1", "VERSION": str(version)}
        return a_callee(API, WEB, env=env, placement=on_node(self.node), **keys)

    def new_caller(self, *, failing=0):
        """Makes the first tasks of the callee respond with 503, and returns a caller's task."""
        for index, task in enumerate(TASKS):
            control(self.client, task, status=503 if index < failing else 200)
        return f"{WEB}.{next(self._slots)}"

    def received(self, counter="requests"):
        return [control(self.client, task)[counter] for task in TASKS]


@pytest.fixture(scope="module", params=["w1", "w2"])
def services(request):
    with connect(context=FLEET) as client:
        found = Services(client, request.param)
        web = a_caller(WEB, replicas=CALLERS, placement=on_node(found.node))
        with service_mesh.deployed(client, found.api(), web):
            yield found


def test_no_get_fails_while_one_task_of_three_responds_with_503(client, services):
    report = call(client, services.new_caller(failing=1), URL, count=150)

    received = services.received()
    targets.report(
        f"{services.node}: failed GETs while one of three tasks fails", report["failed"], 0
    )
    assert report["outcomes"] == {"200": 150}
    assert received == [5, 75, 75]
    (pair,) = (each for each in client.measure_traffic([API]).pairs if each.port == 8080)
    stats = pair.stats
    assert (stats.total_calls, stats.total_failures, stats.total_retries) == (150, 0, 5)
    assert stats.ejected == (TASKS[0],)


def test_no_concurrent_get_fails_either(client, services):
    report = call(client, services.new_caller(failing=1), URL, "--connections=24", count=600)

    assert report["outcomes"] == {"200": 600}


def test_a_post_is_not_retried_and_its_failures_eject_the_task(client, services):
    report = call(client, services.new_caller(failing=1), URL, "--method=POST", count=150)

    assert report["outcomes"] == {"200": 145, "503": 5}
    assert sum(services.received()) == 150


@pytest.mark.parametrize(("connections", "count"), [(1, 150), (24, 1200)])
def test_retries_stay_within_the_budget_when_all_tasks_fail(client, services, connections, count):
    caller = services.new_caller(failing=3)

    report = call(client, caller, URL, f"--connections={connections}", count=count)

    factor = sum(services.received()) / count
    title = f"{services.node}: load factor while all tasks fail, connections: {connections}"
    targets.report(title, factor, 1.25)
    assert report["outcomes"] == {"503": count}
    assert 1 < factor <= 1.25


def test_a_timeout_and_a_concurrency_limit_apply_in_place(client, services):
    caller, tasks = services.new_caller(), service_mesh.ready_tasks(client, API)
    policy = {"timeout": "2s", "max_concurrent_requests": 2}

    service_mesh.deploy(client, services.api(traffic_policy=policy))
    wait_until(lambda: "504" in call(client, caller, f"{URL}sleep/2.5")["outcomes"], seconds=30)
    wait_until(lambda: "200" in call(client, caller, f"{URL}sleep/0.6")["outcomes"], seconds=30)
    services.received()
    crowd = call(client, caller, f"{URL}sleep/0.6", "--connections=30", "--method=POST", count=30)

    assert services.received("most_concurrent") == [2, 2, 2]
    assert set(crowd["outcomes"]) == {"200", "503"}
    assert "max_concurrent_requests of 2" in crowd["first_failures"][0]
    assert [each.id for each in service_mesh.ready_tasks(client, API)] == [t.id for t in tasks]


def test_a_canary_gets_a_tenth_of_the_calls_on_one_grpc_connection(client, services):
    caller = services.new_caller()
    update = {"strategy": "canary", "steps": [{"weight": 10, "manual": True}], "monitor": "0s"}

    client.apply_service(*manifest.parse_service(services.api(2, update=update)))
    wait_rollout(client, API, timeout=TIMEOUT)
    report = call(client, caller, f"grpc://{API}:9090", count=1000)

    assert report["outcomes"] == {"200": 1000}
    assert 90 <= report["versions"]["2"] <= 110
