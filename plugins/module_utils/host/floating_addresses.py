# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that an ingress node can hold its floating addresses, for `warren_preflight`.

It reads /proc, because a host may not have the `ip` program yet.
"""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator, Mapping, Sequence
from ipaddress import IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from pathlib import Path
from typing import Any, Union

from ansible_collections.warren.core.plugins.module_utils.host import host_networks
from ansible_collections.warren.core.plugins.module_utils.host.host_files import read

Network = Union[IPv4Network, IPv6Network]
SETTINGS = Path("/etc/warren/floating-addresses.json")
PROBE_SECONDS = 2
_ARP_COMPLETE = "0x2"


def problems(
    entries: Sequence[Mapping[str, Any]],
    known: Sequence[str],
    advertised: str,
    networks: Mapping[str, str],
) -> list[str]:
    """Reports the addresses that cannot work. The cluster already uses the `known` ones."""
    if entries and not _is_local(advertised):
        return [f"floating addresses need the advertised address {advertised} on an interface"]
    if entries and not Path("/bin/bash").exists():
        return ["floating addresses need /bin/bash: install the package bash"]
    in_use = {*known, *(each["address"] for each in json.loads(read(SETTINGS) or "[]"))}
    reasons = ((each["address"], _reason(each, in_use, advertised, networks)) for each in entries)
    return [f"the floating address {address} {reason}" for address, reason in reasons if reason]


def _reason(
    entry: Mapping[str, Any], in_use: set[str], advertised: str, networks: Mapping[str, str]
) -> str:
    text, interface = entry["address"], entry["interface"]
    address = ip_address(text)
    for name, network in networks.items():
        if host_networks.overlap(text, network):
            return f"is in {name} {network}: choose one in the subnet of the hosts"
    if interface and interface not in (name for _index, name in socket.if_nameindex()):
        return f"names the interface {interface}, which the host does not have"
    own = [net for name, net in _subnets() if interface in ("", name)]
    subnet = next((net for net in own if address in net), None)
    if subnet and address.version == 4 and address in (subnet[0], subnet[-1]):
        return f"is the network or broadcast address of {subnet}"
    if not subnet and not entry["has_hook"]:
        listed = ", ".join(dict.fromkeys(str(n) for n in own if n.version == address.version))
        return (
            f"is outside the subnets of {interface or 'the host'} ({listed or 'none'}): choose one "
            "inside, or set warren_ingress_takeover_hook if your provider routes it"
        )
    if text == advertised or (text not in in_use and _is_local(text)):
        return "is a fixed address of this host: choose an unused one"
    if subnet and text not in in_use and _is_taken(text):
        return "is in use by another host: choose an unused one"
    return ""


def _subnets() -> Iterator[tuple[str, Network]]:
    """Yields the networks that the host reaches without a gateway, each with its interface."""
    for line in read(Path("/proc/net/route")).splitlines()[1:]:
        name, destination, _gateway, flags, *_rest, mask = line.split()[:8]
        network = ip_network("/".join(map(host_networks.decode_address, (destination, mask))))
        is_own = name in ("lo", host_networks.NO_INTERFACE) or name.startswith("warren")
        if 0 < network.prefixlen < 31 and not (
            is_own or int(flags, 16) & host_networks.RTF_GATEWAY
        ):
            yield name, network
    for line in read(Path("/proc/net/if_inet6")).splitlines():
        digits, _index, length, *_rest, name = line.split()
        address = IPv6Address(int(digits, 16))
        if not address.is_link_local and int(length, 16) < address.max_prefixlen:
            yield name, IPv6Network((address, int(length, 16)), strict=False)


def _is_local(address: str) -> bool:
    """Compares source addresses, because `ip_nonlocal_bind` would let any `bind` succeed."""
    try:
        with socket.socket(
            socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM
        ) as probe:
            probe.connect((address, 9))  # This sends nothing.
            return bool(probe.getsockname()[0] == address)
    except OSError:
        return False


def _is_taken(address: str) -> bool:
    """Returns True if a host answers. One whose firewall drops the connection still answers ARP."""
    try:
        socket.create_connection((address, host_networks.EDGE_PORTS[0]), PROBE_SECONDS).close()
    except ConnectionRefusedError:
        return True
    except OSError:
        neighbors = (line.split() for line in read(Path("/proc/net/arp")).splitlines())
        return any((each[0], each[2]) == (address, _ARP_COMPLETE) for each in neighbors)
    return True
