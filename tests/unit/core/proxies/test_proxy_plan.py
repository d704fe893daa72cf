"""Tests whom the proxies of a service may call, and who may call them."""

from dataclasses import replace
from random import Random
from typing import Any

import pytest
from warren.core.proxies import plan
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.proxies import AppProtocol, TrafficPolicy
from warren.model.proxy_plans import ANY_CALLER, Callee, ProxyPlan
from warren.model.services import Port, Protocol

HTTP = Port(target=80, app_protocol=AppProtocol.HTTP)
PLAIN = Endpoint(address="10.88.1.2", task_id="a", node_id="n", slot=1)
PROXIED = replace(PLAIN, address="10.88.1.3", proxied=True)


def a_service(name: str = "api", **values: Any) -> ServiceTraffic:
    defaults = {"vip": "10.92.0.1", "ports": (HTTP,), "allow_from": ("web",), "proxied": True}
    return ServiceTraffic(name=name, **{**defaults, **values})


def planned(service: str, *services: ServiceTraffic, closed: bool = False) -> ProxyPlan:
    index = plan.update_index(plan.CalleeIndex(), {each.name: each for each in services})
    return plan.for_service(index, service, closed=closed)


def test_a_service_calls_itself_and_those_that_name_it() -> None:
    policy = TrafficPolicy(retries=5)
    api = a_service(allow_from=("web", "10.0.0.0/8"), endpoints=(PROXIED,), traffic_policy=policy)
    callee = Callee(name="api", vip=api.vip, ports=(HTTP,), endpoints=(PROXIED,), policy=policy)

    assert planned("web", api) == ProxyPlan(service="web", callees=(callee,))
    assert planned("other", api) == ProxyPlan(service="other")
    assert planned("api", api) == ProxyPlan(
        service="api",
        ports=(HTTP,),
        callers=frozenset(("api", "web")),
        policy=policy,
        callees=(callee,),
    )


@pytest.mark.parametrize(
    ("values", "is_callee"),
    [
        ({"endpoints": ()}, True),
        ({"endpoints": (PLAIN,)}, True),
        ({"proxied": False, "endpoints": (PLAIN, PROXIED)}, True),
        ({"proxied": False, "endpoints": (PLAIN,), "draining": (PROXIED,)}, False),
        ({"ports": (Port(target=53, protocol=Protocol.UDP),)}, False),
        ({"vip": ""}, False),
    ],
)
def test_a_callee_needs_tcp_ports_and_a_proxy(values: dict[str, Any], is_callee: bool) -> None:
    assert bool(planned("web", a_service(**values)).callees) is is_callee


def test_without_allow_from_the_default_access_decides() -> None:
    api = a_service(allow_from=())

    assert planned("api", api).callers == {ANY_CALLER}
    assert planned("api", api, closed=True).callers == {"api"}


def test_each_port_is_listed_once_and_single_ports_come_first() -> None:
    span = Port(target=70, target_end=90)
    api = a_service(
        ports=(Port(target=70), replace(HTTP, published=8080), replace(HTTP, name="again")),
        scoped_ports=(replace(span, published=70),),
    )

    assert planned("api", api).ports == (HTTP, span)


def test_a_change_keeps_the_objects_of_other_callees() -> None:
    services = {"api": a_service(), "db": a_service("db")}
    before = plan.update_index(plan.CalleeIndex(), services)

    after = plan.update_index(before, {**services, "api": a_service(endpoints=(PROXIED,))})

    assert after.by_caller["web"]["db"] is before.by_caller["web"]["db"]
    assert before.by_caller["web"]["api"].endpoints == ()


def test_an_updated_index_equals_a_new_one() -> None:
    random, names = Random(35), "abcde"
    index, services = plan.CalleeIndex(), dict[str, ServiceTraffic]()
    for _ in range(300):
        services = dict(services)
        for name in random.sample(names, random.randint(1, 3)):
            services[name] = a_service(
                name,
                allow_from=tuple(random.sample(names, random.randint(0, 3))),
                proxied=random.random() < 0.6,
                endpoints=tuple(random.sample((PLAIN, PROXIED), random.randint(0, 2))),
            )
            if random.random() < 0.2:
                del services[name]

        index = plan.update_index(index, services)

        assert index == plan.update_index(plan.CalleeIndex(), services)
