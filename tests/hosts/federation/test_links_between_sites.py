"""Tests the links between the two clusters: what crosses them, and how they recover.

Each cluster exports `link-SITE` from its node m1, which is no border node, and imports the other's.
"""

import json
import re
import shlex
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from pathlib import Path

import pytest
from warren.model import manifest
from warren.model.links import BORDER_NUMBER, PeeringRole, address_in

from tests.bench import targets
from tests.harness.fleet import fleets, ssh
from tests.harness.waiting import wait_until
from tests.hosts.support import connection_probe, service_mesh
from tests.hosts.support.service_mesh import on_node
from tests.hosts.support.sites import PATIENCE_SECONDS

HTTP, ECHO, UDP, PUBLISHED = 8080, 7000, 7001, 18930
PRIVATE = "link-private"
_UDP_SERVER = f"""
import os, socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("", {UDP}))
while True:
    server.sendto(os.environ["VERSION"].encode(), server.recvfrom(64)[1])
"""
_CALL = f"""
import json, socket, sys
with socket.create_connection((sys.argv[1], {HTTP}), 20) as tcp:
    tcp.sendall(b"GET / HTTP/1.1\\r\\nConnection: close\\r\\n\\r\\n")
    body = json.loads(tcp.makefile("rb").read().partition(b"\\r\\n\\r\\n")[2])
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.settimeout(20)
udp.sendto(b"?", (sys.argv[1], {UDP}))
print(body["version"], udp.recv(64).decode())
"""
"""Prints the cluster that answers over TCP, and the one that answers over UDP."""
_TRANSFER = f"""
import os, socket, sys, threading
data = os.urandom(10_000_000)
with socket.create_connection((sys.argv[1], {ECHO}), 60) as tcp:
    answer = tcp.makefile("rb")
    answer.readline()
    threading.Thread(target=tcp.sendall, args=(data,), daemon=True).start()
    print(answer.read(len(data)) == data)
"""
_THROUGH_LINK = """
import json, socket, sys
from concurrent.futures import ThreadPoolExecutor
def connect(target):
    with socket.socket() as tcp:
        tcp.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"warren1")
        tcp.bind((sys.argv[1], 0))
        tcp.settimeout(5)
        try:
            tcp.connect(tuple(target))
        except OSError as error:
            return type(error).__name__
        return "connected"
wanted = json.loads(sys.argv[2])
print(json.dumps(dict(zip(wanted, ThreadPoolExecutor(20).map(connect, wanted.values())))))
"""
"""Connects to each target through the link, whatever the routes say, and prints the results."""
_RESTART_WIREGUARD = (
    "if systemctl -q is-active warren-border; then systemctl restart warren-border; "
    "else ip link delete warren1; fi"
)


@pytest.fixture(scope="module")
def vips(peered):
    """Deploys the services and imports, and provides the import's virtual IP in each cluster."""
    found, pairs = {}, _pairs(peered)
    with ExitStack() as stack:
        clients = {site: stack.enter_context(site.client()) for site, _ in pairs}

        def deploy(site, other):
            services = [_server(site, f"link-{site.name}", export_to=[other.name])]
            if site is peered.west:
                published = [{"target": HTTP, "published": PUBLISHED}]
                services.append(_server(site, PRIVATE, ports=published))
            stack.enter_context(service_mesh.deployed(clients[site], *services))
            name = f"link-{other.name}"
            clients[site].apply_import(*manifest.parse_import({"name": name, "from": [other.name]}))
            stack.callback(clients[site].delete_import, name)
            found[site] = clients[site].get_import(name).vip

        with ThreadPoolExecutor() as pool:
            list(pool.map(deploy, *zip(*pairs, strict=True)))
        yield found


@pytest.fixture(autouse=True)
def _served(peered, vips):
    wait_served(vips)
    yield
    wait_until(peered.are_linked, seconds=PATIENCE_SECONDS)


