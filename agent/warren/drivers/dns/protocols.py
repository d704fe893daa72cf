"""Defines the interface of a node's DNS server."""

from collections.abc import (
    Mapping,
)
from dataclasses import dataclass
from typing import Protocol


@dataclass(frozen=True, slots=True, kw_only=True)
class ResolverConfig:
    """The inputs of a host's DNS server, other than the services."""

    domain: str
    listen: tuple[str, ...]
    """The addresses to listen on."""
    allow: tuple[str, ...]
    """The networks that may send queries."""
    forwarders: tuple[str, ...] = ()
    """The upstream DNS servers. If empty, those in the host's resolv.conf are used."""
    other_networks: tuple[str, ...] = ()
    """The networks whose reverse lookups are not forwarded, in addition to those in `allow`."""


class Resolver(Protocol):
    """The host's DNS server, which resolves service names and forwards all other queries."""

    async def apply(self, config: ResolverConfig, names: Mapping[str, tuple[str, ...]]) -> None:
        """Applies the config and `names`, the records of each service from `core/traffic/dns.py`.

        Objects that are identical to those of the last call are not examined. Each name changes
        atomically, so no query sees a partial update.
        """

    async def close(self) -> None:
        """Releases resources. The DNS server keeps running."""
