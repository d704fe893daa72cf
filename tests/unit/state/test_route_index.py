"""Tests that the index of standalone routes follows their changes."""

from warren.model.routes import NamedRoute
from warren.state import route_index
from warren.state.route_index import RouteIndex
from warren.testing.builders import a_state


def test_a_changed_route_moves_and_a_removed_one_leaves_nothing() -> None:
    www = NamedRoute(name="www", host="www.example", service="web")
    old = NamedRoute(name="old", host="old.example", service="web")
    moved = NamedRoute(name="www", host="www.example", path="/api", service="api")
    before, after = a_state(routes=[www, old]), a_state(routes=[moved])

    found = route_index.advance(before.standalone_routes(), after.routes)

    assert found == RouteIndex(
        routes=after.routes,
        by_address={"www.example/api": frozenset({"www"})},
        by_tls_host={"www.example": frozenset({"www"})},
        by_service={"api": frozenset({"www"})},
    )
