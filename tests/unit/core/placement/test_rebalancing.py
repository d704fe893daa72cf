"""Tests which tasks a rebalance moves after hosts join or return, and that it terminates."""

from collections import Counter
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from warren.core.placement import rebalancing
from warren.core.services import moves
from warren.model.nodes import Availability, Node, NodeState, NodeStatus
from warren.model.rollouts import UpdateOrder, UpdatePolicy
from warren.model.security import Allowances
from warren.model.services import Bytes, Placement, ResourceReservations, Resources, Service
from warren.model.tasks import Task
from warren.state.cluster import ClusterState
from warren.state.commands import Batch
from warren.testing.builders import GIB, a_node, a_service, a_state, a_task, at

from tests.unit.core.rollout_kit import World

LATER = at(3600)


def moved(state: ClusterState, budget: int = 100) -> list[tuple[str, str, str]]:
    """Returns the planned moves as (task, source node, target node)."""
    return [
        (move.task.name, move.source.spec.name, move.target.spec.name)
        for move in rebalancing.plan(state, LATER, budget)
    ]


def a_layout(
    service: Service, *nodes: str, among: tuple[Node, ...] = (), **more: Any
) -> ClusterState:
    """Returns a state with the service's tasks on `nodes`, by default among w1, w2 and w3."""
    tasks = [a_task(slot, node, service=service.spec.name) for slot, node in enumerate(nodes, 1)]
    among = among or (a_node("w1"), a_node("w2"), a_node("w3"))
    return a_state(nodes=among, services=[service], tasks=tasks, **more)


class TestWhatMoves:
    def test_a_host_that_comes_back_gets_its_share(self) -> None:
        state = a_layout(a_service(replicas=6), "w1", "w1", "w1", "w2", "w2", "w2")

        assert moved(state) == [("web.6", "w2", "w3"), ("web.3", "w1", "w3")]

    def test_no_task_moves_to_a_node_that_does_not_allow_its_privileges(self) -> None:
        nodes = (a_node("w1", allows=Allowances(privileged=True)), a_node("w2"))

        assert moved(a_layout(a_service(replicas=2, host_pid=True), "w1", "w1", among=nodes)) == []

    def test_an_even_layout_stays(self) -> None:
        assert moved(a_layout(a_service(replicas=4), "w1", "w1", "w2", "w3")) == []

    def test_moves_are_limited_by_the_budget(self) -> None:
        state = a_layout(a_service(replicas=6), *["w1"] * 6)

        assert len(moved(state, budget=1)) == 1
        assert rebalancing.default_budget(state) == 1

    def test_zones_come_before_nodes(self) -> None:
        zones = {"w1": "north", "w2": "north", "w3": "south"}
        nodes = tuple(a_node(name, labels={"zone": zone}) for name, zone in zones.items())
        placement = Placement(spread=("node.labels.zone",))
        state = a_layout(
            a_service(replicas=4, placement=placement), "w1", "w1", "w2", "w3", among=nodes
        )

        assert moved(state) == [("web.2", "w1", "w3")]

    def test_services_of_one_task_move_for_their_weight_or_number(self) -> None:
        heavy = Resources(reservations=ResourceReservations(memory=Bytes(GIB)))
        services = [a_service(name, resources=heavy) for name in ("a", "b", "c")]
        tasks = [a_task(1, "w1", service=s.spec.name, spec=s.spec) for s in services]
        state = a_state(nodes=[a_node("w1"), a_node("w2")], services=services, tasks=tasks)

        assert len(moved(state)) == 1


class TestWhatStays:
    @pytest.mark.parametrize(
        "values",
        [
            {"placement": Placement(pack=True)},
            {"placement": Placement(constraints=("node.name == w1",))},
            {"update": UpdatePolicy(order=UpdateOrder.STOP_FIRST)},
        ],
    )
    def test_services_that_opt_out_or_cannot_move(self, values: dict[str, Any]) -> None:
        assert moved(a_layout(a_service(replicas=3, **values), "w1", "w1", "w1")) == []

    def test_a_service_whose_tasks_are_not_all_ready(self) -> None:
        state = a_layout(a_service(replicas=4), "w1", "w1", "w1")

        assert moved(state) == []

    def test_an_affinity_target(self) -> None:
        cache = a_service("cache", placement=Placement(with_=("web",)))
        state = a_layout(a_service(replicas=3), "w1", "w1", "w1")

        assert moved(replace(state, services={**state.services, "cache": cache})) == []

    def test_tasks_of_a_paused_node(self) -> None:
        nodes = (a_node("w1", availability=Availability.PAUSE), a_node("w2"))

        assert moved(a_layout(a_service(replicas=3), "w1", "w1", "w1", among=nodes)) == []

    def test_a_node_takes_none_until_it_has_been_ready_for_a_while(self) -> None:
        recent = NodeStatus(state=NodeState.READY, since=LATER - timedelta(minutes=4))
        nodes = (a_node("w1"), replace(a_node("w2"), status=recent))
        state = a_layout(a_service(replicas=3), "w1", "w1", "w1", among=nodes)

        assert moved(state) == []
        assert rebalancing.recently_ready_nodes(state, LATER) == (nodes[1],)


