"""What edge nodes are told, besides services' traffic: routes and certificates. Data only.

`core/` makes it of the state, as part of an `Assignment`; `worker/` keeps it on disk, so that the
front door opens after a reboot without managers.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from warren.model.routes import Route


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgeRoute:
    """A route as edge nodes serve it. Its tasks are those of the service's `ServiceTraffic`."""

    id: str
    """`web.routes[0]` of a service, `routes.www` of its own: as errors and `route ls` call it."""
    route: Route
    service: str = ""
    target: int = 0
    """The port of the tasks."""
    redirect: str = ""
    certificate: str = ""
    """Name of the secret whose certificate is served; empty: none yet, or TLS is off."""
    extended: Route | None = None
    """The route as it was declared, if it has settings that older workers would ignore, such as
    `forward_auth`. `route` is then a placeholder in maintenance, so those workers answer 503."""

    @property
    def declared(self) -> Route:
        """The route as the user declared it."""
        return self.extended or self.route


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgeTable:
    """All that an edge node needs to serve HTTP."""

    routes: Mapping[str, EdgeRoute] = field(default_factory=dict)
    """By id."""
    secrets: Mapping[str, int] = field(default_factory=dict)
    """Certificates and users that it must hold: by name, the version. Fetched as those of tasks
    are, and kept on disk, 0600."""
    thumbprint: str = ""
    """Of the ACME account's key: any edge node answers any challenge with it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServedCertificate:
    """What clients of an edge node are shown."""

    secret: str
    version: int
    expires_at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgeReport:
    """What became of its table on an edge node. Written by its worker."""

    down: str = ""
    """Why it serves nothing at all, such as a program that holds port 80."""
    problems: Mapping[str, str] = field(default_factory=dict)
    """By id of a route: why it is not served, or not as it should be."""
    certificates: tuple[ServedCertificate, ...] = ()
    """By secret."""
    pending: tuple[str, ...] = ()
    """Ids of routes whose latest change waits for a reload."""
    supports_extended: bool = False
    """Whether the worker reads `EdgeRoute.extended`."""
