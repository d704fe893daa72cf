"""Tests Compose services that share namespaces with their node or with a VPN container."""

from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from warren.client.client import Client
from warren.model.sidecars import SIDECARS_MAX

from tests.harness import documented
from tests.harness.shared import REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.harness.web import get
from tests.hosts.support.compose_projects import Compose
from tests.hosts.support.tasks import run_in_task

NODES = ("w1", "w2")
CONFIG = "/etc/warren/warren.toml"
IMAGE = f"{REGISTRY}/hello:1"
QUICK = {"image": IMAGE, "stop_grace_period": "1s"}
SHELL = ["/bin/busybox", "sh", "-c"]
ALLOW = f"""
set -e
cp -p {CONFIG} {CONFIG}.saved
sed -i -e '/^allow_privileged/d' -e '1i allow_privileged = true' {CONFIG}
systemctl restart warren-worker
"""
RESTORE = f"rm -f /dev/shm/of-task; mv {CONFIG}.saved {CONFIG}; systemctl restart warren-worker"


@pytest.fixture(scope="module", autouse=True)
def allowing_nodes() -> Iterator[None]:
    for node in NODES:
        on_host(node, ALLOW)
    yield
    for node in NODES:
        on_host(node, RESTORE)


@pytest.fixture
def compose(client: Client, tmp_path: Path) -> Iterator[Compose]:
    for node in NODES:
        wait_until(lambda n=node: client.get_node(n).node.description.allows.privileged, seconds=60)
    project = Compose(name="media", directory=tmp_path)
    yield project
    project.run("down")


@pytest.mark.parametrize("node", NODES)
def test_a_service_shares_only_the_namespaces_that_it_asks_for(
    client: Client, compose: Compose, node: str
) -> None:
    service = QUICK | {"deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}}}
    keys = {
        "pid": {"pid": "host", "init": True},
        "ipc": {"ipc": "host"},
        "uts": {"uts": "host", "network_mode": "host", "environment": {"PORT": "18086"}},
        "cgroup": {"cgroup": "host", "privileged": True},
    }
    compose.write({"services": {name: service | each for name, each in keys.items()}})

    compose.run("up")

    read = "for kind in pid ipc uts cgroup; do {} /proc/self/ns/$kind; done"
    of_node = set(on_host(node, read.format("readlink")).split())
    for name in keys:
        own = run_in_task(client, f"media-{name}", read.format("busybox readlink")).split()
        shared = {each.partition(":")[0] for each in own if each in of_node}
        assert shared in ({name}, {name, "cgroup"})  # With cgroup v1, no task has its own.
    run_in_task(client, "media-ipc", "echo shared > /dev/shm/of-task")
    assert on_host(node, "cat /dev/shm/of-task") == "shared\n"


def test_the_documented_services_start_after_their_vpn(
    client: Client, compose: Compose, addresses: dict[str, str]
) -> None:
    file = yaml.safe_load(documented.blocks_in("tasks/sidecars.md")[-1])
    tunnel = "busybox ip address | busybox grep -q 192.0.2.9"
    scripts = {
        "vpn": "busybox sleep 2; echo '# vpn' >> /etc/resolv.conf; "
        "busybox ip address add 192.0.2.9/32 dev lo; exec busybox sleep 1000",
        "downloads": f"{tunnel} && exec busybox sh /bin/hello.sh",
        "search": f"{tunnel} && PORT=8081 exec busybox sh /bin/hello.sh",
    }
    for name, script in scripts.items():
        file["services"][name] |= QUICK | {"entrypoint": [*SHELL, script]}
    file["services"]["vpn"]["healthcheck"]["test"] = ["CMD", *SHELL, tunnel]
    file["services"]["web"] = QUICK | {"depends_on": ["search"]}
    compose.write(file)

    compose.run("up")

    (task,) = client.get_service("media-downloads").tasks
    assert task.status.failures == 0
    assert get(addresses["m1"], 18085).startswith("hello from")
    assert run_in_task(client, "media-web", "busybox wget -qO- http://vpn:8081/healthz") == "ok"
    assert run_in_task(client, "media-downloads", "busybox tail -n 1 /etc/resolv.conf") == "# vpn"


def test_the_largest_number_of_services_share_one_network(client: Client, compose: Compose) -> None:
    ports = range(9000, 9000 + SIDECARS_MAX)
    joined = QUICK | {"network_mode": "service:vpn", "restart": "always"}
    apps = {f"app{port}": joined | {"environment": {"PORT": str(port)}} for port in ports}
    compose.write({"services": {"vpn": QUICK, **apps}})

    compose.run("up")

    script = "; ".join(f"busybox wget -qO- http://127.0.0.1:{port}/healthz" for port in ports)
    assert run_in_task(client, "media-vpn", script).split() == ["ok"] * SIDECARS_MAX
