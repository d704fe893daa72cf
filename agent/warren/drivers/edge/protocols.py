"""Defines the interface of the ingress proxy."""

from collections.abc import (
    Mapping,
)
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Protocol

from warren.model.ingress import ProxyConfig


@dataclass(frozen=True, slots=True, kw_only=True)
class IngressReport:
    """The result of applying a proxy config."""

    refused: Mapping[str, str] = field(default_factory=dict)
    """The reason why the proxy rejected each route, by route ID. All other routes are served."""
    down: str = ""
    """The reason why the proxy is not running, if it is down."""
    again_after: timedelta | None = None
    """The delay after which `apply` must be called again to finish. Changes to existing tasks,
    route modes and certificates are already in effect, unless `lags` is true.
    """
    lags: bool = False
    """True if a reload that predates the latest changes is in progress. A task that was removed
    since may receive requests until `apply` reports False. It is also True until the reload that
    lets the proxy answer challenges for a new ACME account.
    """
    pending: tuple[str, ...] = ()
    """The IDs of the routes whose latest change is waiting for a reload."""
    delay: str = ""
    """The reason why that reload is delayed."""
    failure: str = ""
    """The error of the last reload. The proxy serves its previous routes, with current tasks."""
    refused_certificates: frozenset[str] = frozenset()
    """The secrets whose latest certificate the proxy is not serving."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteStats:
    """The statistics of one route since the proxy started."""

    sessions: int = 0
    """The number of open sessions."""
    responses: Mapping[str, int] = field(default_factory=dict)
    """The number of responses by status class, such as `2xx`."""
    requests: int = 0
    """The number of requests received, including open ones. With TLS passthrough, connections."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IngressStats:
    """The statistics of an edge node's proxy."""

    routes: Mapping[str, RouteStats] = field(default_factory=dict)
    """The statistics of each route, by route ID."""
    old_processes: int = 0
    """The number of processes that still serve connections from before a reload."""


class Ingress(Protocol):
    """The ingress proxy of an edge node. It runs without the agent, also after a reboot."""

    async def kept(self) -> ProxyConfig:
        """Returns the config that an earlier agent stored: server slots and secrets, but no
        sites.
        """

    async def apply(self, served: ProxyConfig) -> IngressReport:
        """Serves exactly this config. After it returns, no new request reaches a removed task.

        Call this every few seconds as well. After a DriverError, the proxy is still running with
        its previous config.
        """

    async def figures(self) -> IngressStats:
        """Returns the statistics, which are empty while the proxy is not running."""
