"""Defines the routes and certificates that the leader sends to ingress nodes.

`core/` derives them from the state as part of an `Assignment`. `worker/` stores them on disk, so
that the ingress proxy can start after a reboot without reaching a manager.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime

from warren.model.records import dataclass
from warren.model.routes import Route


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgeRoute:
    """A route as sent to ingress nodes. Its endpoints come from the service's `ServiceTraffic`."""

    id: str
    """The ID in errors and `route ls`: `web.routes[0]`, or `routes.www` for a standalone route."""
    route: Route
    service: str = ""
    target: int = 0
    """The port on the tasks."""
    redirect: str = ""
    certificate: str = ""
    """The name of the certificate's secret, or empty if there is none yet or TLS is off."""
    extended: Route | None = None
    """The declared route, if it has settings that older workers would ignore, such as
    `forward_auth`.

    `route` is then a placeholder in maintenance mode, so those workers return 503.
    """
    is_imported: bool = False
    """True if `service` is an import without a local service."""
    thumbprint: str = ""
    """The ACME account thumbprint of the peer in the route's `tls_from`, once it is known."""
    latest: Route | None = None
    """The declared route, if it has settings that workers of 0.3 would ignore: `subpaths_only`.

    `extended` is then in maintenance mode too.
    """

    @property
    def declared(self) -> Route:
        """The route as the user declared it."""
        return self.latest or self.extended or self.route


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgeTable:
    """The routing table of an ingress node."""

    routes: Mapping[str, EdgeRoute] = field(default_factory=dict)
    """The routes by ID."""
    secrets: Mapping[str, int] = field(default_factory=dict)
    """The version of each certificate and user list that the node needs, by secret name.

    They are fetched like task secrets, and stored on disk with mode 0600.
    """
    thumbprint: str = ""
    """The ACME account key's thumbprint, with which any ingress node can answer any challenge."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServedCertificate:
    """A certificate that an ingress node presents to clients."""

    secret: str
    version: int
    expires_at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgeReport:
    """The result of applying the routing table on an ingress node. Written by its worker."""

    down: str = ""
    """The reason why the node serves nothing, such as another program using port 80."""
    problems: Mapping[str, str] = field(default_factory=dict)
    """The reason why a route is not served, or not served correctly, by route ID."""
    certificates: tuple[ServedCertificate, ...] = ()
    """The certificates being served, sorted by secret name."""
    pending: tuple[str, ...] = ()
    """The IDs of the routes whose latest change is waiting for a reload."""
    supports_extended: bool = False
    """True if the worker reads `EdgeRoute.extended`."""
