"""Tests the listener ports and server slots of a proxy."""

from typing import Any

from warren.core.proxies import layout
from warren.model.assignments import Endpoint
from warren.model.ingress import Server
from warren.model.proxies import INBOUND_PORT, OUTBOUND_PORTS
from warren.model.proxy_plans import Callee, ProxyLayout, ProxyPlan
from warren.model.services import Port

OWN = "10.88.9.9"


def an_endpoint(number: int, *, proxied: bool = True, **values: Any) -> Endpoint:
    address = f"10.88.1.{number}"
    return Endpoint(address=address, task_id="t", node_id="n", slot=1, proxied=proxied, **values)


def a_server(number: int, weight: int = 100, port: int = INBOUND_PORT) -> Server:
    return Server(address=f"10.88.1.{number}", port=port, weight=weight)


def a_callee(name: str = "api", *endpoints: Endpoint, **values: Any) -> Callee:
    ports = values.pop("ports", (Port(target=80),))
    return Callee(name=name, vip="10.92.0.1", ports=ports, endpoints=endpoints, **values)


def arranged(before: ProxyLayout, *callees: Callee, address: str = OWN) -> ProxyLayout:
    return layout.arrange(ProxyPlan(service="web", callees=callees), address, before)


def test_listeners_keep_their_ports_and_do_not_take_one_that_is_being_removed() -> None:
    before = arranged({}, a_callee("b"), a_callee("c"))

    after = arranged(before, a_callee("a"), a_callee("c"))

    assert {name: each.local_port for name, each in after.items()} == {"a.80": 15102, "c.80": 15101}
    assert after["c.80"] is before["c.80"]
    assert arranged(after, a_callee("d"))["d.80"].local_port == 15100


def test_a_listener_without_a_port_gets_one_when_it_becomes_free() -> None:
    many = a_callee("a", ports=tuple(Port(target=port) for port in OUTBOUND_PORTS))
    full = arranged({}, many, a_callee("b"))

    freed = arranged(arranged(full, a_callee("b")), a_callee("b"))

    assert (full["b.80"].local_port, freed["b.80"].local_port) == (0, 15100)


def test_only_endpoints_without_a_proxy_are_called_in_plaintext() -> None:
    endpoints = (an_endpoint(1, weight=900), an_endpoint(2, proxied=False, weight=100))

    listener = arranged({}, a_callee("api", *endpoints))["api.80"]

    assert listener.mtls == (a_server(1, 256), None, None, None)
    assert listener.plaintext == (a_server(2, 28, port=80), None, None, None)


def test_a_draining_task_keeps_its_slot_without_weight() -> None:
    before = arranged({}, a_callee("api", an_endpoint(1), an_endpoint(2)))
    draining = frozenset((an_endpoint(1).address,))
    withdrawn = arranged(before, a_callee("api", an_endpoint(2), draining=draining))

    after = arranged(withdrawn, a_callee("api", an_endpoint(2), an_endpoint(3), draining=draining))

    assert after["api.80"].mtls == (a_server(1, 0), a_server(2), a_server(3), None)


def test_a_pinned_task_calls_only_pinned_endpoints_if_there_are_any() -> None:
    old, new = an_endpoint(1), an_endpoint(2, weight=0, pinned=True)

    def weights(address: str, *endpoints: Endpoint) -> list[int]:
        callee = a_callee("api", *endpoints, pinned_networks=("10.88.9.0/24",))
        return [
            each.weight for each in arranged({}, callee, address=address)["api.80"].mtls if each
        ]

    assert weights(OWN, old, new) == [0, 100]
    assert weights(OWN, old) == [100]
    assert weights("10.88.8.8", old, new) == weights("", old, new) == [100, 0]
