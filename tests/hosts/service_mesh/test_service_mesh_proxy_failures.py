"""Tests proxies that are killed or frozen, that outlive their agent, or that cannot run."""

import pytest
from warren.client.client import connect
from warren.model import manifest
from warren.model.features import Feature

from tests.harness.shared import FLEET, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.identities import stopped_managers
from tests.hosts.support.proxy_processes import proxy_pids
from tests.hosts.support.service_mesh import (
    a_callee,
    a_caller,
    call,
    deploy,
    deployed,
    on_node,
    ready_tasks,
)
from tests.hosts.support.tasks import restart_worker, run_in_task, wait_connected

API = "mesh-steady"
URL = f"http://{API}:8080/"
CALLERS = {"w1": "mesh-on-13", "w2": "mesh-on-12"}


@pytest.fixture(scope="module", autouse=True)
def services():
    """Deploys a permissive callee, which would answer if a call fell back to plaintext."""
    api = a_callee(API, *CALLERS.values(), "mesh-special", placement=on_node("m2"))
    callers = (
        a_caller(name, placement=on_node(node), restart={"delay": "3s"})
        for node, name in CALLERS.items()
    )
    with connect(context=FLEET) as client, deployed(client, api, *callers):
        yield api


def assert_mutual_tls(client, caller):
    report = call(client, f"{caller}.1", URL, count=3)
    assert (report["failed"], report["callers"]) == (0, {caller: 3})


def messages(client, service):
    return " ".join(task.status.message for task in client.get_service(service).tasks)


@pytest.mark.parametrize("node", CALLERS)
def test_a_killed_proxy_refuses_calls_until_it_is_back(client, node):
    caller = CALLERS[node]
    (task,) = ready_tasks(client, caller)
    report = "/tmp/outcomes"
    loop = f"while [ ! -e {report}.end ]; do wget -qO- {URL} || true; sleep 0.1; done"
    run_in_task(client, caller, f"({loop}) > {report} 2>&1 &")

    on_host(node, f"kill -KILL {' '.join(proxy_pids(node, task))}")

    wait_until(lambda: f"not ready: {task.name}/proxy: " in messages(client, caller), seconds=30)
    wait_until(lambda: ready_tasks(client, caller), seconds=30)
    outcomes = run_in_task(client, caller, f"touch {report}.end; cat {report}")
    assert "Connection refused" in outcomes
    assert '"caller": ""' not in outcomes
    assert [each.id for each in ready_tasks(client, caller)] == [task.id]
    assert_mutual_tls(client, caller)


@pytest.mark.parametrize("node", CALLERS)
def test_a_frozen_proxy_is_restarted(client, node):
    caller = CALLERS[node]
    (task,) = ready_tasks(client, caller)
    frozen = proxy_pids(node, task)

    on_host(node, f"kill -STOP {' '.join(frozen)}")

    wait_until(lambda: "proxy: HAProxy stopped responding" in messages(client, caller), seconds=60)
    wait_until(lambda: ready_tasks(client, caller), seconds=60)
    assert not set(frozen) & set(proxy_pids(node, task))
    assert_mutual_tls(client, caller)


@pytest.mark.parametrize("node", CALLERS)
def test_a_new_agent_adopts_the_proxy_and_updates_it_without_a_reload(client, services, node):
    caller = CALLERS[node]
    (task,) = ready_tasks(client, caller)
    before = proxy_pids(node, task)

    restart_worker(client, caller)
    deploy(client, services | {"env": {"VERSION": node}})

    assert call(client, task.name, URL, count=5)["versions"] == {node: 5}
    assert proxy_pids(node, task) == before


def test_a_proxy_comes_back_without_managers_and_with_a_new_agent(client):
    caller = CALLERS["w1"]
    (task,) = ready_tasks(client, caller)
    killed = proxy_pids("w1", task)

    def is_answered():
        network = f"nsenter -t {pids[0]} -n" if (pids := proxy_pids("w1", task)) else "false"
        request = f"import urllib.request as u; print(u.urlopen('http://{address}:8080').read())"
        return caller in on_host("w1", f'{network} python3 -c "{request}" 2>&1 || true')

    address = client.get_service(API).service.vip
    with stopped_managers(client):
        on_host("w1", f"systemctl stop warren-worker; kill -KILL {' '.join(killed)}")
        on_host("w1", "systemctl start warren-worker")

        wait_until(is_answered, seconds=60)
    for each in (API, *CALLERS.values()):
        wait_connected(client, each)


def test_a_hardened_task_has_a_proxy_whose_key_and_processes_it_cannot_see(client):
    keys = {"security": {"hardened": True}, "init": True, "user": "nobody"}
    with deployed(client, a_caller("mesh-special", placement=on_node("w2"), **keys)):
        assert_mutual_tls(client, "mesh-special")
        visible = run_in_task(client, "mesh-special", "cat /proc/self/mounts /proc/[0-9]*/comm")

    assert "/run/warren" not in visible
    assert "haproxy" not in visible


def test_a_task_waits_for_its_node_to_get_haproxy(client):
    def has_feature():
        return Feature.PROXIES.value in client.get_node("m3").node.description.features

    service = a_caller("mesh-special", placement=on_node("m3"))
    on_host("m3", "mv /usr/sbin/haproxy /usr/sbin/haproxy.hidden")
    try:
        wait_until(lambda: not has_feature(), seconds=30)
        client.apply_service(*manifest.parse_service(service))
        wait_until(lambda: "warren_node_proxies" in messages(client, "mesh-special"), seconds=30)
    finally:
        on_host("m3", "mv /usr/sbin/haproxy.hidden /usr/sbin/haproxy")

    with deployed(client, service):
        assert_mutual_tls(client, "mesh-special")
