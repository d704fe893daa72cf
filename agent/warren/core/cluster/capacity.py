"""Measures how full the cluster's networks are, and says what to do before they run out.

Every node uses one mesh address and one task subnet, and every name of a service or import one
virtual IP, so the usage follows from their numbers.
"""

from collections.abc import Iterable
from functools import lru_cache
from ipaddress import IPv4Network

from warren.model.clusters import ClusterSpec
from warren.model.views import NetworkUsage
from warren.state import vips
from warren.state.cluster import ClusterState

WARNING_PERCENT = 80
"""The usage at which warnings begin. The alert `WarrenNetworkFilling` has the same threshold."""
_UNITS = {"mesh": "node addresses", "task": "node subnets", "vip": "virtual IPs"}
_REMEDIES = {
    "mesh": "remove unused nodes (warren node rm), because this network cannot be enlarged",
    "task": (
        "add a network to warren_cluster_extra_task_networks and run site.yml, or use "
        "warren cluster update --extra-task-networks"
    ),
    "vip": "remove unused services, because this network cannot be enlarged",
}


def of_cluster(state: ClusterState) -> tuple[NetworkUsage, ...]:
    """Returns the usage of the cluster's networks, or nothing before the cluster is created."""
    if state.cluster is None:
        return ()
    return usage(state.cluster.spec, nodes=len(state.nodes), services=vips.needed(state))


def usage(spec: ClusterSpec, *, nodes: int, services: int) -> tuple[NetworkUsage, ...]:
    """Returns the usage of the mesh, task and virtual IP networks."""
    addresses = sum(IPv4Network(each).num_addresses for each in spec.task_networks)
    subnets = addresses // 2 ** (32 - spec.task_subnet_prefix)
    return (
        NetworkUsage(network="mesh", used=nodes, capacity=hosts_in(spec.mesh_network)),
        NetworkUsage(network="task", used=nodes, capacity=subnets),
        NetworkUsage(network="vip", used=services, capacity=hosts_in(spec.vip_network)),
    )


def warnings(networks: Iterable[NetworkUsage]) -> tuple[str, ...]:
    """Returns a warning for each network that is full or nearly full."""
    return tuple(
        f"{each.network}_network is {'full' if each.used >= each.capacity else 'nearly full'}: "
        f"{each.used} of {each.capacity} {_UNITS[each.network]} are in use; {remedy(each.network)}"
        for each in networks
        if each.used * 100 >= each.capacity * WARNING_PERCENT
    )


def remedy(network: str) -> str:
    """Returns what to do when the network `mesh`, `task` or `vip` is full."""
    return _REMEDIES[network]


@lru_cache(maxsize=16)
def hosts_in(network: str) -> int:
    """Returns the number of usable addresses, excluding the network and broadcast addresses."""
    parsed = IPv4Network(network)
    return parsed.num_addresses - 2 if parsed.prefixlen < 31 else parsed.num_addresses
