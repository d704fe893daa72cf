"""Tests Apply, Get, List and Delete of standalone routes over the fake log."""

from dataclasses import replace
from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.core.views import events
from warren.manager.api.routes import RoutesApi
from warren.manager.api.services import ServicesApi
from warren.manager.authorization import ROOT
from warren.manager.leader.ingress_monitor import IngressMonitor
from warren.manager.workers.sessions import Session, Sessions
from warren.model.edges import EdgeReport
from warren.model.errors import Conflict, FailedPrecondition
from warren.model.route_views import RouteApplied
from warren.model.routes import NamedRoute, Route
from warren.model.services import Port, ServiceSpec
from warren.model.views import Change
from warren.testing.builders import NOON, a_node, a_service, a_spec

from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit

PORTS = (Port(target=8080),)
SHOP = a_service("shop", ports=PORTS, routes=(Route(host="shop.example"),))
STATE = a_cluster_state(nodes=[a_node("w1")], services=[SHOP])


async def apply(kit: Kit, *, foreseen: tuple[ServiceSpec, ...] = (), **values: Any) -> RouteApplied:
    options = {key: values.pop(key, 0) for key in ("expected_version", "dry_run")}
    request = warren_pb2.ApplyRouteRequest(
        spec=convert.to_message(NamedRoute(**{"name": "www", "host": "", **values})),
        fields=values,
        foreseen=map(convert.to_message, foreseen),
        **options,  # type: ignore[arg-type]
    )
    answer = await RoutesApi(kit.context, Sessions()).apply_route(request, ROOT)
    return convert.from_message(answer, RouteApplied)


async def test_a_route_is_created_once_and_only_given_fields_change() -> None:
    async with a_kit(STATE) as kit:
        planned = await apply(kit, host="www.example", service="shop", dry_run=True)
        created = await apply(kit, host="www.example", service="shop")
        again = await apply(kit, host="WWW.example.")
        moved = await apply(kit, redirect="https://shop.example")
        with pytest.raises(Conflict):
            await apply(kit, path="/x", expected_version=101)

        spec = NamedRoute(name="www", host="www.example", service="shop")
        changes = (
            Change(path="host", before="", after="www.example"),
            Change(path="name", before="", after="www"),
            Change(path="service", before="", after="shop"),
        )
        assert planned == RouteApplied(changed=True, before=None, after=spec, changes=changes)
        assert created == replace(planned, version=101)
        assert again == RouteApplied(changed=False, before=spec, after=spec, version=101)
        assert moved.after == replace(spec, service="", redirect="https://shop.example")
        assert kit.state.routes["www"].spec == moved.after


async def test_a_dry_run_sees_what_is_applied_before_it() -> None:
    """Covers a service that the same apply creates, and a host that moves from a service to a
    route.
    """
    new = a_spec("new", ports=PORTS)
    freed = replace(SHOP.spec, routes=())
    async with a_kit(STATE) as kit:
        with pytest.raises(FailedPrecondition, match=r"^www\.service: service new not found$"):
            await apply(kit, host="a.example", service="new", dry_run=True)
        taken = await apply(
            kit, host="shop.example", service="new", dry_run=True, foreseen=(new, freed)
        )
        given = a_spec("web", ports=PORTS, routes=(Route(host="shop.example"),))
        request = warren_pb2.ApplyServiceRequest(
            spec=convert.to_message(given),
            fields=["image", "ports", "routes"],
            dry_run=True,
            foreseen=[convert.to_message(freed)],
        )
        moved = await ServicesApi(kit.context).apply_service(request, ROOT)
        request.dry_run = False
        with pytest.raises(FailedPrecondition, match=r"is already used by service shop$"):
            await ServicesApi(kit.context).apply_service(request, ROOT)

        assert (taken.changed, moved.changed, dict(kit.state.routes)) == (True, True, {})


async def test_routes_that_edge_nodes_cannot_serve_are_listed() -> None:
    sessions, w1, w2 = Sessions(), Session("w1", "w1"), Session("w2", "w2")
    w1.edge = w2.edge = EdgeReport(problems={"shop.routes[0]": "its users_secret is empty"})
    sessions.add(w1)
    sessions.add(w2)
    state = a_cluster_state(
        nodes=[a_node("w1", edge=True), a_node("w2", edge=True)], services=[SHOP]
    )
    async with a_kit(state) as kit:
        api = RoutesApi(kit.context, sessions)
        listed = await api.list_routes(warren_pb2.ListRoutesRequest(), ROOT)
        found = await api.get_route(warren_pb2.GetRouteRequest(name="shop.routes[0]"), ROOT)

        assert list(listed.routes) == [found]
        assert "w1 and 1 more: its users_secret is empty" in found.problems


async def test_lasting_edge_problems_are_reported_by_every_manager() -> None:
    sessions, w1, w2 = Sessions(), Session("w1", "w1"), Session("w2", "w2")
    sessions.add(w1)
    sessions.add(w2)
    async with a_kit() as kit:
        watch, noted = IngressMonitor(kit.context, sessions), []
        refused = EdgeReport(problems={"shop.routes[0]": "HAProxy rejected the route"})
        down = EdgeReport(down="port 80 is held by nginx")
        for first, second in ((refused, down), (refused, down), (EdgeReport(), down)):
            w1.edge, w2.edge = first, second
            before = kit.state
            await watch.check()
            noted.append([event.message for event in events.derive(before, kit.state, NOON)])
        left = dict(kit.state.edge_problems)
        await IngressMonitor(
            kit.context, Sessions()
        ).check()  # A new leader has no reports from any node yet.
        kept = dict(kit.state.edge_problems)
        await watch.check()

        told = [
            "node w2: port 80 is held by nginx",
            "route shop.routes[0]: HAProxy rejected the route",
        ]
        assert noted == [[], told, []]
        assert left == kept == dict(each.split(": ", 1) for each in told)
        assert kit.state.edge_problems == {"node w2": "port 80 is held by nginx"}
