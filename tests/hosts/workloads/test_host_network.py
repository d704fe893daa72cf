"""Tests host networking and device directories on nodes whose owner allows them."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest
from warren.model.views import ServiceView

from tests.harness import documented
from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.harness.web import get
from tests.hosts.support.ingress import all_answer
from tests.hosts.support.tasks import restart_worker, run_in_task, wait_connected

NODES = ("w1", "w2")
CONFIG = "/etc/warren/warren.toml"
IMAGE = f"{REGISTRY}/hello:1"
TIMEOUT = timedelta(minutes=2)
ALLOW = f"""
set -e
mkdir /dev/dri
mknod -m 660 /dev/dri/card0 c 1 5
mknod -m 660 /dev/dri/renderD128 c 1 5
chgrp 44 /dev/dri/*
cp -p {CONFIG} {CONFIG}.saved
sed -i -e '/^allow_host_network/d' -e '/^allow_devices/d' {CONFIG}
sed -i '1i allow_host_network = true\\nallow_devices = ["/dev/dri"]' {CONFIG}
systemctl restart warren-worker
"""
RESTORE = f"rm -r /dev/dri; mv {CONFIG}.saved {CONFIG}; systemctl restart warren-worker"


@pytest.fixture(scope="module", autouse=True)
def allowing_nodes() -> Iterator[None]:
    for node in NODES:
        on_host(node, ALLOW)
    yield
    for node in NODES:
        on_host(node, RESTORE)


@pytest.fixture(autouse=True)
def services(client: Client) -> Iterator[None]:
    for node in NODES:
        wait_until(lambda n=node: client.get_node(n).node.description.allows.devices, seconds=60)
    yield
    own = {"exporter", "caller", "video", "forbidden"}
    names = own & {each.service.spec.name for each in client.list_services()}
    for name in names:
        client.delete_service(name)
    for name in names:
        wait_service_gone(client, name, timeout=TIMEOUT)


def deploy(client: Client, service: dict[str, Any]) -> ServiceView:
    client.apply_service(*manifest.parse_service({"image": IMAGE, **service}))
    return wait_service(client, service["name"], timeout=TIMEOUT)


def addresses_of(view: ServiceView) -> dict[str, str]:
    return {task.id: task.status.address for task in view.tasks}


def fetch(client: Client, task: str, url: str) -> str:
    command = ("busybox", "wget", "-qO-", url)
    done = client.execute(task, command, timeout=timedelta(seconds=20))
    return (done.stdout + done.stderr).decode().strip()


def test_the_documented_service_runs_in_the_network_of_its_nodes(
    client: Client, addresses: dict[str, str]
) -> None:
    exporter = documented.services_in("networking/host-networking.md")[1]
    exporter |= {"image": IMAGE, "env": {"PORT": "9100"}, "update": {"monitor": "1s"}}
    exporter["placement"] = {"constraints": ["node.name in w1, w2"]}
    exporter["routes"] = [{"host": "exporter.example", "tls": "off"}]
    on_w1 = {"constraints": ["node.name == w1"]}
    caller = {"name": "caller", "ports": [{"target": 8080}], "placement": on_w1}
    pages = {node: f"hello from {on_host(node, 'hostname').strip()}, version" for node in NODES}

    deploy(client, {**caller, "allow_from": ["192.0.2.0/24"]})
    view = deploy(client, exporter)

    assert sorted(view.node_names) == list(NODES)
    for task, node in zip(view.tasks, view.node_names, strict=True):
        assert task.status.address == client.get_node(node).node.mesh.address
        assert get(addresses[node], 9100) == f"{pages[node]} 1\n"
        assert fetch(client, task.name, "http://caller:8080") == "hello from caller.1, version 1"
        assert fetch(client, task.name, "http://exporter:9100/healthz") == "ok"
    calls = "for i in $(busybox seq 24); do busybox wget -qO- http://exporter:9100; done"
    assert set(run_in_task(client, "caller", calls).splitlines()) == {
        f"{page} 1" for page in pages.values()
    }

    wait_until(lambda: all_answer(addresses.values(), "http://exporter.example/"), seconds=20)
    assert "serving on port 9100" in run("warren", "logs", "--context", FLEET, "exporter").stdout

    restart_worker(client, "caller")
    assert addresses_of(client.get_service("exporter")) == addresses_of(view)

    after = deploy(client, {**exporter, "image": f"{REGISTRY}/hello:2"})
    assert [get(addresses[node], 9100) for node in NODES] == [f"{pages[n]} 2\n" for n in NODES]
    assert {task.status.failures for task in after.tasks} == {0}


def test_a_node_that_forbids_host_networking_gets_no_such_task(client: Client) -> None:
    placement = {"constraints": ["node.name == m1"]}
    service = {"name": "forbidden", "image": IMAGE, "network_mode": "host", "placement": placement}

    client.apply_service(*manifest.parse_service(service))

    reason = "does not let tasks use the host network (allow_host_network)"
    wait_until(lambda: reason in client.get_service("forbidden").status.reason, seconds=20)


@pytest.mark.parametrize("node", NODES)
def test_a_task_uses_a_device_directory_through_its_group(client: Client, node: str) -> None:
    deploy(
        client,
        {
            "name": "video",
            "user": "1000:1000",
            "command": ["/bin/catatonit", "--", "/bin/busybox", "sleep", "600"],
            "security": {"devices": [{"path": "/dev/dri"}], "groups": [44]},
            "placement": {"constraints": [f"node.name == {node}"]},
        },
    )
    wait_connected(client, "video")

    script = "busybox ls /dev/dri; busybox head -c 3 /dev/dri/renderD128 | busybox wc -c"
    assert run_in_task(client, "video", script).split() == ["card0", "renderD128", "3"]
