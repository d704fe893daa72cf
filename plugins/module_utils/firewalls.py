# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the host's firewalls, and reports those that would block Warren's traffic."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from ansible_collections.warren.core.plugins.module_utils import (
    docker_forwarding,
    firewalld,
    network_manager,
    ufw,
)
from ansible_collections.warren.core.plugins.module_utils.firewall_plans import (
    Firewall,
    FirewallError,
    Needs,
    is_active,
)
from ansible_collections.warren.core.plugins.module_utils.host_networks import (
    BORDER_INTERFACE,
    EDGE_PORTS,
)
from ansible_collections.warren.core.plugins.module_utils.programs import output

IPTABLES_FORWARD = "ip filter FORWARD"
OTHER_IPTABLES_FORWARD = "FORWARD of iptables-legacy"
OPTIONS: dict[str, dict[str, Any]] = {
    "managed": {"type": "bool", "default": True},
    "tcp_ports": {"type": "list", "elements": "int", "default": []},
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
    chain: str
    """The chain in which it drops forwarded packets, or empty if it is not a firewall."""


KINDS = {
    # NetworkManager goes first: it controls the firewalld zone of an interface that it manages.
    "NetworkManager": Kind(
        network_manager.is_on, network_manager.has_own_rules, network_manager.load, ""
    ),
    "firewalld": Kind(
        firewalld.is_on, firewalld.has_own_rules, firewalld.load, "inet firewalld filter_FORWARD"
    ),
    "ufw": Kind(ufw.is_on, ufw.has_own_rules, ufw.load, IPTABLES_FORWARD),
    "Docker": Kind(
        docker_forwarding.is_on,
        docker_forwarding.has_own_rules,
        docker_forwarding.load,
        IPTABLES_FORWARD,
    ),
}


def detect() -> list[str]:
    """Returns the programs that are in use or have rules of Warren. On other hosts, the `firewall`
    role calls no module.
    """
    found = []
    for name, kind in KINDS.items():
        try:
            if kind.has_own_rules() or kind.is_on():
                found.append(name)
        except FirewallError:  # The role's module reports the error.
            found.append(name)
    return found


def needs_of(options: dict[str, Any]) -> Needs:
    """Converts the options of `warren_firewall`."""
    border_ports = [options["border_port"]] if options["border_port"] else []
    return Needs(
        address=options["address"],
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
    )


def problems(address: str, options: dict[str, Any], edge_ports: list[int]) -> list[str]:
    """Reports the rules that are missing if Warren may not add them, and unknown firewalls that
    drop forwarded packets. `options` are those of `warren_preflight`.
    """
    if options["foreign_firewalls"] == "ignore":
        return []
    own = options["firewall"]
    if not own:
        return foreign_firewalls()
    ports = {"udp_ports": options["udp_ports"], "border_port": options.get("border_port", 0)}
    needs = needs_of({**own, **ports, "address": address, "edge": bool(edge_ports)})
    found, checked = [], []
    for name, kind in KINDS.items():
        try:
            if not kind.chain or not kind.is_on():
                continue
            checked.append(kind.chain)
            commands = [] if own["managed"] else kind.load().missing_commands(needs)
        except FirewallError as error:
            found.append(f"cannot check the rules of {name}: {error}")
            continue
        if commands:
            found.append(f"{name} blocks traffic that Warren needs. Run: {' && '.join(commands)}")
    return found + foreign_firewalls(checked)


def foreign_firewalls(checked: Iterable[str] = ()) -> list[str]:
    """Reports third-party chains that drop forwarded packets, which includes inter-task traffic."""
    chains = set()
    if "-P FORWARD DROP" in output(["iptables", "-S", "FORWARD"]):
        chains.add(IPTABLES_FORWARD)
    is_legacy_dropping = "-P FORWARD DROP" in output(["iptables-legacy", "-S", "FORWARD"])
    if is_legacy_dropping and "legacy" not in output(["iptables", "--version"]):
        chains.add(OTHER_IPTABLES_FORWARD)
    with contextlib.suppress(ValueError, KeyError):
        for entry in json.loads(output(["nft", "-j", "list", "chains"]))["nftables"]:
            chain = entry.get("chain", {})
            # firewalld's chain has an accept policy, but a rule rejects whatever no zone allows.
            drops = chain.get("hook") == "forward" and (
                chain.get("policy") == "drop" or chain["table"] == "firewalld"
            )
            if drops and chain["family"] in ("ip", "inet") and chain["table"] != "warren":
                chains.add(f"{chain['family']} {chain['table']} {chain['name']}")
    chains.difference_update(checked)
    services = [name for name in ("docker", "ufw", "firewalld") if chains and is_active(name)]
    by = f" (active services: {', '.join(services)})" if services else ""
    return [
        f"another firewall drops forwarded packets: chain {chain}{by}; configure it to accept "
        "forwarded packets, or set warren_preflight_foreign_firewalls to warn"
        for chain in sorted(chains)
    ]
