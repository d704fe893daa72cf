"""Tests Apply, Get, List and Delete of nodes."""

import asyncio
from dataclasses import replace
from datetime import timedelta

import pytest
from google.protobuf.duration_pb2 import Duration
from warren.api import convert, warren_pb2
from warren.manager.api.nodes import NodesApi
from warren.manager.authorization import ROOT
from warren.model.errors import (
    AlreadyExists,
    Conflict,
    FailedPrecondition,
    InvalidInput,
    LeaderMoved,
    NotFound,
    Unavailable,
)
from warren.model.nodes import Availability, NodeRole, NodeSpec, NodeState
from warren.store.log import LogMember
from warren.testing.builders import a_node, at

from tests.unit.manager.manager_kit import BOTH, M1, Kit, a_cluster_state, a_kit

DRAIN = NodeSpec(name="w1", availability=Availability.DRAIN)
STATE = a_cluster_state(
    nodes=[
        M1,
        a_node("m2", roles=BOTH, state=NodeState.DOWN),
        a_node("w1", number=3),
        a_node("w2", number=4, state=NodeState.DOWN),
    ]
)

WORKER = NodeSpec(name="m2", roles=(NodeRole.WORKER,))
THREE = a_cluster_state(
    nodes=[M1, a_node("m2", roles=BOTH, number=2), a_node("m3", roles=BOTH, number=3)]
)
SEATS = [LogMember(node_id=f"m{n}", address=f"10.86.0.{n}:7445") for n in (1, 2, 3)]


async def apply(
    kit: Kit, spec: NodeSpec, *fields: str, name: str = "w1", **options: object
) -> warren_pb2.ApplyNodeResponse:
    request = warren_pb2.ApplyNodeRequest(
        name=name,
        spec=convert.to_message(spec),
        fields=fields,
        **options,  # type: ignore[arg-type]
    )
    return await NodesApi(kit.context).apply_node(request, ROOT)


async def delete(kit: Kit, name: str, **options) -> bool:
    request = warren_pb2.DeleteNodeRequest(name=name, **options)
    return (await NodesApi(kit.context).delete_node(request, ROOT)).changed


async def test_drains_a_node_and_reports_the_change() -> None:
    async with a_kit(STATE) as kit:
        dry = await apply(kit, DRAIN, "availability", dry_run=True)
        before = kit.state.nodes["w1"].spec
        real = await apply(kit, DRAIN, "availability")
        again = await apply(kit, DRAIN, "availability")

        assert before.availability is Availability.ACTIVE
        assert (dry.changed, real.changed, again.changed) == (True, True, False)
        assert [(c.path, c.before, c.after) for c in dry.changes] == [
            ("availability", "active", "drain")
        ]
        assert kit.state.nodes["w1"].spec.availability is Availability.DRAIN


async def test_a_drain_deadline_only_moves_earlier_and_ends_with_the_drain() -> None:
    def within(minutes: int) -> Duration:
        return Duration(seconds=60 * minutes)

    async with a_kit(STATE) as kit:
        begun = await apply(kit, DRAIN, "availability", drain_deadline=within(10))
        kit.clock.advance(timedelta(minutes=1))
        again = await apply(kit, DRAIN, "availability", drain_deadline=within(10))
        await apply(kit, NodeSpec(name="w1", labels={"zone": "north"}), "labels")
        kept = kit.state.nodes["w1"].drain_deadline
        hurried = await apply(kit, DRAIN, "availability", drain_deadline=within(0))
        now = kit.state.nodes["w1"].drain_deadline
        active = NodeSpec(name="w1", availability=Availability.ACTIVE)
        await apply(kit, active, "availability")

        assert (begun.changed, again.changed, hurried.changed) == (True, False, True)
        assert (kept, now) == (at(600), at(60))
        assert kit.state.nodes["w1"].drain_deadline is None
        with pytest.raises(InvalidInput) as refused:
            await apply(kit, active, "availability", drain_deadline=within(1))

    told = "w1.drain_deadline: applies only to drained nodes; also set availability to drain"
    assert str(refused.value) == told


async def test_labels_are_changed_without_the_rest() -> None:
    async with a_kit(STATE) as kit:
        await apply(kit, DRAIN, "availability")
        await apply(kit, NodeSpec(name="w1", labels={"zone": "north"}), "labels")

        assert kit.state.nodes["w1"].spec == NodeSpec(
            name="w1", labels={"zone": "north"}, availability=Availability.DRAIN
        )


@pytest.mark.parametrize(
    ("spec", "field", "sentence"),
    [
        (
            NodeSpec(name="W9"),
            "name",
            "w1.name: 'W9' is not a DNS label "
            "(lower-case letters, digits and inner hyphens, at most 63 characters)",
        ),
        (
            NodeSpec(name="w1", roles=()),
            "roles",
            "w1.roles: must include manager, worker, or both",
        ),
        (NodeSpec(name="w1", weight=-1), "weight", "w1.weight: -1 is not between 0 and 1000"),
    ],
)
async def test_an_invalid_node_spec_is_not_stored(
    spec: NodeSpec, field: str, sentence: str
) -> None:
    async with a_kit(STATE) as kit:
        with pytest.raises(InvalidInput) as refused:
            await apply(kit, spec, field)

        assert str(refused.value) == sentence


