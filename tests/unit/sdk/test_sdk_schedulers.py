"""Tests `sdk.rank` against the in-memory manager."""

from datetime import timedelta

import pytest
from warren import sdk
from warren.client import Client
from warren.model.errors import InvalidInput
from warren.model.rankings import RankingSpec
from warren.model.services import ServiceSpec
from warren.model.usages import HostUsage, NodeUsage, TaskUsage, Usage
from warren.sdk import inventory, session
from warren.sdk.schedulers import Scheduler
from warren.testing.builders import NOON

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.sdk.sdk_kit import running

EMPTY = RankingSpec(name="quiet", valid=timedelta(seconds=9))


def by_tasks(cluster: sdk.Cluster) -> sdk.Ranking:
    return sdk.Ranking(scores={node.name: -len(node.tasks) for node in cluster.nodes})


class Recorder:
    """A scheduler whose function records its calls."""

    def __init__(self, client: Client) -> None:
        taken = client.take_lease("ranking-quiet", valid=timedelta(minutes=1)).lease
        assert taken is not None
        self.calls = 0
        self.is_broken = False
        self.step = Scheduler(client, taken.lease.claim, EMPTY, self._function).step

    def _function(self, _cluster: sdk.Cluster) -> sdk.Ranking:
        self.calls += 1
        if self.is_broken:
            raise ValueError("no prices")
        return sdk.Ranking(scores={"m1": 1})


def test_the_ranking_follows_the_tasks(manager: InMemoryManager, client: Client) -> None:
    with running(sdk.rank, "quiet", by_tasks):
        manager.wait_until(lambda state: state.rankings)
        manager.put(ServiceSpec(name="web", image="web:1", replicas=2))
        manager.wait_until(lambda state: sum(state.rankings["quiet"].spec.scores.values()) == -2)

    assert client.list_leases() == ()


def test_an_unchanged_ranking_is_only_renewed(manager: InMemoryManager, client: Client) -> None:
    recorder, seen = Recorder(client), []

    for now in (0.0, 2.0, 3.0):
        recorder.step(now)
        seen.append((recorder.calls, manager.calls.count("ApplyRanking")))

    assert seen == [(1, 1), (1, 1), (1, 2)]


def test_a_failing_function_is_logged_once_and_its_ranking_is_not_renewed(
    manager: InMemoryManager, client: Client, caplog: pytest.LogCaptureFixture
) -> None:
    recorder = Recorder(client)
    recorder.step(0.0)
    recorder.is_broken = True

    for now in (10.0, 11.0):
        recorder.step(now)

    assert (recorder.calls, manager.calls.count("ApplyRanking")) == (3, 1)
    assert caplog.messages.count("ranking quiet: no prices") == 1


def test_a_copy_that_lost_its_lease_stores_nothing(
    manager: InMemoryManager, client: Client
) -> None:
    recorder = Recorder(client)
    client.take_lease("ranking-quiet", valid=timedelta(minutes=1), break_because="test")

    recorder.step(0.0)

    assert (recorder.calls, dict(manager.state.rankings)) == (1, {})


@pytest.mark.usefixtures("client")
def test_an_invalid_name_or_lifetime_ends_the_run() -> None:
    with pytest.raises(InvalidInput, match="name"):
        sdk.rank("Cheap Power", by_tasks)
    with pytest.raises(InvalidInput, match="valid"):
        sdk.rank("quiet", by_tasks, valid=timedelta())


def test_cpu_usage_is_the_rate_between_two_measurements() -> None:
    def measured(seconds: int) -> dict[str, NodeUsage]:
        usage = Usage(cpu_seconds=seconds / 2, memory_bytes=7)
        return {
            "w1": NodeUsage(
                node="w1",
                measured_at=NOON + timedelta(seconds=seconds),
                host=HostUsage(cpu_seconds=seconds * 2, memory_bytes=9),
                tasks=(TaskUsage(task_id="t1", name="web.1", service="web", usage=usage),),
            ),
            "w2": NodeUsage(node="w2", trouble="the node is not connected"),
        }

    task = sdk.Task(id="t1", service="web", node="w1")
    cluster = sdk.Cluster(nodes=(sdk.Node(name="w1", tasks=(task,)), sdk.Node(name="w2")))

    first = inventory.with_usage(cluster, {}, measured(10)).nodes[0]
    busy, silent = inventory.with_usage(cluster, measured(10), measured(20)).nodes

    assert (first.cpus_used, first.memory_used_bytes, first.tasks[0].cpus_used) == (None, 9, None)
    assert (busy.cpus_used, busy.tasks[0].cpus_used, busy.tasks[0].memory_used_bytes) == (2, 0.5, 7)
    assert silent == sdk.Node(name="w2")


def test_long_names_get_distinct_valid_leases() -> None:
    names = {session.lease_name("ranking", "a" * 62 + end) for end in "xy"}

    assert [len(name) for name in names] == [63, 63]
