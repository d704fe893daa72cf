# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lists the traffic that iptables and nftables must let pass on a node."""

from __future__ import annotations

from collections.abc import Iterator

from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import VRRP, Needs
from ansible_collections.warren.core.plugins.module_utils.firewall.packet_rules import (
    Traffic,
    values_of,
    without,
)

DNS_ADDRESS = "169.254.86.53"
_TASK_INTERFACE = "veth0123abcd"
_REPLIES = "established,related"
_MESH_PORTS = ("7445", "7449", "49152")
"""The ports of Raft and pushed images, and one that a volume move may use."""
_NEVER_REMOTE = ("0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3")


def required(needs: Needs, uplink: str = "") -> list[Traffic]:
    """Returns the traffic, with wider rules first, since they make narrower ones unnecessary.

    `uplink` is the interface that leads to other hosts.
    """
    inside = filter(None, (*_NEVER_REMOTE, needs.mesh_network, *needs.task_networks))
    outside = without(values_of("saddr", ["0.0.0.0/0"]), values_of("saddr", inside))
    found = []
    for hook, allowed, sample, named_by in _kinds(needs):
        fields = {"version": "4", "protocol": "tcp", "state": "new", "sport": "32768-60999"}
        fields["iifname"] = "none" if hook == "output" else uplink
        fields["oifname"] = "none" if hook == "input" else uplink
        fields |= {**allowed, **sample}
        packets = {name: values_of(name, text.split(",")) for name, text in fields.items() if text}
        remote = outside if fields["version"] == "4" else values_of("saddr", ["2000::/3"])
        packets = {"saddr": remote, "daddr": remote, **packets}
        found.append(Traffic(hook, allowed, packets, named_by))
    return found


_Kind = tuple[str, dict[str, str], dict[str, str], str]
"""The hook, the conditions of the rule, the other fields of the packets, and `named_by`."""


def _kinds(needs: Needs) -> Iterator[_Kind]:
    for port, protocol in (*needs.ports, *needs.edge_ports):
        allowed = {"protocol": protocol, "dport": str(port)}
        # WireGuard sends from the port on which it listens.
        sample = {"sport": str(port)} if protocol == "udp" else {}
        yield "input", allowed, sample, "dport"
        if protocol == "udp":
            yield "output", allowed, sample, "dport"
        if (port, protocol) in needs.edge_ports:
            yield "input", allowed, {"version": "6"}, "dport"
    for port in needs.outgoing_ports:
        yield "output", {"protocol": "tcp", "dport": str(port)}, {}, "dport"
    for hook in ("input", "output") if needs.vrrp else ():
        yield hook, {"protocol": VRRP}, {"sport": ""}, "protocol"
    mesh = needs.mesh_network
    for inner in _MESH_PORTS if mesh else ():
        sample = {"saddr": mesh, "daddr": mesh, "dport": inner}
        yield "input", {"iifname": needs.mesh_interface, "saddr": mesh}, sample, ""
        yield "output", {"oifname": needs.mesh_interface}, sample, ""
    if border := needs.border_interface:
        yield "input", {"iifname": border}, {}, ""
        yield "output", {"oifname": border}, {}, ""
        yield "forward", {"iifname": border}, {"oifname": _TASK_INTERFACE}, ""
        yield "forward", {"oifname": border}, {"iifname": _TASK_INTERFACE}, ""
    if needs.task_networks:
        yield from _local_kinds()
    for network in needs.task_networks:
        yield from _task_kinds(network, needs.mesh_interface)


def _local_kinds() -> Iterator[_Kind]:
    local = {"saddr": "127.0.0.1", "daddr": "127.0.0.1"}
    yield "input", {"iifname": "lo"}, local, ""
    yield "output", {"oifname": "lo"}, local, ""
    yield "output", {"state": _REPLIES}, {}, ""
    for protocol in ("udp", "tcp"):
        query = {"saddr": DNS_ADDRESS, "protocol": protocol, "dport": "53"}
        yield "input", {"iifname": "lo", "daddr": DNS_ADDRESS}, query, ""
        yield "output", {"oifname": "lo", "daddr": DNS_ADDRESS}, query, ""


def _task_kinds(network: str, mesh: str) -> Iterator[_Kind]:
    source, destination = {"saddr": network}, {"daddr": network}
    from_task, to_task = {"iifname": _TASK_INTERFACE}, {"oifname": _TASK_INTERFACE}
    replies = {"state": _REPLIES}
    for protocol in ("udp", "tcp"):
        yield "input", {**source, "protocol": protocol, "dport": "53"}, from_task | destination, ""
    yield "input", source | replies, from_task | destination, ""
    yield "output", destination, to_task | source, ""
    yield "forward", source, from_task, "saddr"
    yield "forward", destination, {**to_task, "state": "new,dnat"}, "daddr"
    yield "forward", source | replies, from_task, ""
    yield "forward", destination | replies, to_task, ""
    yield "forward", source | destination, from_task | to_task, ""
    yield "forward", {**source, "oifname": mesh}, from_task | destination, ""
    yield "forward", {"iifname": mesh, **destination}, to_task | source, ""
