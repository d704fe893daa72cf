"""Validates the settings that links depend on: border nodes, `link_network` and `border_port`.

The default link network and port concern only a cluster that has a peering or a border node. Any
other cluster may use the same addresses and port for something else.
"""

from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network

from warren.core.base import names
from warren.core.cluster import allocator
from warren.model import port_spans
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.features import Feature
from warren.model.links import BLOCK_PREFIX, BORDER_NODES_MAX
from warren.model.nodes import Node, NodeSpec
from warren.model.services import Protocol
from warren.state.cluster import ClusterState

_NETWORK_PATH = "cluster.link_network"
_PRIVATE = tuple(
    map(IPv4Network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10"))
)
_CHOOSE_NETWORK = "choose a free network with: warren cluster update --link-network CIDR"


def check_node(state: ClusterState, node: Node | None, after: NodeSpec) -> None:
    """Raises an error unless the node, which is None if it is joining, may have this spec."""
    if after.border_address:
        address = IPv4Address(after.border_address)
        if address.is_loopback or address.is_unspecified or address.is_multicast:
            message = f"other clusters cannot reach {address}; use the node's public address"
            raise InvalidInput(message, path=f"{after.name}.border_address")
    if not after.border or (node is not None and node.spec.border):
        return
    others = [each.spec.name for each in state.border_nodes()]
    if len(others) >= BORDER_NODES_MAX:
        raise FailedPrecondition(
            f"{after.name}.border: a cluster has at most {BORDER_NODES_MAX} border nodes, and "
            f"these are {names.format_list(others)}; turn one of them off first, for example "
            f"with: warren node update {others[0]} --no-border"
        )
    if state.cluster is not None and (problem := _port_problem(state, state.cluster.spec)):
        raise FailedPrecondition(
            f"{after.name}.border: {problem}; choose another port for links with: "
            "warren cluster update --border-port PORT"
        )


def check_address(state: ClusterState, name: str, address: str) -> None:
    """Raises FailedPrecondition if the routes of links could cut off a joining host."""
    if state.cluster is None or not state.peerings:
        return
    network = state.cluster.spec.effective_link_network
    if IPv4Address(address) in IPv4Network(network):
        problem = f"link_network {network} contains the address {address} of node {name}"
        raise FailedPrecondition(f"{problem}; {_CHOOSE_NETWORK}")


def check_cluster(state: ClusterState, before: ClusterSpec, after: ClusterSpec) -> None:
    """Raises InvalidInput unless the link settings fit the cluster's other settings."""
    is_new_port = before.border_port != after.border_port
    needs_port = after.border_port or state.border_nodes()
    if is_new_port and needs_port and (problem := _port_problem(state, after)):
        raise InvalidInput(problem, path="cluster.border_port")
    is_same_network = before.link_network == after.link_network
    if is_same_network and before.extra_task_networks == after.extra_task_networks:
        return
    if after.link_network:
        _check_size_and_range(IPv4Network(after.link_network))
    elif not state.peerings:
        return
    if problem := _overlap(after) or _host_inside(state, after):
        raise InvalidInput(f"{problem}; choose a free network", path=_NETWORK_PATH)


def network_problem(spec: ClusterSpec) -> str:
    """Returns why links cannot use the link network, or an empty string."""
    problem = _overlap(spec)
    return problem and f"link_network {problem}; {_CHOOSE_NETWORK}"


def border_problems(state: ClusterState) -> Iterator[str]:
    """Yields the reasons why this cluster has no border node, or one that cannot have links."""
    if not state.border_nodes():
        yield (
            "this cluster has no border node; set warren_node_border: true for one or two hosts "
            "and run site.yml, or run: warren node update NODE --border"
        )
    for node in state.border_nodes():
        if _is_too_old(node):
            yield f"the agent of border node {node.spec.name} is too old; run upgrade.yml"
        elif not node.description.border_key:
            name = node.spec.name
            yield f"border node {name} has not reported its key; see: warren node inspect {name}"


def require_usable(state: ClusterState) -> None:
    """Raises FailedPrecondition if no peering of this cluster could have a link."""
    assert state.cluster is not None
    spec = state.cluster.spec
    if all(map(_is_too_old, state.border_nodes())):
        raise FailedPrecondition(next(border_problems(state)))
    if problem := _overlap(spec) or _host_inside(state, spec):
        raise FailedPrecondition(f"link_network {problem}; {_CHOOSE_NETWORK}")


def _is_too_old(node: Node) -> bool:
    return bool(node.description.warren) and Feature.PEERING.value not in node.description.features


def _port_problem(state: ClusterState, spec: ClusterSpec) -> str:
    port = spec.effective_border_port
    if port == spec.mesh_port:
        return f"port {port}/udp is the cluster's mesh_port"
    for name in sorted(state.port_users(port, port)):
        spans = port_spans.of_service(state.services[name].spec).values()
        if any(span.covers(port, Protocol.UDP) for span in spans):
            return f"port {port}/udp is published by service {name}"
    return ""


def _check_size_and_range(network: IPv4Network) -> None:
    if network.prefixlen > BLOCK_PREFIX:
        message = f"{network} is smaller than the block of one link, which is a /{BLOCK_PREFIX}"
        raise InvalidInput(message, path=_NETWORK_PATH)
    if not any(network.subnet_of(each) for each in _PRIVATE):
        listed = ", ".join(map(str, _PRIVATE))
        raise InvalidInput(f"{network} is not within one of {listed}", path=_NETWORK_PATH)


def _overlap(spec: ClusterSpec) -> str:
    network = IPv4Network(spec.effective_link_network)
    for name, other in allocator.networks(spec):
        if network.overlaps(other):
            return f"{network} overlaps {name} {other}"
    return ""


def _host_inside(state: ClusterState, spec: ClusterSpec) -> str:
    network = IPv4Network(spec.effective_link_network)
    for node in state.nodes.values():
        host = node.description
        known = (
            host.address,
            host.public_address,
            node.mesh.seen_address,
            node.spec.border_address,
        )
        for address in filter(None, known):
            if IPv4Address(address) in network:
                return f"{network} contains the address {address} of node {node.spec.name}"
    return ""
