"""Which certificate a route is served with, and which are needed. Pure."""

from collections.abc import Iterable, Mapping
from zlib import crc32

from warren.model.certificates import CertificateState
from warren.model.routes import Route
from warren.model.secrets import FileKey, FileKind
from warren.state import routes
from warren.state.cluster import ClusterState

_LABEL_MAX = 63
Routes = Mapping[str, Route]
"""By their id, as errors and `route ls` call them: `web.routes[0]`, `routes.www`."""


def routes_of(state: ClusterState) -> Routes:
    """All routes of the cluster."""
    return {each.id: each.route for each in routes.every(state)}


def secret_of(host: str) -> str:
    """Name of the secret with the certificate that is ordered for a host.

    Two hosts never share one: a dot becomes a hyphen, a hyphen two.
    """
    kind, name = ("wildcard", host[2:]) if host.startswith("*.") else ("certificate", host)
    text = f"{kind}-{name.replace('-', '--').replace('.', '-')}"
    if len(text) <= _LABEL_MAX:
        return text
    return f"{text[: _LABEL_MAX - 9].rstrip('-')}-{crc32(host.encode()):08x}"


def secret_for(route: Route) -> str:
    """Name of the secret whose certificate the route needs; empty: none."""
    if not route.terminates_tls:
        return ""
    return route.tls_secret or secret_of(route.host)


def needed(every: Iterable[Route]) -> Mapping[str, str]:
    """By secret, the host that a certificate is ordered for; empty for users' own."""
    found: dict[str, str] = {}
    for route in every:
        secret = secret_for(route)
        if secret:
            found[secret] = found.get(secret) or ("" if route.tls_secret else route.host)
    return found


def served(state: ClusterState, route: Route) -> FileKey | None:
    """The version of a secret that edge nodes serve the route with. None: there is none yet."""
    certificate = state.certificates.get(secret_for(route))
    if certificate is None or certificate.facts is None:
        return None
    secret = state.secrets.get(certificate.secret)
    if secret is None or all(each.number != certificate.number for each in secret.versions):
        return None
    return FileKey(kind=FileKind.SECRET, name=certificate.secret, number=certificate.number)


def thumbprint(state: ClusterState) -> str:
    """Of the account that orders: edge nodes answer the authority with it. Empty: none orders."""
    found = [
        each
        for each in state.certificates.values()
        if each.thumbprint and each.state is not CertificateState.OWN
    ]
    # After a new account key, a certificate that failed later may still name the previous account.
    newest = max(
        found, key=lambda each: (each.order is not None, each.since, each.secret), default=None
    )
    return newest.thumbprint if newest is not None else ""
