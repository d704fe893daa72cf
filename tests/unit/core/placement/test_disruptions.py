"""Tests that a successor runs on the node that was checked before its predecessor stopped."""

from dataclasses import replace

from warren.core.placement import disruptions, reservations
from warren.core.services import orchestrator
from warren.model.rollouts import UpdateOrder, UpdatePolicy
from warren.model.services import Placement, template_of
from warren.model.tasks import DesiredState, Nomination
from warren.state import versions
from warren.state.apply import apply
from warren.state.commands import Batch, SetTaskDesired
from warren.testing.builders import (
    NOON,
    a_node,
    a_service,
    a_state,
    a_task,
    an_update,
    counting_ids,
)

POLICY = UpdatePolicy(order=UpdateOrder.STOP_FIRST, parallelism="100%", min_healthy="0")
SOUTH = Placement(constraints=("node.labels.zone == south",))
NORTH = [a_node("n1"), a_node("n2")]


def in_the_south(name):
    return a_node(name, labels={"zone": "south"})


def a_move_south(replicas):
    """Returns a state in which one batch moves all tasks to the south, with a new image."""
    service = an_update(update=POLICY, replicas=replicas, placement=SOUTH)
    slots = tuple(range(1, replicas + 1))
    rollout = replace(service.rollouts[-1], batch=slots, batches=1)
    return a_state(
        nodes=[*NORTH, in_the_south("s2"), in_the_south("s3")],
        services=[replace(service, rollouts=(rollout,))],
        tasks=[a_task(slot, f"n{slot}") for slot in slots],
    )


def decide(state, **options):
    return orchestrator.decide(state, NOON, counting_ids(), **options)


def stopped(decision):
    return [each.task_id for each in decision.commands if isinstance(each, SetTaskDesired)]


def test_a_successor_keeps_the_node_that_pulled_its_image():
    state = a_move_south(1)
    (pull,) = decide(state, pulled={}).pulls
    state, _ = apply(state, Batch(commands=decide(state, pulled={pull.key: ""}).commands))
    better = replace(state, nodes={**state.nodes, "s1": in_the_south("s1")})
    busier = replace(
        better,
        services={**state.services, "db": an_update("db")},
        tasks={**state.tasks, "db": replace(a_task(1, pull.node_id, service="db"), id="db")},
    )

    assert state.tasks[a_task(1, "n1").id].desired is not DesiredState.RUNNING
    assert reservations.for_state(busier).by_slot["web", 0, 1].node_id == pull.node_id


def test_the_old_revision_returns_to_the_node_that_has_its_image():
    service = a_service(placement=Placement(ranking="power"))
    old = replace(a_task(1, "n2"), template=template_of(service.spec))
    old = replace(old, nomination=Nomination(node_id="n1", revision=old.revision + 1))
    successor = reservations.stand_in(old, old.revision, old.template)

    claim = reservations.claim_for(a_state(nodes=NORTH, services=[service]), old, successor)

    assert (claim.node_id, claim.stays) == ("n2", True)


def test_the_nodes_of_a_batch_pull_together_and_its_tasks_stop_in_order():
    state = a_move_south(2)
    first, second = decide(state, pulled={}).pulls

    assert {first.node_id, second.node_id} == {"s2", "s3"}
    assert stopped(decide(state, pulled={second.key: ""})) == []
    assert stopped(decide(state, pulled={first.key: ""})) == [a_task(1, "n1").id]
    assert len(stopped(decide(state, pulled={first.key: "", second.key: ""}))) == 2


def test_a_failed_pull_holds_back_no_other_slot():
    state = replace(a_move_south(2), tasks={t.id: t for t in (a_task(1, "s2"), a_task(2, "s3"))})
    first, second = decide(state, pulled={}).pulls

    decision = decide(state, pulled={first.key: "s2: no such image", second.key: ""})

    assert stopped(decision) == [a_task(2, "s3").id]


def test_older_managers_can_apply_the_stop():
    state, older = a_move_south(1), 6
    stop = decide(state, commands_version=older)

    assert stopped(stop) == [a_task(1, "n1").id]
    assert versions.version_of(stop.commands) <= older


def test_with_an_older_manager_every_node_that_may_get_the_successor_pulls_first():
    state = a_move_south(1)
    pulls = decide(state, pulled={}, commands_version=6).pulls

    def stopped_after(done):
        return stopped(decide(state, pulled={each.key: "" for each in done}, commands_version=6))

    assert sorted(each.node_id for each in pulls) == ["s2", "s3"]
    assert stopped_after(pulls[:1]) == stopped_after(pulls[1:]) == []
    assert stopped_after(pulls) == [a_task(1, "n1").id]


def test_a_status_has_the_error_of_any_node_that_may_get_the_successor():
    state, old = a_move_south(1), a_task(1, "n1")
    chosen, other = decide(state, pulled={}, commands_version=6).pulls
    budget = disruptions.budget_of(state, state.services["web"], NOON)
    budget.pulled = {chosen.key: "", other.key: "s3: no space left"}

    refusal = budget.refusal([old], disruptions.Replacement(2))

    assert str(refusal).endswith("failed: s3: no space left")
    assert stopped(decide(state, pulled=budget.pulled, commands_version=6)) == []


def test_with_an_older_manager_a_successor_that_stays_pulls_only_on_its_node():
    service = an_update(update=POLICY, replicas=1)
    rollout = replace(service.rollouts[-1], batch=(1,), batches=1)
    state = a_state(
        nodes=NORTH, services=[replace(service, rollouts=(rollout,))], tasks=[a_task(1, "n1")]
    )

    assert [each.node_id for each in decide(state, pulled={}, commands_version=6).pulls] == ["n1"]
