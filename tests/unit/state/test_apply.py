"""Tests the effect of each command on the state, its rejections, and the invariants that it
keeps.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from warren.model.nodes import NodeState, NodeStatus
from warren.model.services import Service
from warren.model.tasks import DesiredState, TaskState
from warren.state import commands as c
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing import invariants
from warren.testing.builders import (
    a_cluster,
    a_mesh_key,
    a_node,
    a_service,
    a_spec,
    a_state,
    a_task,
    a_token,
    at,
)

from tests.unit.strategies import COMMANDS, states


def rejected(state: ClusterState, command: c.Command) -> tuple[str, str]:
    """Returns the reason and message of the rejection, and checks that only the index changed."""
    after, outcome = apply(state, command)
    assert isinstance(outcome, c.Rejected)
    assert after == replace(state, index=state.index + 1)
    assert outcome.index == after.index
    return outcome.reason, outcome.message


def applied(state: ClusterState, *commands: c.Command) -> ClusterState:
    for command in commands:
        state, outcome = apply(state, command)
        assert outcome == c.Applied(index=state.index)
    return state


def status_of(task: object, state: TaskState) -> c.SetTaskStatus:
    known = a_task(1)
    return c.SetTaskStatus(task_id=known.id, status=replace(known.status, state=state))


class TestCluster:
    """Tests `CreateCluster`, and that other commands are rejected before it."""

    create = c.CreateCluster(cluster=a_cluster(), node=a_node("m1"))

    def test_begins_with_its_first_node(self) -> None:
        assert applied(ClusterState(), self.create) == ClusterState(
            index=1,
            cluster=replace(a_cluster(), version=1),
            nodes={"m1": replace(a_node("m1"), version=1)},
        )

    def test_is_created_once(self) -> None:
        expected = ("AlreadyExists", "this log already belongs to cluster warren")
        assert rejected(applied(ClusterState(), self.create), self.create) == expected

    @pytest.mark.parametrize(
        "command",
        [
            c.PutService(spec=a_spec(), expected_version=0, now=at(0)),
            c.AddNode(node=a_node()),
            c.AddJoinToken(token=a_token()),
            c.RemoveTask(task_id="x"),
        ],
    )
    def test_comes_before_everything_else(self, command: c.Command) -> None:
        expected = ("FailedPrecondition", "the cluster is not initialized yet")
        assert rejected(ClusterState(), command) == expected

    def test_settings_change_only_from_the_version_that_was_read(self) -> None:
        spec = a_cluster(name="other").spec
        state = a_state()

        stale = c.PutClusterSpec(spec=spec, expected_version=7)
        expected = (
            "Conflict",
            "cluster warren was changed concurrently: expected version 7, found 0",
        )
        assert rejected(state, stale) == expected
        changed = applied(state, replace(stale, expected_version=0)).cluster
        assert changed == replace(a_cluster(name="other"), version=101)


class TestService:
    """Tests that versions count all changes, and revisions count changes of the task template."""

    def put(self, version: int, **values: Any) -> c.PutService:
        return c.PutService(spec=a_spec(**values), expected_version=version, now=at(9))

    def test_is_created(self) -> None:
        state = applied(a_state(), self.put(0))

        service = Service(
            spec=a_spec(), version=101, revision=1, created_at=at(9), updated_at=at(9)
        )
        assert state == replace(a_state(services=[service]), index=101)

    def test_gets_a_revision_when_its_template_changes(self) -> None:
        before = a_service()

        after = applied(a_state(services=[before]), self.put(1, image="new")).services["web"]

        assert after == replace(
            before, spec=a_spec(image="new"), version=101, revision=2, updated_at=at(9)
        )

    def test_keeps_its_revision_when_only_replicas_change(self) -> None:
        after = applied(a_state(services=[a_service()]), self.put(1, replicas=5)).services["web"]

        assert (after.revision, after.version, after.spec.replicas) == (1, 101, 5)

    def test_is_not_changed_from_a_stale_read(self) -> None:
        expected = ("Conflict", "service web was changed concurrently: expected version 0, found 1")
        assert rejected(a_state(services=[a_service()]), self.put(0)) == expected

    def test_is_not_changed_while_it_is_removed(self) -> None:
        state = a_state(services=[a_service(removing=True)])

        expected = ("FailedPrecondition", "service web is being removed")
        assert rejected(state, self.put(1)) == expected

    def test_is_marked_when_it_is_removed_and_only_once(self) -> None:
        remove = c.RemoveService(name="web", expected_version=0, now=at(9))

        once = applied(a_state(services=[a_service()]), remove)
        twice = applied(once, remove)

        assert once.services["web"] == replace(
            a_service(removing=True), version=101, updated_at=at(9)
        )
        assert twice == replace(once, index=102)

    def test_is_deleted_with_its_finished_tasks(self) -> None:
        ended = a_task(1, "gone", state=TaskState.LOST)
        other = a_task(1, "w1", service="db")
        state = a_state(
            nodes=[a_node()],
            services=[a_service(removing=True), a_service("db")],
            tasks=[ended, other],
        )

        after = applied(state, c.ForgetService(name="web"))

        assert (set(after.services), set(after.tasks)) == ({"db"}, {other.id})

    @pytest.mark.parametrize(
        ("removing", "message"),
        [(False, "service web is not being removed"), (True, "service web still has live tasks")],
    )
    def test_is_not_deleted_too_early(self, removing: bool, message: str) -> None:
        state = a_state(services=[a_service(removing=removing)], tasks=[a_task()])

        forget = c.ForgetService(name="web")
        assert rejected(state, forget) == ("FailedPrecondition", message)


class TestNode:
    """Tests that names, addresses, subnets and keys are unique among nodes."""

    state = a_state(nodes=[a_node("w1"), a_node("w2")])

    def test_is_added(self) -> None:
        after = applied(self.state, c.AddNode(node=a_node("w3")))

        assert after.nodes["w3"] == replace(a_node("w3"), version=101)

    def test_cannot_reuse_the_unique_fields_of_another_node(self) -> None:
        new, old = a_node("w3"), a_node("w1")
        clashes = {
            "name": (replace(new, spec=old.spec), "AlreadyExists"),
            "id": (replace(new, id="w1"), "AlreadyExists"),
            "address": (
                replace(new, mesh=replace(new.mesh, address=old.mesh.address)),
                "Conflict",
            ),
            "subnet": (replace(new, mesh=replace(new.mesh, subnet="10.88.0.0/21")), "Conflict"),
            "key": (
                replace(new, mesh=replace(new.mesh, public_key=a_mesh_key("w1"))),
                "AlreadyExists",
            ),
            "no subnet": (
                replace(new, mesh=replace(new.mesh, subnet="10.88.3.1/24")),
                "InvalidInput",
            ),
        }

        reasons = {
            what: rejected(self.state, c.AddNode(node=node))[0]
            for what, (node, _) in clashes.items()
        }

        assert reasons == {what: reason for what, (_, reason) in clashes.items()}

    def test_may_not_be_renamed_to_another(self) -> None:
        put = c.PutNodeSpec(node_id="w1", spec=a_node("w2").spec, expected_version=0)

        expected = ("AlreadyExists", "a node named w2 already exists")
        assert rejected(self.state, put) == expected

    def test_takes_its_tasks_with_it_when_it_is_removed(self) -> None:
        live, ended = a_task(1, "w1"), a_task(2, "w1", state=TaskState.FAILED)
        state = a_state(nodes=[a_node("w1")], services=[a_service(replicas=2)], tasks=[live, ended])

        after = applied(state, c.RemoveNode(node_id="w1", now=at(9)))

        lost = replace(
            live.status,
            state=TaskState.LOST,
            since=at(9),
            message="node w1 was removed",
            address="",
        )
        assert after.nodes == {}
        assert after.tasks == {
            live.id: replace(live, status=lost, version=101),
            ended.id: ended,
        }

    def test_an_unknown_node_is_not_found(self) -> None:
        status = NodeStatus(state=NodeState.READY, since=at(0))
        command = c.SetNodeStatus(node_id="w9", status=status)

        assert rejected(self.state, command) == ("NotFound", "node w9 not found")


class TestTask:
    """Tests which changes of a task are allowed in which state."""

    pending = a_task(1)
    state = a_state(nodes=[a_node("w1")], services=[a_service()], tasks=[pending])

    def test_begins_pending_and_without_a_node(self) -> None:
        placed = c.CreateTask(task=a_task(2, "w1"))

        expected = ("InvalidInput", "new task web-2-r1 must be pending and have no node")
        assert rejected(self.state, placed) == expected

    def test_is_not_created_for_a_service_being_removed(self) -> None:
        state = a_state(services=[a_service(removing=True)])

        expected = ("FailedPrecondition", "service web is being removed")
        assert rejected(state, c.CreateTask(task=self.pending)) == expected

    def test_gets_its_node_once(self) -> None:
        assign = c.AssignTask(task_id=self.pending.id, node_id="w1", now=at(9))

        after = applied(self.state, assign)

        status = replace(self.pending.status, state=TaskState.ASSIGNED, since=at(9))
        assert after.tasks == {
            self.pending.id: replace(self.pending, node_id="w1", version=101, status=status)
        }
        assert rejected(after, assign) == ("Conflict", "task web-1-r1 is assigned")

    def test_is_not_assigned_to_a_down_node_or_when_no_longer_desired(self) -> None:
        assign = c.AssignTask(task_id=self.pending.id, node_id="w1", now=at(9))
        down = a_state(
            nodes=[a_node("w1", state=NodeState.DOWN)],
            services=[a_service()],
            tasks=[self.pending],
        )
        desired = c.SetTaskDesired(task_id=self.pending.id, desired=DesiredState.STOPPED)

        assert rejected(down, assign) == ("Conflict", "node w1 is down")
        unwanted = applied(self.state, desired)
        assert rejected(unwanted, assign) == (
            "Conflict",
            "task web-1-r1 is no longer desired to run",
        )

    def test_is_final_when_it_has_ended(self) -> None:
        lost = applied(self.state, status_of(self.pending, TaskState.LOST))

        expected = ("Conflict", "task web-1-r1 is lost, which is final")
        assert rejected(lost, status_of(self.pending, TaskState.RUNNING)) == expected

    def test_does_not_run_without_a_node_and_never_becomes_pending_again(self) -> None:
        """A late command from a former leader must not unassign a task from its node."""
        assign = c.AssignTask(task_id=self.pending.id, node_id="w1", now=at(9))
        assigned = applied(self.state, assign)

        no_node = rejected(self.state, status_of(self.pending, TaskState.RUNNING))
        again = rejected(assigned, status_of(self.pending, TaskState.PENDING))

        assert no_node == (
            "Conflict",
            "task web-1-r1 is not assigned to a node, so it cannot have this status",
        )
        assert again == ("Conflict", "task web-1-r1 is assigned, not pending")

    def test_is_not_removed_while_it_is_live(self) -> None:
        remove = c.RemoveTask(task_id=self.pending.id)

        expected = ("FailedPrecondition", "task web-1-r1 is pending")
        assert rejected(self.state, remove) == expected
        ended = applied(self.state, status_of(self.pending, TaskState.STOPPED))
        assert applied(ended, remove, remove).tasks == {}


def test_a_batch_is_one_entry_whose_members_apply_independently() -> None:
    refused = c.RemoveNode(node_id="w9", now=at(0))
    done = c.AddJoinToken(token=a_token())

    after, outcome = apply(a_state(), c.Batch(commands=(refused, done)))

    assert outcome == c.Applied(index=101)
    assert after == replace(a_state(tokens=[a_token()]), index=101)


@settings(max_examples=300)
@given(states(), st.lists(COMMANDS, max_size=10))
def test_a_batch_has_the_same_result_as_its_members_one_by_one(
    state: ClusterState, commands: list[c.Command]
) -> None:
    expected = state
    for command in commands:
        expected, _ = apply(replace(expected, index=state.index), command)

    after, _ = apply(state, c.Batch(commands=tuple(commands)))

    assert after == replace(expected, index=state.index + 1)


@settings(max_examples=500)
@given(st.lists(COMMANDS, max_size=30))
def test_no_commands_in_any_order_raise_or_break_the_state(commands: list[c.Command]) -> None:
    create = c.CreateCluster(cluster=a_cluster(), node=a_node("w1"))
    _check_all(ClusterState(), [create, *commands])


@settings(max_examples=300)
@given(states(), st.lists(COMMANDS, max_size=10))
def test_no_commands_raise_or_break_an_arbitrary_state(
    state: ClusterState, commands: list[c.Command]
) -> None:
    _check_all(state, commands)


@given(st.lists(COMMANDS, max_size=10))
def test_no_commands_raise_or_break_the_state_before_there_is_a_cluster(
    commands: list[c.Command],
) -> None:
    _check_all(ClusterState(), commands)


def _check_all(state: ClusterState, commands: Iterable[c.Command]) -> None:
    assert invariants.check(state) == ()
    for command in commands:
        after, outcome = apply(state, command)
        assert apply(state, command) == (after, outcome), "apply is not a function"
        assert after.index == outcome.index == state.index + 1
        if isinstance(outcome, c.Rejected):
            assert after == replace(state, index=after.index)
        assert invariants.check(after) == (), command
        state = after
