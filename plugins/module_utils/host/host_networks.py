# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks a host's address, ports and routes, for `warren_preflight`."""

from __future__ import annotations

import contextlib
import ipaddress
import itertools
import re
import socket
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.host import wireguard_ports
from ansible_collections.warren.core.plugins.module_utils.host.host_files import open_files, read
from ansible_collections.warren.core.plugins.module_utils.host.programs import output

WARREN_UNITS = (
    "/warren-manager.service",
    "/warren-worker.service",
    "/warren-wireguard.service",
    "/warren-edge.service",
    "/warren-border.service",
)
EDGE_PORTS = [80, 443]
EDGE_PORT_HINT = (
    "the HTTP ingress needs it: stop that program, or remove the host from warren_edges"
)
NO_INTERFACE = "*"
"""The interface shown for a reject route, which a node has for its unused task addresses."""
MESH_INTERFACE = "warren0"
BORDER_INTERFACE = "warren1"
_OWN_INTERFACES = (MESH_INTERFACE, BORDER_INTERFACE)
BORDER_PORT_HINT = "links need it: stop that program, or set warren_cluster_border_port"
PODMAN_NETWORK = "10.88.0.0/16"
"""Podman's default subnet. The last configuration file that sets `default_subnet` overrides it."""
PODMAN_CONFIGURATION = (
    "usr/share/containers/containers.conf",
    "etc/containers/containers.conf",
    "etc/containers/containers.conf.d/*.conf",
)
RTF_GATEWAY = 0x2
LISTENING = {"tcp": "0A", "udp": "07"}
VIP_ROUTE_PROTOCOL = "88"
"""The protocol number of the route to virtual IPs, which drivers/balancer/route.py sets."""


def port_problems(
    protocol: str, ports: list[int], need: str = "Warren needs it", own_key: str = ""
) -> list[str]:
    """Reports the ports that other programs listen on, with the name of each program."""
    taken = listeners(protocol, set(ports))
    # No process owns the socket of a kernel WireGuard interface, so query WireGuard first.
    known = wireguard_ports.owners(_OWN_INTERFACES, own_key) if protocol == "udp" else {}
    found = []
    for port in sorted(taken):
        owner = known[port] if port in known else owner_of(taken[port])
        # The socket of a process that has exited or restarted meanwhile appears to have no owner.
        if (now := listeners(protocol, {port}).get(port, "")) != taken[port]:
            owner = now and (known[port] if port in known else owner_of(now))
        if owner:
            found.append(f"port {port}/{protocol} is in use by {owner}, but {need}")
    return found


def listeners(protocol: str, ports: set[int]) -> dict[int, str]:
    """Returns the inode of the listening socket for each of the ports that is in use."""
    found = {}
    for table in (f"/proc/net/{protocol}", f"/proc/net/{protocol}6"):
        for line in read(Path(table)).splitlines()[1:]:
            columns = line.split()
            port = int(columns[1].rpartition(":")[2], 16)
            if port in ports and columns[3] == LISTENING[protocol]:
                found[port] = columns[9]
    return found


def owner_of(inode: str) -> str:
    """Describes the process that owns a socket. Returns an empty string if it belongs to Warren."""
    for process in Path("/proc").glob("[0-9]*"):
        if f"socket:[{inode}]" in open_files(process):
            if any(unit in read(process / "cgroup") for unit in WARREN_UNITS):
                return ""
            return f"{read(process / 'comm').strip()} (pid {process.name})"
    return "the kernel or a process that is not visible on this host"


def network_problems(networks: dict[str, str], routes: str) -> list[str]:
    """Reports cluster networks that overlap each other or one of the host's routes."""
    found, parsed = [], {}
    for name, text in networks.items():
        try:
            parsed[name] = ipaddress.IPv4Network(text)
        except ValueError as error:
            found.append(f"{name} is not an IPv4 network: {error}")
    for (name, network), (other, taken) in itertools.combinations(parsed.items(), 2):
        if network.overlaps(taken):
            found.append(f"{name} {network} overlaps {other} {taken}")
    for line in routes.splitlines()[1:]:
        columns = line.split()
        interface, destination, flags, mask = columns[0], columns[1], columns[3], columns[7]
        route = ipaddress.IPv4Network(f"{decode_address(destination)}/{decode_address(mask)}")
        if interface in (*_OWN_INTERFACES, "lo", NO_INTERFACE) or route.prefixlen in (0, 32):
            continue  # Skip Warren's own routes, the default route and task routes.
        for name, network in parsed.items():
            direct = not int(flags, 16) & RTF_GATEWAY
            if route.overlaps(network) and (direct or route.subnet_of(network)):
                found.append(
                    f"{name} {network} overlaps the host's route to {route} on {interface}"
                )
    return found


def podman_problems(networks: dict[str, str], root: Path = Path("/")) -> list[str]:
    """Reports cluster networks that overlap Podman's default subnet.

    Podman creates that network with its first container, so the routing table may not show it yet.
    """
    if not (root / "usr/bin/podman").exists():
        return []
    chosen = PODMAN_NETWORK
    for pattern in PODMAN_CONFIGURATION:
        for path in sorted(root.glob(pattern)):
            found = re.findall(r'^\s*default_subnet\s*=\s*"([^"]+)"', read(path), re.MULTILINE)
            chosen = found[-1] if found else chosen
    return [
        f"{name} {network} overlaps podman's default subnet {chosen}: once podman starts a "
        "container, this host will route traffic for tasks on other nodes to podman; change "
        "default_subnet in /etc/containers/containers.conf"
        for name, network in networks.items()
        if overlap(chosen, network)
    ]


def cloud_setup_warnings(root: Path = Path("/")) -> list[str]:
    """Warns if nm-cloud-setup is enabled, unless the host is seen to route virtual IPs correctly.

    Its routing tables take precedence over the main table, which has Warren's routes.
    """
    if not any(root.glob("etc/systemd/system/*.wants/nm-cloud-setup.*")):
        return []
    route = output(["ip", "-4", "route", "show", "proto", VIP_ROUTE_PROTOCOL]).split()
    if route:
        virtual_ip = str(ipaddress.IPv4Network(route[0])[1])
        if " dev lo " in output(["ip", "-4", "route", "get", virtual_ip]):
            return []
    return [
        "nm-cloud-setup is enabled, and its routing rules can divert traffic for tasks and virtual "
        "IPs: run systemctl disable nm-cloud-setup.service nm-cloud-setup.timer, and reboot"
    ]


def overlap(one: str, other: str) -> bool:
    """Returns True if two networks overlap. Invalid networks are reported by another check."""
    with contextlib.suppress(ValueError):
        return ipaddress.IPv4Network(one).overlaps(ipaddress.IPv4Network(other))
    return False


def decode_address(address: str) -> str:
    """Converts a hexadecimal address from /proc to dotted-decimal notation."""
    return socket.inet_ntoa(bytes.fromhex(address)[::-1])


def reachable_address(advertise: str) -> str:
    """Returns the IPv4 address at which other hosts reach this one, or an empty string."""
    advertise = advertise.rpartition("@")[2]  # The hostname may have the form user@host.
    with contextlib.suppress(OSError, ValueError):
        if advertise:
            for response in socket.getaddrinfo(advertise, None, socket.AF_INET):
                address = str(response[-1][0])
                if not ipaddress.ip_address(address).is_loopback:
                    return address
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect(("198.51.100.1", 9))  # This only selects a source address.
        return str(probe.getsockname()[0])
    return ""
