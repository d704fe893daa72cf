"""Tests what an ingress node serves for all kinds of routes, traffic and secrets."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from warren.core.edge import plan
from warren.core.edge.plan import EdgeSecretValues
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.ingress import ProxyCertificate, ProxyConfig, RouteMode, Server, TrafficSplit
from warren.model.routes import Route, RouteTls

CERTIFICATE = ProxyCertificate(
    version=1,
    pem="pem",
    names=("shop.example", "*.shop.example"),
    expires_at=datetime(2027, 1, 1, tzinfo=UTC),
)


def a_route(**values: object) -> EdgeRoute:
    route = Route(**{"host": "shop.example", **values})  # type: ignore[arg-type]
    return EdgeRoute(id="web.routes[0]", route=route, service="web", target=80, certificate="own")


def web(*weights: int, new: tuple[int, ...] = ()) -> ServiceTraffic:
    """Returns traffic with one task per weight, from 10.0.0.1 on. The new tasks come last."""
    return ServiceTraffic(
        name="web",
        vip="10.92.0.1",
        endpoints=tuple(
            Endpoint(
                address=f"10.0.0.{n}",
                task_id=f"t{n}",
                node_id="n",
                slot=n,
                weight=weight,
                new=n > len(weights),
            )
            for n, weight in enumerate((*weights, *new), 1)
        ),
    )


def planned(
    route: EdgeRoute,
    traffic: ServiceTraffic,
    secrets: EdgeSecretValues | None = None,
    before: ProxyConfig | None = None,
) -> plan.EdgePlan:
    table = EdgeTable(routes={route.id: route})
    secrets = secrets or EdgeSecretValues(certificates={"own": CERTIFICATE})
    return plan.plan(table, {traffic.name: traffic}, secrets, before or ProxyConfig())


def server(number: int, weight: int = 100) -> Server:
    return Server(address=f"10.0.0.{number}", port=80, weight=weight)


def test_the_pool_has_spare_server_slots() -> None:
    found = planned(a_route(), web(100, 50))

    assert found.problems == {}
    assert found.served.pools == {"web.routes.0": (server(1), server(2, 50), None, None)}
    assert found.served.doors == {"web.routes.0": RouteMode.SECURE}


def test_new_tasks_have_a_pool_and_a_share_of_their_own() -> None:
    served = planned(a_route(), web(45_000, 45_000, new=(10_000,))).served

    assert served.trials == {"web.routes.0": TrafficSplit(service="web", share=1000)}
    assert served.pools == {
        "web.routes.0": (server(1, 256), server(2, 256), None, None),
        "web.routes.0:new": (server(3, 256), None, None, None),
    }


def test_new_tasks_without_old_ones_form_a_normal_pool() -> None:
    served = planned(a_route(), web(new=(1, 1))).served

    assert served.trials == {}
    assert served.pools.keys() == {"web.routes.0"}


def test_requests_queue_for_a_service_without_tasks() -> None:
    served = planned(a_route(), web()).served

    assert served.waiting == {"web.routes.0"}
    assert served.pools.keys() == {"web.routes.0", "web.routes.0:wait"}


@pytest.mark.parametrize(
    ("route", "door"),
    [
        (a_route(), RouteMode.SECURE),
        (a_route(tls=RouteTls.OFF), RouteMode.PLAIN),
        (a_route(maintenance=True), RouteMode.CLOSED),
        (replace(a_route(), certificate=""), RouteMode.PENDING),
        (a_route(host="a.shop.example"), RouteMode.SECURE),
    ],
)
def test_route_modes(route: EdgeRoute, door: RouteMode) -> None:
    assert planned(route, web(1)).served.doors == {"web.routes.0": door}


@pytest.mark.parametrize(
    ("route", "problem"),
    [
        (
            a_route(host="a.b.shop.example"),
            "the certificate in secret own is for shop.example, *.shop.example, "
            "not for a.b.shop.example",
        ),
        (
            a_route(host="a,b"),
            "host 'a,b' is not a valid host name, such as shop.example or *.shop.example",
        ),
        (
            a_route(request_headers={"X A": "1"}),
            "request_headers: 'X A' is not a valid header name",
        ),
        (
            a_route(response_headers={"X-A": "1\r\nX-B: 2"}),
            "response_headers: the value of X-A contains a line break or another control character",
        ),
        (
            a_route(request_headers={"Content-Length": "1"}),
            "request_headers: Content-Length controls message framing and cannot be set",
        ),
        (replace(a_route(), service="gone"), "service gone not found"),
    ],
)
def test_a_route_that_cannot_be_served_says_why(route: EdgeRoute, problem: str) -> None:
    assert planned(route, web(1)).problems == {"web.routes[0]": problem}


def test_an_invalid_route_does_not_affect_the_others() -> None:
    good, bad = a_route(), replace(a_route(path="no path"), id="web.routes[1]")
    table = EdgeTable(routes={each.id: each for each in (good, bad)})

    found = plan.plan(table, {"web": web(1)}, EdgeSecretValues(), ProxyConfig())

    assert found.served.sites.keys() == {"web.routes.0"}
    assert found.problems.keys() == {"web.routes[1]"}


def test_a_task_keeps_its_slot_and_a_new_one_takes_one_that_was_free() -> None:
    first = planned(a_route(), web(1, 1)).served
    later = replace(web(1, 1, 1), endpoints=web(1, 1, 1).endpoints[1:])

    second = planned(a_route(), later, before=first).served

    assert second.pools == {"web.routes.0": (None, server(2, 1), server(3, 1), None)}
