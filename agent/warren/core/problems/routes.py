"""Finds the problems of routes and of their certificates."""

from collections.abc import Iterator
from datetime import datetime

from warren.core.certificates import renewal, requirements
from warren.core.certificates import views as certificate_views
from warren.core.federation import sources
from warren.core.problems import services
from warren.core.problems.problem import Kind, Problem, Subject, expiry
from warren.core.views import routes
from warren.model.certificates import Certificate
from warren.model.route_views import RouteView
from warren.state.cluster import ClusterState


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of all routes, and of the certificates that routes need."""
    reported = set()
    for view in certificate_views.views(state, {}, now):
        certificate = state.certificates[view.secret]
        if certificate.unneeded_since is None and (
            found := _certificate(certificate, view.reason, now)
        ):
            reported.add(view.secret)
            yield found
    for route in routes.views(state, now, {}):
        # A certificate is listed once, instead of for each route that uses it.
        is_reported = requirements.wanted_secret(state, route.spec) in reported
        known = certificate_views.route_problem(state, route.spec, now) if is_reported else ""
        subject = Subject(Kind.ROUTE, route.spec.name or route.id)
        for reason in route_reasons(state, route):
            if reason and reason != known:
                problem = subject.critical(f"{route.spec.host}{route.spec.path}: {reason}")
                yield problem.expected_if(services.is_starting(state, route.spec.service, now))


def _certificate(certificate: Certificate, reason: str, now: datetime) -> Problem | None:
    subject = Subject(Kind.CERTIFICATE, certificate.host or certificate.secret)
    facts, suffix = certificate.facts, f": {reason}" if reason else ""
    if facts is None and reason:
        return subject.critical(f"there is no certificate{suffix}", certificate.since)
    if facts is None:
        return subject.unfinished("the certificate has not been issued yet", certificate.since, now)
    if facts.not_after <= now:
        message = f"the certificate {expiry(facts.not_after, now)}"
        return subject.critical(reason if reason.startswith(message) else message + suffix)
    if now >= renewal.warns_at(facts):
        return subject.warning(f"the certificate {expiry(facts.not_after, now)}{suffix}")
    return subject.warning(reason) if reason else None


def route_reasons(state: ClusterState, route: RouteView) -> Iterator[str]:
    """Yields why a route cannot serve, from the state alone. Some reasons may be empty."""
    yield from route.problems
    yield state.edge_problems.get(f"route {route.id}", "")
    name = route.spec.service
    if name in state.services and not (state.services[name].stopped or _has_backend(state, name)):
        yield f"service {name} has no ready task"


def _has_backend(state: ClusterState, service: str) -> bool:
    if any(task.ready for task in state.tasks_of(service)):
        return True
    failover = state.imports.get(service)
    return (
        failover is not None
        and sources.serving(sources.of_import(state, failover.spec)) is not None
    )
