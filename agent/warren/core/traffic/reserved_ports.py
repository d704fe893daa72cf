"""Collects the ports of Warren's own components, from the cluster's settings and from the hosts.

The API refuses a service that uses one on any node. A node also decides for itself, because the
state may be older than the component, and a node must protect etcd while no manager can write.
"""

from collections.abc import Iterable, Iterator

from warren.model.assignments import Assignment
from warren.model.clusters import ClusterSpec
from warren.model.reserved_ports import IMAGE_PORT, METRICS_PORT, ReservedPort
from warren.model.services import Protocol
from warren.state.cluster import ClusterState
from warren.state.routes import EDGE_PORTS


def of_cluster(state: ClusterState) -> tuple[ReservedPort, ...]:
    """Returns the ports that no service may use. `state/routes.py` checks those of the ingress."""
    if state.cluster is None:
        return ()
    hosts = [node.description for node in state.nodes.values()]
    reported = dict.fromkeys(port for each in hosts for port in each.reserved_ports)
    return (
        *_of_settings(state.cluster.spec, has_border=bool(state.border_nodes())),
        *_on_nodes(reported, (each.address for each in hosts)),
    )


def of_node(assignment: Assignment, of_host: Iterable[ReservedPort]) -> tuple[ReservedPort, ...]:
    """Returns the ports that a node must not publish. `of_host` has those that it reports."""
    ingress = EDGE_PORTS if assignment.edge is not None else ()
    return (
        *_of_settings(assignment.spec, has_border=assignment.border is not None),
        *(ReservedPort(port=port, component="ingress") for port in ingress),
        *_on_nodes(of_host, [assignment.mesh.endpoint.rpartition(":")[0]]),
    )


def _of_settings(spec: ClusterSpec, *, has_border: bool) -> Iterator[ReservedPort]:
    for port, protocol, component in (
        (spec.api_port, Protocol.TCP, "api_port"),
        (spec.join_port, Protocol.TCP, "join_port"),
        (spec.raft_port, Protocol.TCP, "raft_port"),
        (spec.gateway_port, Protocol.TCP, "gateway_port"),
        (spec.mesh_port, Protocol.UDP, "mesh_port"),
        (spec.effective_border_port if has_border else 0, Protocol.UDP, "border_port"),
        (METRICS_PORT, Protocol.TCP, "metrics server"),
        (IMAGE_PORT, Protocol.TCP, "image server"),
    ):
        if port:
            yield ReservedPort(port=port, protocol=protocol, component=component)


def _on_nodes(ports: Iterable[ReservedPort], addresses: Iterable[str]) -> Iterator[ReservedPort]:
    local = {"", *addresses}
    return (each for each in ports if each.address in local)
