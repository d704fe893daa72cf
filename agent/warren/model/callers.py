"""Who may call the tasks of one node, and the published ports there. Data only.

Worked out by `core/traffic/callers.py` from what a node was assigned, carried out by
`drivers/guard.py`.
"""

from dataclasses import dataclass

from warren.model.services import Protocol


@dataclass(frozen=True, slots=True, kw_only=True)
class Callers:
    """Nodes may always call. Of addresses in `guarded`, all others are kept away from that are not
    named here: so a task is guarded before anybody has heard of its address."""

    guarded: str = ""
    """The network of the node's tasks; empty: each answers every other."""
    open: frozenset[str] = frozenset()
    """Addresses of tasks that answer every other all the same."""
    tasks: frozenset[tuple[str, str]] = frozenset()
    """Address of a task, and that of another which may call it."""
    networks: frozenset[tuple[str, str]] = frozenset()
    """Address of a task, and a network that may call it. Those of one task do not overlap."""
    ports: frozenset[tuple[Protocol, int]] = frozenset()
    """Published ports that answer only who is in `clients`."""
    clients: frozenset[tuple[Protocol, int, str]] = frozenset()
    """Such a port, and a network. Those of one port do not overlap."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Ipv6Port:
    """A published port on which a node answers IPv6 clients."""

    service: str
    protocol: Protocol
    port: int
    clients: tuple[str, ...] | None = None
    """The networks that may connect, without overlaps. None: all clients may."""
