"""What is to be done about certificates now. Pure; carried out by `manager/issuer.py`.

    WANTED -> ORDERED -> ISSUED -> ORDERED -> …     a renewal is another order
                 \\-> FAILED -> ORDERED               after a pause, or with other settings
                            \\-> ISSUED                if the order was kept

All progress is in the state: a new leader goes on with the order that there is. What was issued
last is served until the next is there, also while orders fail.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.certificates import directories, needs, renewal
from warren.core.certificates.needs import Routes
from warren.core.decisions import earliest
from warren.model.certificates import AcmeSettings, Certificate, CertificateState
from warren.model.errors import AuthorityUnavailable, WarrenError
from warren.model.secrets import FileKind
from warren.state import references
from warren.state.cluster import ClusterState
from warren.state.commands import ForgetCertificate, PutCertificate
from warren.state.routes import edge_nodes

REST = timedelta(hours=1)
"""After each certificate: an authority whose clock is wrong is not asked without end."""
ORDER_KEPT = timedelta(days=7)
"""An order that the CA neither finishes nor refuses is abandoned after this time."""
KEPT_UNNEEDED = timedelta(days=7)
"""A route that is back within a week needs no new order."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """What to do, and when to ask again."""

    commands: tuple[PutCertificate | ForgetCertificate, ...] = ()
    due: tuple[str, ...] = ()
    """Secrets whose next step is due: an order, its end, or a look at a user's own."""
    wake_at: datetime | None = None


def plan(state: ClusterState, routes: Routes, now: datetime) -> Plan:
    """For all certificates at once."""
    if state.cluster is None:
        return Plan()
    needed = needs.needed(routes.values())
    commands: list[PutCertificate | ForgetCertificate] = [*_begun(state, needed, now)]
    due: list[str] = []
    moments: list[datetime | None] = []
    for name, certificate in sorted(state.certificates.items()):
        changed = _noted(certificate, now, needed=name in needed)
        if changed is None:
            expected = certificate.version
            commands.append(ForgetCertificate(secret=name, expected_version=expected))
            continue
        if changed != certificate:
            commands.append(PutCertificate(certificate=changed))
        if certificate.unneeded_since is not None:
            moments.append(certificate.unneeded_since + KEPT_UNNEEDED)
        if certificate.facts is not None and not certificate.warned:
            moments.append(renewal.warns_at(certificate.facts))
        step = next_step_at(state, certificate) if name in needed else None
        moments.append(step)
        if step is not None and step <= now:
            due.append(name)
    wake_at = earliest(moment for moment in moments if moment is not None and moment > now)
    return Plan(commands=tuple(commands), due=tuple(due), wake_at=wake_at)


def obstacle(settings: AcmeSettings, host: str) -> str:
    """Why nothing is ordered for the host, and what to set; empty: it is."""
    if not settings.email:
        return "no certificate: set acme.email of the cluster, or tls_secret of the route"
    if host.startswith("*.") and not settings.dns_hook:
        return "no certificate: a wildcard needs acme.dns_hook of the cluster"
    return ""


def obstacle_in(state: ClusterState, host: str) -> str:
    """Returns why this cluster cannot order a certificate for the host, or "" if it can.

    The HTTP challenge fails without an edge node, and CAs count failed challenges.
    """
    assert state.cluster is not None
    settings = state.cluster.spec.acme
    if why := obstacle(settings, host):
        return why
    if not host.startswith("*.") and not edge_nodes(state):
        return "no certificate: there is no edge node that could answer the CA's challenge"
    return ""


def next_step_at(state: ClusterState, certificate: Certificate) -> datetime | None:
    """When there is something to do for one that is needed. None: not before something changes."""
    assert state.cluster is not None
    newest = references.newest_number(state, FileKind.SECRET, certificate.secret)
    if certificate.state is CertificateState.OWN:
        return certificate.since if newest != certificate.number else None
    if obstacle_in(state, certificate.host):
        return None
    match certificate.state:
        case CertificateState.FAILED:
            is_old = state.cluster.version > certificate.version
            return certificate.since if is_old else renewal.retries_at(certificate)
        case CertificateState.ISSUED if newest >= certificate.number:
            return _renewal_at(state, certificate)
        case _:
            return certificate.since


def can_continue(state: ClusterState, certificate: Certificate, thumbprint: str) -> bool:
    """Tells whether it has an open order at the cluster's directory, placed by this account."""
    order = certificate.order
    return (
        order is not None
        and not directories.is_another(state, order.directory)
        and certificate.thumbprint == thumbprint
    )


def failed(certificate: Certificate, error: WarrenError, now: datetime) -> Certificate:
    """Records a failed step. The order and its key are kept if the CA may still finish it."""
    order, retry_after = None, None
    if isinstance(error, AuthorityUnavailable):
        order = certificate.order
        retry_after = now + error.retry_after if error.retry_after else None
    # An order of an unknown directory may be at a CA that the cluster has left.
    if order is not None and (not order.directory or now - order.key.created_at >= ORDER_KEPT):
        order = None
    return replace(
        certificate,
        state=CertificateState.FAILED,
        since=now,
        order=order,
        failures=certificate.failures + 1,
        reason=str(error),
        retry_after=retry_after,
    )


def _renewal_at(state: ClusterState, certificate: Certificate) -> datetime | None:
    if directories.is_another(state, certificate.directory):
        return certificate.since
    facts, at = certificate.facts, renewal.renews_at(certificate)
    if facts is None or at is None:
        return None
    rest = min(REST, max((facts.not_after - facts.not_before) / 4, renewal.RETRIES[0]))
    return max(at, certificate.since + rest)


def _begun(
    state: ClusterState, needed: Mapping[str, str], now: datetime
) -> Iterator[PutCertificate]:
    for secret, host in sorted(needed.items()):
        if secret not in state.certificates:
            kind = CertificateState.WANTED if host else CertificateState.OWN
            yield PutCertificate(
                certificate=Certificate(secret=secret, host=host, state=kind, since=now)
            )


def _noted(certificate: Certificate, now: datetime, *, needed: bool) -> Certificate | None:
    """With what time and routes have changed; None: forget it."""
    since = certificate.unneeded_since
    if needed:
        certificate = replace(certificate, unneeded_since=None)
    elif not certificate.host or (since is not None and now >= since + KEPT_UNNEEDED):
        return None
    elif since is None:
        certificate = replace(certificate, unneeded_since=now)
    facts = certificate.facts
    if needed and facts is not None and not certificate.warned and now >= renewal.warns_at(facts):
        certificate = replace(certificate, warned=True)
    return certificate