def _pairs(sites):
    return (sites.west, sites.east), (sites.east, sites.west)


def _server(site, name, **keys):
    script = f"python3 -c {shlex.quote(_UDP_SERVER)} & exec python3 -m server"
    return {
        "name": name,
        "image": site.application,
        "command": ["sh", "-c", script],
        "env": {"VERSION": site.name},
        "ports": [{"target": HTTP}, {"target": ECHO}, {"target": UDP, "protocol": "udp"}],
        "placement": on_node("m1"),
        "update": {"monitor": "0s"},
    } | keys


def python(program, *arguments):
    return shlex.join(("python3", "-c", program, *arguments))


def in_task(site, program, *arguments):
    with site.client() as client:
        command = ("python3", "-c", program, *arguments)
        done = client.execute(
            f"link-{site.name}.1", command, timeout=timedelta(seconds=PATIENCE_SECONDS)
        )
    assert done.exit_code == 0, done.stderr.decode()
    return done.stdout.decode().strip()


def wait_served(vips):
    """Waits until 20 consecutive connections succeed in each direction."""
    program = (
        "import socket, sys\n"
        f"for _ in range(20): socket.create_connection((sys.argv[1], {HTTP}), 2).close()"
    )
    for site, vip in vips.items():
        command = f"{python(program, vip)} 2>/dev/null; echo $?"
        wait_until(lambda s=site, c=command: s.ssh("m1", c) == "0", seconds=PATIENCE_SECONDS)


@contextmanager
def probing(site, vips, timeout=0.9):
    """Calls the site's import continuously. Afterward, the result has the probe's report.

    The default timeout precedes the first retransmission, which would hide a short outage.
    """
    fleet, report = fleets.existing(site.fleet_name), {}
    command = python(
        Path(connection_probe.__file__).read_text(), vips[site], str(HTTP), str(timeout)
    )
    argv = ssh.argv(fleet, fleet.host("m1"), command)
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as probe:
        assert probe.stdout.readline() == b"started\n"
        yield report
        wait_served({site: vips[site]})
        report |= json.loads(probe.communicate()[0])


def denied_packets(site, host):
    listed = site.ssh(host, "nft list counter ip warren_border denied")
    filtered = site.ssh(host, "tc -s qdisc show dev warren1 ingress")
    return int(re.search(r"packets (\d+)", listed)[1]) + int(
        re.search(r"dropped (\d+)", filtered)[1]
    )


def test_tasks_and_hosts_call_the_other_cluster_by_name(peered):
    subnets = []
    for site, other in _pairs(peered):
        name, expected = f"link-{other.name}", f"{other.name} {other.name}"
        with site.client() as client:
            subnets.append(client.get_node("m1").node.mesh.subnet)
            domain = client.get_cluster().spec.dns_domain

        assert in_task(site, _CALL, name) == expected
        for host in "m1", site.border_nodes[0]:
            assert site.ssh(host, python(_CALL, f"{name}.{domain}")) == expected

    assert subnets[0] == subnets[1]


def test_ten_megabytes_cross_a_narrow_path(peered):
    peered.router.set_mtu(1280)
    try:
        for site, other in _pairs(peered):
            assert in_task(site, _TRANSFER, f"link-{other.name}") == "True"
    finally:
        peered.router.set_mtu(1500)


