"""A cluster of three ingress nodes with a floating address, for the tests and the benchmark."""

import http.client
import json
from contextlib import suppress
from typing import Any

from tests.harness.cluster import Cluster
from tests.harness.waiting import wait_until

HOST_NAME = "web.example"


def address_of(cluster: Cluster) -> str:
    return str(cluster.subnet[100])


def web(cluster: Cluster) -> dict[str, Any]:
    """Returns a service with a route and a task on every node."""
    return {
        "name": "web",
        "image": f"{cluster.registry}/hello:1",
        "mode": "global",
        "ports": [{"name": "http", "target": 8080}],
        "routes": [{"host": HOST_NAME, "tls": "off"}],
    }


def status(address: str, host: str = HOST_NAME, timeout: float = 2) -> int:
    """Returns the status of a request to the ingress, or 0 if there is no response."""
    connection = http.client.HTTPConnection(address, timeout=timeout)
    with suppress(OSError, http.client.HTTPException):
        try:
            connection.request("GET", "/", headers={"Host": host})
            return connection.getresponse().status
        finally:
            connection.close()
    return 0


def holders(cluster: Cluster, address: str, *hosts: str) -> list[str]:
    """Returns those of the hosts, or of all hosts, whose kernel has the address."""
    command = f"ip -brief address show to {address}"
    return [host for host in hosts or cluster.hosts if cluster.ssh(host, command)]


def takeovers(cluster: Cluster) -> int:
    """Returns the number of times that any node has taken the cluster's address over."""
    logs = (cluster.ssh(host, "journalctl -u warren-keepalived -o cat") for host in cluster.hosts)
    return sum(log.count(f"{address_of(cluster)}) Entering MASTER") for log in logs)


def wait_settled(cluster: Cluster) -> None:
    """Waits until all nodes are up, and could take the address over."""

    def is_settled() -> bool:
        done = cluster.attempt("warren", "node", "ls", "-o", "json")
        nodes = json.loads(done.stdout) if done.returncode == 0 else []
        is_up = bool(nodes) and all(n["state"] == "ready" and not n["silent_since"] for n in nodes)
        penalty = f"cat /run/warren/keepalived/{address_of(cluster)}.penalty 2> /dev/null; true"
        return is_up and all(cluster.ssh(host, penalty) == "0" for host in cluster.hosts)

    wait_until(is_settled, seconds=180)
    wait_until(lambda: status(address_of(cluster)) == 200, seconds=60)
