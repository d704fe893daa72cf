"""Decides which nodes compete for the floating addresses, and with what priority.

No function here picks a holder. A node that is drained or unhealthy lowers its VRRP priority, and
loses an address only to a node with a higher one. The last node therefore never gives an address
up, and a node that returns does not take one back, without any help from the managers.
"""

from collections.abc import Iterable, Iterator, Sequence

from warren.model.conditions import ConditionState, Subsystem, subsystems_in
from warren.model.floating_addresses import FloatingAddress, FloatingMember
from warren.model.nodes import Availability, Node, NodeState

PRIORITY = 200
PREFERRED = 10
"""The bonus of an address's preferred node. It and each penalty outweigh all before them."""
DRAINED = 20
ISOLATED = 40
PROXY_DOWN = 80
PROBES = 5
"""The number of mesh probes, one per second, that decide whether a node is isolated."""


def penalty(reached: Sequence[bool], *, drained: bool, held: bool) -> int:
    """Returns the amount by which a node lowers its priority, given its latest mesh probes.

    The holder counts its best probe and the others their worst. When all nodes lose or regain the
    mesh together, the holder is thus the last to drop and the first to recover.
    """
    has_mesh = any(reached) if held else all(reached)
    return (DRAINED if drained else 0) + (0 if has_mesh else ISOLATED)


def members(nodes: Iterable[Node]) -> tuple[FloatingMember, ...]:
    """Returns the ingress nodes that have floating addresses, sorted by ID."""
    return tuple(
        FloatingMember(
            node_id=node.id,
            address=node.description.address,
            drained=node.spec.availability is Availability.DRAIN,
        )
        for node in sorted(filter(is_member, nodes), key=lambda node: node.id)
    )


def is_member(node: Node | None) -> bool:
    """Returns True if the node competes for any address."""
    return node is not None and node.spec.edge and bool(node.description.floating_addresses)


def is_reporting(node: Node) -> bool:
    """Returns True if the node's last report can be taken as current."""
    return node.status.state is NodeState.READY and node.status.silent_since is None


def has_working_ingress(node: Node) -> bool:
    """Returns True unless the node reports that its ingress proxy is failing."""
    return Subsystem.INGRESS not in subsystems_in(ConditionState.FAILING, node.conditions)


def handovers(node: Node, nodes: Iterable[Node]) -> Iterator[tuple[str, bool]]:
    """Yields each address that the node holds, and whether it leaves if the node is drained."""
    held = [each.address for each in node.description.floating_addresses if each.held]
    if held and is_reporting(node):
        able = {each.address for other in nodes if other.id != node.id for each in _usable(other)}
        yield from ((address, address in able) for address in held)


def _usable(node: Node) -> Iterator[FloatingAddress]:
    """Yields the addresses for which the node outranks a drained one."""
    if (
        is_member(node)
        and is_reporting(node)
        and node.spec.availability is not Availability.DRAIN
        and has_working_ingress(node)
    ):
        reported = node.description.floating_addresses
        yield from (each for each in reported if not (each.problem or each.isolated))
