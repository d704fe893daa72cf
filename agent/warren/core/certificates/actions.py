"""Handles a user's request to renew certificates early. The API calls these pure functions."""

from collections.abc import Collection
from dataclasses import replace
from datetime import datetime, timedelta

from warren.core.certificates import orders, requirements
from warren.model.certificates import Certificate, CertificateState
from warren.model.errors import FailedPrecondition, NotFound
from warren.state.cluster import ClusterState

_IN_PROGRESS = (CertificateState.WANTED, CertificateState.ORDERED)


def renew(
    state: ClusterState, names: Collection[str], older_than: timedelta, now: datetime
) -> tuple[Certificate, ...]:
    """Returns the selected certificates that are at least `older_than` old, marked for renewal.

    `names` are hosts or secret names. If it is empty, all certificates that the cluster can order
    are selected. A certificate whose order is already in progress is returned unchanged.
    """
    needed = requirements.required_secrets(state, requirements.routes_of(state).values())
    if names:
        found = [_find_by_name(state, name, needed) for name in sorted(set(names))]
    else:
        certificates = state.certificates.values()
        found = [each for each in certificates if _blocker(state, each, needed) == ""]
    chosen = {
        each.secret: _mark_for_renewal(each, now)
        for each in found
        if _is_old(each, older_than, now)
    }
    return tuple(chosen[secret] for secret in sorted(chosen))


def _find_by_name(state: ClusterState, name: str, needed: Collection[str]) -> Certificate:
    for each in state.certificates.values():
        if name in (each.secret, each.host):
            if why := _blocker(state, each, needed):
                raise FailedPrecondition(f"{name}: {why}")
            return each
    raise NotFound(f"certificate for {name} not found")


def _blocker(state: ClusterState, certificate: Certificate, needed: Collection[str]) -> str:
    """Returns why the certificate cannot be ordered and what to do, or "" if it can."""
    assert state.cluster is not None, "certificates exist only in an initialized cluster"
    secret = state.secrets.get(certificate.secret)
    if secret is not None and secret.spec.from_:
        return f"is imported from {secret.spec.from_}; renew it in that cluster"
    if certificate.state is CertificateState.OWN:
        return f"is user-provided; replace it with warren secret rotate {certificate.secret}"
    if certificate.secret not in needed:
        return "no route uses this certificate anymore"
    return orders.order_blocker(state, certificate.host)


def _is_old(certificate: Certificate, older_than: timedelta, now: datetime) -> bool:
    """Returns whether the certificate is at least this old. An unissued one always counts as
    old.
    """
    facts = certificate.facts
    return facts is None or now - facts.not_before >= older_than


def _mark_for_renewal(certificate: Certificate, now: datetime) -> Certificate:
    if certificate.state in _IN_PROGRESS:
        return certificate
    return replace(certificate, state=CertificateState.WANTED, since=now, reason="", order=None)
