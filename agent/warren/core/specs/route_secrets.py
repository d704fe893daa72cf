"""Checks at apply time that a secret holds what the routes use it for.

The leader decrypts the value for the check. `manager/leader/issuer.py` detects certificates that
expire later.
"""

from collections.abc import Callable, Iterable, Iterator

from warren.core.certificates import pem, requirements, sharing
from warren.core.edge import passwords
from warren.model.errors import InvalidInput
from warren.model.routes import Route
from warren.model.secrets import SecretSpec
from warren.state import routes
from warren.state.cluster import ClusterState
from warren.state.routes import SECRET_FIELDS, RouteEntry


def check_routes(
    state: ClusterState,
    wanted: Iterable[RouteEntry],
    known: Iterable[Route],
    open_secret: Callable[[str], bytes],
) -> None:
    """Raises InvalidInput for the first route whose secret is unusable.

    Secrets that the `known` routes already use in the same way are not checked again.
    """
    seen = {(route.host, *use) for route in known for use in _uses(route)}
    for each in wanted:
        for field, name in _uses(each.route):
            secret = state.secrets.get(name)
            if secret is None or not secret.versions or (each.route.host, field, name) in seen:
                continue
            if error := _secret_error(each.route, field, name, open_secret(name)):
                subject = "" if field == "users_secret" else f"secret {name} "
                raise InvalidInput(subject + error, path=f"{each.id}.{field}")


def check_secret(state: ClusterState, name: str, value: bytes) -> None:
    """Raises InvalidInput if a route uses the secret and could not use this value."""
    for each in routes.all_routes(state):
        imported = requirements.secret_for_route(each.route) if each.route.tls_from else ""
        for field, used in (*_uses(each.route), ("tls_secret", imported)):
            if used == name and (error := _secret_error(each.route, field, name, value)):
                raise InvalidInput(f"{error} (used by {each.id})", path=f"{name}.value")


def check_sharing(state: ClusterState, before: SecretSpec | None, after: SecretSpec) -> None:
    """Raises InvalidInput if a user changes the peers of a secret that follow its routes."""
    certificate = state.certificates.get(after.name)
    if before is None or certificate is None or before.labels != sharing.labels(certificate.host):
        return
    for key, route_key, is_changed in (
        ("export_to", "tls_export_to", before.export_to != after.export_to),
        ("from", "tls_from", before.from_ != after.from_),
    ):
        if is_changed:
            message = f"follows the routes of {certificate.host}: set {route_key} on one of them"
            raise InvalidInput(message, path=f"{after.name}.{key}")


def _uses(route: Route) -> Iterator[tuple[str, str]]:
    """Yields each field that names a secret, with that name."""
    return ((field, name) for field in SECRET_FIELDS if (name := getattr(route, field)))


def _secret_error(route: Route, field: str, name: str, value: bytes) -> str:
    if field == "tls_secret":
        return pem.validation_error(value, (route.host,))
    if field == "users_secret":
        return passwords.parse(name, 0, value).problem
    try:
        pem.load_ca_bundle(value)
    except InvalidInput as error:
        return str(error)
    return ""
