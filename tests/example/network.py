"""Builds the example's two networks, with a NAT router between them and a visitor outside.

visitor .200 ─┬─ "internet" 10.62.0.0/24 ─ .254 router .254 ─ home 10.63.0.0/24 ─ w1 .21
      m1 .11 ─┘

Each network is a fleet. The router and the visitor are network namespaces. This machine has an
address in both networks and forwards nothing between them.
"""

import contextlib
import shutil
import sys
from pathlib import Path

from tests.fleet import cgroups, commands, fleets, network
from tests.fleet.errors import FleetError
from tests.fleet.fleets import Fleet

PUBLIC = fleets.extend(Fleet(name="example", subnet="10.62.0.0/24", hosts=()), ["m1"], None)
PRIVATE = fleets.extend(Fleet(name="example-home", subnet="10.63.0.0/24", hosts=()), ["w1"], None)
(EDGE,), (HOME,) = PUBLIC.hosts, PRIVATE.hosts
ROUTER, ROUTER_PUBLIC, ROUTER_PRIVATE = "warren-example-router", "10.62.0.254", "10.63.0.254"
VISITOR, VISITOR_ADDRESS = "warren-example-visitor", "10.62.0.200"
SITE, PARTNERS_SITE = "hello.example", "partners.hello.example"

# `ip netns exec` mounts the files of this directory over those in /etc.
VISITOR_ETC = Path("/etc/netns") / VISITOR

ROUTER_RULES = """
flush ruleset
table ip router {
    chain input {
        type filter hook input priority filter; policy drop;
        iifname "lan" accept
    }
    chain forward {
        type filter hook forward priority filter; policy drop;
        iifname "lan" accept
        ct state established,related accept
        ct status dnat accept
    }
    chain port_forwards {
        type nat hook prerouting priority dstnat;
    }
    chain outbound {
        type nat hook postrouting priority srcnat;
        oifname "wan" masquerade random
    }
}
"""


def up() -> None:
    """Creates whatever is missing, and boots the hosts."""
    for fleet in PUBLIC, PRIVATE:
        names = fleet.hosts[0].name
        _fleet("up", fleet, "--subnet", fleet.subnet, "--names", names, "--no-boot")
    gateway = HOME.root / "etc/systemd/network/10-host0.network.d/gateway.conf"
    gateway.parent.mkdir(exist_ok=True)
    gateway.write_text(f"[Network]\nGateway={ROUTER_PRIVATE}\n")

    _connect(ROUTER, "wan", PUBLIC, ROUTER_PUBLIC)
    _connect(ROUTER, "lan", PRIVATE, ROUTER_PRIVATE)
    commands.run([*inside(ROUTER), "nft", "-f", "-"], text_in=ROUTER_RULES)
    commands.run([*inside(ROUTER), "sysctl", "net.ipv4.ip_forward=1"])

    _connect(VISITOR, "eth", PUBLIC, VISITOR_ADDRESS)
    # With this route, a scan also tests the router's filter, as a neighbor at the provider could.
    commands.run(["ip", "-n", VISITOR, "route", "replace", PRIVATE.subnet, "via", ROUTER_PUBLIC])
    VISITOR_ETC.mkdir(parents=True, exist_ok=True)
    (VISITOR_ETC / "hosts").write_text(f"{EDGE.address} {SITE} {PARTNERS_SITE}\n")

    for fleet in PUBLIC, PRIVATE:
        _fleet("up", fleet)


def down() -> None:
    for namespace in ROUTER, VISITOR:
        if _exists(namespace):
            commands.run(["ip", "netns", "delete", namespace])
    shutil.rmtree(VISITOR_ETC, ignore_errors=True)
    for fleet in PUBLIC, PRIVATE:
        _fleet("down", fleet)


def inside(namespace: str) -> list[str]:
    """Returns the prefix of a command that runs in the router's or the visitor's network."""
    return ["ip", "netns", "exec", namespace]


def on_network_of(host: fleets.Host) -> list[str]:
    """Returns the prefix of a command that runs this machine's program in a host's network."""
    for process in cgroups.processes(host.cgroup):
        with contextlib.suppress(OSError):  # the process has exited
            if Path(f"/proc/{process}/comm").read_text() == "systemd-network\n":
                return ["nsenter", f"--target={process}", "--net"]
    raise FleetError(f"{host.name} is not running: run `make example`")


def _fleet(verb: str, fleet: Fleet, *options: str) -> None:
    argv = [sys.executable, "-m", "tests.fleet", verb, "--name", fleet.name, *options]
    commands.run(argv, label=f"fleet {fleet.name}")


def _connect(namespace: str, interface: str, fleet: Fleet, address: str) -> None:
    if not _exists(namespace):
        commands.run(["ip", "netns", "add", namespace])
    outer = f"wx-{interface}"
    if not network.exists(outer):
        peer = ["peer", "name", interface, "netns", namespace]
        commands.run(["ip", "link", "add", outer, "type", "veth", *peer])
    commands.run(["ip", "link", "set", outer, "master", fleet.bridge, "up"])
    commands.run(["ip", "-n", namespace, "address", "replace", f"{address}/24", "dev", interface])
    for name in "lo", interface:
        commands.run(["ip", "-n", namespace, "link", "set", name, "up"])


def _exists(namespace: str) -> bool:
    return commands.succeeds([*inside(namespace), "true"])
