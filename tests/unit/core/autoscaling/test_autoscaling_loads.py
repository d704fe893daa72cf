"""Tests how the readings of nodes and Prometheus become the load of a service."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

import pytest
from warren.core.autoscaling import loads
from warren.core.autoscaling.loads import Load, Readings, UsageQuery
from warren.model.autoscaling import AutoscalePolicy, PrometheusTarget, QueryResult
from warren.model.nodes import NodeState
from warren.model.proxies import ProxySettings
from warren.model.resources import ResourceLimits, ResourceReservations, Resources
from warren.model.routes import Route
from warren.model.services import Bytes, Service
from warren.model.sidecars import Sidecar
from warren.model.tasks import Health, Task, TaskState
from warren.model.usages import NodeUsage, TaskUsage, Usage
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_spec, a_state, a_task, at

RESOURCES = Resources(
    limits=ResourceLimits(cpus=4, memory=Bytes(1000)), reservations=ResourceReservations(cpus=0.5)
)
NODES = (
    a_node("w1"),
    a_node("w2"),
    a_node("e1", edge=True),
    a_node("e2", edge=True),
    a_node("e3", edge=True, state=NodeState.DOWN),
)
ONE, TWO = a_task(1, "w1"), a_task(2, "w2")
ROUTE = "web.routes[0]"
QUERY = PrometheusTarget(url="http://prometheus.example", query="up", target=1)


def a_web(**targets: Any) -> Service:
    policy = AutoscalePolicy(max=9, **targets)
    return a_service(autoscale=policy, resources=RESOURCES, routes=(Route(host="shop.example"),))


def a_world(service: Service, *tasks: Task) -> ClusterState:
    return a_state(nodes=NODES, services=[service], tasks=tasks)


def used(seconds: float, *amounts: tuple[Task, float]) -> dict[str, NodeUsage]:
    """Returns the nodes' responses. An amount is both CPU seconds and bytes."""
    found: dict[str, NodeUsage] = {}
    for task, amount in amounts:
        usage = Usage(cpu_seconds=amount, memory_bytes=int(amount))
        node = found.get(task.node_id, NodeUsage(node="", measured_at=at(seconds)))
        entry = TaskUsage(task_id=task.id, name=task.name, service="web", usage=usage)
        found[task.node_id] = replace(node, tasks=(*node.tasks, entry))
    return found


def counted(seconds: float, **counts: int) -> dict[str, NodeUsage]:
    return {
        node: NodeUsage(node="", measured_at=at(seconds), requests={ROUTE: count})
        for node, count in counts.items()
    }


def measured(steps: Iterable[tuple[ClusterState, Mapping[str, NodeUsage]]]) -> list[Load]:
    """Returns the load of web at evaluations that are two seconds apart."""
    found: list[Load] = []
    for number, (state, nodes) in enumerate(steps):
        samples = {load.metric: load.samples for load in found[-1:]}
        spec, readings = state.services["web"].spec, Readings(nodes=nodes)
        found += loads.measure(state, spec, readings, samples, at(2 * number))
    return found


def totals(found: list[Load]) -> list[tuple[float | None, bool]]:
    return [(load.total, load.is_complete) for load in found]


def test_only_nodes_with_a_ready_task_or_an_ingress_are_asked() -> None:
    web = a_web(cpu_percent=50, requests_per_second=1)
    state = a_world(web, ONE, a_task(2, "w2", health=Health.STARTING))

    assert loads.usage_queries(state, [web]) == {
        "w1": UsageQuery(services={"web"}),
        "e1": UsageQuery(routes={ROUTE}),
        "e2": UsageQuery(routes={ROUTE}),
    }
    assert loads.usage_queries(state, [a_web(prometheus=QUERY)]) == {}


def test_load_that_moves_to_a_new_task_is_counted_once() -> None:
    alone, both = (a_world(a_web(cpu_percent=50), *tasks) for tasks in ([ONE], [ONE, TWO]))

    found = measured(
        [
            (alone, used(0, (ONE, 0))),
            (alone, used(2, (ONE, 2))),
            (both, used(4, (ONE, 3), (TWO, 50))),
            (both, used(6, (ONE, 4), (TWO, 51))),
        ]
    )

    assert totals(found) == [(None, False), (200, True), (100, False), (200, True)]
    assert [load.problem for load in found] == [""] * 4


def test_a_node_that_does_not_respond_leaves_a_lower_bound() -> None:
    state = a_world(a_web(cpu_percent=50), ONE, TWO)
    silent = {"w2": NodeUsage(node="", trouble="the node is not connected")}

    found = measured((state, used(2 * n, (ONE, n)) | silent) for n in range(3))[-1]

    assert (found.total, found.is_complete) == (100, False)
    assert found.problem == "no usage for web.2 on w2: the node is not connected"


