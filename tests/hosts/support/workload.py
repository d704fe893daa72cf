"""The workload that must survive every playbook: services, a volume, a secret, a route, a job."""

from datetime import timedelta
from typing import Any

from warren.client import runs
from warren.client.client import Client
from warren.model.errors import WarrenError
from warren.model.nodes import Availability, NodeState

from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.waiting import wait_until
from tests.harness.web import fetch

PUBLISHED = 8090
ROUTE = "web.example"
SECRET = "token"
VOLUME = "data"
NOTE = "written before the playbook ran"
TIMEOUT = timedelta(minutes=3)


def push_images(cluster: Cluster) -> None:
    run("tests/harness/images/web/build.sh", cluster.registry, "1")
    run("examples/hello/build.sh", cluster.registry, "1")


def web(cluster: Cluster, *, route: bool = True) -> dict[str, Any]:
    return {
        "name": "web",
        "image": f"{cluster.registry}/web:1",
        "replicas": 3,
        "ports": [{"name": "http", "target": 8080, "published": PUBLISHED}],
        "health": {"http": {"path": "/healthz"}, "interval": "2s", "timeout": "10s"},
        **({"routes": [{"host": ROUTE, "tls": "off"}]} if route else {}),
    }


def store(cluster: Cluster) -> dict[str, Any]:
    """The service that has the volume and the secret."""
    return {
        "name": "store",
        "image": f"{cluster.registry}/hello:1",
        "ports": [{"name": "http", "target": 8080}],
        "mounts": [{"source": VOLUME, "target": "/data"}],
        "secrets": [{"name": SECRET}],
        "placement": {"constraints": ["node.name == m1"]},
    }


def job(cluster: Cluster) -> dict[str, Any]:
    """Calls `store` by name from another node, so it needs DNS, the balancer and the mesh."""
    return {
        "name": "report",
        "mode": "job",
        "image": f"{cluster.registry}/hello:1",
        "command": ["/bin/busybox", "wget", "-q", "-O", "-", "http://store:8080/"],
        "placement": {"constraints": ["node.name != m1"]},
    }


def manifests(cluster: Cluster) -> list[dict[str, Any]]:
    return [web(cluster), store(cluster) | {"allow_from": ["report"]}, job(cluster)]


def secret_value(version: int) -> str:
    return f"value-{version}"


def deploy(cluster: Cluster, services: list[dict[str, Any]]) -> None:
    cluster.run_module("warren_secret", name=SECRET, value=secret_value(1))
    cluster.run_module("warren_volume", name=VOLUME)
    cluster.play("deploy-service.yml", services=services)
    with cluster.client() as client:
        in_store(client, f"echo {NOTE} > /data/note")


def check(cluster: Cluster) -> None:
    """Fails unless all hosts take tasks and every part of the workload works."""
    with cluster.client() as client:
        wait_until_settled(cluster, client)
        value = secret_value(client.get_secret(SECRET).versions[-1].number)
        assert in_store(client, f"busybox cat /run/secrets/{SECRET}") == value
        assert in_store(client, "busybox touch /data/note && busybox cat /data/note") == NOTE
        client.run_job("report")
        assert runs.failure(runs.wait_run(client, "report", timeout=TIMEOUT)) == ""
        assert client.list_leases() == ()
    for address in map(cluster.address, cluster.hosts):
        assert get(f"http://{address}:{PUBLISHED}/").startswith("web")
        assert get(f"http://{address}/").startswith("web")


def wait_until_settled(cluster: Cluster, client: Client) -> None:
    """Waits for the nodes, the services, and the session that carries commands to `store`."""
    expected = dict.fromkeys(cluster.hosts, (NodeState.READY, Availability.ACTIVE))

    def is_settled() -> bool:
        try:
            nodes = [view.node for view in client.list_nodes()]
            return (
                {n.spec.name: (n.status.state, n.spec.availability) for n in nodes} == expected
                and [each.reachable for each in client.get_cluster().managers] == [True] * 3
                and all(client.get_service(name).status.converged for name in ("web", "store"))
                and in_store(client, "echo ready") == "ready"
            )
        except WarrenError:
            return False

    wait_until(is_settled, seconds=TIMEOUT.total_seconds())


def in_store(client: Client, command: str) -> str:
    done = client.execute("store.1", ("busybox", "sh", "-c", command), timeout=TIMEOUT)
    return (done.stdout + done.stderr).decode().strip()


def get(url: str) -> str:
    return fetch(url, site=ROUTE, timeout=30)
