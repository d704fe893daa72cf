"""Tests that heartbeat timeouts use the monotonic clock, not the wall clock."""

from datetime import datetime, timedelta

from warren.core.base.decisions import Decision
from warren.core.cluster.nodes import RESTART_GRACE_PERIOD
from warren.core.reconcile import reconcile
from warren.manager.workers.liveness import NodeLiveness
from warren.model.nodes import NodeState
from warren.state.cluster import ClusterState
from warren.state.versions import COMMANDS_VERSION
from warren.testing.builders import NOON, a_node, a_state, counting_ids

from tests.unit.manager.manager_kit import Stopwatch

DAY = timedelta(days=1)
DOWN_AT = NOON + timedelta(seconds=6)
"""The end of the timeout in the cluster of `a_state`, for a heartbeat at NOON."""


def decide(contacts: NodeLiveness, state: ClusterState, now: datetime = NOON) -> Decision:
    return reconcile(state, now, counting_ids(), contacts.check(state, now, COMMANDS_VERSION))


def test_the_age_of_a_heartbeat_is_the_elapsed_time() -> None:
    stopwatch = Stopwatch()
    contacts = NodeLiveness(stopwatch.read)
    contacts.record_heartbeat("w1", notify=False)

    stopwatch.seconds += 3.0

    assert decide(contacts, a_state(nodes=[a_node("w1")])).wake_at == DOWN_AT - timedelta(seconds=3)


def test_a_clock_that_jumps_a_day_takes_no_node_down() -> None:
    state = a_state(nodes=[a_node("w1")])
    contacts = NodeLiveness(Stopwatch().read)
    contacts.record_heartbeat("w1", notify=False)

    for now in (NOON, NOON + DAY, NOON - DAY):
        decision = decide(contacts, state, now)

        assert decision.commands == ()
        assert decision.wake_at is not None
        assert timedelta() < decision.wake_at - now < timedelta(minutes=1)


def test_a_silent_node_is_down_though_the_clock_was_set_back() -> None:
    state = a_state(nodes=[a_node("w1")])
    stopwatch = Stopwatch()
    contacts = NodeLiveness(stopwatch.read)
    contacts.record_heartbeat("w1", notify=False)
    stopwatch.seconds += 60.0
    now = NOON - DAY

    decision = decide(contacts, state, now)

    assert len(decision.commands) == 1


def test_a_node_whose_agent_restarts_is_marked_down_later() -> None:
    state = a_state(nodes=[a_node("w1")])
    stopwatch = Stopwatch()
    contacts = NodeLiveness(stopwatch.read)
    contacts.record_heartbeat("w1", notify=False)
    contacts.grant_grace_period("w1", RESTART_GRACE_PERIOD)

    def commands() -> int:
        return len(decide(contacts, state).commands)

    stopwatch.seconds += RESTART_GRACE_PERIOD.total_seconds()
    back_in_time = commands()
    stopwatch.seconds += 60
    stays_away = commands()
    contacts.record_heartbeat("w1", notify=False)
    is_back = commands()

    assert (back_in_time, stays_away, is_back) == (0, 1, 0)


def test_a_leader_that_stalled_marks_no_node_down() -> None:
    state = a_state(nodes=[a_node("w1"), a_node("w2")])
    stopwatch = Stopwatch()
    contacts = NodeLiveness(stopwatch.read)
    contacts.reset(["w1", "w2"])
    contacts.record_lag(0.0)

    stopwatch.seconds += 7.0
    contacts.record_heartbeat("w1", notify=False)
    decision = decide(contacts, state)

    assert decision == Decision(wake_at=DOWN_AT - timedelta(seconds=0.5))


def test_an_assumed_heartbeat_counts_as_received_now() -> None:
    contacts = NodeLiveness(Stopwatch().read)
    contacts.record_heartbeat("w2", notify=False)

    contacts.reset(["w1"])

    state = a_state(nodes=[a_node("w1"), a_node("w2", state=NodeState.DOWN)])
    assert decide(contacts, state) == Decision(wake_at=DOWN_AT)
