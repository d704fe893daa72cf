"""Tests routes that involve a peer: catalogs, edge tables, warnings and refusals."""

from dataclasses import replace

import pytest
from warren.core.assignments import edge_tables
from warren.core.catalogs import catalogs
from warren.core.specs import route_specs
from warren.core.views import routes
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.routes import NamedRoute, Route, RouteTls, StoredRoute
from warren.model.services import Port
from warren.testing.builders import NOON, a_certificate, a_service, a_state
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    an_export,
    an_import,
    federated,
)

HOST, THUMBPRINT = "shop.example", "t" * 43


def web(*declared, **values):
    return a_service("web", ports=(Port(target=80),), routes=declared, **values)


def west(**values):
    peering = a_peering(services=[an_export()], links=[a_link()])
    return replace(peering, catalog=replace(peering.catalog, **values))


def a_cluster(*services, peering=None, imports=()):
    state = a_state(services=services, nodes=[a_border_node(edge=True)])
    return federated(state, peerings=[peering or west(), a_peering("south")], imports=imports)


def test_only_an_importer_learns_the_thumbprint_and_it_does_before_the_first_certificate():
    state = a_cluster(web(Route(host=HOST, tls_export_to=("west",))))
    before = catalogs.advance(catalogs.Catalogs(), state, NOON)
    ordered = a_certificate(thumbprint=THUMBPRINT)

    after = catalogs.advance(before, replace(state, certificates={ordered.secret: ordered}), NOON)

    assert {n: (c.acme_thumbprint, c.ordered_hosts) for n, c in after.by_peering.items()} == {
        "west": (THUMBPRINT, (HOST,)),
        "south": ("", ()),
    }


def test_a_peers_thumbprint_reaches_only_the_routes_that_name_the_peer():
    declared = (Route(host=HOST, tls_from="west"), Route(host="b.example"))
    state = a_cluster(web(*declared))
    tables = edge_tables.advance(edge_tables.EdgeTables(), state)
    peering = west(acme_thumbprint=THUMBPRINT)
    paused = replace(peering, spec=replace(peering.spec, paused=True))

    for peerings, expected in (
        ([peering], THUMBPRINT),
        ([paused], ""),
        ([peering], THUMBPRINT),
        ([], ""),
    ):
        tables = edge_tables.advance(tables, federated(state, peerings=peerings))
        found = {each.route.host: each.thumbprint for each in tables.table.routes.values()}
        assert found == {HOST: expected, "b.example": ""}


@pytest.mark.parametrize(
    ("route", "words"),
    [
        (Route(host=HOST), "west also orders a certificate for shop.example"),
        (Route(host=HOST, tls_from="west"), "west does not export a certificate for shop.example"),
        (Route(host=HOST, tls_from="north"), "tls_from: peering north not found"),
        (Route(host="b.example", tls_export_to=("north",)), "peering north not found"),
        (Route(host="b.example"), None),
        (Route(host=HOST, tls=RouteTls.OFF), None),
    ],
)
def test_a_disagreement_with_a_peer_is_a_warning(route, words):
    service = web(route)
    state = a_cluster(service, peering=west(ordered_hosts=(HOST,)), imports=[an_import()])

    found = routes.service_warnings(state, service.spec)

    assert [words in each for each in found] == ([True] if words else [])


@pytest.mark.parametrize(
    ("declared", "words"),
    [
        ([{"tls_from": "a", "tls_export_to": ("b",)}], "only the cluster that orders it"),
        ([{"tls_from": "a", "tls_secret": "own"}], "set from on secret own"),
        ([{"tls_export_to": ("a",), "tls": RouteTls.OFF}], "requires tls: auto"),
        ([{"tls_from": "a", "tls": RouteTls.PASSTHROUGH}], "cannot be used with tls passthrough"),
        ([{"tls_export_to": ("a", "a")}], "names a peer more than once"),
        ([{"tls_from": "a"}, {"tls_from": "b", "path": "/b"}], "has b order its certificate"),
        ([{"tls_from": "a"}, {"tls_export_to": ("a",), "path": "/b"}], "has this cluster order"),
    ],
)
def test_contradictory_keys_are_refused(declared, words):
    spec = web(*(Route(host=HOST, **each) for each in declared)).spec

    with pytest.raises((InvalidInput, FailedPrecondition), match=words):
        route_specs.check_service(spec, a_cluster())


def test_a_standalone_route_leads_to_an_import_for_as_long_as_it_exists():
    spec = NamedRoute(name="shop", host=HOST, service="web", port="80", tls=RouteTls.OFF)
    stored = StoredRoute(spec=spec, version=1, created_at=NOON, updated_at=NOON)
    state = replace(a_cluster(imports=[an_import()]), routes={"shop": stored})
    route_specs.check_standalone(spec, state)

    tables = edge_tables.advance(edge_tables.EdgeTables(), state)

    route = tables.table.routes["routes.shop"]
    assert (route.service, route.target, route.is_imported) == ("web", 80, True)
    assert routes.view(state, "shop", NOON, {}).problems == ()
    assert routes.warnings(state, replace(spec, port="81")) == (
        "route shop: west does not export port 81 of web",
    )
    assert not edge_tables.advance(tables, replace(state, imports={})).table.routes


@pytest.mark.parametrize("port", ["", "http", "0", "65536", "\u0668\u0660"])
def test_a_route_to_an_import_needs_a_port_number(port):
    spec = NamedRoute(name="shop", host=HOST, service="web", port=port)

    with pytest.raises(InvalidInput, match="web is an import, so its port must be a number"):
        route_specs.check_standalone(spec, a_cluster(imports=[an_import()]))