def test_the_peer_reaches_its_export_and_nothing_else(peered):
    west, east = peered.west, peered.east
    with east.client() as client:
        peering = client.get_peering("west")
    block = next(link.block for link in peering.links if link.remote_node == "m2")
    number = peering.catalog.service("link-west").number
    own = address_in(block, PeeringRole.DIALER, BORDER_NUMBER)
    border, export = (address_in(block, PeeringRole.ACCEPTOR, n) for n in (BORDER_NUMBER, number))
    with west.client() as client:
        private = client.get_service(PRIVATE)
        key = client.get_node("m2").node.description.border_key
    forbidden = {
        "sshd": (border, 22),
        "sshd on the LAN address": (west.address("m2"), 22),
        "API": (border, 7443),
        "published port": (border, PUBLISHED),
        "published port on the LAN address": (west.address("m2"), PUBLISHED),
        "LAN": (west.address("m1"), 22),
        "virtual IP": (private.service.vip, HTTP),
        "task": (private.tasks[0].status.address, HTTP),
        "port that is not exported": (export, 22),
    }
    before = denied_packets(west, "m2")

    # East's border node gives up its own restrictions, which its agent restores afterward.
    script = python(_THROUGH_LINK, own, json.dumps({**forbidden, "export": (export, HTTP)}))
    unrestrict = (
        "systemctl stop warren-worker && nft flush ruleset && "
        f"wg set warren1 peer {key} allowed-ips 0.0.0.0/0"
    )
    try:
        results = json.loads(east.ssh("w1", f"{unrestrict} && {script}"))
    finally:
        east.ssh("w1", "systemctl start warren-worker")

    assert results == {**dict.fromkeys(forbidden, "TimeoutError"), "export": "connected"}
    assert denied_packets(west, "m2") - before >= len(forbidden)


def test_flushed_rules_come_back(peered, vips):
    script = "nft flush ruleset; date +%s.%N; "
    script += "until nft list set ip warren_border open >/dev/null 2>&1; do :; done; date +%s.%N"

    output = peered.west.ssh("m2", f"timeout {PATIENCE_SECONDS} sh -c {shlex.quote(script)}")

    flushed, restored = map(float, output.split())
    targets.report("ruleset is flushed: the firewall is back", restored - flushed, None, "s")
    wait_served(vips)


def test_the_acceptor_reaches_the_dialer_after_the_nat_forgets(peered, vips):
    with probing(peered.west, vips) as report:
        peered.router.forget_connections()

    targets.report("NAT forgets: failures last", report["outage"], 2, "s")


@pytest.mark.parametrize("restarted", ["west", "east"])
def test_links_return_when_the_far_border_nodes_restart_wireguard(peered, vips, restarted):
    far, near = next(pair for pair in _pairs(peered) if pair[0].name == restarted)

    with probing(near, vips) as report, ThreadPoolExecutor() as pool:
        list(pool.map(lambda host: far.ssh(host, _RESTART_WIREGUARD), far.border_nodes))

    targets.report(f"border nodes of {restarted} restart: failures last", report["outage"], 5, "s")


def test_a_dead_link_refuses_connections(peered):
    """The address of the export is called directly, so only the border node can refuse."""
    with peered.east.client() as client:
        peering = client.get_peering("west")
    number = peering.catalog.service("link-west").number
    export = address_in(peering.links[0].block, PeeringRole.ACCEPTOR, number)
    program = f"import socket; socket.create_connection(('{export}', {HTTP}), 0.5)"

    peered.router.disconnect()
    try:
        seconds = wait_until(
            lambda: "ConnectionRefusedError" in peered.east.ssh("m1", f"{python(program)} 2>&1; :"),
            seconds=PATIENCE_SECONDS,
        )
    finally:
        peered.router.reconnect()

    targets.report("path is cut: the border node refuses connections", seconds, None, "s")


def test_a_restarted_agent_touches_neither_links_nor_rules(peered, vips):
    west = peered.west
    state = "nft -a -s list table ip warren_border; ip -o link show warren1; wg show warren1 peers"
    before = west.ssh("m2", state)

    with probing(peered.east, vips, timeout=PATIENCE_SECONDS) as report:
        west.ssh("m2", "systemctl restart warren-worker")
        with west.client() as client:
            wait_until(lambda: _is_border_ok(client.get_node("m2")), seconds=PATIENCE_SECONDS)

    assert west.ssh("m2", state) == before
    assert report["failed"] == 0


def _is_border_ok(view):
    summaries = [each.summary for each in view.node.conditions]
    return not view.conditions_stale and "border is ok" in summaries
