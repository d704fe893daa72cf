"""Decides the next step for each certificate. `manager/leader/issuer.py` executes the steps.

    WANTED -> ORDERED -> ISSUED -> ORDERED -> …     a renewal is another order
                     \\-> FAILED -> ORDERED          after a backoff, or when the settings change
                               \\-> ISSUED           if the order was retained

All progress is stored in the state, so a new leader continues the existing order. The most recently
issued certificate is served until the next one is issued, even while orders fail.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.base.decisions import earliest
from warren.core.certificates import directories, renewal, requirements, sharing
from warren.core.certificates.requirements import RoutesById
from warren.core.certificates.sharing import NOT_SHARED, Sharing
from warren.model.certificates import AcmeSettings, Certificate, CertificateState
from warren.model.errors import AuthorityUnavailable, WarrenError
from warren.model.secrets import FileKind
from warren.state import references
from warren.state.cluster import ClusterState
from warren.state.commands import ForgetCertificate, PutCertificate, PutSecret
from warren.state.routes import edge_nodes

ISSUE_COOLDOWN = timedelta(hours=1)
"""The wait after each issued certificate. It prevents endless orders from a CA with a wrong
clock.
"""
ORDER_TIMEOUT = timedelta(days=7)
"""The time after which an order that the CA neither completes nor rejects is abandoned."""
UNUSED_RETENTION = timedelta(days=7)
"""The retention time of an unused certificate. A route that returns within it needs no new
order.
"""
_Command = PutCertificate | ForgetCertificate | PutSecret


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificatePlan:
    """The work that is due for all certificates, and the time to plan again."""

    commands: tuple[_Command, ...] = ()
    due: tuple[str, ...] = ()
    """The secrets whose next step is due: place or finalize an order, or read a user's
    certificate.
    """
    wake_at: datetime | None = None


def plan(state: ClusterState, routes: RoutesById, now: datetime) -> CertificatePlan:
    """Returns the commands and the due steps for all certificates."""
    if state.cluster is None:
        return CertificatePlan()
    needed = requirements.required_secrets(state, routes.values())
    shared = sharing.by_host(routes.values())
    commands: list[_Command] = [*_create_missing(state, needed, shared, now)]
    due: list[str] = []
    wake_ups: list[datetime | None] = []
    for name, certificate in sorted(state.certificates.items()):
        changed = _refresh(certificate, now, needed=name in needed)
        peers = shared.get(certificate.host, NOT_SHARED)
        is_managed = certificate.host and not sharing.name_conflict(state, name, certificate.host)
        if changed is None and certificate.host and not is_managed:
            # ForgetCertificate deletes the secret of a record with a host, but this is a user's.
            own = replace(certificate, host="", state=CertificateState.OWN)
            commands.append(PutCertificate(certificate=own))
            continue
        if changed is None or (is_managed and sharing.is_abandoned(state, certificate, peers)):
            expected = certificate.version
            commands.append(ForgetCertificate(secret=name, expected_version=expected))
            continue
        if is_managed:
            commands += filter(None, (sharing.secret_update(state, certificate, peers, now),))
            changed = sharing.with_source(changed, peers, now) if needed.get(name) else changed
        if changed != certificate:
            commands.append(PutCertificate(certificate=changed))
        if certificate.unneeded_since is not None:
            wake_ups.append(certificate.unneeded_since + UNUSED_RETENTION)
        if certificate.facts is not None and not certificate.warned:
            wake_ups.append(renewal.warns_at(certificate.facts))
        step = next_step_at(state, certificate) if name in needed else None
        if step is not None and peers.export_to and certificate.state is CertificateState.ORDERED:
            step += sharing.VALIDATION_DELAY
        wake_ups.append(step)
        if step is not None and step <= now:
            due.append(name)
    wake_at = earliest(moment for moment in wake_ups if moment is not None and moment > now)
    return CertificatePlan(commands=tuple(commands), due=tuple(due), wake_at=wake_at)


def missing_setting(settings: AcmeSettings, host: str) -> str:
    """Returns which setting is missing to order a certificate for the host, or "" if none is."""
    if not settings.email:
        return "no certificate: set the cluster's acme.email or the route's tls_secret"
    if host.startswith("*.") and not settings.dns_hook:
        return "no certificate: a wildcard host requires the cluster's acme.dns_hook"
    return ""


def order_blocker(state: ClusterState, host: str) -> str:
    """Returns why this cluster cannot order a certificate for the host, or "" if it can.

    The HTTP challenge fails without an edge node, and CAs count failed challenges.
    """
    assert state.cluster is not None
    settings = state.cluster.spec.acme
    if why := missing_setting(settings, host):
        return why
    if not settings.uses_dns(host) and not edge_nodes(state):
        return "no certificate: there is no edge node that could answer the CA's challenge"
    return ""


def next_step_at(state: ClusterState, certificate: Certificate) -> datetime | None:
    """Returns when a required certificate's next step is due, or None if the state must change
    first.
    """
    assert state.cluster is not None
    newest = references.newest_number(state, FileKind.SECRET, certificate.secret)
    if certificate.state is CertificateState.OWN:
        return certificate.since if newest != certificate.number else None
    if order_blocker(state, certificate.host):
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
    """Returns whether the certificate has an open order from this account at the cluster's
    directory.
    """
    order = certificate.order
    return (
        order is not None
        and not directories.is_stale(state, order.directory)
        and certificate.thumbprint == thumbprint
    )


def record_failure(certificate: Certificate, error: WarrenError, now: datetime) -> Certificate:
    """Records a failed step. The order and its key are kept if the CA may still finish it."""
    order, retry_after = None, None
    if isinstance(error, AuthorityUnavailable):
        order = certificate.order
        retry_after = now + error.retry_after if error.retry_after else None
    # An order with an unknown directory may belong to a CA that the cluster no longer uses.
    if order is not None and (not order.directory or now - order.key.created_at >= ORDER_TIMEOUT):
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
    if directories.is_stale(state, certificate.directory):
        return certificate.since
    facts, at = certificate.facts, renewal.renews_at(certificate)
    if facts is None or at is None:
        return None
    cooldown = min(
        ISSUE_COOLDOWN, max((facts.not_after - facts.not_before) / 4, renewal.RETRY_DELAYS[0])
    )
    return max(at, certificate.since + cooldown)


def _create_missing(
    state: ClusterState, needed: Mapping[str, str], shared: Mapping[str, Sharing], now: datetime
) -> Iterator[PutCertificate]:
    for secret, host in sorted(needed.items()):
        is_imported = bool(shared.get(host, NOT_SHARED).from_)
        if secret in state.certificates or (
            is_imported and sharing.name_conflict(state, secret, host)
        ):
            continue
        kind = CertificateState.WANTED if host and not is_imported else CertificateState.OWN
        yield PutCertificate(
            certificate=Certificate(secret=secret, host=host, state=kind, since=now)
        )


def _refresh(certificate: Certificate, now: datetime, *, needed: bool) -> Certificate | None:
    """Updates `unneeded_since` and `warned`. Returns None if the certificate should be deleted."""
    since = certificate.unneeded_since
    if needed:
        certificate = replace(certificate, unneeded_since=None)
    elif not certificate.host or (since is not None and now >= since + UNUSED_RETENTION):
        return None
    elif since is None:
        certificate = replace(certificate, unneeded_since=now)
    facts = certificate.facts
    if needed and facts is not None and not certificate.warned and now >= renewal.warns_at(facts):
        certificate = replace(certificate, warned=True)
    return certificate
