"""IPv6 clients of published ports, through the relay as systemd runs it on Debian 13 and 12."""

import shlex
from collections.abc import Iterator
from datetime import timedelta
from functools import partial

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.services import Port, Protocol, ServiceSpec

from tests.harness.shared import REGISTRY, on_host
from tests.harness.waiting import wait_until

NAME = "dual-stack"
ADDRESSES = {"w1": "fd00:78::1", "w2": "fd00:78::2"}
MINUTE = timedelta(minutes=1)
CLIENT = """
import socket, subprocess, sys
held = socket.create_connection((sys.argv[1], 996), 10)
with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as datagrams:
    datagrams.sendto(b"?", (sys.argv[1], 996))
# A second connection proves that the relay has started and has accepted the first.
def get(connection):
    connection.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
    print(connection.makefile().read().splitlines()[-1])
get(socket.create_connection((sys.argv[1], 996), 10))
subprocess.run(["systemctl", "reload", "warren-relay"], check=True)
get(socket.create_connection((sys.argv[1], 996), 10))
get(held)
"""


@pytest.fixture(scope="module", autouse=True)
def ipv6_addresses(addresses: dict[str, str]) -> Iterator[None]:
    devices = {
        host: on_host(host, f"ip -o address show to {addresses[host]}").split()[1]
        for host in ADDRESSES
    }
    for host, address in ADDRESSES.items():
        on_host(host, f"ip address replace {address}/64 dev {devices[host]} nodad")
    yield
    for host, address in ADDRESSES.items():
        on_host(host, f"ip address delete {address}/64 dev {devices[host]}")


@pytest.fixture
def service(client: Client) -> Iterator[None]:
    ports = tuple(
        Port(name=each.value, target=8080, published=996, protocol=each) for each in Protocol
    )
    spec = ServiceSpec(name=NAME, image=f"{REGISTRY}/hello:1", ports=ports)
    client.apply_service(spec, ("name", "image", "ports"))
    wait_service(client, NAME, timeout=MINUTE)
    yield
    client.delete_service(NAME)
    wait_service_gone(client, NAME, timeout=MINUTE)


def has_rules(host: str) -> bool:
    """A worker needs up to five seconds to notice the first IPv6 address of its host."""
    return "tcp . 996" in on_host(host, "nft list set inet warren_ipv6 ports || true")


@pytest.mark.usefixtures("service")
def test_ipv6_clients_are_answered_before_and_after_a_reload_of_the_relay() -> None:
    for host, address in ADDRESSES.items():
        (other,) = ADDRESSES.keys() - {host}
        script = f"python3 -c {shlex.quote(CLIENT)} {address}"
        connect = f"import socket; socket.create_connection(({address!r}, 996), 10)"
        wait_until(partial(has_rules, host), seconds=30)

        answers = on_host(host, script).splitlines()
        on_host(other, f"python3 -c {shlex.quote(connect)}")

        assert answers == [f"hello from {NAME}.1, version 1"] * 3
        # The image has no UDP server. The session shows that the unit may open its socket.
        assert f"[{address}]:996" in on_host(host, "ss -6 --udp -n")
