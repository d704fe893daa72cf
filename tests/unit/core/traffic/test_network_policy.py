"""Tests the network policy: what the leader sends, and what a node derives from it."""

from collections.abc import Iterable, Mapping
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.core.assignments import assignment
from warren.core.traffic import network_policy
from warren.core.traffic.network_policy import SourceFilters
from warren.model.callers import Callers
from warren.model.clusters import DefaultAccess
from warren.model.services import Port, PortMode, Protocol, Service
from warren.model.tasks import Health, Task, TaskState, TaskStatus
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task

NODES = (a_node("w1"), a_node("w2"))
WEB, DB, SHOP = (
    a_task(1, "w1", service="web", address="10.88.1.2"),
    a_task(1, "w1", service="db", address="10.88.1.3"),
    a_task(1, "w2", service="shop", address="10.88.2.2"),
)
TCP = Protocol.TCP


def a_cluster_of(
    *services: Service, tasks: Iterable[Task] = (WEB, DB, SHOP), closed: bool = False
) -> ClusterState:
    access = DefaultAccess.CLOSED if closed else DefaultAccess.OPEN
    named = {each.spec.name for each in services}
    return a_state(
        default_access=access,
        nodes=NODES,
        services=[*services, *(a_service(n) for n in ("web", "db", "shop") if n not in named)],
        tasks=tasks,
    )


def on(
    node_id: str, state: ClusterState, statuses: Mapping[str, TaskStatus] | None = None
) -> Callers:
    told = assignment.build(state).of(node_id)
    choosy = network_policy.update_source_filters(SourceFilters(), told.services)
    return network_policy.for_node(told, node_id, statuses or {}, choosy)


def test_in_an_open_cluster_no_service_is_restricted() -> None:
    assert on("w1", a_cluster_of()) == Callers()


def test_a_service_accepts_itself_and_the_services_that_it_lists() -> None:
    state = a_cluster_of(a_service("db", allow_from=("shop", "192.0.2.0/25", "192.0.2.128/25")))

    assert on("w1", state) == Callers(
        guarded="10.88.1.0/24",
        open=frozenset({"10.88.1.2"}),
        tasks=frozenset({("10.88.1.3", "10.88.1.3"), ("10.88.1.3", "10.88.2.2")}),
        networks=frozenset({("10.88.1.3", "192.0.2.0/24")}),
    )
    assert on("w2", state) == Callers()


def test_in_a_closed_cluster_each_service_accepts_itself() -> None:
    state = a_cluster_of(a_service("web", allow_from=("0.0.0.0/0",)), closed=True)

    assert on("w1", state) == Callers(
        guarded="10.88.1.0/24",
        open=frozenset({"10.88.1.2"}),
        tasks=frozenset({("10.88.1.3", "10.88.1.3")}),
    )


def test_tasks_may_call_before_they_are_ready_and_while_they_stop() -> None:
    starting = a_task(2, "w2", service="shop", address="10.88.2.3", health=Health.STARTING)
    stopping = a_task(
        3, "w2", service="shop", address="10.88.2.4", state=TaskState.STOPPING, since=NOON
    )
    ended = a_task(4, "w2", service="shop", address="10.88.2.5", state=TaskState.FAILED)
    state = a_cluster_of(
        a_service("db", allow_from=("shop",)), tasks=(DB, SHOP, starting, stopping, ended)
    )

    allowed = {caller for _, caller in on("w1", state).tasks}

    assert allowed == {"10.88.1.3", "10.88.2.2", "10.88.2.3", "10.88.2.4"}


def test_a_node_uses_the_local_status_of_its_own_tasks() -> None:
    """The first task has a new address. Another has none yet, and is protected once it gets one."""
    state = a_cluster_of(a_service("db", allow_from=("web",)))
    moved = replace(WEB.status, address="10.88.1.9")
    gone = replace(DB.status, address="")

    assert on("w1", state, {WEB.id: moved}).tasks == {
        ("10.88.1.3", "10.88.1.3"),
        ("10.88.1.3", "10.88.1.9"),
    }
    assert on("w1", state, {DB.id: gone}) == Callers(
        guarded="10.88.1.0/24", open=frozenset({"10.88.1.2"})
    )


@pytest.mark.parametrize(
    ("allow_from", "ports", "clients"),
    [
        ((), set(), set()),
        (("shop",), {(TCP, 80)}, set()),
        (("shop", "192.0.2.7"), {(TCP, 80)}, {(TCP, 80, "192.0.2.7/32")}),
        (("0.0.0.0/0",), set(), set()),
    ],
)
def test_published_ports_are_for_the_networks_that_are_named(
    allow_from: tuple[str, ...],
    ports: set[tuple[Protocol, int]],
    clients: set[tuple[Protocol, int, str]],
) -> None:
    """The restriction applies on every node, and in a closed cluster as well."""
    web = a_service("web", allow_from=allow_from, ports=(Port(target=8080, published=80),))

    for closed in (False, True):
        found = on("w2", a_cluster_of(web, closed=closed))
        assert found == replace(found, ports=frozenset(ports), clients=frozenset(clients))


def test_in_mode_host_a_port_is_guarded_where_a_task_runs() -> None:
    ports = (Port(target=8080, published=80, mode=PortMode.HOST),)
    state = a_cluster_of(a_service("web", allow_from=("shop",), ports=ports))

    assert on("w1", state).ports == {(TCP, 80)}
    assert on("w2", state).ports == frozenset()


def test_starting_tasks_are_sent_only_where_needed() -> None:
    starting = a_task(1, "w2", service="shop", address="10.88.2.2", health=Health.STARTING)

    def told(state: ClusterState) -> int:
        return len(assignment.build(state).services["shop"].starting)

    assert told(a_cluster_of(tasks=[starting])) == 0
    assert told(a_cluster_of(a_service("db", allow_from=("shop",)), tasks=[starting])) == 1
    assert told(a_cluster_of(a_service("shop", allow_from=("db",)), tasks=[starting])) == 1
    assert told(a_cluster_of(closed=True, tasks=[starting])) == 1


ALLOWED = st.lists(st.sampled_from(["web", "db", "shop", "192.0.2.0/24"]), unique=True).map(tuple)
STATES = st.builds(
    lambda web, db, closed, health: a_cluster_of(
        a_service("web", allow_from=web),
        a_service("db", allow_from=db),
        closed=closed,
        tasks=(WEB, DB, replace(SHOP, status=replace(SHOP.status, health=health))),
    ),
    ALLOWED,
    ALLOWED,
    st.booleans(),
    st.sampled_from([Health.NONE, Health.STARTING]),
)


@given(st.lists(STATES, min_size=2, max_size=4))
def test_caching_changes_no_result(states: list[ClusterState]) -> None:
    known, choosy = assignment.build(states[0]), SourceFilters()
    for number, state in enumerate(states):
        known = assignment.advance(known, replace(state, index=200 + number))
        choosy = network_policy.update_source_filters(choosy, known.services)

        rebuilt = assignment.build(known.state)
        assert (dict(known.services), known.references) == (
            dict(rebuilt.services),
            rebuilt.references,
        )
        assert (
            choosy.found
            == network_policy.update_source_filters(SourceFilters(), rebuilt.services).found
        )
