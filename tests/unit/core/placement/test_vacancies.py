"""Tests that the vacant slots of a state do not depend on which states were examined before."""

from warren.core.placement import vacancies
from warren.model.tasks import DesiredState, TaskState
from warren.state.apply import apply
from warren.state.commands import AssignTask
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task


def test_a_slot_is_still_vacant_if_its_placement_was_never_committed():
    old = a_task(1, "w1", id="old", desired=DesiredState.STOPPED, state=TaskState.STOPPED)
    state = a_state(nodes=[a_node("w1")], services=[a_service()], tasks=[old, a_task(1, id="new")])
    proposed, _ = apply(state, AssignTask(task_id="new", node_id="w1", now=NOON))

    assert not vacancies.for_state(proposed)
    assert vacancies.for_state(state) == {"web": {1: state.tasks["old"]}}