async def test_a_node_gets_another_name_and_keeps_the_rest() -> None:
    async with a_kit(STATE) as kit:
        before = kit.state.nodes["w1"].spec
        dry = await apply(kit, NodeSpec(name="edge-1"), "name", dry_run=True)
        real = await apply(kit, NodeSpec(name="edge-1"), "name")
        again = await apply(kit, NodeSpec(name="edge-1"), "name", name="w1")

        assert (dry.changed, real.changed, again.changed) == (True, True, False)
        assert kit.state.nodes["w1"].spec == replace(before, name="edge-1")


async def test_a_rename_must_be_the_only_change_and_use_a_free_name() -> None:
    drained = NodeSpec(name="edge-1", availability=Availability.DRAIN)
    async with a_kit(STATE) as kit:
        with pytest.raises(AlreadyExists, match="a node named w2 already exists"):
            await apply(kit, NodeSpec(name="w2"), "name")
        with pytest.raises(InvalidInput, match="update w1 first, then rename it"):
            await apply(kit, drained, "name", "availability")


async def test_a_node_that_is_called_by_its_id_keeps_its_name() -> None:
    node = replace(a_node("w1", number=3), id="k3x7qabcde")
    async with a_kit(a_cluster_state(nodes=[M1, node])) as kit:
        spec = NodeSpec(name=node.id, availability=Availability.DRAIN)
        await apply(kit, spec, "name", "availability", name=node.id)

        assert kit.state.nodes[node.id].spec == replace(node.spec, availability=Availability.DRAIN)


async def test_a_ready_worker_becomes_a_manager() -> None:
    async with a_kit(a_cluster_state(nodes=[M1, a_node("w1", number=3)])) as kit:
        answer = await apply(kit, NodeSpec(name="w1", roles=BOTH), "roles")

        assert [(c.path, c.before, c.after) for c in answer.changes] == [
            ("roles", "[worker]", "[manager, worker]")
        ]
        assert kit.state.nodes["w1"].spec.roles == BOTH


async def test_a_manager_is_demoted_in_the_log_before_its_roles_change() -> None:
    async with a_kit(THREE) as kit:
        kit.log.set_members(*SEATS)
        await apply(kit, WORKER, "roles", name="m2")

        assert kit.state.nodes["m2"].spec.roles == (NodeRole.WORKER,)
        assert [(m.node_id, m.voter) for m in kit.log.status().roster] == [
            ("m1", True),
            ("m2", False),
            ("m3", True),
        ]


async def test_a_dry_run_of_a_demotion_moves_nothing() -> None:
    async with a_kit(THREE) as kit:
        kit.log.set_members(*SEATS)
        answer = await apply(kit, WORKER, "roles", name="m2", dry_run=True)

        assert answer.changed
        assert kit.state.nodes["m2"].spec.roles == BOTH
        assert all(member.voter for member in kit.log.status().roster)


async def test_the_leader_hands_over_before_it_is_demoted() -> None:
    async with a_kit(THREE) as kit:
        kit.log.set_members(*SEATS)
        with pytest.raises(LeaderMoved, match="m1 has transferred leadership; try again"):
            await apply(kit, replace(WORKER, name="m1"), "roles", name="m1")

        assert not kit.context.is_leader()
        assert kit.state.nodes["m1"].spec.roles == BOTH


async def test_a_manager_needed_for_quorum_is_not_removed() -> None:
    async with a_kit(THREE) as kit:
        kit.log.set_members(*SEATS, away=("m3",))
        with pytest.raises(FailedPrecondition) as refused:
            await delete(kit, "m2", force=True)

        assert str(refused.value) == (
            "removing m2 would leave 1 of 2 managers reachable, but a quorum requires 2"
        )
        assert sorted(kit.state.nodes) == ["m1", "m2", "m3"]


async def test_a_leader_that_has_not_met_all_managers_yet_waits_before_one_is_removed() -> None:
    async with a_kit(THREE) as kit:
        kit.log.set_members(*SEATS, away=("m3",))
        deleting = asyncio.create_task(delete(kit, "m2", force=True))
        await asyncio.sleep(0)
        kit.log.set_members(*SEATS)

        assert await deleting
        assert sorted(kit.state.nodes) == ["m1", "m3"]


async def test_a_leader_that_has_not_met_all_managers_yet_waits_before_one_is_demoted() -> None:
    async with a_kit(THREE) as kit:
        kit.log.set_members(*SEATS, away=("m3",))
        demoting = asyncio.create_task(apply(kit, WORKER, "roles", name="m2"))
        await asyncio.sleep(0)
        kit.log.set_members(*SEATS)

        assert (await demoting).changed
        assert kit.state.nodes["m2"].spec.roles == WORKER.roles


