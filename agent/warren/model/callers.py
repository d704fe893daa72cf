"""Defines which clients may connect to a node's tasks and published ports.

`core/traffic/network_policy.py` computes the rules from the node's assignment, and
`drivers/firewall/guard.py` enforces them.
"""

from warren.model.records import dataclass
from warren.model.services import Protocol


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkCallers:
    """The connections that a node's tasks may open to the links to peered clusters."""

    blocks: frozenset[str]
    """The networks of all links of the cluster."""
    subnet: str
    """The node's task subnet. The tasks of other nodes have been checked there."""
    open: frozenset[str] = frozenset()
    """The virtual IPs of the imports that accept every task."""
    tasks: frozenset[tuple[str, str]] = frozenset()
    """The allowed pairs of (virtual IP, task address), and (link address, address of a proxy)."""
    networks: frozenset[tuple[str, str]] = frozenset()
    """The allowed pairs of (virtual IP, client network). An import's networks do not overlap."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Callers:
    """The access rules of one node.

    Nodes may always connect. For addresses in `guarded`, any other client is denied unless it is
    listed here, so a task is protected even before its address is known.
    """

    guarded: str = ""
    """The node's task subnet, or empty if all its tasks accept every other task."""
    open: frozenset[str] = frozenset()
    """The addresses of tasks that accept every other task despite `guarded`."""
    tasks: frozenset[tuple[str, str]] = frozenset()
    """The allowed pairs of (task address, client task address)."""
    mtls_only: frozenset[tuple[str, str]] = frozenset()
    """The pairs of (task address, client task address) that may reach only the task's proxy."""
    networks: frozenset[tuple[str, str]] = frozenset()
    """The allowed pairs of (task address, client network). A task's networks do not overlap."""
    ports: frozenset[tuple[Protocol, int]] = frozenset()
    """The published ports that accept only the networks in `clients`."""
    clients: frozenset[tuple[Protocol, int, str]] = frozenset()
    """The allowed (protocol, port, client network) entries. A port's networks do not overlap."""
    links: LinkCallers | None = None
    """The rules for imports, or None if the cluster has no links."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Ipv6Port:
    """A published port on which a node accepts IPv6 clients."""

    service: str
    protocol: Protocol
    port: int
    clients: tuple[str, ...] | None = None
    """The non-overlapping networks that may connect, or None to allow all clients."""
