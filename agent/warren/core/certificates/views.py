"""Builds the status messages, API views and events for certificates."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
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
    name = requirements.wanted_secret(state, route)
    if not name or state.cluster is None:
        return ""
    certificate, facts = state.certificates.get(name), served_facts(state, route)
    if route.tls_secret and route.tls_secret not in state.secrets:
        return f"secret {route.tls_secret} not found"
    reason = _reason(state, certificate) if certificate is not None else ""
    if certificate is None and not route.tls_secret and not route.tls_from:
        reason = orders.order_blocker(state, requirements.candidates(route)[name])
    if facts is None:
        return reason or "no certificate yet"
    if route.tls_secret or route.tls_from or facts.not_after <= now:
        return _problem(facts, reason, now)
    return f"the certificate expires at {_format_time(facts.not_after)}: {reason}" if reason else ""


def served_facts(state: ClusterState, route: Route) -> CertificateFacts | None:
    """Returns the metadata of the certificate that the route is served with, if there is one."""
    served = requirements.served_version(state, route)
    return state.certificates[served.name].facts if served is not None else None


def plan_lines(
    state: ClusterState, before: Iterable[Route], after: Iterable[Route]
) -> tuple[str, ...]:
    """Says how new hosts get their certificates, unless that is by HTTP-01 or from elsewhere."""
    known = {requirements.secret_for_route(route) for route in before}
    settings, lines = requirements.settings_of(state), {}
    for route in after:
        secret = requirements.wanted_secret(state, route)
        host = requirements.candidates(route).get(secret)
        if not host or route.tls_from or requirements.secret_for_route(route) in known:
            continue
        if host != route.host:
            lines[route.host] = f"{route.host} is covered by the certificate for {host}"
        elif settings.uses_dns(host) and secret not in state.certificates:
            blocker = orders.missing_setting(settings, host)
            lines[host] = f"{host}: {blocker or 'its certificate will be ordered with DNS-01'}"
    return tuple(lines.values())


def views(state: ClusterState, routes: RoutesById, now: datetime) -> tuple[CertificateView, ...]:
    """Returns the views of all certificates, sorted by secret name."""
    users = defaultdict(list)
    for key, route in routes.items():
        for secret in requirements.secrets_in_use(state, route):
            users[secret].append(key)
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
            challenge=_challenge(state, each.host) if _is_ordered(each) else "",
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


def _challenge(state: ClusterState, host: str) -> str:
    return "dns-01" if requirements.settings_of(state).uses_dns(host) else "http-01"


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
