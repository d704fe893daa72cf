"""What users have certificates do: be ordered anew, before their time. Pure; called by the API."""

from collections.abc import Collection
from dataclasses import replace
from datetime import datetime, timedelta

from warren.core.certificates import needs, orders
from warren.model.certificates import Certificate, CertificateState
from warren.model.errors import FailedPrecondition, NotFound
from warren.state.cluster import ClusterState

_UNDER_WAY = (CertificateState.WANTED, CertificateState.ORDERED)


def renew(
    state: ClusterState, names: Collection[str], older_than: timedelta, now: datetime
) -> tuple[Certificate, ...]:
    """Those of these names (hosts, or secrets), by default all that are ordered, if they are that
    old: as they are then. The next order of some was under way already: they stay as they are."""
    needed = needs.needed(needs.routes_of(state).values())
    if names:
        found = [_named(state, name, needed) for name in sorted(set(names))]
    else:
        every = state.certificates.values()
        found = [each for each in every if _obstacle(state, each, needed) == ""]
    chosen = {each.secret: _renewed(each, now) for each in found if _is_old(each, older_than, now)}
    return tuple(chosen[secret] for secret in sorted(chosen))


def _named(state: ClusterState, name: str, needed: Collection[str]) -> Certificate:
    for each in state.certificates.values():
        if name in (each.secret, each.host):
            if why := _obstacle(state, each, needed):
                raise FailedPrecondition(f"{name}: {why}")
            return each
    raise NotFound(f"there is no certificate for {name}")


def _obstacle(state: ClusterState, certificate: Certificate, needed: Collection[str]) -> str:
    """Why it is not ordered at all, and what to do; empty: it is."""
    assert state.cluster is not None, "it has certificates"
    if certificate.state is CertificateState.OWN:
        return f"is your own: warren secret rotate {certificate.secret} replaces it"
    if certificate.secret not in needed:
        return "no route needs this certificate any more"
    return orders.obstacle_in(state, certificate.host)


def _is_old(certificate: Certificate, older_than: timedelta, now: datetime) -> bool:
    """One that is not there yet is older than any."""
    facts = certificate.facts
    return facts is None or now - facts.not_before >= older_than


def _renewed(certificate: Certificate, now: datetime) -> Certificate:
    if certificate.state in _UNDER_WAY:
        return certificate
    return replace(certificate, state=CertificateState.WANTED, since=now, reason="", order=None)
