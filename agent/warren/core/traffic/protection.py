"""Computes the rules that keep tasks from link-local services and from the node's private ports."""

from collections.abc import Iterable
from itertools import chain

from warren.core.traffic import dns, reserved_ports
from warren.model.assignments import Assignment
from warren.model.protection import ProtectionPolicy, ProtectionRules, merged_networks
from warren.model.reserved_ports import ReservedPort
from warren.model.services import Protocol

_PUBLIC_COMPONENTS = ("api_port", "join_port", "gateway_port", "ingress")
"""The port of any other component is private, so a new one is closed by default."""


def rules(
    assignment: Assignment,
    policy: ProtectionPolicy,
    networks: Iterable[str],
    of_host: Iterable[ReservedPort],
    *,
    mesh_interface: str,
    public_address: str = "",
) -> ProtectionRules:
    """Returns the rules of a protected node. `of_host` has the ports that only the host knows."""
    spec = assignment.spec
    ports = [p for p in reserved_ports.of_node(assignment, of_host) if p.protocol is Protocol.TCP]
    public = {each.port for each in ports if each.component in _PUBLIC_COMPONENTS}
    private = {each.port for each in ports if each.component not in _PUBLIC_COMPONENTS}
    known = ((peer.endpoint, peer.public_endpoint, peer.seen_endpoint) for peer in assignment.peers)
    endpoints = chain.from_iterable(known)
    addresses = {each.rpartition(":")[0] for each in (assignment.mesh.endpoint, *endpoints)}
    addresses.add(public_address)
    return ProtectionRules(
        task_networks=spec.task_networks,
        task_subnet_prefix=spec.task_subnet_prefix,
        mesh_network=spec.mesh_network,
        mesh_interface=mesh_interface,
        dns_address=dns.HOST_ADDRESS,
        networks=merged_networks(networks),
        private_ports=frozenset(private - set(policy.open_ports)),
        public_ports=frozenset((*public, *policy.open_ports)),
        node_addresses=frozenset(each for each in addresses if each.replace(".", "").isdigit()),
    )
