# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the host's firewalls, and reports those that would block Warren's traffic."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from ansible_collections.warren.core.plugins.module_utils.firewall import (
    docker_forwarding,
    firewalld,
    network_manager,
    packet_filters,
    ufw,
)
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Firewall,
    FirewallError,
    Needs,
)
from ansible_collections.warren.core.plugins.module_utils.host.host_networks import (
    BORDER_INTERFACE,
    EDGE_PORTS,
)

PLAIN_RULES = "iptables or nftables"
OPTIONS: dict[str, dict[str, Any]] = {
    "managed": {"type": "bool", "default": True},
    "public_address": {"type": "str", "default": ""},
    "tcp_ports": {"type": "list", "elements": "int", "default": []},
    "outgoing_tcp_ports": {"type": "list", "elements": "int", "default": []},
    "vrrp": {"type": "bool", "default": False},
    "mesh_interface": {"type": "str", "default": "warren0"},
    "mesh_network": {"type": "str", "default": ""},
    "task_networks": {"type": "list", "elements": "str", "default": []},
    "zones": {"type": "list", "elements": "str", "default": []},
}
"""The options that `warren_firewall` shares with the `firewall` option of `warren_preflight`."""


class Kind(NamedTuple):
    """A program that Warren can configure."""

    is_on: Callable[[], bool]
    has_own_rules: Callable[[], bool]
    load: Callable[[], Firewall]
    is_firewall: bool = True


KINDS = {
    # NetworkManager goes first: it controls the firewalld zone of an interface that it manages.
    "NetworkManager": Kind(
        network_manager.is_on,
        network_manager.has_own_rules,
        network_manager.load,
        is_firewall=False,
    ),
    "firewalld": Kind(firewalld.is_on, firewalld.has_own_rules, firewalld.load),
    "ufw": Kind(ufw.is_on, ufw.has_own_rules, ufw.load),
    # These go before Docker, whose steps change the numbers of the rules.
    PLAIN_RULES: Kind(packet_filters.is_on, packet_filters.has_own_rules, packet_filters.load),
    "Docker": Kind(
        docker_forwarding.is_on, docker_forwarding.has_own_rules, docker_forwarding.load
    ),
}


def detect() -> list[str]:
    """Returns the programs that are in use or have rules of Warren. On other hosts, the `firewall`
    role calls no module.
    """
    found = []
    for name, kind in KINDS.items():
        try:
            if kind.is_on() or kind.has_own_rules():
                found.append(name)
        except FirewallError:  # The role's module reports the error.
            found.append(name)
    return found


def needs_of(options: dict[str, Any]) -> Needs:
    """Converts the options of `warren_firewall`."""
    border_ports = [options["border_port"]] if options["border_port"] else []
    return Needs(
        address=options["address"],
        public_address=options.get("public_address", ""),
        ports=(
            *((port, "tcp") for port in options["tcp_ports"]),
            *((port, "udp") for port in (*options["udp_ports"], *border_ports)),
        ),
        edge_ports=tuple((port, "tcp") for port in EDGE_PORTS if options["edge"]),
        mesh_interface=options["mesh_interface"],
        mesh_network=options["mesh_network"],
        task_networks=tuple(options["task_networks"]),
        zones=tuple(options["zones"]),
        border_interface=BORDER_INTERFACE if border_ports else "",
        outgoing_ports=tuple(options.get("outgoing_tcp_ports", ())),
        vrrp=options.get("vrrp", False),
    )


def problems(address: str, options: dict[str, Any], edge_ports: list[int]) -> list[str]:
    """Reports the rules that are missing if Warren may not or cannot add them. `options` are those
    of `warren_preflight`.
    """
    if options["foreign_firewalls"] == "ignore":
        return []
    own = options["firewall"]
    if not own:
        return foreign_firewalls()
    ports = {"udp_ports": options["udp_ports"], "border_port": options.get("border_port", 0)}
    needs = needs_of({**own, **ports, "address": address, "edge": bool(edge_ports)})
    found = []
    for name, kind in KINDS.items():
        try:
            if name == PLAIN_RULES:
                found += packet_filters.load().refusals(needs, is_managed=own["managed"])
            elif own["managed"] or not kind.is_firewall or not kind.is_on():
                continue
            elif commands := kind.load().missing_commands(needs):
                run = " && ".join(commands)
                found.append(f"{name} blocks traffic that Warren needs. Run: {run}")
        except FirewallError as error:
            found.append(f"cannot check the rules of {name}: {error}")
    return found


def foreign_firewalls() -> list[str]:
    """Reports any firewall that denies the forwarded packets of a cluster with default settings."""
    filters = packet_filters.load()._replace(has_ufw=False, has_docker=False)
    gaps = filters.gaps(Needs(mesh_interface="warren0", task_networks=("10.88.0.0/14",)))
    found = packet_filters.describe(gap for gap in gaps if gap.traffic.hook == "forward")
    if any(table.name == "firewalld" for _tool, table in filters.tables):
        found.append("firewalld rejects forwarded packets, in chain inet firewalld filter_FORWARD")
    return found