def test_a_move_keeps_the_old_task_until_its_replacement_is_ready() -> None:
    world = World(a_layout(a_service(replicas=3), "w1", "w1", "w1"), 3600)
    plan = rebalancing.plan(world.state, world.now, 10)
    first = moves.first_batch(world.state, plan)

    world.apply(Batch(commands=moves.commands(first, world.now, world.new_id)))
    beside = Counter(task.node_id for task in world.state.tasks_of("web") if task.wanted)
    settle(world)

    assert (len(plan), len(first)) == (2, 1), "parallelism is 1"
    assert beside == {"w1": 3, "w2": 1}
    assert places(world.state) == {("web", "w1"): 2, ("web", "w2"): 1}


def settle(world: World) -> None:
    while world.decide() | world.work():
        pass


def places(state: ClusterState) -> Counter[tuple[str, str]]:
    return Counter((task.service, task.node_id) for task in state.tasks.values() if task.wanted)


def cost(state: ClusterState, zones: dict[str, str]) -> tuple[int, ...]:
    """Computes the cost independently from its definition: zones, nodes, shares, tasks."""
    on = places(state)
    by_zone: Counter[tuple[str, str]] = Counter()
    load: Counter[str] = Counter()
    reserved: Counter[str] = Counter()
    for (name, node), count in on.items():
        spec = state.services[name].spec
        if spec.placement.spread:
            by_zone[name, zones[node]] += count
        load[node] += count
        reserved[node] += count * spec.resources.reservations.memory
    shares = [memory * 1000 // (4 * GIB) for memory in reserved.values()]
    parts = (by_zone.values(), on.values(), shares, load.values())
    return tuple(sum(each**2 for each in part) for part in parts)


SERVICES = st.lists(
    st.tuples(st.integers(1, 6), st.integers(0, 4), st.booleans(), st.booleans()),
    min_size=1,
    max_size=5,
)
"""A service's replicas, memory reservation in units of 300 MiB, whether it allows at most three
tasks per node, and whether it is spread over zones.
"""


@settings(max_examples=150, deadline=None)
@given(SERVICES, st.integers(2, 6), st.randoms(use_true_random=False))
def test_each_move_lowers_the_cost_until_none_is_left(
    kinds: list[tuple[int, int, bool, bool]], count: int, random: Any
) -> None:
    zones = {f"w{number}": ("north", "south")[number % 2] for number in range(1, 1 + count)}
    nodes = [a_node(name, number=int(name[1:]), labels={"zone": z}) for name, z in zones.items()]
    services, tasks = list[Service](), list[Task]()
    for number, (replicas, weight, limited, spread) in enumerate(kinds):
        placement = Placement(
            max_per_node=3 if limited else 0, spread=("node.labels.zone",) if spread else ()
        )
        memory = ResourceReservations(memory=Bytes(weight * 300 * 2**20))
        resources = Resources(reservations=memory)
        name = f"s{number}"
        services.append(
            a_service(name, replicas=replicas, placement=placement, resources=resources)
        )
        tasks += [
            a_task(slot, random.choice(list(zones)), service=name)
            for slot in range(1, 1 + replicas)
        ]
    world = World(a_state(nodes=nodes, services=services, tasks=tasks), 3600)
    settle(world)

    for _ in range(200):
        plan = rebalancing.plan(world.state, world.now, 2)
        if not plan:
            break
        before = cost(world.state, zones)
        batch = moves.first_batch(world.state, plan)
        world.apply(Batch(commands=moves.commands(batch, world.now, world.new_id)))
        settle(world)
        assert cost(world.state, zones) < before
    else:
        raise AssertionError("rebalancing did not converge")

    assert rebalancing.plan(world.state, world.now, 100) == ()