def test_memory_counts_each_slot_once_and_no_unready_task() -> None:
    new, starting = a_task(1, "w1", revision=2), a_task(3, "w1", health=Health.STARTING)
    state = a_world(a_web(memory_percent=50), ONE, TWO, new, starting)

    found = measured([(state, used(0, (ONE, 300), (new, 100), (TWO, 200), (starting, 900)))])

    assert totals(found) == [(50, True)]


def test_a_percentage_refers_to_all_containers_that_keep_running() -> None:
    proxy = Sidecar(name="proxy", image="proxy:1", resources=RESOURCES)
    spec = a_spec(resources=RESOURCES, sidecars=(proxy, replace(proxy, name="setup", once=True)))

    assert (loads.cpu_basis(spec), loads.memory_basis(spec)) == (1, 2000)


def test_a_rollback_to_a_revision_without_resources_is_a_missing_metric() -> None:
    web = a_service(autoscale=AutoscalePolicy(max=2, cpu_percent=50, memory_percent=50))

    found = measured([(a_world(web, ONE), used(0, (ONE, 1)))])

    assert {load.problem for load in found} == {
        "the service's revision has no reservation or limit"
    }


def test_requests_are_summed_over_the_ingress_nodes_across_a_reload() -> None:
    state = a_world(a_web(requests_per_second=5))
    counts = [(100, 500), (110, 520), (120, 4), (130, 24)]

    found = measured((state, counted(2 * n, e1=a, e2=b)) for n, (a, b) in enumerate(counts))

    assert totals(found) == [(None, False), (15, True), (5, False), (15, True)]


def test_a_rate_is_the_average_of_ten_seconds() -> None:
    state = a_world(a_web(requests_per_second=5))

    found = measured((state, counted(2 * n, e1=100 * min(n, 6), e2=0)) for n in range(12))

    assert [load.total for load in found[6:]] == [50, 40, 30, 20, 10, 0]


def test_an_ingress_node_that_reports_no_requests_is_named() -> None:
    older = {"e2": NodeUsage(node="", measured_at=at(0))}

    (found,) = measured([(a_world(a_web(requests_per_second=5)), counted(0, e1=0) | older)])

    assert found.problem == (
        "no count for web.routes[0] from ingress node e2: it does not serve the route, or is "
        "too old"
    )


@pytest.mark.parametrize(
    ("values", "problem"),
    [
        ((), "the query returned no data; append `or vector(0)` if that means no load"),
        ((1, 2), "the query returned 2 series; combine them, for example with sum()"),
        ((float("nan"),), "the query returned nan, which is not a load"),
        ((float("inf"),), "the query returned inf, which is not a load"),
        ((-1,), "the query returned -1, which is not a load"),
    ],
)
def test_a_query_must_return_one_load(values: tuple[float, ...], problem: str) -> None:
    web, readings = a_web(prometheus=QUERY), Readings(queries={QUERY: QueryResult(values=values)})

    assert loads.measure(a_world(web), web.spec, readings, {}, at(0)) == (
        Load(metric="prometheus", target=1, problem=problem),
    )


def test_a_proxy_adds_to_the_memory_basis_but_is_none_by_itself() -> None:
    plain = a_spec(resources=RESOURCES)

    with_proxy = loads.memory_basis(replace(plain, proxy=ProxySettings()))

    assert with_proxy == loads.memory_basis(plain) + 16 * 2**20
    assert loads.memory_basis(a_spec(proxy=ProxySettings())) == 0


def test_cpu_counts_the_busier_task_of_a_slot_that_has_two() -> None:
    new = a_task(1, "w1", revision=2)
    state = a_world(a_web(cpu_percent=50), ONE, TWO, new)

    found = measured((state, used(2 * n, (ONE, n), (new, 2 * n), (TWO, n))) for n in range(2))

    assert totals(found)[-1] == (300, True)


@pytest.mark.parametrize(
    ("cpus", "total"), [(4, 1600), (1, 200)], ids=["saturated", "not saturated"]
)
def test_a_failing_task_counts_as_saturated_if_the_ready_ones_are(cpus, total) -> None:
    failing = a_task(2, "w2", state=TaskState.RESTARTING, failures=1)
    starting = a_task(3, "w2", health=Health.STARTING)
    state = a_world(a_web(cpu_percent=50), ONE, failing, starting)

    found = measured((state, used(2 * n, (ONE, 2 * n * cpus))) for n in range(2))

    assert totals(found)[-1] == (total, True)
