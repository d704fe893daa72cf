"""Decides whether a running cluster may add or remove extra task networks."""

from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network

from warren.core.cluster import allocator
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.nodes import Node
from warren.state.cluster import ClusterState

PATH = "cluster.extra_task_networks"
_NAMES_MAX = 5


def check_change(state: ClusterState, before: ClusterSpec, after: ClusterSpec) -> None:
    """Raises InvalidInput or FailedPrecondition unless the networks can change in this way."""
    if before.extra_task_networks == after.extra_task_networks:
        return
    allocator.check_networks(after)
    for network in before.extra_task_networks:
        if network not in after.extra_task_networks and (users := state.nodes_in(network)):
            raise FailedPrecondition(
                f"{PATH}: {network} cannot be removed, because it contains the task subnets of "
                f"{_names(users)}; keep it in the list, or remove these nodes first"
            )
    added = [each for each in after.extra_task_networks if each not in before.extra_task_networks]
    for network in added:
        _check_no_host_inside(state, IPv4Network(network))
    if added and (older := _older_nodes(state)):
        raise FailedPrecondition(
            f"{PATH}: the agents of {_names(older)} are too old to route an extra task network; "
            "run upgrade.yml first, or remove these nodes"
        )


def warnings(state: ClusterState) -> tuple[str, ...]:
    """Warns about nodes that ignore the extra task networks, for example after a downgrade."""
    if state.cluster is None or not state.cluster.spec.extra_task_networks:
        return ()
    if not (older := _older_nodes(state)):
        return ()
    return (
        f"the agents of {_names(older)} are too old for extra_task_networks, so their traffic to "
        "and from tasks in these networks can fail; run upgrade.yml",
    )


def _check_no_host_inside(state: ClusterState, network: IPv4Network) -> None:
    """Rejects a network whose route would cut the nodes off from one of the hosts."""
    for node in state.nodes.values():
        endpoint = node.mesh.endpoint.partition(":")[0]
        host = node.description
        known = (host.address, host.public_address, endpoint, node.mesh.seen_address)
        for address in filter(None, known):
            if IPv4Address(address) in network:
                message = f"{network} contains the address {address} of node {node.spec.name}"
                raise InvalidInput(message, path=PATH)


def _older_nodes(state: ClusterState) -> list[Node]:
    """Returns the nodes whose agent has connected and does not support extra task networks.

    Support began in the same release as node conditions, which such an agent always reports.
    """
    return [
        node for node in state.nodes.values() if node.description.warren and not node.conditions
    ]


def _names(nodes: Sequence[Node]) -> str:
    names = sorted(node.spec.name for node in nodes)
    more = f" and {len(names) - _NAMES_MAX} more" if len(names) > _NAMES_MAX else ""
    return ", ".join(names[:_NAMES_MAX]) + more
