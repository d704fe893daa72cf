"""Manages a NAT router through which the hosts of one fleet reach those of another.

The router is a network namespace with address .254 in both subnets. Like a home router, it
translates source addresses with random ports and admits only replies. This machine itself forwards
nothing.
"""

import dataclasses
import ipaddress

from tests.harness.fleet import commands, network
from tests.harness.fleet.fleets import Fleet

RULES = """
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
_CUT = "table ip cut { chain forward { type filter hook forward priority -10; policy drop; }; }"


def address_in(subnet: str) -> str:
    """Returns a router's address in a fleet's subnet."""
    return str(ipaddress.IPv4Network(subnet)[254])


@dataclasses.dataclass(frozen=True, slots=True)
class Router:
    """The router in front of the fleet with this name."""

    fleet: str

    @property
    def namespace(self) -> str:
        return f"warren-{self.fleet}-router"

    def create(self, inside: Fleet, outside: Fleet) -> None:
        """Creates whatever is missing, and loads the rules."""
        attach(self.namespace, "wan", outside, address_in(outside.subnet))
        attach(self.namespace, "lan", inside, address_in(inside.subnet))
        self.run("nft", "-f", "-", text_in=RULES)
        self.run("sysctl", "net.ipv4.ip_forward=1")

    def remove(self) -> None:
        """Removes the router if it exists."""
        remove_namespace(self.namespace)

    def forget_connections(self) -> None:
        """Empties the NAT table, as a restart of the router does."""
        # The kernel drops the masqueraded connections of an interface that goes down.
        for state in "down", "up":
            self.run("ip", "link", "set", "wan", state)

    def set_mtu(self, mtu: int) -> None:
        """Sets the MTU of the path through the router. The hosts keep their own."""
        for interface in "wan", "lan":
            (route,) = self.run("ip", "route", "show", "dev", interface).splitlines()
            subnet = route.split()[0]
            self.run("ip", "route", "change", subnet, "dev", interface, "mtu", str(mtu))

    def disconnect(self) -> None:
        """Drops all forwarded packets silently, until `reconnect`."""
        self.run("nft", _CUT)

    def reconnect(self) -> None:
        self.run("nft", "add table ip cut; delete table ip cut")

    def run(self, *argv: str, text_in: str | None = None) -> str:
        """Runs a program in the router's network."""
        return commands.run(["ip", "netns", "exec", self.namespace, *argv], text_in=text_in)


def attach(namespace: str, interface: str, fleet: Fleet, address: str) -> None:
    """Connects a network namespace to a fleet's bridge, and creates the namespace if necessary."""
    if not _exists(namespace):
        commands.run(["ip", "netns", "add", namespace])
    outer = f"wx-{int(ipaddress.IPv4Address(address)):08x}"
    if not network.exists(outer):
        peer = ["peer", "name", interface, "netns", namespace]
        commands.run(["ip", "link", "add", outer, "type", "veth", *peer])
    commands.run(["ip", "link", "set", outer, "master", fleet.bridge, "up"])
    commands.run(["ip", "-n", namespace, "address", "replace", f"{address}/24", "dev", interface])
    for name in "lo", interface:
        commands.run(["ip", "-n", namespace, "link", "set", name, "up"])


def remove_namespace(namespace: str) -> None:
    """Removes a network namespace and its interfaces, if it exists."""
    if not _exists(namespace):
        return
    # The kernel would delete the interfaces later, possibly after `attach` has seen them again.
    listing = commands.run(["ip", "-n", namespace, "-brief", "link", "show", "type", "veth"])
    for line in listing.splitlines():
        commands.run(["ip", "-n", namespace, "link", "delete", line.partition("@")[0]])
    commands.run(["ip", "netns", "delete", namespace])


def _exists(namespace: str) -> bool:
    return commands.succeeds(["ip", "netns", "exec", namespace, "true"])
