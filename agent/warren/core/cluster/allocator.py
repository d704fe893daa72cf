"""Allocates a new node's mesh address and task subnet, always the lowest free ones."""

from collections.abc import Iterable
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network
from itertools import combinations

from warren.core.cluster import capacity
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.state.mesh_index import MeshIndex, Span, span_of

_EXTRA = "extra_task_networks"
_RESERVED = ("0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3")


def allocate_mesh(spec: ClusterSpec, used: MeshIndex) -> tuple[str, str]:
    """Returns a free mesh address and task subnet, or raises FailedPrecondition if a network is
    full.
    """
    check_networks(spec)
    return _free_address(spec, used.addresses), _free_subnet(spec, used.subnets)


def check_networks(spec: ClusterSpec) -> None:
    """Raises InvalidInput unless the networks are valid and disjoint, and the subnet prefix
    fits.
    """
    found = networks(spec)
    for (name, network), (other, taken) in combinations(found, 2):
        if not network.overlaps(taken):
            continue
        if other == _EXTRA:
            raise InvalidInput(f"{taken} overlaps {name} {network}", path=f"cluster.{other}")
        raise InvalidInput(f"overlaps {other} {taken}", path=f"cluster.{name}")
    prefix = spec.task_subnet_prefix
    for name, network in found:
        if name == "task_network" and prefix < network.prefixlen:
            message = f"a /{prefix} is larger than task_network {network}"
            raise InvalidInput(message, path="cluster.task_subnet_prefix")
        if name == _EXTRA:
            _check_extra(network, prefix)


def _check_extra(network: IPv4Network, prefix: int) -> None:
    if prefix < network.prefixlen:
        message = f"{network} is smaller than the subnet of one node, which is a /{prefix}"
        raise InvalidInput(message, path=f"cluster.{_EXTRA}")
    for reserved in _RESERVED:
        if network.overlaps(IPv4Network(reserved)):
            message = f"{network} overlaps the reserved network {reserved}"
            raise InvalidInput(message, path=f"cluster.{_EXTRA}")


@dataclass(frozen=True, slots=True, kw_only=True)
class HostRoute:
    """An entry in the host's routing table that Warren did not create."""

    network: IPv4Network
    interface: str
    direct: bool
    """True if the network is directly attached to the interface, and not behind a router."""


def check_routes(spec: ClusterSpec, routes: Iterable[HostRoute]) -> None:
    """Raises InvalidInput if a cluster network and a host route would shadow each other.

    A wider network behind a router, such as a VPN's or a provider's 10.0.0.0/8, is allowed, because
    the cluster's more specific routes take precedence.
    """
    for name, network in networks(spec):
        for route in routes:
            hides = route.direct or route.network.subnet_of(network)
            if route.network.prefixlen and hides and route.network.overlaps(network):
                message = (
                    f"{network} overlaps {route.network}, which this host reaches on interface"
                )
                raise InvalidInput(f"{message} {route.interface}", path=f"cluster.{name}")


def networks(spec: ClusterSpec) -> tuple[tuple[str, IPv4Network], ...]:
    """Returns all networks of the cluster, each with the name of its setting."""
    fixed = (
        (name, getattr(spec, name)) for name in ("mesh_network", "task_network", "vip_network")
    )
    extra = ((_EXTRA, text) for text in spec.extra_task_networks)
    return tuple((name, _network(text, f"cluster.{name}")) for name, text in (*fixed, *extra))


def _network(text: str, path: str) -> IPv4Network:
    try:
        return IPv4Network(text)
    except ValueError as error:
        raise InvalidInput(f"{text!r} is not an IPv4 network: {error}", path=path) from error


def _free_address(spec: ClusterSpec, taken: tuple[Span, ...]) -> str:
    network = IPv4Network(spec.mesh_network)
    first, last = span_of(spec.mesh_network)
    hosts = (first + 1, last - 1) if network.prefixlen < 31 else (first, last)
    if (address := _lowest_free(hosts, 1, taken)) is not None:
        return str(IPv4Address(address))
    raise FailedPrecondition(
        f"mesh_network {network} is full: {len(taken)} nodes have an address; "
        f"{capacity.remedy('mesh')}"
    )


def _free_subnet(spec: ClusterSpec, taken: tuple[Span, ...]) -> str:
    prefix = spec.task_subnet_prefix
    for network in spec.task_networks:
        if (address := _lowest_free(span_of(network), 2 ** (32 - prefix), taken)) is not None:
            return f"{IPv4Address(address)}/{prefix}"
    raise FailedPrecondition(
        f"task_network {' + '.join(spec.task_networks)} is full: {len(taken)} nodes have a "
        f"/{prefix}; {capacity.remedy('task')}"
    )


def _lowest_free(within: Span, size: int, taken: tuple[Span, ...]) -> int | None:
    """Returns the start of the lowest free, aligned block of `size` addresses, if there is one."""
    start, end = within
    for first, last in taken:
        if first >= start + size:
            break
        if last >= start:
            start = (last // size + 1) * size
    return start if start + size - 1 <= end else None
