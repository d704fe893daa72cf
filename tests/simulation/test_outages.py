"""Tests that the control plane repairs real failures, and never makes an outage worse."""

from collections.abc import Callable
from math import inf

import pytest
from warren.core.cluster import failure_detector, outages

from tests.simulation.leader.cluster import InvariantError
from tests.simulation.outages import DOWN_AFTER, MANAGERS, OutageSimulation

Scenario = Callable[[OutageSimulation], None]
SIZES = (20, 45, 80)
SEEDS = 3
STRETCHED = 600
"""The smallest cluster whose heartbeats are as far apart as they get."""


def one_node_dies(cluster: OutageSimulation) -> None:
    victim = cluster.names[-1]
    cluster.kill([victim])
    cluster.run(DOWN_AFTER + 1)

    cluster.require_down_by([victim], cluster.heard_at[victim] + DOWN_AFTER)
    cluster.require_repaired()


def the_leaders_host_dies(cluster: OutageSimulation) -> None:
    elected_at = cluster.clock
    cluster.kill(MANAGERS[:1])
    cluster.elect(lambda _: cluster.random.uniform(0, 4.5))
    cluster.run(DOWN_AFTER + 1)

    cluster.require_down_by(MANAGERS[:1], elected_at + DOWN_AFTER)
    cluster.require_repaired()


