"""What the conversion needs to know about the cluster's ingress."""

from warren.compose.project import Project
from warren.model.records import dataclass
from warren.model.routes import NamedRoute


@dataclass(frozen=True, slots=True, kw_only=True)
class Ingress:
    """The cluster's ingress. The defaults apply when no cluster is asked."""

    has_edges: bool | None = None
    """True if the cluster has edge nodes, or None if that is unknown."""
    has_acme: bool = True
    has_private_ca: bool = False
    """True if the ACME CA is not the default one, so it may issue certificates for any name."""
    has_dns_hook: bool = True
    is_outdated: bool = False
    """True if a manager would ignore the newer route keys, some of which restrict access."""
    has_subpaths: bool = True
    """True if all managers and edge nodes support `subpaths_only`."""
    routes: tuple[NamedRoute, ...] = ()
    """The routes that do not belong to the project."""
    neighbors: tuple[Project, ...] = ()
    """The other stacks of a Swarm, which may have the proxy and define middlewares."""
