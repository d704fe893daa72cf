# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds host firewalls that would block Warren's traffic, for `warren_preflight`."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterable
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import ufw
from ansible_collections.warren.core.plugins.module_utils.programs import output

IPTABLES_FORWARD = "ip filter FORWARD"


def problems(address: str, options: dict[str, Any], edge_ports: list[int]) -> list[str]:
    """Reports the rules that an active ufw lacks, and other firewalls that drop forwarded
    packets.
    """
    if options["foreign_firewalls"] == "ignore":
        return []
    listing = output(["iptables", "-S"])
    if not options["ufw"] or not ufw.is_active(listing):
        return foreign_firewalls()
    tcp_ports = [*options["ufw"]["tcp_ports"], *edge_ports]
    needed = ufw.required(
        [*((port, "tcp") for port in tcp_ports), *((port, "udp") for port in options["udp_ports"])],
        address=address,
        task_network=options["ufw"]["task_network"],
        extra_task_networks=options["extra_task_networks"],
        mesh_interface=options["ufw"]["mesh_interface"],
    )
    commands = " && ".join(ufw.missing_commands(listing, needed))
    found = [f"ufw blocks traffic that Warren needs. Run: {commands}"] if commands else []
    return found + foreign_firewalls(checked=(IPTABLES_FORWARD,))


def foreign_firewalls(checked: Iterable[str] = ()) -> list[str]:
    """Reports third-party chains that drop forwarded packets, which includes inter-task traffic."""
    chains = set()
    for command in ("iptables", "iptables-legacy"):
        if "-P FORWARD DROP" in output([command, "-S", "FORWARD"]):
            chains.add(IPTABLES_FORWARD)
    with contextlib.suppress(ValueError, KeyError):
        for entry in json.loads(output(["nft", "-j", "list", "chains"]))["nftables"]:
            chain = entry.get("chain", {})
            # firewalld's chain has an accept policy, but a rule rejects whatever no zone allows.
            drops = chain.get("hook") == "forward" and (
                chain.get("policy") == "drop" or chain["table"] == "firewalld"
            )
            if drops and chain["family"] in ("ip", "inet") and chain["table"] != "warren":
                chains.add(f"{chain['family']} {chain['table']} {chain['name']}")
    services = [name for name in ("docker", "ufw", "firewalld") if is_active(name)]
    by = f" (active services: {', '.join(services)})" if services else ""
    return [
        f"another firewall drops forwarded packets: chain {chain}{by}; configure it to accept "
        "forwarded packets, or set warren_preflight_foreign_firewalls to warn"
        for chain in sorted(chains.difference(checked))
    ]


def is_active(service: str) -> bool:
    return output(["systemctl", "is-active", f"{service}.service"]).strip() == "active"
