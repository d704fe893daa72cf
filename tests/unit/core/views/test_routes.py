"""Tests the views of routes: their certificate, and every problem that affects clients."""

from dataclasses import replace

import pytest
from warren.core.assignments import edge_tables
from warren.core.views import routes
from warren.model.certificates import AcmeSettings, CertificateState
from warren.model.edges import EdgeReport
from warren.model.errors import NotFound
from warren.model.route_views import RouteView
from warren.model.routes import ForwardAuth, NamedRoute, Route, RouteTls
from warren.model.services import Port
from warren.testing.builders import (
    NOON,
    a_certificate,
    a_node,
    a_secret,
    a_service,
    a_state,
    at,
    certificate_facts,
)

PORTS = (Port(target=8080),)


def test_routes_of_services_and_objects_are_shown_with_their_certificates() -> None:
    certificate = a_certificate(
        number=1, state=CertificateState.ISSUED, facts=certificate_facts(90)
    )
    own = (Route(host="shop.example"), Route(host="a.example", tls=RouteTls.OFF))
    www = NamedRoute(name="www", host="www.shop.example", redirect="https://shop.example")
    state = a_state(
        nodes=[a_node("w1", edge=True)],
        services=[
            a_service("shop", ports=PORTS, routes=own),
            a_service("old", ports=PORTS, routes=own, removing=True),
        ],
        routes=[www],
        secrets=[a_secret(certificate.secret)],
        certificates=[certificate],
        acme=AcmeSettings(email="anna@shop.example"),
    )

    reports = {"w1": EdgeReport(down="port 80 is held by nginx")}
    found = routes.views(state, at(60), reports)

    plain, shop, redirect = found
    assert plain == RouteView(
        id="shop.routes[1]",
        spec=NamedRoute(name="", host="a.example", tls=RouteTls.OFF, service="shop"),
        version=1,
        created_at=NOON,
        problems=("w1: port 80 is held by nginx",),
    )
    assert shop == RouteView(
        id="shop.routes[0]",
        spec=NamedRoute(name="", host="shop.example", service="shop"),
        version=1,
        created_at=NOON,
        certificate=CertificateState.ISSUED,
        expires_at=certificate.facts.not_after if certificate.facts else NOON,
        problems=("w1: port 80 is held by nginx",),
    )
    assert (redirect.spec, redirect.certificate) == (www, CertificateState.WANTED)
    assert redirect.problems == ("no certificate yet", "w1: port 80 is held by nginx")
    assert routes.view(state, "www", at(60), reports) == redirect
    assert routes.view(state, "shop.routes[1]", at(60), reports) == plain
    with pytest.raises(NotFound, match=r"^route shop not found$"):
        routes.view(state, "shop", at(60), {})
    with pytest.raises(NotFound, match=r"^route  not found$"):
        routes.view(state, "", at(60), {})


def test_a_route_reports_dependencies_that_were_removed() -> None:
    state = a_state(
        services=[a_service("db", ports=())],
        routes=[
            NamedRoute(name="a", host="a.example", service="gone", tls=RouteTls.OFF),
            NamedRoute(name="b", host="b.example", service="db", port="http", tls=RouteTls.OFF),
        ],
    )

    problems = [view.problems for view in routes.views(state, NOON, {})]

    assert problems == [
        ("there is no edge node", "service gone not found"),
        ("there is no edge node", "service db has no port http"),
    ]


def test_a_route_is_pending_until_every_working_edge_node_has_applied_it():
    route = Route(host="shop.example", tls=RouteTls.OFF)
    state = a_state(services=[replace(a_service("shop", routes=(route,)), version=9)])

    def is_pending(report, carried):
        reports = {"w1": EdgeReport(), "w2": report}
        return routes.view(state, "shop.routes[0]", NOON, reports, {"w1": 9, "w2": carried}).pending

    assert [
        is_pending(EdgeReport(), 8),
        is_pending(EdgeReport(pending=("shop.routes[0]",)), 9),
        is_pending(EdgeReport(pending=("other.routes[0]",)), 9),
        is_pending(EdgeReport(down="port 80 is held"), 8),
    ] == [True, True, False, False]


def test_an_older_worker_is_given_a_closed_route_instead_of_options_that_it_would_ignore():
    auth = ForwardAuth(service="auth", port=80)
    route = Route(host="shop.example", path="/admin", tls=RouteTls.OFF, forward_auth=auth)
    shop = a_service("shop", ports=(Port(target=80),), routes=(route,))
    state = a_state(nodes=[a_node("w1", edge=True)], services=[shop])
    reports = {"w1": EdgeReport(), "w2": EdgeReport(supports_extended=True)}

    told = edge_tables.advance(edge_tables.EdgeTables(), state).table.routes["shop.routes[0]"]

    assert told.route == Route(host="shop.example", path="/admin", maintenance=True)
    assert told.declared == route
    assert routes.view(state, "shop.routes[0]", NOON, reports).problems == (
        "w1: this node's version of Warren is too old for the route: upgrade it",
    )


def test_a_worker_that_would_ignore_subpaths_only_keeps_the_route_closed_and_restricted():
    route = Route(
        host="shop.example", path="/a", tls=RouteTls.OFF, allow=("10.0.0.0/8",), subpaths_only=True
    )
    shop = a_service("shop", ports=(Port(target=80),), routes=(route,))
    nodes = [a_node("w1", edge=True, features=()), a_node("w2", edge=True)]
    state = a_state(nodes=nodes, services=[shop])
    reports = dict.fromkeys(("w1", "w2"), EdgeReport(supports_extended=True))

    told = edge_tables.advance(edge_tables.EdgeTables(), state).table.routes["shop.routes[0]"]

    assert told.route == Route(host="shop.example", path="/a", maintenance=True)
    assert told.extended == replace(route, maintenance=True, subpaths_only=False)
    assert told.declared == route
    assert routes.view(state, "shop.routes[0]", NOON, reports).problems == (
        "w1: this node's version of Warren is too old for the route: upgrade it",
    )
