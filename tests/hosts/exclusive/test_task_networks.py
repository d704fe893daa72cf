"""Tests extra task networks on real hosts.

The scenario's first task network has room for two nodes, so the others are in an extra network.
"""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from warren.client.client import Client, connect
from warren.client.waits import wait_service
from warren.model.manifest import parse_cluster, parse_service
from warren.model.nodes import Node
from warren.model.tasks import Task, TaskState

from tests.harness.shared import CLUSTER, FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.harness.web import get

SERVICES = ("in-first", "in-extra")
PORTS = {"in-first": 8471, "in-extra": 8472}
ADDED = "10.90.0.0/16"
FETCH = "import sys, urllib.request as r; print(r.urlopen(sys.argv[1], timeout=5).read().decode())"


@pytest.fixture(scope="module")
def nodes() -> Iterator[dict[str, Node]]:
    """Runs a service in each of the two task networks, and yields their nodes."""
    with connect(context=FLEET) as client:
        spec = client.get_cluster().spec
        nodes = {
            SERVICES[bool(spec.extra_task_network_of(view.node.mesh.subnet))]: view.node
            for view in client.list_nodes()
        }
        try:
            for name in SERVICES:
                service = {
                    "name": name,
                    "image": f"{REGISTRY}/hello:1",
                    "ports": [{"name": "http", "target": 8080, "published": PORTS[name]}],
                    "placement": {"constraints": [f"node.name == {nodes[name].spec.name}"]},
                    "allow_from": [*SERVICES, str(CLUSTER.subnet)],
                    "stop_grace_period": "1s",
                }
                client.apply_service(*parse_service(service))
            for name in SERVICES:
                wait_service(client, name, timeout=timedelta(seconds=90))
            yield nodes
        finally:
            for name in SERVICES:
                client.delete_service(name)


@pytest.mark.parametrize(("caller", "called"), [SERVICES, SERVICES[::-1]])
def test_tasks_and_hosts_in_different_networks_reach_each_other(
    client: Client, nodes: dict[str, Node], caller: str, called: str
) -> None:
    source, target = task_of(client, caller).status.address, task_of(client, called).status.address
    vip = client.get_service(called).service.vip
    host = nodes[caller]

    responses = [
        in_task(client, caller, f"wget -qO- http://{address}:8080/")
        for address in (target, vip, called)
    ]
    responses.append(get(host.description.address, PORTS[called]))
    responses.append(on_host(host.spec.name, "python3 -c", f"'{FETCH}'", f"http://{vip}:8080/"))
    seen = on_host(nodes[called].spec.name, f"conntrack -L -s {source} -d {target}")

    assert len({response.strip() for response in responses}) == 1
    assert seen.count("dport=8080") >= 3, "the called task sees the caller's own address"


@pytest.mark.usefixtures("nodes")
def test_a_task_in_an_extra_network_reaches_external_addresses(client: Client) -> None:
    assert in_task(client, "in-extra", f"wget -qO- http://{REGISTRY}/v2/") == "{}"


def test_adding_and_removing_a_network_disturbs_no_task_and_no_request(
    client: Client, nodes: dict[str, Node]
) -> None:
    hosts = [node.spec.name for node in nodes.values()]
    before = client.get_cluster().spec.extra_task_networks
    tasks = [task_of(client, name).id for name in SERVICES]
    resolvers = [on_host(host, "systemctl show -p MainPID warren-dns") for host in hosts]
    is_done = False

    def send_requests() -> int:
        count = 0
        while not is_done:
            get(nodes["in-first"].description.address, PORTS["in-extra"])
            get(nodes["in-extra"].description.address, PORTS["in-first"])
            count += 1
            time.sleep(0.01)
        return count

    with ThreadPoolExecutor() as pool:
        requests = pool.submit(send_requests)
        try:
            client.apply_cluster(*parse_cluster({"extra_task_networks": [*before, ADDED]}))
            wait_until(lambda: all(all(knows_added(host)) for host in hosts), seconds=30)
        finally:
            try:
                client.apply_cluster(*parse_cluster({"extra_task_networks": list(before)}))
                wait_until(lambda: not any(any(knows_added(host)) for host in hosts), seconds=30)
            finally:
                is_done = True

    assert requests.result() > 0
    assert [task_of(client, name).id for name in SERVICES] == tasks
    assert [on_host(host, "systemctl show -p MainPID warren-dns") for host in hosts] == resolvers


def knows_added(host: str) -> list[bool]:
    """Returns whether the routes, the load balancer and the firewall name the added network."""
    commands = (
        "ip route",
        "nft list chain ip warren postrouting",
        "nft list table ip warren_guard",
    )
    listings = on_host(host, "; echo ===; ".join(commands)).split("===")
    return [ADDED in listing for listing in listings]


def task_of(client: Client, service: str) -> Task:
    (task,) = (t for t in client.get_service(service).tasks if t.status.state is TaskState.RUNNING)
    return task


def in_task(client: Client, service: str, command: str) -> str:
    """Runs a BusyBox command that must succeed in the service's task, and returns its output."""
    words = ("busybox", *command.split())
    done = client.execute(f"{service}.1", words, timeout=timedelta(seconds=10))
    assert done.exit_code == 0, done.stderr
    return done.stdout.decode().strip()
