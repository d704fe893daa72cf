"""Tests that the log decides who owns a host and path when two claim it concurrently."""

from dataclasses import replace

from warren.model.routes import NamedRoute, Route, StoredRoute
from warren.model.services import Port
from warren.state import commands as c
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_node, a_secret, a_spec, a_state, at

SHOP = Route(host="shop.example")
PORTS = (Port(target=8080),)
WWW = NamedRoute(name="www", host="shop.example", redirect="https://www.shop.example")


def put(name: str, *routes: Route, version: int = 0) -> c.PutService:
    spec = a_spec(name, ports=PORTS, routes=routes)
    return c.PutService(spec=spec, expected_version=version, now=NOON)


def after(state: ClusterState, *commands: c.Command) -> tuple[ClusterState, list[str]]:
    """Applies the commands, and returns the state and the messages of any rejections."""
    refusals = []
    for command in commands:
        state, outcome = apply(state, command)
        if isinstance(outcome, c.Rejected):
            refusals.append(f"{outcome.reason}: {outcome.message}")
    return state, refusals


def test_the_second_claim_of_an_address_is_rejected() -> None:
    route = c.PutRoute(spec=WWW, expected_version=0, now=NOON)

    state, refusals = after(a_state(), put("shop", SHOP), put("web", SHOP), route)

    held = "shop.example/ is already used by service shop"
    assert refusals == [
        f"FailedPrecondition: web.routes[0]: {held}",
        f"FailedPrecondition: routes.www: {held}",
    ]
    assert (list(state.services), dict(state.routes)) == (["shop"], {})


def test_an_address_is_free_once_its_service_gives_it_up_or_is_removed() -> None:
    state, refusals = after(
        a_state(),
        put("shop", SHOP),
        put("shop", version=101),
        put("web", SHOP),
        c.RemoveService(name="web", expected_version=0, now=NOON),
        put("new", SHOP),
        c.ForgetService(name="web"),
        put("late", SHOP),
    )

    assert refusals == [
        "FailedPrecondition: late.routes[0]: shop.example/ is already used by service new"
    ]
    assert state.holder_of_route("shop.example/") == "new"


def test_changing_routes_creates_no_revision() -> None:
    state, _ = after(a_state(), put("shop"), put("shop", SHOP, version=101))

    assert (state.services["shop"].spec.routes, state.services["shop"].revision) == ((SHOP,), 1)


def test_an_object_is_created_changed_and_removed_by_its_version() -> None:
    moved = replace(WWW, redirect="https://new.example")
    changes = (
        c.PutRoute(spec=WWW, expected_version=0, now=NOON),
        c.PutRoute(spec=moved, expected_version=7, now=at(1)),
        c.PutRoute(spec=moved, expected_version=101, now=at(2)),
    )

    state, refusals = after(a_state(), *changes)
    gone, others = after(
        state,
        c.RemoveRoute(name="www", expected_version=101),
        c.RemoveRoute(name="www", expected_version=103),
        c.RemoveRoute(name="www", expected_version=0),
    )

    assert refusals == [
        "Conflict: route www was changed concurrently: expected version 7, found 101"
    ]
    assert state.routes == {
        "www": StoredRoute(spec=moved, version=103, created_at=NOON, updated_at=at(2))
    }
    assert others == [
        "Conflict: route www was changed concurrently: expected version 101, found 103",
        "NotFound: route www not found",
    ]
    assert gone.routes == {}


def test_a_secret_that_a_route_needs_must_exist_and_cannot_be_removed() -> None:
    guarded = replace(SHOP, users_secret="users")
    with_secret = a_state(secrets=[a_secret("users")])
    remove = c.RemoveSecret(name="users", expected_version=0)
    www = c.PutRoute(
        spec=replace(WWW, host="w.example", users_secret="users"), expected_version=0, now=NOON
    )

    _, without = after(a_state(), put("shop", guarded))
    _, used = after(with_secret, put("shop", guarded), www, remove)

    assert without == ["FailedPrecondition: shop.routes[0].users_secret: secret users not found"]
    assert used == ["FailedPrecondition: secret users is used by service shop, route www"]


def test_edge_nodes_and_services_do_not_share_ports() -> None:
    published = a_spec("web", ports=(Port(target=8080, published=80),))
    publish = c.PutService(spec=published, expected_version=0, now=NOON)
    node = a_node("w1")
    make_edge = c.PutNodeSpec(
        node_id="w1", spec=replace(node.spec, edge=True), expected_version=node.version
    )

    _, first = after(a_state(nodes=[node]), publish, make_edge)
    _, second = after(a_state(nodes=[node]), make_edge, publish)
    _, joined = after(a_state(), publish, c.AddNode(node=a_node("w2", edge=True)))

    wanted = "port 80/tcp is published by service web; replace that published port with a route"
    assert first == [f"FailedPrecondition: w1.edge: {wanted}"]
    assert second == [
        "FailedPrecondition: web.ports[0].published: 80/tcp is used by the ingress nodes (w1); "
        'remove the published port and use routes: [{host: "*", port: 8080, tls: off}] (or '
        "--routes 'host=*,port=8080,tls=off'), or a host name in place of \"*\""
    ]
    assert joined == [f"FailedPrecondition: w2.edge: {wanted}"]