def a_rack_dies(cluster: OutageSimulation) -> None:
    rack = cluster.some_workers(min(48, len(cluster.names) // 5))
    cluster.kill(rack)
    cluster.run(DOWN_AFTER + 1)

    for name in rack:
        cluster.require_down_by([name], cluster.heard_at[name] + DOWN_AFTER)
    cluster.require_repaired()


def a_zone_dies(cluster: OutageSimulation) -> None:
    zone, died_at = cluster.some_workers(len(cluster.names) // 3), cluster.clock
    cluster.kill(zone)
    cluster.run(DOWN_AFTER + 1)
    cluster.require(cluster.receiving().isdisjoint(zone), "the zone gets no traffic")
    cluster.run(outages.WAIT - 3)
    cluster.require(not cluster.down_at, "the leader waits")
    cluster.require(cluster.silent() == set(zone), "the zone is shown as silent")

    batch = outages.batch_size(len(cluster.names))
    cluster.run((len(zone) / batch + 2) * (outages.BATCH_INTERVAL + 1))

    times = sorted(cluster.down_at.values())
    gaps = [later - earlier for earlier, later in zip(times, times[batch:], strict=False)]
    cluster.require(min(gaps) >= outages.BATCH_INTERVAL - 1e-3, "the rate is bounded")
    cluster.require(times[0] < died_at + outages.WAIT + 2 * DOWN_AFTER, "the wait is bounded")
    cluster.require_repaired()


def a_partition_heals_with_stragglers(cluster: OutageSimulation) -> None:
    cut_off = cluster.some_workers(len(cluster.names) // 3)
    length = cluster.random.uniform(8, 20)
    cluster.disconnect(cut_off[2:], lambda _: length + cluster.random.uniform(0, 8))
    cluster.disconnect(cut_off[1:2], lambda _: length + 25)
    cluster.disconnect(cut_off[:1], lambda _: length + 45)
    cluster.run(length + 47)

    cluster.require_repaired()


def a_short_partition_leaves_one_straggler(cluster: OutageSimulation) -> None:
    """All other nodes are back before any timeout has expired."""
    straggler, *others = cluster.names
    cluster.disconnect(others, lambda _: cluster.random.uniform(2.75, 2.9))
    cluster.disconnect([straggler], lambda _: 12)
    cluster.run(14)

    cluster.require_repaired()


def the_managers_are_cut_off_for_minutes(cluster: OutageSimulation) -> None:
    cluster.disconnect(cluster.names[len(MANAGERS) :], lambda _: cluster.random.uniform(280, 310))
    cluster.run(312)

    cluster.require_repaired()


def nodes_reconnect_slowly(cluster: OutageSimulation) -> None:
    """The old leader's worker and one that tried a dead manager come last. One node is dead."""
    length = cluster.random.uniform(6, 25)
    dead, straggler = cluster.some_workers(2)
    late = {MANAGERS[0]: length + 1, straggler: length + 8}
    cluster.kill([dead])
    cluster.elect(lambda name: late.get(name, cluster.random.uniform(0, length)))
    cluster.run(length + 8 + outages.WAIT + 4)

    cluster.require_repaired()


def the_worker_of_another_manager_is_late(cluster: OutageSimulation) -> None:
    """Its longer timeout keeps it with the frozen leader, whose own worker is on time."""
    cluster.elect(lambda name: DOWN_AFTER + 1 if name == MANAGERS[1] else 2)
    cluster.run(DOWN_AFTER + 3)

    cluster.require_repaired()


def a_worker_gives_up_as_the_new_leader_accepts_it(cluster: OutageSimulation) -> None:
    """The leader has heard it once, and its next attempt waits behind all other nodes."""
    length = cluster.random.uniform(8, 25)
    (unlucky,) = cluster.some_workers(1)
    cluster.elect(lambda name: 0.5 if name == unlucky else cluster.random.uniform(0, length))
    cluster.run(1)
    cluster.disconnect([unlucky], lambda _: length + 2)
    cluster.run(length + 4)

    cluster.require_repaired()


def the_leader_changes_during_the_wait(cluster: OutageSimulation) -> None:
    cut_off = set(cluster.some_workers(len(cluster.names) // 3))
    cluster.disconnect(sorted(cut_off), lambda _: inf)
    cluster.run(25)
    cluster.elect(lambda name: cluster.random.uniform(*((30, 35) if name in cut_off else (0, 4))))
    cluster.run(3)
    cluster.require(cluster.silent() == cut_off, "the nodes are still shown as silent")
    cluster.run(34)

    cluster.require_repaired()


def the_leader_is_overloaded(cluster: OutageSimulation) -> None:
    """No iteration is long enough to be a stall, but sessions time out. One node is dead."""
    cluster.overload(cluster.random.uniform(0.3, 0.45))
    cluster.run(2)
    cluster.kill(cluster.some_workers(1))
    cluster.run(cluster.random.uniform(15, 40))
    cluster.require(not cluster.down_at, "a late leader marks no node as down")
    cluster.overload(0.0)
    cluster.run(2 * outages.WAIT)

    cluster.require_repaired()


def a_late_leader_is_slow_to_accept_one_worker(cluster: OutageSimulation) -> None:
    """The other nodes keep their sessions, so only the lag shows that the node is not at fault."""
    cluster.overload(0.2)
    cluster.run(4)
    cluster.disconnect(cluster.some_workers(1), lambda _: 0.1)
    cluster.run(25)

    cluster.require_repaired()


REPAIRS: tuple[Scenario, ...] = (one_node_dies, the_leaders_host_dies, a_rack_dies)
WAITS: tuple[Scenario, ...] = (
    a_zone_dies,
    a_partition_heals_with_stragglers,
    a_short_partition_leaves_one_straggler,
    the_managers_are_cut_off_for_minutes,
    nodes_reconnect_slowly,
    the_worker_of_another_manager_is_late,
    a_worker_gives_up_as_the_new_leader_accepts_it,
    the_leader_changes_during_the_wait,
    the_leader_is_overloaded,
    a_late_leader_is_slow_to_accept_one_worker,
)


@pytest.mark.parametrize("scenario", REPAIRS + WAITS)
def test_only_dead_nodes_are_replaced(scenario: Scenario) -> None:
    for seed in range(SEEDS):
        scenario(OutageSimulation(seed, SIZES[seed % len(SIZES)]))


@pytest.mark.parametrize("size", [2, 3, 5])
@pytest.mark.parametrize("scenario", [one_node_dies, the_leaders_host_dies])
def test_one_node_of_a_small_cluster_is_replaced_without_delay(
    scenario: Scenario, size: int
) -> None:
    scenario(OutageSimulation(size, size))


def test_the_rules_hold_when_heartbeats_are_far_apart() -> None:
    cluster = OutageSimulation(0, STRETCHED)

    one_node_dies(cluster)
    cluster.disconnect(cluster.some_workers(outages.RACK + 1), lambda _: 8)
    cluster.run(9)

    cluster.require_repaired()


def test_the_leader_waits_even_if_older_managers_cannot_store_the_silence() -> None:
    cluster = OutageSimulation(0, 20, commands_version=5)

    cluster.disconnect(cluster.some_workers(8), lambda _: 20)
    cluster.run(15)

    assert (cluster.silent(), cluster.liveness.silence.count) == (set(), 8)


def test_a_leader_that_stays_overloaded_replaces_a_dead_node_in_the_end() -> None:
    cluster = OutageSimulation(0, 20)
    cluster.overload(0.15)
    cluster.run(3)

    cluster.kill(cluster.some_workers(1))
    cluster.run(outages.RECONNECTION_MAX + 2)

    cluster.require_repaired()


@pytest.mark.parametrize("scenario", WAITS)
def test_the_checks_detect_a_leader_that_relies_on_the_timeout_alone(
    scenario: Scenario, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outages, "tolerated", lambda _: inf)
    monkeypatch.setattr(outages, "reconnection_end", lambda *_: -inf)

    with pytest.raises(InvariantError, match=r"is healthy, but was marked down|the leader waits"):
        scenario(OutageSimulation(0, 20))


def test_the_checks_detect_a_leader_that_ignores_its_own_lag(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(failure_detector, "LAG_MIN", inf)

    with pytest.raises(InvariantError, match="is healthy, but was marked down"):
        a_late_leader_is_slow_to_accept_one_worker(OutageSimulation(0, 20))
