"""Tests the expiry of rankings, and that their frequent writes disturb nothing else."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

from warren.core import work_queue
from warren.core.base.decisions import Decision
from warren.core.placement import rankings
from warren.core.reconcile import Reconciliation
from warren.core.views import events
from warren.model.rankings import RankingSpec
from warren.model.services import Placement
from warren.model.tasks import TaskState
from warren.state import commands as c
from warren.state import versions
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_ranking, a_service, a_state, a_task, at, counting_ids

from tests.unit.core.rollout_kit import NODES

RANKED = Placement(ranking="power")
EXCLUDE = {"w1": "hot", "w2": "hot", "w3": "hot"}


def written(
    state: ClusterState, name: str = "power", seconds: float = 0, **spec: Any
) -> ClusterState:
    version = state.rankings[name].version if name in state.rankings else 0
    ranking = RankingSpec(name=name, **spec)
    return apply(state, c.PutRanking(spec=ranking, expected_version=version, now=at(seconds)))[0]


def messages(before: ClusterState, after: ClusterState) -> list[str]:
    return [event.message for event in events.derive(before, after, NOON)]


def test_a_ranking_expires_once_when_its_time_is_up() -> None:
    state = a_state(rankings=[a_ranking(valid=timedelta(seconds=60))])

    early, due = rankings.decide(state, at(59)), rankings.decide(state, at(60))
    after, _ = apply(state, due.commands[0])

    assert early == Decision(wake_at=at(60))
    assert due == Decision(commands=(c.ExpireRanking(name="power", now=at(60)),))
    assert rankings.decide(after, at(61)) == Decision()
    assert messages(state, after) == ["ranking power has expired: it was not written for 1m"]
    assert messages(after, written(after)) == ["ranking power is valid again"]


def test_a_renewal_that_overtakes_the_expiry_wins() -> None:
    state = a_state(rankings=[a_ranking()])
    (expire,) = rankings.decide(state, at(600)).commands

    after, outcome = apply(written(state, seconds=599), expire)

    assert isinstance(outcome, c.Rejected)
    assert (after.rankings["power"].expired, after.rankings["power"].version) == (False, 1)


def test_the_leader_places_a_pending_task_when_the_ranking_expires() -> None:
    web = a_service(replicas=1, placement=RANKED)
    state = a_state(nodes=NODES, services=[web], rankings=[a_ranking(exclude=EXCLUDE)])
    leader, new_id = Reconciliation(), counting_ids()

    def decide(seconds: float) -> Decision:
        return leader.decide(state, at(seconds), new_id, dict.fromkeys(state.nodes, at(seconds)))

    while (idle := decide(100)).commands:
        state, _ = apply(state, c.Batch(commands=idle.commands))

    assert idle.wake_at is not None
    assert idle.wake_at <= at(600)
    assert [type(each) for each in decide(600).commands] == [c.ExpireRanking, c.AssignTask]


def test_only_a_change_of_its_own_ranking_wakes_a_waiting_service() -> None:
    services = [a_service(placement=RANKED), a_service("db")]
    pending = a_task(1, state=TaskState.PENDING)
    first = a_state(nodes=NODES, services=services, tasks=[pending], rankings=[a_ranking()])
    queue = work_queue.WorkQueue()

    def woken(state: ClusterState) -> tuple[list[str], bool]:
        found = queue.observe(state), queue.scheduled is None
        for name in found[0]:
            queue.finish(state.services[name], Decision(), NOON)
        queue.finish_scheduling(Decision())
        return found

    woken(first)
    renewed = written(first, seconds=5)
    other = written(renewed, "other", scores={"w1": 1})

    assert woken(renewed) == woken(other) == ([], False)
    assert woken(written(other, scores={"w1": 1})) == (["web"], True)


def test_a_write_causes_no_event_even_if_it_changes_why_a_task_waits() -> None:
    def waiting(percent: int) -> Any:
        message = f"every node is excluded by ranking power (battery at {percent}%) (3 of 3)"
        task = a_task(1, state=TaskState.PENDING, message=message)
        return {task.id: task}

    before = replace(a_state(services=[a_service()], rankings=[a_ranking()]), tasks=waiting(40))
    after = replace(written(before, scores={"w1": 1}), tasks=waiting(39))

    assert messages(before, after) == []


def test_older_managers_are_never_given_a_ranking_or_a_service_with_one() -> None:
    assert versions.version_of(a_state(rankings=[a_ranking()])) == 6
    assert versions.version_of(a_state(services=[a_service(placement=RANKED)])) == 6
