"""Determines which certificates the routes need, and which one each route is served with.

A route *wants* the wildcard certificate that covers its host if `acme.wildcards` lists it, and
otherwise its own. While the wanted one is missing or about to expire, the route is *served* with
the other, and both are renewed. A change of `acme.wildcards` therefore fails no handshake.
"""

from collections.abc import Iterable, Mapping
from functools import partial
from zlib import crc32

from warren.model.certificates import AcmeSettings, Certificate, CertificateState
from warren.model.routes import Route
from warren.model.secrets import FileKey, FileKind
from warren.state import routes
from warren.state.cluster import ClusterState

_LABEL_MAX = 63
RoutesById = Mapping[str, Route]
"""Routes by the ID that errors and `route ls` show, such as `web.routes[0]` or `routes.www`."""


def routes_of(state: ClusterState) -> RoutesById:
    """Returns all routes of the cluster."""
    return {each.id: each.route for each in routes.all_routes(state)}


def secret_for_host(host: str) -> str:
    """Returns the name of the secret that stores the ACME certificate for a host.

    Dots become hyphens and hyphens are doubled, so two hosts never share a name.
    """
    kind, name = ("wildcard", host[2:]) if host.startswith("*.") else ("certificate", host)
    text = f"{kind}-{name.replace('-', '--').replace('.', '-')}"
    if len(text) <= _LABEL_MAX:
        return text
    return f"{text[: _LABEL_MAX - 9].rstrip('-')}-{crc32(host.encode()):08x}"


def secret_for_route(route: Route) -> str:
    """Returns the name of the secret for the route's own certificate, or "" if it needs none."""
    if not route.terminates_tls:
        return ""
    return route.tls_secret or secret_for_host(route.host)


def settings_of(state: ClusterState) -> AcmeSettings:
    """Returns the cluster's ACME settings, or the defaults before it is created."""
    return state.cluster.spec.acme if state.cluster is not None else AcmeSettings()


def candidates(route: Route) -> Mapping[str, str]:
    """Maps the secrets that can serve the route to their hosts: its own, then a wildcard's.

    The host is "" for a user's secret. Peers share the certificate of the exact host.
    """
    own = secret_for_route(route)
    if not own:
        return {}
    if route.tls_secret:
        return {own: ""}
    parent = route.host.partition(".")[2]
    if route.tls_from or route.tls_export_to or not parent:
        return {own: route.host}
    return {own: route.host, secret_for_host(f"*.{parent}"): f"*.{parent}"}


def wanted_secret(state: ClusterState, route: Route) -> str:
    """Returns the name of the secret that should serve the route, or "" if it needs none."""
    return next(iter(_choices(state, route)), "")


def serving_secret(state: ClusterState, route: Route) -> str:
    """Returns the name of the wanted secret, unless the other candidate is in a better state."""
    return _best(state, _choices(state, route))


def secrets_in_use(state: ClusterState, route: Route) -> Mapping[str, str]:
    """Maps the secrets that the route wants or is served with to their hosts."""
    choices = _choices(state, route)
    if len(choices) < 2:
        return choices
    return {secret: choices[secret] for secret in (next(iter(choices)), _best(state, choices))}


def required_secrets(state: ClusterState, all_routes: Iterable[Route]) -> Mapping[str, str]:
    """Maps each required secret to the host to order a certificate for, or to "" if
    user-provided.
    """
    found = {secret_for_host(each): each for each in settings_of(state).wildcards}
    for route in all_routes:
        for secret, host in secrets_in_use(state, route).items():
            found[secret] = found.get(secret) or host
    return found


def served_version(state: ClusterState, route: Route) -> FileKey | None:
    """Returns the secret version that edge nodes serve the route with, or None if there is none
    yet.
    """
    certificate = _stored(state, serving_secret(state, route))
    if certificate is None:
        return None
    return FileKey(kind=FileKind.SECRET, name=certificate.secret, number=certificate.number)


def thumbprint(state: ClusterState) -> str:
    """Returns the ACME account's thumbprint, which edge nodes use to answer HTTP challenges.

    The result is empty if no certificate has been ordered.
    """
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


def _choices(state: ClusterState, route: Route) -> Mapping[str, str]:
    """Returns the candidates with the wanted one first, without a wildcard that nobody orders."""
    found = dict(candidates(route))
    if len(found) < 2:
        return found
    secret, host = found.popitem()
    if host in settings_of(state).wildcards:
        return {secret: host} | found
    return found | {secret: host} if secret in state.certificates else found


def _best(state: ClusterState, choices: Mapping[str, str]) -> str:
    if len(choices) < 2:
        return next(iter(choices), "")
    return max(choices, key=partial(_rank, state))


def _rank(state: ClusterState, secret: str) -> tuple[int, float]:
    """Ranks a certificate that is being kept valid first, and the others by their expiry.

    This needs no clock: the leader updates `warned` whenever it marks a certificate as needed.
    """
    certificate = _stored(state, secret)
    if certificate is None or certificate.facts is None or not certificate.host:
        return 0, 0
    if certificate.warned or certificate.unneeded_since is not None:
        return 1, certificate.facts.not_after.timestamp()
    return 2, 0


def _stored(state: ClusterState, name: str) -> Certificate | None:
    """Returns the certificate if the secret has the version that the leader has validated."""
    certificate, secret = state.certificates.get(name), state.secrets.get(name)
    if certificate is None or certificate.facts is None or secret is None:
        return None
    return certificate if any(v.number == certificate.number for v in secret.versions) else None
