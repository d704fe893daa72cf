"""Decides at which addresses a node reaches a manager, and what it serves to itself.

A node's advertised address need not be on one of its interfaces, and a router without hairpin NAT
drops what a host sends to its own public address. A node therefore reaches its own manager locally.
Another manager's advertised address may be in a private network that this node is not part of, so
its public address is the second choice. Clients only ever use `ManagerAddress.for_clients`.
"""

from collections.abc import Callable

from warren.model.assignments import Assignment, ManagerAddress
from warren.state.routes import EDGE_PORTS

_WILDCARDS = ("0.0.0.0", "[::]")


def of_manager(
    manager: ManagerAddress, *, node_id: str, listen_address: str, is_local: Callable[[str], bool]
) -> tuple[str, ...]:
    """Returns each `address:port` at which node `node_id` may reach a manager, the best first."""
    host, _, port = manager.api.rpartition(":")
    if manager.node_id == node_id:
        return (f"{'127.0.0.1' if listen_address in _WILDCARDS else listen_address}:{port}",)
    if not manager.public_api:
        return (manager.api,)
    # Two private networks can use the same addresses, and this host may run a manager too.
    return (manager.public_api,) if is_local(host) else (manager.api, manager.public_api)


def own_ports(assignment: Assignment, *, node_id: str, listen_address: str) -> tuple[int, ...]:
    """Returns the TCP ports on which a node's ingress and manager serve all of its addresses."""
    ports = list(EDGE_PORTS) if assignment.edge is not None else []
    is_manager = any(each.node_id == node_id for each in assignment.managers)
    if is_manager and listen_address in _WILDCARDS:
        ports += filter(None, (assignment.spec.api_port, assignment.spec.gateway_port))
    return tuple(ports)
