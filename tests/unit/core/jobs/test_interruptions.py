"""Tests that every run starts exactly once when the leader is lost at any step of it."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime

from warren.core.reconcile import reconcile
from warren.model.jobs import RunState
from warren.model.tasks import TaskState
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Command, SetTaskStatus
from warren.testing import invariants
from warren.testing.builders import a_job, a_node, a_state, at, counting_ids

NEW_ID = counting_ids()


def decided(state: ClusterState, now: datetime) -> tuple[Command, ...]:
    return reconcile(state, now, NEW_ID, dict.fromkeys(state.nodes, now)).commands


def after(state: ClusterState, commands: tuple[Command, ...]) -> ClusterState:
    for command in commands:
        state, _ = apply(state, command)
    return state


def worked(state: ClusterState) -> ClusterState:
    """Returns the state after every placed task has succeeded."""
    for task in state.tasks.values():
        if task.node_id and not task.status.state.terminal:
            status = replace(task.status, state=TaskState.COMPLETE, failures=1)
            state, _ = apply(state, SetTaskStatus(task_id=task.id, status=status))
    return state


def with_losses(state: ClusterState, now: datetime, left: int) -> Iterator[ClusterState]:
    """Yields the final states for a leader that is lost after each of its commands, both without
    and with a late arrival of the rest of its decision.
    """
    commands = decided(state, now)
    if not commands:
        going_on = worked(state)
        yield from with_losses(going_on, now, left) if going_on is not state else [state]
        return
    yield from with_losses(after(state, commands), now, left)
    for count in range(len(commands)) if left else ():
        cut = after(state, commands[:count])
        yield from with_losses(cut, now, left - 1)
        successor = after(cut, decided(cut, now))
        yield from with_losses(after(successor, commands[count:]), now, left - 1)


def test_every_run_starts_once_and_finishes() -> None:
    job = a_job(schedule="* * * * *", next_at=at(60), completions=3, parallelism=2)
    state = a_state(nodes=[a_node("w1"), a_node("w2")], services=[job])

    ends = list(with_losses(state, at(61), left=2))

    assert len(ends) > 100
    for end in ends:
        (run,) = end.services["backup"].runs
        assert (run.scheduled_at, run.state, run.successes) == (at(60), RunState.SUCCEEDED, 3)
        assert invariants.check_reconciled(end) == ()
        assert len(end.tasks_of("backup")) == 3
