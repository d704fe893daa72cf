"""Tests that everything which places tasks follows a ranking, and that running tasks stay."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from warren.core.placement import rebalancing, volume_nodes
from warren.core.plans import rollouts
from warren.core.reconcile import reconcile
from warren.core.services import moves
from warren.model.nodes import Availability
from warren.model.rankings import RankingSpec
from warren.model.rollouts import RolloutState, UpdateOrder, UpdatePolicy
from warren.model.services import (
    Bytes,
    Placement,
    Priority,
    ResourceReservations,
    Resources,
    ServiceMode,
    template_of,
)
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, PutRanking, RemoveRanking
from warren.testing.builders import (
    GIB,
    a_job,
    a_mount,
    a_node,
    a_ranking,
    a_run,
    a_service,
    a_spec,
    a_state,
    a_task,
    a_volume,
    an_update,
    at,
    counting_ids,
)

from tests.unit.core.placement.test_condition_filters import places
from tests.unit.core.rollout_kit import NODES, World, of

RANKED = Placement(ranking="power")
REQUIRED = Placement(ranking="power", ranking_required=True)
SCORES = {"w3": 90, "w2": 10}
ALL = {"w1": "on battery", "w2": "on battery", "w3": ""}
WHOLE_NODE = Resources(reservations=ResourceReservations(memory=Bytes(4 * GIB)))


def world(ranking: dict[str, Any] | None, *, nodes: Any = NODES, **spec: Any) -> World:
    """Returns a cluster that has placed the service web, which follows the ranking."""
    state = a_state(
        nodes=nodes,
        services=[a_service(**{"placement": RANKED, **spec})],
        volumes=[a_volume(node="w1")],
        rankings=[] if ranking is None else [a_ranking(**ranking)],
    )
    made = World(state, 100)
    made.run()
    return made


def write(made: World, **spec: Any) -> None:
    stored = made.state.rankings.get("power")
    ranking = RankingSpec(name="power", **spec)
    version = stored.version if stored else 0
    made.apply(PutRanking(spec=ranking, expected_version=version, now=made.now))
    made.run()


def running(nodes: str, *, replicas: int = 0, **ranking: Any) -> ClusterState:
    tasks = [a_task(slot, node) for slot, node in enumerate(nodes.split(), 1)]
    web = a_service(replicas=replicas or len(tasks), placement=RANKED)
    return a_state(nodes=NODES, services=[web], tasks=tasks, rankings=[a_ranking(**ranking)])


class TestScores:
    @pytest.mark.parametrize(
        ("replicas", "expected"), [(1, "w3"), (2, "w2 w3"), (3, "w1 w2 w3"), (4, "w1 w2 w3 w3")]
    )
    def test_tasks_are_spread_before_scores_count(self, replicas: int, expected: str) -> None:
        assert places(world({"scores": SCORES}, replicas=replicas)) == expected.split()

    def test_a_node_that_is_not_listed_beats_a_negative_score(self) -> None:
        assert places(world({"scores": {"w1": -0.5}}, replicas=2)) == ["w2", "w3"]

    def test_pack_fills_the_best_node_first(self) -> None:
        half = Resources(reservations=ResourceReservations(memory=Bytes(2 * GIB)))
        packed = replace(RANKED, pack=True)

        made = world({"scores": SCORES}, replicas=3, placement=packed, resources=half)

        assert places(made) == ["w2", "w3", "w3"]

    def test_spread_picks_the_best_node_of_each_zone(self) -> None:
        nodes = [a_node(f"w{n}", labels={"zone": "ab"[n > 2]}) for n in (1, 2, 3, 4)]
        spread = replace(RANKED, spread=("node.labels.zone",))
        scores = {"w1": 50, "w2": 60, "w4": 1}

        made = world({"scores": scores}, nodes=nodes, replicas=2, placement=spread)

        assert places(made) == ["w2", "w4"]

    def test_the_tasks_of_a_job_follow_it(self) -> None:
        template = template_of(a_spec("backup", placement=RANKED))
        job = a_job(runs=[a_run(template=template)])
        ranking = a_ranking(scores=SCORES, exclude={"w3": ""})
        made = World(a_state(nodes=NODES, services=[job], rankings=[ranking]), 100)

        made.decide()

        assert places(made) == ["w2"]

    def test_a_new_volume_is_filled_on_the_node_that_its_service_would_get(self) -> None:
        web = a_service(replicas=0, placement=RANKED, mounts=(a_mount(),))
        volume, ranking = a_volume(), a_ranking(scores=SCORES, exclude={"w3": ""})
        state = a_state(nodes=NODES, services=[web], volumes=[volume], rankings=[ranking])

        assert volume_nodes.choose(state, volume.spec.name)[0].id == "w2"

    def test_other_filters_still_apply(self) -> None:
        constrained = replace(RANKED, constraints=("node.name != w3",))

        assert places(world({"scores": SCORES}, replicas=1, placement=constrained)) == ["w2"]

    def test_a_service_without_the_ranking_ignores_it(self) -> None:
        made = world({"scores": SCORES, "exclude": ALL}, replicas=1, placement=Placement())

        assert places(made) == ["w1"]


class TestExclusions:
    def test_a_pending_task_says_why_and_is_placed_after_a_change(self) -> None:
        made = world({"exclude": ALL}, replicas=1)
        waiting = places(made)

        write(made, exclude={"w1": ""})

        assert waiting == ["every node is excluded by ranking power (on battery) (3 of 3)"]
        assert places(made) == ["w2"]

    def test_only_the_reasons_of_the_counted_nodes_are_shown(self) -> None:
        nodes = [a_node("w1", availability=Availability.PAUSE), a_node("w2")]

        made = world({"exclude": {"w1": "hot", "w2": "cold"}}, nodes=nodes, replicas=1)

        assert places(made) == [
            "no suitable node (2 nodes): 1 is paused, 1 is excluded by ranking power (cold)"
        ]

    @pytest.mark.parametrize("spec", [{"replicas": 3}, {"mode": ServiceMode.GLOBAL}])
    def test_running_tasks_stay(self, spec: dict[str, Any]) -> None:
        made = world({}, placement=REQUIRED, **spec)
        before = made.state.tasks, made.state.services

        write(made, scores=SCORES, exclude=ALL)
        made.apply(RemoveRanking(name="power", expected_version=0))
        made.run()

        assert (made.state.tasks, made.state.services) == before

    def test_a_global_service_waits_for_the_node(self) -> None:
        made = world({"exclude": {"w1": "hot", "w9": "cold"}}, mode=ServiceMode.GLOBAL)

        assert places(made) == ["w1 is excluded by ranking power (hot)", "w2", "w3"]

    def test_a_task_with_a_volume_waits_for_its_node(self) -> None:
        made = world({"exclude": {"w1": "hot"}}, replicas=1, mounts=(a_mount(),))

        assert places(made) == ["volume data is on w1, which is excluded by ranking power (hot)"]

    def test_no_task_is_preempted_on_an_excluded_node(self) -> None:
        web = a_service(
            placement=RANKED,
            priority=Priority.HIGH,
            preempts=True,
            resources=WHOLE_NODE,
            replicas=1,
        )
        state = a_state(
            nodes=NODES[:2],
            services=[web, a_service("db", replicas=2, resources=WHOLE_NODE)],
            tasks=[a_task(1, "w1", service="db"), a_task(2, "w2", service="db")],
            rankings=[a_ranking(exclude={"w1": ""})],
        )

        decision = reconcile(state, at(100), counting_ids(), dict.fromkeys(state.nodes, at(100)))
        after, _ = apply(state, Batch(commands=decision.commands))

        assert [task.node_id for task in after.tasks_of("db") if not task.wanted] == ["w2"]

    def test_a_drained_node_keeps_its_task_while_the_others_are_excluded(self) -> None:
        state = running("w1", exclude={"w2": "", "w3": ""})
        drained = a_node("w1", availability=Availability.DRAIN)
        made = World(replace(state, nodes={**state.nodes, "w1": drained}), 100)
        made.run()
        is_serving = made.state.tasks[a_task(1, "w1").id].wanted

        write(made, scores=SCORES)

        assert (is_serving, places(made)) == (True, ["w3"])

    def test_a_stop_first_update_keeps_a_task_whose_successor_has_no_node(self) -> None:
        policy = UpdatePolicy(order=UpdateOrder.STOP_FIRST, monitor=timedelta())
        web = an_update(replicas=2, update=policy, placement=replace(RANKED, max_per_node=1))
        old = [a_task(1, "w1"), a_task(2, "w2")]
        ranking = a_ranking(exclude={"w1": "hot"})
        made = World(a_state(nodes=NODES[:2], services=[web], tasks=old, rankings=[ranking]), 100)
        plan = rollouts.plan_rollout(made.state, "web", made.now)
        made.run()
        is_serving = made.state.tasks[old[0].id].wanted

        write(made)

        assert is_serving
        assert "web.1 cannot be replaced: " in plan.blocks[0]
        assert "1 is excluded by ranking power (hot)" in plan.blocks[0]
        assert of(made.state).state is RolloutState.COMPLETE


class TestMissingOrExpired:
    @pytest.mark.parametrize("ranking", [None, {"scores": SCORES, "exclude": ALL, "expired": True}])
    def test_tasks_are_placed_without_it(self, ranking: dict[str, Any] | None) -> None:
        assert places(world(ranking, replicas=1)) == ["w1"]

    @pytest.mark.parametrize(
        ("ranking", "why"), [(None, "does not exist"), ({"expired": True}, "has expired")]
    )
    def test_tasks_wait_if_it_is_required(self, ranking: dict[str, Any] | None, why: str) -> None:
        made = world(ranking, replicas=1, placement=REQUIRED)
        waiting = places(made)

        write(made, scores=SCORES)

        assert waiting == [f"waiting for ranking power, which {why} (ranking_required)"]
        assert places(made) == ["w3"]


class TestRebalancing:
    @pytest.mark.parametrize(
        ("nodes", "ranking", "expected"),
        [
            ("w1", {"scores": SCORES}, [("w1", "w3")]),
            ("w1 w3", {"scores": SCORES}, [("w1", "w2")]),
            ("w1 w2 w3", {"scores": SCORES}, []),
            ("w1 w2 w3", {"scores": SCORES, "exclude": {"w1": ""}}, [("w1", "w3")]),
            ("w1 w1 w2", {"exclude": {"w3": ""}}, []),
            ("w1 w2", {"exclude": ALL}, []),
            ("w1", {"scores": SCORES, "exclude": {"w1": ""}, "expired": True}, []),
        ],
    )
    def test_tasks_leave_excluded_nodes_and_go_to_better_ones(
        self, nodes: str, ranking: dict[str, Any], expected: list[tuple[str, str]]
    ) -> None:
        found = rebalancing.plan(running(nodes, **ranking), at(400), 100)

        assert [(move.source.id, move.target.id) for move in found] == expected

    @settings(max_examples=25, deadline=None, derandomize=True)
    @given(
        st.lists(st.sampled_from(sorted(ALL)), min_size=1, max_size=5),
        st.dictionaries(st.sampled_from(sorted(ALL)), st.integers(-2, 2)),
        st.dictionaries(st.sampled_from(sorted(ALL)), st.just("")),
    )
    def test_it_ends(self, nodes: list[str], scores: dict[str, int], exclude: Any) -> None:
        made = World(running(" ".join(nodes), scores=scores, exclude=exclude), 400)
        for _ in range(20):
            found = moves.first_batch(made.state, rebalancing.plan(made.state, made.now, 100))
            if not found:
                break
            made.apply(Batch(commands=moves.commands(found, made.now, made.new_id)))
            made.run()

        assert not found
        assert len(exclude) == len(ALL) or exclude.keys().isdisjoint(places(made))
