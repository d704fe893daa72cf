"""Validates a catalog from a peer, which is untrusted input.

A catalog with one error is dropped whole. Its values end up in firewall rules, WireGuard settings
and proxy configurations, and nothing after this module checks their syntax again. The peer is told
the error, so it must not reveal anything about other peerings.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Sized
from ipaddress import IPv4Address, IPv4Network
from itertools import pairwise

from warren.model.catalogs import EXPORT_PORTS_MAX, EXPORT_RANGES_MAX, Catalog, ExportedService
from warren.model.clusters import ClusterSpec
from warren.model.constraints import (
    DNS_LABEL,
    MESH_KEY,
    Constraint,
    Network,
    OrNothing,
    Pattern,
    Range,
    SocketAddress,
)
from warren.model.errors import InvalidInput
from warren.model.links import BORDER_NODES_MAX, EXPORT_NUMBERS, PeeringRole
from warren.model.peerings import Peering
from warren.model.pem import certificates_in
from warren.state.cluster import ClusterState

BYTES_MAX = 256 * 2**10
"""The limit on a serialized catalog. One with 125 exports has about 10 KB."""
MANAGERS_MAX = 16
CAS_MAX = 2
FILES_MAX = 1000
_OCTET = r"(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"
_BLOCK = Pattern(rf"({_OCTET}\.){{3}}0/24", "a /24 network")
_WORD = Pattern(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,252}", "a name")
_HOST = Pattern(r"[!-~]{1,255}", "a host name")
_REVISION = Pattern(r"[!-~]{1,128}", "a revision")
_DIGEST = OrNothing(Pattern(r"[0-9a-f]{64}", "a SHA-256 digest"))
_THUMBPRINT = OrNothing(Pattern(r"[A-Za-z0-9_-]{43}", "the thumbprint of an ACME account"))
_NUMBER = Range(EXPORT_NUMBERS[0], EXPORT_NUMBERS[-1])


def check(state: ClusterState, peering: Peering, catalog: Catalog) -> None:
    """Raises InvalidInput with the path of the first error in the catalog."""
    if catalog.cluster_id != peering.cluster_id:
        message = f"{catalog.cluster_id!r} is not the peered cluster, {peering.cluster_id}"
        raise InvalidInput(message, path="cluster_id")
    _each("cluster_name", OrNothing(_WORD), [catalog.cluster_name])
    _each("features", _WORD, catalog.features)
    _each("credential_ca", _DIGEST, [catalog.credential_ca])
    _each("acme_thumbprint", _THUMBPRINT, [catalog.acme_thumbprint])
    _each("ordered_hosts", _HOST, catalog.ordered_hosts)
    _each("imported_services", DNS_LABEL, catalog.imported_services)
    if peering.role is PeeringRole.DIALER:
        _check_acceptor(catalog)
    elif catalog.managers or catalog.ca_certificates or catalog.links:
        raise InvalidInput("only the accepting cluster lists managers, CAs and links")
    _check_border_nodes(state, peering, catalog)
    _check_links(catalog)
    _check_services(catalog.services)
    _at_most("files", catalog.files, FILES_MAX)
    _each("files.name", DNS_LABEL, (file.name for file in catalog.files))
    _each("files.revision", _REVISION, (file.revision for file in catalog.files))
    _unique("files", (f"{file.kind.value} {file.name}" for file in catalog.files))


def is_manager_address(address: str) -> bool:
    """Returns whether a dialer may connect to this `address:port` at a peer's request."""
    return not SocketAddress().check(address) and _is_unicast(_host(address))


def _check_acceptor(catalog: Catalog) -> None:
    if not 1 <= len(catalog.managers) <= MANAGERS_MAX:
        raise InvalidInput(f"must have 1 to {MANAGERS_MAX} entries", path="managers")
    for address in catalog.managers:
        if not is_manager_address(address):
            raise InvalidInput(f"{address!r} is not the address of a manager", path="managers")
    if not 1 <= len(certificates_in(catalog.ca_certificates)) <= CAS_MAX:
        raise InvalidInput(f"must have 1 to {CAS_MAX} certificates", path="ca_certificates")


