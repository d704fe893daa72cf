"""Compares an export with a bare WireGuard tunnel between the same two border nodes.

The client is a process on east's w1. One server is an exported task on west's m2, and the other a
process on that host, behind a tunnel with the same MTU and without firewall, NAT or balancer.
"""

import json
import shlex
import statistics
from contextlib import contextmanager

import pytest
from warren.drivers.border.links import MTU
from warren.model.links import PeeringRole, address_in

from tests.bench import targets
from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh
from tests.hosts.support.sites import PATIENCE_SECONDS

NAME, PORT, TUNNEL_PORT = "link-bench", 18931, 51899
BARE_SERVER, BARE_CLIENT = "10.93.255.1", "10.93.255.2"
ROUNDS = 11
_SERVER = f"""
import socket
with socket.create_server(("", {PORT})) as server:
    while True:
        with server.accept()[0] as client:
            while data := client.recv(1 << 20):
                if data.endswith(b"?"):
                    client.sendall(b"!")
"""
_CLIENT = f"""
import json, socket, statistics, sys, time
def timed(action):
    begin = time.perf_counter()
    action()
    return time.perf_counter() - begin
def connect():
    return socket.create_connection((sys.argv[1], {PORT}), 60)
def ask(tcp, data=b"?"):
    tcp.sendall(data)
    assert tcp.recv(1)
def ask_once():
    with connect() as tcp:
        ask(tcp)
connection = statistics.median(timed(ask_once) for _ in range(100))
with connect() as tcp:
    request = statistics.median(timed(lambda: ask(tcp)) for _ in range(300))
    transfer = timed(lambda: ask(tcp, bytes(10_000_000) + b"?"))
print(json.dumps([request * 1000, connection * 1000, 10 / transfer]))
"""
"""Prints the milliseconds of a request on an open and on a new connection, and MB/s."""


@pytest.fixture
def export(peered):
    """Provides the export's address on the link to m2."""
    service = {
        "name": NAME,
        "image": peered.west.application,
        "command": ["python3", "-c", _SERVER],
        "ports": [{"target": PORT}],
        "placement": service_mesh.on_node("m2"),
        "update": {"monitor": "0s"},
        "stop_grace_period": "1s",
        "export_to": ["east"],
    }
    with (
        peered.west.client() as west,
        peered.east.client() as east,
        service_mesh.deployed(west, service),
    ):
        wait_until(lambda: east.get_peering("west").catalog.service(NAME), seconds=PATIENCE_SECONDS)
        peering = east.get_peering("west")
        block = next(link.block for link in peering.links if link.remote_node == "m2")
        yield address_in(block, PeeringRole.ACCEPTOR, peering.catalog.service(NAME).number)


@pytest.fixture
def bare(peered):
    """Provides the address of the server behind a bare tunnel."""
    west, east = peered.west, peered.east
    with _tunnel(west, "m2", BARE_SERVER) as server, _tunnel(east, "w1", BARE_CLIENT) as client:
        peer = f"peer {client} allowed-ips {BARE_CLIENT}"
        west.ssh("m2", f"wg set bare0 listen-port {TUNNEL_PORT} {peer}")
        endpoint = f"endpoint {west.address('m2')}:{TUNNEL_PORT}"
        east.ssh("w1", f"wg set bare0 peer {server} allowed-ips {BARE_SERVER} {endpoint}")
        program = shlex.quote(_SERVER)
        west.ssh("m2", f"systemd-run --collect --unit bare-server python3 -c {program}")
        try:
            yield BARE_SERVER
        finally:
            west.ssh("m2", "systemctl stop bare-server")


@contextmanager
def _tunnel(site, host, address):
    """Creates the interface with the same WireGuard as links have. Provides its key."""
    userspace = "systemd-run -q --collect wireguard-go -f bare0"
    site.ssh(
        host,
        f"if systemctl -q is-active warren-border; then {userspace}; "
        "else ip link add bare0 type wireguard; fi",
    )
    try:
        wait_until(lambda: site.ssh(host, "wg show bare0 2>/dev/null; :"), seconds=PATIENCE_SECONDS)
        yield site.ssh(
            host,
            "wg genkey | wg set bare0 private-key /dev/stdin && "
            f"ip address add {address}/30 dev bare0 && ip link set bare0 mtu {MTU} up && "
            "wg show bare0 public-key",
        )
    finally:
        site.ssh(host, "ip link delete bare0")


def test_a_link_costs_little_more_than_wireguard(peered, export, bare):
    def measure(address):
        return json.loads(peered.east.ssh("w1", shlex.join(("python3", "-c", _CLIENT, address))))

    for address in export, bare:
        program = f"import socket; socket.create_connection(('{address}', {PORT}), 2)"
        probe = f"python3 -c {shlex.quote(program)} 2>/dev/null; echo $?"
        wait_until(lambda p=probe: peered.east.ssh("w1", p) == "0", seconds=PATIENCE_SECONDS)

    # The rounds alternate, so that other load on the machine affects both paths alike.
    rounds = [(*measure(export), *measure(bare)) for _ in range(ROUNDS)]

    request, connection, rate, bare_request, bare_connection, bare_rate = (
        statistics.median(each) for each in zip(*rounds, strict=True)
    )
    targets.report("request over bare WireGuard", bare_request, None, "ms")
    targets.report("added by a link: request", request - bare_request, 0.3, "ms")
    targets.report("added by a link: new connection", connection - bare_connection, None, "ms")
    targets.report("throughput of bare WireGuard", bare_rate, None, "MB/s")
    targets.report("throughput lost by a link", 100 * (1 - rate / bare_rate), 20, "%")
