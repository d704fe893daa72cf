"""Builds the status messages, API views and events for certificates."""

from collections import defaultdict
from collections.abc import Iterator
from datetime import datetime

from warren.core.certificates import orders, renewal, requirements
from warren.core.certificates.requirements import RoutesById
from warren.model.certificates import (
    Certificate,
    CertificateFacts,
    CertificateState,
    CertificateView,
)
from warren.model.events import EventKind
from warren.model.routes import Route
from warren.state.cluster import ClusterState


def route_problem(state: ClusterState, route: Route, now: datetime) -> str:
    """Returns the route's certificate problem for `route ls`, or "" if there is none."""
    name = requirements.secret_for_route(route)
    if not name or state.cluster is None:
        return ""
    certificate = state.certificates.get(name)
    facts = certificate.facts if certificate is not None else None
    if route.tls_secret and route.tls_secret not in state.secrets:
        return f"secret {route.tls_secret} not found"
    reason = _reason(state, certificate) if certificate is not None else ""
    if certificate is None and not route.tls_secret and not route.tls_from:
        reason = orders.order_blocker(state, route.host)
    if facts is None or requirements.served_version(state, route) is None:
        return reason or "no certificate yet"
    if route.tls_secret or route.tls_from or facts.not_after <= now:
        return _problem(facts, reason, now)
    return f"the certificate expires at {_format_time(facts.not_after)}: {reason}" if reason else ""


def views(state: ClusterState, routes: RoutesById, now: datetime) -> tuple[CertificateView, ...]:
    """Returns the views of all certificates, sorted by secret name."""
    users = defaultdict(list)
    for key, route in routes.items():
        users[requirements.secret_for_route(route)].append(key)
    return tuple(
        CertificateView(
            secret=name,
            hosts=(each.host,) if each.host else each.facts.names if each.facts else (),
            state=each.state,
            expires_at=each.facts.not_after if each.facts is not None else None,
            renews_at=renewal.renews_at(each) if _is_ordered(each) else None,
            reason=_reason(state, each)
            if _is_ordered(each)
            else _problem(each.facts, each.reason, now),
            routes=tuple(users[name]),
            from_=state.secrets[name].spec.from_ if name in state.secrets else "",
            expiring=each.facts is not None and renewal.warns_at(each.facts) <= now,
        )
        for name, each in sorted(state.certificates.items())
    )


def events(
    old: Certificate | None, new: Certificate, now: datetime
) -> Iterator[tuple[EventKind, str]]:
    """Yields the events for a change to one certificate."""
    what = f"certificate for {new.host}" if new.host else f"certificate in secret {new.secret}"
    facts, before = new.facts, old.facts if old is not None else None
    if facts is not None and facts != before:
        yield EventKind.CERTIFICATE_ISSUED, f"{what} is valid until {_format_time(facts.not_after)}"
        # A CA whose clock is a few seconds ahead of ours should not cause an event.
        if not _is_ordered(new) and (invalidity := _validity_error(facts, now)):
            yield EventKind.CERTIFICATE_FAILED, f"{what}: {invalidity}"
    if new.reason and (old is None or (old.reason, old.failures) != (new.reason, new.failures)):
        yield EventKind.CERTIFICATE_FAILED, f"{what}: {new.reason}"
    if facts is not None and new.warned and not (old is not None and old.warned):
        reason = _reason_suffix(new.reason)
        yield (
            EventKind.CERTIFICATE_EXPIRES,
            f"{what} expires at {_format_time(facts.not_after)}{reason}",
        )


def incomplete_chain(issuer: str) -> str:
    """Describes a chain that lacks the leaf's issuer. That is harmless if it is a private root."""
    return (
        f"the chain does not include the issuer's certificate ({issuer}), so only clients that "
        "already trust this issuer accept it: add the issuer's certificate to the secret"
    )


def _is_ordered(certificate: Certificate) -> bool:
    """Returns False for a certificate that a user or a peered cluster provides."""
    return bool(certificate.host) and certificate.state is not CertificateState.OWN


def _problem(facts: CertificateFacts | None, reason: str, now: datetime) -> str:
    invalidity = _validity_error(facts, now) if facts is not None else ""
    return f"{invalidity}{_reason_suffix(reason)}" if invalidity else reason


def _validity_error(facts: CertificateFacts, now: datetime) -> str:
    if facts.not_after <= now:
        return f"the certificate expired at {_format_time(facts.not_after)}"
    if now < facts.not_before:
        return f"the certificate is not valid before {_format_time(facts.not_before)}"
    return ""


def _reason(state: ClusterState, certificate: Certificate) -> str:
    if certificate.state is CertificateState.OWN or state.cluster is None:
        return certificate.reason
    return certificate.reason or orders.order_blocker(state, certificate.host)


def _reason_suffix(reason: str) -> str:
    return f": {reason}" if reason else ""


def _format_time(moment: datetime) -> str:
    return f"{moment:%Y-%m-%d %H:%M} UTC"
