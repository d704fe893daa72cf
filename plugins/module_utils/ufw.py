# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the rules that an active ufw lacks for a node, from the output of `iptables -S`.

Rules are compared by what they allow, so a wider rule or an application profile counts. Rules that
deny are not evaluated.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from ipaddress import IPv4Network
from typing import NamedTuple

ANYWHERE = "0.0.0.0/0"
ACCEPTING = ("ACCEPT", "ufw-user-limit-accept")


class Traffic(NamedTuple):
    """Packets that ufw must accept, and the command that makes it do so."""

    command: str
    chain: str = "INPUT"
    protocol: str = ""
    port: int = 0
    interface: str = ""
    source: str = ANYWHERE
    destination: str = ANYWHERE
    is_external: bool = False
    """True if the traffic arrives at the host's own address from hosts with unknown addresses."""


def is_active(listing: str) -> bool:
    """Returns True if ufw is enabled. A disabled ufw leaves chains, but no jump to the user
    rules.
    """
    return "-A ufw-before-input -j ufw-user-input" in listing.splitlines()


def required(
    ports: Iterable[tuple[int, str]],
    *,
    address: str,
    task_network: str,
    mesh_interface: str,
    extra_task_networks: Iterable[str] = (),
) -> Iterator[Traffic]:
    """Yields the traffic that a node needs if it listens on these (port, protocol) pairs."""
    for port, protocol in ports:
        command = f"ufw allow {port}/{protocol}"
        own = address or ANYWHERE
        yield Traffic(command, "INPUT", protocol, port, "", own, own, is_external=True)
    yield Traffic(f"ufw allow in on {mesh_interface}", interface=mesh_interface)
    for network in (task_network, *extra_task_networks):
        names = f"ufw allow from {network} to any port 53"
        for protocol in ("udp", "tcp"):
            yield Traffic(names, "INPUT", protocol, 53, source=network, destination=network)
        yield Traffic(f"ufw route allow from {network}", "FORWARD", source=network)
        yield Traffic(f"ufw route allow to {network}", "FORWARD", destination=network)


def missing_commands(listing: str, needed: Iterable[Traffic]) -> list[str]:
    """Returns the ufw commands for the traffic that neither a policy nor a rule accepts."""
    lines = listing.splitlines()
    rules = [dict(zip(words, words[1:])) for words in map(str.split, lines)]
    missing = (
        traffic.command
        for traffic in needed
        if f"-P {traffic.chain} DROP" in lines
        and not any(_accepts(rule, traffic) for rule in rules)
    )
    return list(dict.fromkeys(missing))


def _accepts(rule: dict[str, str], traffic: Traffic) -> bool:
    if rule.get("-A") != f"ufw-user-{traffic.chain.lower()}" or rule.get("-j") not in ACCEPTING:
        return False
    ports = rule.get("--dport") or rule.get("--dports")
    if ports and not _has_port(ports, traffic.port):
        return False
    # If an administrator restricts one of Warren's ports to certain sources or interfaces, the rule
    # is assumed to cover the other hosts.
    is_deliberate = traffic.is_external and bool(ports)
    return (
        rule.get("-p", traffic.protocol) == traffic.protocol
        and not {"-o", "--sport", "--sports"} & rule.keys()
        and _contains(rule.get("-d", ANYWHERE), traffic.destination)
        and (is_deliberate or _accepts_origin(rule, traffic))
    )


def _accepts_origin(rule: dict[str, str], traffic: Traffic) -> bool:
    is_interface = rule.get("-i", traffic.interface) == traffic.interface
    return is_interface and _contains(rule.get("-s", ANYWHERE), traffic.source)


def _has_port(ports: str, port: int) -> bool:
    ranges = (each.split(":") for each in ports.split(","))
    return any(int(bounds[0]) <= port <= int(bounds[-1]) for bounds in ranges)


def _contains(outer: str, inner: str) -> bool:
    try:
        return IPv4Network(inner).subnet_of(IPv4Network(outer))
    except ValueError:  # Preflight reports an invalid network separately.
        return False
