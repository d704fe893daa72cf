"""Converts routes and their certificates to plain data."""

from typing import Any

from warren.model import manifest, units
from warren.model.certificates import CertificateView
from warren.model.route_views import RouteView


def report(view: RouteView) -> dict[str, Any]:
    """Returns a route with its certificate state and any problems."""
    return {
        **manifest.to_dict(view.spec),
        "id": view.id,
        "certificate": view.certificate.value if view.certificate is not None else None,
        "expires_at": units.format_time(view.expires_at) if view.expires_at is not None else None,
        "problems": list(view.problems),
        "pending": view.pending,
        "owner": view.owner,
        "created_at": units.format_time(view.created_at) if view.created_at else None,
        "expected_version": view.version,
    }


def certificate(view: CertificateView) -> dict[str, Any]:
    """Returns a route certificate's metadata, never its key."""
    return {
        "secret": view.secret,
        "hosts": list(view.hosts),
        "state": view.state.value,
        "expires_at": units.format_time(view.expires_at) if view.expires_at is not None else None,
        "renews_at": units.format_time(view.renews_at) if view.renews_at is not None else None,
        "reason": view.reason,
        "routes": list(view.routes),
        "from": view.from_,
        "issuer": view.issuer,
        "expiring": view.expiring,
        "challenge": view.challenge,
    }
