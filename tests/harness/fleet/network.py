"""Manages a fleet's network: one bridge and a firewall.

Hosts can reach only each other and a few ports on this machine's bridge address. They have no
default route or NAT, and the firewall applies even if this machine forwards packets. This proves
that Warren brings everything that it installs.
"""

import ipaddress
import json
import re
from collections.abc import Sequence

from tests.harness.fleet import commands
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Fleet, Host

# Hosts may connect to these ports of this machine, for the registry and for test servers.
SERVED_PORTS = "5000-5999"


def refuse_overlap(fleet: Fleet, needed: ipaddress.IPv4Network | None = None) -> None:
    """Rejects a subnet that this machine already uses, because it would break that network.

    `needed` is a further network of the fleet, to check instead of its subnet.
    """
    wanted = needed or ipaddress.IPv4Network(fleet.subnet)
    for interface in json.loads(commands.run(["ip", "-json", "-4", "address", "show"])):
        if interface["ifname"] == fleet.bridge:
            continue
        for info in interface["addr_info"]:
            taken = ipaddress.IPv4Interface(f"{info['local']}/{info['prefixlen']}").network
            if wanted.overlaps(taken):
                raise FleetError(
                    f"--subnet {fleet.subnet}: {interface['ifname']} of this machine is on {taken}"
                )


def create(fleet: Fleet) -> None:
    """Creates the bridge if it is missing, and loads the firewall."""
    if not exists(fleet.bridge):
        commands.run(["ip", "link", "add", fleet.bridge, "type", "bridge"])
    length = ipaddress.IPv4Network(fleet.subnet).prefixlen
    commands.run(["ip", "address", "replace", f"{fleet.gateway}/{length}", "dev", fleet.bridge])
    commands.run(["ip", "link", "set", fleet.bridge, "up"])
    commands.run(["nft", "-f", "-"], text_in=firewall_rules(fleet))


def firewall_rules(fleet: Fleet) -> str:
    """Returns the fleet's nftables ruleset, which replaces the previous one atomically."""
    table = f"inet {_table(fleet.name)}"
    return f"""
add table {table}
delete table {table}
table {table} {{
    chain input {{
        type filter hook input priority -10;
        iifname != "{fleet.bridge}" accept
        ct state established,related accept
        ip daddr {fleet.gateway} icmp type echo-request accept
        ip daddr {fleet.gateway} tcp dport {SERVED_PORTS} accept
        drop
    }}
    chain forward {{
        type filter hook forward priority -10;
        iifname "{fleet.bridge}" oifname != "{fleet.bridge}" drop
        oifname "{fleet.bridge}" iifname != "{fleet.bridge}" drop
    }}
}}
"""


def remove(name: str, bridge: str) -> None:
    """Removes whichever of the host interfaces, the bridge and the firewall exist."""
    _delete_cables(re.escape(f"vb-{name}-") + "[a-z0-9]+")
    _delete(bridge)
    if commands.succeeds(["nft", "list", "table", "inet", _table(name)]):
        commands.run(["nft", "delete", "table", "inet", _table(name)])


def tap(host: Host) -> str:
    """Returns the name of a VM's tap interface. The host's full name would exceed 15 characters."""
    return f"vt-{int(ipaddress.IPv4Address(host.address)):08x}"


def create_tap(fleet: Fleet, host: Host) -> None:
    """Attaches a VM's tap to the bridge, with the name that `unplug` and `remove` look for."""
    name = tap(host)
    _delete(name)
    commands.run(["ip", "tuntap", "add", name, "mode", "tap"])
    commands.run(["ip", "link", "property", "add", "dev", name, "altname", f"vb-{host.machine}"])
    commands.run(["ip", "link", "set", name, "master", fleet.bridge, "up"])


def unplug(host: Host, namespace: str = "") -> None:
    """Deletes the host's interface, so that it can send no more packets.

    A killed host's connections linger in the kernel and keep its interface alive for minutes. They
    would also close cleanly, which cannot happen after a real power failure.
    """
    _delete_cables(re.escape(f"vb-{host.machine}"), ("-n", namespace) if namespace else ())


def _delete_cables(pattern: str, options: Sequence[str] = ()) -> None:
    """Deletes the interfaces whose name or alternative name matches the pattern."""
    for link in json.loads(commands.run(["ip", *options, "-json", "link", "show"])):
        if any(re.fullmatch(pattern, name) for name in (link["ifname"], *link.get("altnames", ()))):
            _delete(link["ifname"], options)


def _delete(interface: str, options: Sequence[str] = ()) -> None:
    """Deletes an interface if it exists. It may disappear concurrently when its host exits."""
    try:
        commands.run(["ip", *options, "link", "delete", interface])
    except FleetError:
        if exists(interface, options):
            raise


def exists(interface: str, options: Sequence[str] = ()) -> bool:
    return commands.succeeds(["ip", *options, "link", "show", "dev", interface])


def _table(name: str) -> str:
    return "warren_fleet_" + name.replace("-", "_")
