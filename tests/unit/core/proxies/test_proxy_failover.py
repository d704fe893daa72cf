"""Tests how a task's proxy calls a service that can fail over to a peered cluster."""

from dataclasses import replace

from warren.core.proxies import layout, plan
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.ingress import Server
from warren.model.proxies import INBOUND_PORT
from warren.model.proxy_plans import ProxyLayout
from warren.model.services import Port, Protocol

LOCAL = Endpoint(address="10.88.1.2", task_id="t", node_id="w1", slot=1, proxied=True)
IMPORTED = ImportedTraffic(
    endpoints=(Endpoint(address="10.94.0.2", task_id="", node_id="w2", slot=0),),
    ports=(ExportedPort(protocol=Protocol.TCP, first=80, last=81),),
)
API = ServiceTraffic(
    name="api",
    vip="10.92.0.1",
    ports=(Port(target=80),),
    endpoints=(LOCAL,),
    proxied=True,
    allow_from=("shop",),
    imported=IMPORTED,
)


def arranged(traffic: ServiceTraffic) -> ProxyLayout:
    index = plan.update_index(plan.CalleeIndex(), {"api": traffic})
    return layout.arrange(plan.for_service(index, "shop", closed=False), "10.88.9.9", {})


def weights(traffic: ServiceTraffic, listener: str = "api.80") -> list[int]:
    found = arranged(traffic)[listener]
    return [each.weight for each in (*found.mtls, *found.plaintext) if each is not None]


def test_the_peer_has_a_plaintext_slot_before_it_gets_calls() -> None:
    listener = arranged(API)["api.80"]

    assert listener.mtls[0] == Server(address="10.88.1.2", port=INBOUND_PORT, weight=100)
    assert listener.plaintext[0] == Server(address="10.94.0.2", port=80, weight=0)


def test_the_peer_gets_all_calls_without_local_tasks_and_otherwise_its_share() -> None:
    assert weights(replace(API, endpoints=())) == [100]
    assert weights(replace(API, imported=replace(IMPORTED, share=1))) == [99, 1]
    assert weights(replace(API, imported=replace(IMPORTED, share=100))) == [0, 100]


def test_only_the_exported_part_of_a_range_fails_over() -> None:
    traffic = replace(API, endpoints=(), scoped_ports=(Port(target=80, target_end=89),))

    found = {name: weights(traffic, name) for name in arranged(traffic)}

    assert found == {"api.80-81": [100], "api.82-89": [0]}
