"""The `Client` methods for routes and their certificates."""

from collections.abc import Iterable, Sequence
from datetime import timedelta

from warren.client.calls.rpc import RpcCalls
from warren.model.certificates import CertificateView
from warren.model.route_views import RouteApplied, RouteView
from warren.model.routes import NamedRoute
from warren.model.services import ServiceSpec


class RouteCalls(RpcCalls):
    """Manages routes and orders their certificates."""

    def apply_route(
        self,
        spec: NamedRoute,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        foreseen: Iterable[ServiceSpec] = (),
    ) -> RouteApplied:
        """Creates or updates a standalone route. See `apply_service` for `foreseen`."""
        return self._rpc(
            "ApplyRoute",
            RouteApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
            foreseen=list(foreseen),
        )

    def get_route(self, name: str, *, stale: bool = False) -> RouteView:
        """Returns a route by name or ID, such as `web.routes[0]`. Raises NotFound if it is
        missing.
        """
        return self._rpc("GetRoute", RouteView, name=name, stale=stale)

    def list_routes(self, *, stale: bool = False) -> tuple[RouteView, ...]:
        """Returns all routes, including those of services, sorted by host and path."""
        return self._rpc_list("ListRoutes", RouteView, stale=stale)

    def list_certificates(self, *, stale: bool = False) -> tuple[CertificateView, ...]:
        """Returns the certificates that routes use or recently used, sorted by secret name."""
        return self._rpc_list("ListCertificates", CertificateView, stale=stale)

    def order_certificates(
        self,
        names: Sequence[str] = (),
        *,
        older_than: timedelta = timedelta(),
        dry_run: bool = False,
    ) -> tuple[str, ...]:
        """Renews the certificates of these hosts or secrets (default: all) older than `older_than`.

        Returns the names of their secrets. `rotations.wait_issued` waits for them.
        """
        response = self._send(
            "OrderCertificates", names=names, dry_run=dry_run, older_than=older_than
        )
        return tuple(response.secrets)

    def delete_route(self, name: str, *, expected_version: int = 0, dry_run: bool = False) -> bool:
        """Removes a standalone route. Returns True if it existed."""
        return self._rpc_changed(
            "DeleteRoute", name=name, expected_version=expected_version, dry_run=dry_run
        )
