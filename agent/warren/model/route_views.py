"""What is read of routes, and what changing one answers."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.certificates import CertificateState
from warren.model.routes import NamedRoute
from warren.model.views import Change


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteView:
    """A route of a service, or one that is an object of its own."""

    id: str
    """`web.routes[0]`, `routes.www`: as errors and edge nodes call it."""
    spec: NamedRoute
    """Without a name where the route stands in its service."""
    version: int = 0
    """Of the object, or of the service."""
    certificate: CertificateState | None = None
    """None: TLS is off."""
    expires_at: datetime | None = None
    """The certificate that is served; None: there is none."""
    problems: tuple[str, ...] = ()
    """Why clients are not answered as they should be, a line each."""
    pending: bool = False
    """Whether an edge node has yet to apply the latest change, so `problems` may be incomplete."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteApplied:
    """Answer to an Apply of a route that is an object, and to its dry run."""

    changed: bool
    before: NamedRoute | None
    after: NamedRoute
    changes: tuple[Change, ...] = ()
    version: int = 0