def _check_border_nodes(state: ClusterState, peering: Peering, catalog: Catalog) -> None:
    nodes = catalog.border_nodes
    _at_most("border_nodes", nodes, BORDER_NODES_MAX)
    _each("border_nodes.node_id", _WORD, (node.node_id for node in nodes))
    _each("border_nodes.name", _WORD, (node.name for node in nodes))
    _each("border_nodes.public_key", MESH_KEY, (node.public_key for node in nodes))
    _each("border_nodes.endpoint", SocketAddress(), (node.endpoint for node in nodes))
    _unique("border_nodes.node_id", (node.node_id for node in nodes))
    _unique("border_nodes.public_key", (node.public_key for node in nodes))
    assert state.cluster is not None
    taken = _own_keys(state)
    for node in nodes:
        if node.public_key in taken:
            raise InvalidInput(
                f"the key of {node.name} belongs to another node", path="border_nodes"
            )
        if peering.role is PeeringRole.DIALER and not _is_outside(
            state.cluster.spec, node.endpoint
        ):
            message = f"{node.endpoint} is not an address outside of the receiving cluster"
            raise InvalidInput(message, path="border_nodes.endpoint")


def _own_keys(state: ClusterState) -> set[str]:
    """Returns the keys that no peer may claim. Which of two peers has a key is unknown."""
    keys = set()
    for node in state.nodes.values():
        keys |= {node.mesh.public_key, node.description.border_key}
    return keys


def _is_outside(spec: ClusterSpec, endpoint: str) -> bool:
    address = _host(endpoint)
    own = (spec.mesh_network, spec.vip_network, spec.effective_link_network, *spec.task_networks)
    is_inside = address.is_loopback or any(address in IPv4Network(each) for each in own)
    return _is_unicast(address) and not is_inside


def _host(endpoint: str) -> IPv4Address:
    return IPv4Address(endpoint.rpartition(":")[0])


def _is_unicast(address: IPv4Address) -> bool:
    return not (
        address.is_link_local
        or address.is_multicast
        or address.is_unspecified
        or address.is_reserved
    )


def _check_links(catalog: Catalog) -> None:
    _each("link_network", OrNothing(Network()), [catalog.link_network])
    _each("taken_blocks", Network(), catalog.taken_blocks)
    links = catalog.links
    _at_most("links", links, BORDER_NODES_MAX**2)
    _each("links.block", _BLOCK, (link.block for link in links))
    _each("links.acceptor_node_id", _WORD, (link.acceptor_node_id for link in links))
    _each("links.dialer_node_id", _WORD, (link.dialer_node_id for link in links))
    _unique("links.block", (link.block for link in links))
    _unique("links", (f"{link.acceptor_node_id} to {link.dialer_node_id}" for link in links))


def _check_services(services: tuple[ExportedService, ...]) -> None:
    _each("services.name", DNS_LABEL, (service.name for service in services))
    _each("services.number", _NUMBER, (service.number for service in services))
    _unique("services.name", (service.name for service in services))
    _unique("services.number", (service.number for service in services))
    for service in services:
        path = f"services.{service.name}.ports"
        ports = sorted(service.ports, key=lambda port: (port.protocol.value, port.first))
        _at_most(path, ports, EXPORT_PORTS_MAX)
        _at_most(f"{path} (ranges)", [p for p in ports if p.first != p.last], EXPORT_RANGES_MAX)
        for port in ports:
            if not 1 <= port.first <= port.last <= 65535:
                raise InvalidInput(f"{port.first}-{port.last} is not a range of ports", path=path)
        for one, other in pairwise(ports):
            if one.protocol is other.protocol and other.first <= one.last:
                raise InvalidInput(f"{other.first} is listed twice", path=path)


def _each(path: str, constraint: Constraint, values: Iterable[object]) -> None:
    for value in values:
        if error := constraint.check(value):
            raise InvalidInput(error, path=path)


def _unique(path: str, values: Iterable[Hashable]) -> None:
    for value, count in Counter(values).items():
        if count > 1:
            raise InvalidInput(f"{value} is listed twice", path=path)


def _at_most(path: str, values: Sized, limit: int) -> None:
    if len(values) > limit:
        raise InvalidInput(f"has {len(values)} entries, but the limit is {limit}", path=path)
