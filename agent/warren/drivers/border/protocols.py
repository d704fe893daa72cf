"""Defines the driver for the links of a border node. `links.py` implements it."""

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Protocol

from warren.model.catalogs import ExportedPort
from warren.model.links import BorderLink


@dataclass(frozen=True, slots=True, kw_only=True)
class BorderConfig:
    """The desired state of a border node's links."""

    listen_port: int
    cluster_networks: tuple[str, ...]
    """The networks of the nodes and tasks. They may use links, and exports lead only to them."""
    links: tuple[BorderLink, ...] = ()
    ports: Mapping[str, tuple[ExportedPort, ...]] = field(default_factory=dict)
    """The ports of each exported service. They do not overlap."""
    open_blocks: frozenset[str] = frozenset()
    """The links that new connections may use. Connections to any other link are refused."""


class Border(Protocol):
    """Maintains the links of this host. They outlive the process. Methods raise DriverError."""

    async def public_key(self) -> str:
        """Returns the host's key for links, and creates it if necessary."""

    async def open_blocks(self) -> frozenset[str]:
        """Returns the open links of the last `apply`, even if another process has made it."""

    async def apply(self, config: BorderConfig) -> None:
        """Makes the links match the config, and ends the connections of removed links and exports.

        Without links, the host has no interface and no rules. Raises PartlyApplied if it had to
        skip a link.
        """

    async def ping(self, link: BorderLink, timeout: timedelta) -> timedelta | None:
        """Returns the round-trip time to the remote border node, or None without an answer."""

    async def reconnect(self, link: BorderLink) -> None:
        """Discards the session of a dialer's link, so that the next packet starts a new one."""

    def watch(self, changed: Callable[[], None]) -> AbstractContextManager[None]:
        """Calls `changed` when the rules may have been removed, while the context is open."""

    async def remove(self) -> None:
        """Removes all links and the key."""
