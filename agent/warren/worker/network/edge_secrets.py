"""Parses the secrets that routes use: certificates, users and CA bundles."""

from collections.abc import Callable, Iterator

from warren.core.edge import passwords, plan
from warren.core.edge.plan import SecretValue
from warren.model.edges import EdgeTable
from warren.model.errors import InvalidInput
from warren.model.ingress import CaBundle, ProxyCertificate, ProxyConfig, Users

_Parser = Callable[[str, int, bytes], SecretValue]


class SecretParser:
    """Parses each version of a secret once."""

    def __init__(self, secret: Callable[[str, int], bytes | None]) -> None:
        """`secret` returns the value of a secret version, if this node has it."""
        self._secret = secret
        self._parsed: dict[tuple[_Parser, str, int], SecretValue] = {}

    def read(self, table: EdgeTable, before: ProxyConfig) -> plan.EdgeSecretValues:
        """Returns the table's secrets. A missing or invalid secret keeps its previous value."""
        known = before.certificates.keys() | before.users.keys() | before.ca_bundles.keys()
        parsed, updates = {}, []
        for parser, name in dict.fromkeys(_uses(table)):
            key = (parser, name, table.secrets[name])
            value = self._parsed.get(key)
            if value is None and (data := self._secret(*key[1:])) is not None:
                value = parser(*key[1:], data)
            if value is not None:
                parsed[key] = value
                updates.append((name, value))
            elif name not in known:
                updates.append((name, f"waiting for secret {name}, which no manager has sent yet"))
        self._parsed = parsed
        previous = plan.EdgeSecretValues(
            certificates=before.certificates, users=before.users, ca_bundles=before.ca_bundles
        )
        return plan.update_secrets(previous, updates)


def read_certificate(name: str, version: int, data: bytes) -> ProxyCertificate | str:
    """Returns the certificate chain and its key, or an error message if they are invalid."""
    # Only edge nodes need this library. `worker/certificates.py` explains its cost.
    from warren.core.certificates import pem

    try:
        loaded = pem.load(data)
    except InvalidInput as error:
        return f"secret {name} {error}"
    return ProxyCertificate(
        version=version,
        pem=loaded.text,
        names=loaded.facts.names,
        expires_at=loaded.facts.not_after,
    )


def read_users(name: str, version: int, data: bytes) -> Users:
    """Returns the users in a secret, skipping invalid lines."""
    return passwords.parse(name, version, data)


def read_ca_bundle(name: str, _version: int, data: bytes) -> CaBundle | str:
    """Returns the CA certificates in a secret, or an error message if there are none."""
    from warren.core.certificates import pem

    try:
        return CaBundle(pem=pem.load_ca_bundle(data))
    except InvalidInput as error:
        return f"secret {name} {error}"


def _uses(table: EdgeTable) -> Iterator[tuple[_Parser, str]]:
    for edge_route in table.routes.values():
        route = edge_route.declared
        uses: list[tuple[_Parser, str]] = [(read_certificate, edge_route.certificate)]
        uses.append((read_users, route.users_secret))
        uses += ((read_ca_bundle, name) for name in route.ca_secrets)
        yield from (use for use in uses if use[1] in table.secrets)
