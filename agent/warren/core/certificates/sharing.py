"""Decides how ACME certificates are shared with peered clusters.

Both clusters derive the same secret name from a host. The routes' `tls_export_to` and `tls_from`
become the `export_to` and `from` of that secret, so the certificate crosses like any other secret.
A key on one route applies to its whole host.

An imported certificate has a host, and the state OWN: the leader reads it and never orders it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.model.certificates import Certificate, CertificateState
from warren.model.routes import Route
from warren.model.secrets import SecretSpec
from warren.state.cluster import ClusterState
from warren.state.commands import PutSecret

VALIDATION_DELAY = timedelta(seconds=5)
"""The time between an order and its validation, in which peers learn the account's thumbprint."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Sharing:
    """The peers that share a host's certificate. At most one of the fields is set."""

    export_to: tuple[str, ...] = ()
    from_: str = ""


NOT_SHARED = Sharing()


def by_host(routes: Iterable[Route]) -> Mapping[str, Sharing]:
    """Returns the sharing of each host whose certificate is shared."""
    found: dict[str, Sharing] = {}
    for route in routes:
        if route.tls_from or route.tls_export_to:
            known = found.get(route.host, NOT_SHARED)
            if source := known.from_ or route.tls_from:
                found[route.host] = Sharing(from_=source)
            else:
                peers = sorted({*known.export_to, *route.tls_export_to})
                found[route.host] = Sharing(export_to=tuple(peers))
    return found


def labels(host: str) -> dict[str, str]:
    """Returns the labels that mark a secret as managed by the cluster."""
    return {"certificate": host}


def name_conflict(state: ClusterState, name: str, host: str) -> str:
    """Returns a message if a user's secret has the name that the host's certificate needs."""
    secret = state.secrets.get(name)
    if secret is None or secret.spec.labels == labels(host):
        return ""
    return f"secret {name} already exists and is not managed by ACME; remove it, or use tls_secret"


def with_source(certificate: Certificate, sharing: Sharing, now: datetime) -> Certificate:
    """Switches a needed certificate between ordered and imported. It is served meanwhile."""
    if bool(sharing.from_) is (certificate.state is CertificateState.OWN):
        return certificate
    # The CA refuses an order that replaces the certificate of another account.
    facts = certificate.facts and replace(certificate.facts, identifier="")
    return Certificate(
        secret=certificate.secret,
        host=certificate.host,
        version=certificate.version,
        state=CertificateState.OWN if sharing.from_ else CertificateState.WANTED,
        since=now,
        number=certificate.number,
        facts=facts,
    )


def is_abandoned(state: ClusterState, certificate: Certificate, sharing: Sharing) -> bool:
    """Returns whether the import of a certificate has ended before its first version arrived."""
    if sharing.from_ or certificate.state is not CertificateState.OWN:
        return False
    secret = state.secrets.get(certificate.secret)
    return secret is None or not secret.versions


def secret_update(
    state: ClusterState, certificate: Certificate, sharing: Sharing, now: datetime
) -> PutSecret | None:
    """Returns the command that gives the certificate's secret this sharing, if it needs one."""
    secret = state.secrets.get(certificate.secret)
    if secret is None and not sharing.from_:
        return None
    new = SecretSpec(name=certificate.secret, labels=labels(certificate.host))
    before = secret.spec if secret is not None else new
    if (before.export_to, before.from_) == (sharing.export_to, sharing.from_):
        return None
    delay = before.delay if sharing.from_ else timedelta()
    return PutSecret(
        spec=replace(before, export_to=sharing.export_to, from_=sharing.from_, delay=delay),
        value=None,
        expected_version=secret.version if secret is not None else 0,
        mark="",
        by="the cluster",
        now=now,
    )