async def test_a_dead_manager_leaves_the_log_and_the_cluster() -> None:
    async with a_kit(THREE) as kit:
        kit.log.set_members(*SEATS, away=("m3",))
        changed = await delete(kit, "m3", force=True)

        assert changed
        assert sorted(kit.state.nodes) == ["m1", "m2"]
        assert [member.node_id for member in kit.log.status().roster] == ["m1", "m2"]


async def test_a_dry_run_checks_the_quorum_after_each_removal() -> None:
    async with a_kit(THREE) as kit:
        kit.log.set_members(*SEATS)
        assert await delete(kit, "m3", force=True, dry_run=True, followed_by=["m2"])
        with pytest.raises(FailedPrecondition, match="m1 is the only manager"):
            await delete(kit, "m3", force=True, dry_run=True, followed_by=["m2", "m1"])

        assert sorted(kit.state.nodes) == ["m1", "m2", "m3"]


async def test_a_retried_removal_reports_changed() -> None:
    again = replace(ROOT, call="c1", attempt=2)
    async with a_kit(STATE) as kit:
        request = warren_pb2.DeleteNodeRequest(name="w2")
        await NodesApi(kit.context).delete_node(request, replace(again, attempt=1))
        answer = await NodesApi(kit.context).delete_node(request, again)

        assert answer.changed


async def test_a_retried_change_reports_changed() -> None:
    async with a_kit(STATE) as kit:
        request = warren_pb2.ApplyNodeRequest(
            name="w1", spec=convert.to_message(DRAIN), fields=["availability"]
        )
        api = NodesApi(kit.context)
        await api.apply_node(request, replace(ROOT, call="c1"))
        own = await api.apply_node(request, replace(ROOT, call="c1", attempt=2))
        others = await api.apply_node(request, replace(ROOT, call="c2", attempt=2))

        assert (own.changed, others.changed) == (True, False)


async def test_a_retried_removal_of_what_another_call_removed_changes_nothing() -> None:
    async with a_kit(STATE) as kit:
        request = warren_pb2.DeleteNodeRequest(name="w2")
        api = NodesApi(kit.context)
        await api.delete_node(request, replace(ROOT, call="c1"))
        answer = await api.delete_node(request, replace(ROOT, call="c2", attempt=2))

        assert not answer.changed


async def test_an_expected_version_must_be_the_stored_one() -> None:
    async with a_kit(STATE) as kit:
        with pytest.raises(Conflict, match="node w1 was modified: its version is 0, expected 9"):
            await apply(kit, DRAIN, "availability", expected_version=9)


async def test_an_unknown_node_is_not_found() -> None:
    async with a_kit(STATE) as kit:
        with pytest.raises(NotFound, match="node w9 not found"):
            await apply(kit, DRAIN, "availability", name="w9")


async def test_a_stale_read_needs_no_leader() -> None:
    async with a_kit(STATE) as kit:
        kit.log.follow(None)
        api = NodesApi(kit.context)
        answer = await api.get_node(warren_pb2.GetNodeRequest(name="w1", stale=True), ROOT)

        assert answer.node.spec.name == "w1"
        with pytest.raises(Unavailable):
            await api.get_node(warren_pb2.GetNodeRequest(name="w1"), ROOT)


async def test_lists_nodes_with_leadership_and_reachability() -> None:
    async with a_kit(STATE) as kit:
        answer = await NodesApi(kit.context).list_nodes(warren_pb2.ListNodesRequest(), ROOT)

        assert [(v.node.spec.name, v.leader, v.reachable) for v in answer.nodes] == [
            ("m1", True, True),
            ("m2", False, False),
            ("w1", False, False),
            ("w2", False, False),
        ]


@pytest.mark.parametrize(
    ("name", "force", "sentence"),
    [
        (
            "m1",
            True,
            "m2 is still being promoted (is its manager daemon running?): only one manager can "
            "change at a time",
        ),
        ("w1", False, "w1 is ready: stop its daemons first, or use force"),
    ],
)
async def test_a_node_that_is_needed_is_not_removed(name: str, force: bool, sentence: str) -> None:
    async with a_kit(STATE) as kit:
        with pytest.raises(FailedPrecondition) as refused:
            await delete(kit, name, force=force)

        assert str(refused.value) == sentence


async def test_removes_a_node_that_is_away_or_by_force() -> None:
    async with a_kit(STATE) as kit:
        dry = await delete(kit, "w2", dry_run=True)
        still_there = "w2" in kit.state.nodes
        away, forced = await delete(kit, "w2"), await delete(kit, "w1", force=True)
        again = await delete(kit, "w1")

        assert (dry, still_there, away, forced, again) == (True, True, True, True, False)
        assert sorted(kit.state.nodes) == ["m1", "m2"]


async def test_a_removed_manager_leaves_the_log_too() -> None:
    async with a_kit(STATE) as kit:
        member = LogMember(node_id="m2", address="10.86.0.2:7445")
        await kit.context.store.add_member(member)

        await delete(kit, "m2")

        assert kit.log.status().members == ("10.86.0.1:7445",)
        assert sorted(kit.state.nodes) == ["m1", "w1", "w2"]
