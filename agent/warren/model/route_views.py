"""Defines the API responses for reading and applying routes."""

from datetime import datetime

from warren.model.certificates import CertificateState
from warren.model.records import dataclass
from warren.model.routes import NamedRoute
from warren.model.views import Change


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteView:
    """The status of a service's route or of a standalone route."""

    id: str
    """The ID used in errors and by ingress nodes, such as `web.routes[0]` or `routes.www`."""
    spec: NamedRoute
    """The route. Its name is empty if it is declared in a service."""
    version: int = 0
    """The version of the standalone route, or of the service."""
    certificate: CertificateState | None = None
    """The state of the certificate, or None if TLS is off."""
    expires_at: datetime | None = None
    """The expiry time of the certificate being served, or None if there is none."""
    problems: tuple[str, ...] = ()
    """The reasons why the route is not served correctly, one line each."""
    pending: bool = False
    """True if an ingress node has yet to apply the latest change, so `problems` may be
    incomplete.
    """
    owner: str = ""
    """The owner of the standalone route, or of the service."""
    created_at: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteApplied:
    """The result of applying a standalone route, or of a dry run."""

    changed: bool
    before: NamedRoute | None
    after: NamedRoute
    changes: tuple[Change, ...] = ()
    version: int = 0
    warnings: tuple[str, ...] = ()
    exposure: tuple[str, ...] = ()
    """What the change makes reachable or readable."""
