"""Tests the port range and the loopback port of docs/networking/host-networking.md on hosts."""

import socket
from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest

from tests.harness import documented
from tests.harness.shared import REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task

MINUTE = timedelta(minutes=1)
GET = "import urllib.request as r; print(r.urlopen('http://127.0.0.1:9090', timeout=10).read())"


@pytest.fixture(scope="module")
def example() -> dict[str, object]:
    found = documented.services_in("networking/host-networking.md")[0]
    return {**found, "image": f"{REGISTRY}/hello:1", "security": {"groups": [44]}}


@pytest.fixture
def media(client: Client, example: dict[str, object]) -> Iterator[None]:
    client.apply_service(*manifest.parse_service(example))
    try:
        wait_service(client, "media", timeout=MINUTE)
        yield
    finally:
        client.delete_service("media")
        wait_service_gone(client, "media", timeout=MINUTE)


def datagrams_to_closed_ports(client: Client) -> int:
    """Returns how many datagrams the task's kernel has received. The image has no UDP server."""
    names, values = run_in_task(client, "media", "busybox grep ^Udp: /proc/net/snmp").splitlines()
    return int(values.split()[names.split().index("NoPorts")])


@pytest.mark.usefixtures("media")
def test_a_range_and_a_loopback_port_are_served_by_every_node(
    client: Client, addresses: dict[str, str]
) -> None:
    wait_until(
        lambda: "ok" in run_in_task(client, "media", "busybox wget -qO- localhost:8080/healthz"),
        seconds=20,
    )
    for host in ("w1", "w2"):
        assert "hello from media.1" in on_host(host, f'python3 -c "{GET}"')
        assert "= 1" not in on_host(host, "sysctl -ar route_localnet")
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((addresses[host], 9090), 10)
        for port in (9999, 20001, 10000, 15000, 20000):
            with socket.socket(type=socket.SOCK_DGRAM) as channel:
                channel.sendto(b"?", (addresses[host], port))

    wait_until(lambda: datagrams_to_closed_ports(client) >= 6, seconds=10)
    assert datagrams_to_closed_ports(client) == 6
    assert "44" in run_in_task(client, "media", "busybox id -G").split()
