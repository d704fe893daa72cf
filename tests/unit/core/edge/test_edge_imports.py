"""Tests the pools of routes that fail over to a peer, and the states of hosts."""

from dataclasses import replace

import pytest
from warren.core.edge import plan
from warren.drivers.edge import changes
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.ingress import HostState, ProxyConfig
from warren.model.routes import Route
from warren.model.services import Protocol

from tests.unit.core.edge.test_edge_plan import a_route, web

POOL = "web.routes.0"


def with_peer(traffic, *, links=1, share=0, port=80):
    endpoints = tuple(
        Endpoint(address=f"10.94.{n}.2", task_id="", node_id="b", slot=0) for n in range(links)
    )
    ports = (ExportedPort(protocol=Protocol.TCP, first=port, last=port),)
    imported = ImportedTraffic(peering="west", endpoints=endpoints, ports=ports, share=share)
    return replace(traffic, imported=imported)


def served(traffic, *routes, before=None):
    table = EdgeTable(routes={each.id: each for each in routes or (a_route(),)})
    services = {"web": traffic, "idle": ServiceTraffic(name="idle", vip="10.92.0.9")}
    return plan.plan(table, services, plan.EdgeSecretValues(), before or ProxyConfig()).served


def weights(config):
    return {each.address: each.weight for each in config.pools[POOL] if each}


def test_the_peer_gets_requests_only_while_no_local_task_is_ready():
    failed_over = served(with_peer(web(), links=2))

    assert list(weights(served(with_peer(web(100))))) == ["10.0.0.1"]
    assert list(weights(failed_over)) == ["10.94.0.2", "10.94.1.2"]
    assert failed_over.waiting == frozenset()


def test_requests_wait_if_the_peer_does_not_export_the_port():
    assert served(with_peer(web(), port=81)).waiting == {POOL}


@pytest.mark.parametrize(("tasks", "share"), [(1, 1), (3, 20), (7, 33), (100, 50), (2, 100)])
def test_the_peer_gets_its_share(tasks, share):
    found = weights(served(with_peer(web(*[100] * tasks), share=share)))

    assert 100 * found["10.94.0.2"] / sum(found.values()) == pytest.approx(share, abs=0.5)


@pytest.mark.parametrize("share", [0, 30])
def test_failover_failback_and_new_links_need_no_reload(share):
    config = served(with_peer(web(1, 1, 1), share=share))

    for traffic in (web(), web(1, 1, 1)):
        after = served(with_peer(traffic, links=4, share=share), before=config)
        assert changes.apply(config, changes.between(config, after)) == after
        config = after


def other(service="idle", *, route=None, **values):
    route = route or Route(host="shop.example", path="/other")
    return EdgeRoute(id="routes.other", route=route, service=service, target=80, **values)


@pytest.mark.parametrize(
    ("traffic", "routes", "is_ready"),
    [
        (web(1), [a_route()], True),
        (with_peer(web(1), share=100), [a_route()], True),
        (with_peer(web()), [a_route()], False),
        (web(1), [a_route(maintenance=True)], False),
        (web(1), [a_route(tls_from="west")], False),
        (web(1), [a_route(client_ca_secret="missing")], False),
        (web(1), [a_route(), other()], False),
        (web(1), [a_route(), other(is_imported=True)], True),
        (with_peer(web()), [other("web", is_imported=True)], False),
        (web(), [other("", redirect="https://b.example")], True),
    ],
)
def test_a_host_is_ready_if_this_cluster_serves_its_routes(traffic, routes, is_ready):
    assert served(traffic, *routes).host_states == {"shop.example": HostState(is_ready=is_ready)}


def test_a_host_whose_route_haproxy_rejects_is_not_ready():
    assert changes.without(served(web(1)), {POOL}).host_states == {"shop.example": HostState()}
