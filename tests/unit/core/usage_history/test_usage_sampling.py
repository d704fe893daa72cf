"""Tests how two readings of counters become a sample."""

from dataclasses import replace

from warren.core.usage_history import sampling
from warren.model.edges import EdgeRoute
from warren.model.proxy_stats import CallCounts, OutboundStats, ProxyStats
from warren.model.routes import Route
from warren.model.services import NetworkMode
from warren.model.usages import Usage
from warren.testing.builders import a_task

ONE, TWO = a_task(1, "w1", id="web-1"), a_task(2, "w1", id="web-2")
ROUTE = EdgeRoute(id="routes.www", route=Route(host="www.example"), service="web")


def used(seconds: float) -> Usage:
    return Usage(cpu_seconds=seconds, memory_bytes=100, received_bytes=int(seconds * 60))


def test_a_new_task_adds_its_memory_but_not_the_counters_of_its_whole_life() -> None:
    before = [sampling.of_task(ONE, ["a"], used(10))]
    after = [sampling.of_task(ONE, ["a"], used(25)), sampling.of_task(TWO, ["b"], used(9000))]

    rates = {"cpus": 0.5, "received_bytes_per_second": 30, "sent_bytes_per_second": 0}
    assert sampling.between(before, after, 30) == {
        "task/web-1": {**rates, "memory_bytes": 100},
        "task/web-2": {"memory_bytes": 100},
        "service/web": {**rates, "memory_bytes": 200},
    }


def test_a_task_has_no_rates_if_its_containers_changed_or_a_counter_fell() -> None:
    before = [sampling.of_task(ONE, ["a"], used(10))]

    for containers, seconds in (["a", "sidecar"], 9000), (["a"], 9):
        after = [sampling.of_task(ONE, containers, used(seconds))]
        assert sampling.between(before, after, 30)["task/web-1"] == {"memory_bytes": 100}


def test_readings_that_are_too_close_yield_no_rates() -> None:
    before, after = ([sampling.of_task(ONE, ["a"], used(each))] for each in (1, 2))

    assert sampling.between(before, after, 0.5)["task/web-1"] == {"memory_bytes": 100}


def test_the_traffic_of_the_host_does_not_count_for_a_task_in_its_network() -> None:
    task = replace(ONE, template=replace(ONE.template, network_mode=NetworkMode.HOST))
    before, after = ([sampling.of_task(task, ["a"], used(each))] for each in (0, 30))

    assert sampling.between(before, after, 30)["service/web"] == {"cpus": 1, "memory_bytes": 100}


def test_after_a_reload_the_requests_since_then_are_counted() -> None:
    before = [sampling.of_route(ROUTE, requests=90_000, errors=1)]
    after = [sampling.of_route(ROUTE, requests=60, errors=30)]

    rates = {"ingress_requests_per_second": 2, "ingress_errors_per_second": 1}
    keys = ("host", "route/routes.www", "service/web")
    assert sampling.between(before, after, 30) == dict.fromkeys(keys, rates)


def test_a_route_id_that_now_has_another_address_causes_no_spike() -> None:
    other = replace(ROUTE, route=Route(host="busy.example"))
    before = [sampling.of_route(ROUTE, requests=1, errors=0)]

    assert sampling.between(before, [sampling.of_route(other, requests=9000, errors=0)], 30) == {}


def test_a_call_counts_for_the_callee_and_not_for_the_caller() -> None:
    def reading(calls: int) -> list[sampling.Source]:
        counts = CallCounts(calls=calls, failures=calls // 2, retries=calls)
        stats = ProxyStats(outbound=(OutboundStats(callee="api", port=80, counts=counts),))
        return list(sampling.of_proxy("web-1", stats))

    rates = {"proxy_requests_per_second": 2, "proxy_errors_per_second": 1}
    assert sampling.between(reading(0), reading(60), 30) == {"host": rates, "service/api": rates}
