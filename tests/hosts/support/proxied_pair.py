"""A caller on w1 and a strict callee on m1, for the suites that have a fleet of their own."""

from typing import Any

from warren.client.client import Client

from tests.harness.cluster import Cluster
from tests.hosts.support import service_mesh

REQUESTS = 5


def callee(cluster: Cluster, **keys: Any) -> dict[str, Any]:
    image, placement = service_mesh.image(cluster.registry), service_mesh.on_node("m1")
    return service_mesh.a_callee(
        "callee", "caller", image=image, placement=placement, mtls="strict", **keys
    )


def caller(cluster: Cluster) -> dict[str, Any]:
    image, placement = service_mesh.image(cluster.registry), service_mesh.on_node("w1")
    return service_mesh.a_caller("caller", image=image, placement=placement)


def uses_mutual_tls(client: Client) -> bool:
    """Returns True if the callee learns the caller's name, which only its certificate tells."""
    report = service_mesh.call(client, "caller.1", "http://callee:8080/", count=REQUESTS)
    return bool(report["callers"] == {"caller": REQUESTS})
