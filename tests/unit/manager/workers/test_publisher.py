"""Counts the wake-ups, messages and bytes that a change costs, in a small and a large cluster."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from copy import deepcopy
from dataclasses import dataclass, replace
from datetime import timedelta

import pytest
from warren.api import convert, warren_pb2
from warren.core.assignments import assignment
from warren.manager import time_slices
from warren.manager.workers import encoder, publisher
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.metrics import session_metrics
from warren.manager.workers.reports import StatusBatcher
from warren.manager.workers.sessions import Sessions
from warren.model.rankings import RankingSpec
from warren.model.services import Port
from warren.model.tasks import Health
from warren.state.cluster import ClusterState
from warren.state.commands import (
    AddNode,
    Batch,
    PutClusterSpec,
    PutRanking,
    SetNodeStatus,
    SetTaskStatus,
)
from warren.state.versions import COMMANDS_VERSION
from warren.telemetry import exposition
from warren.testing.builders import NOON, a_node, a_service, a_task

from tests.unit.manager.api.test_call_costs import cost_of
from tests.unit.manager.manager_kit import Kit, ScriptedWorker, a_cluster_state, a_kit, publishing

SIZES = pytest.mark.parametrize("size", [5, 120])


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(publisher, "PAUSE_PER_MESSAGE", 0)


def a_fleet(size: int, services: Sequence[str] = ("web",)) -> ClusterState:
    """Returns a cluster in which each service has one task on every node."""
    names = [f"w{number}" for number in range(1, size + 1)]
    return a_cluster_state(
        nodes=[a_node(name, number=number) for number, name in enumerate(names, start=1)],
        services=[a_service(each, replicas=size, ports=(Port(target=80),)) for each in services],
        tasks=[
            a_task(slot, name, service=each)
            for slot, name in enumerate(names, start=1)
            for each in services
        ],
    )


@dataclass(frozen=True)
class Cost:
    updates: int = 0
    deltas: int = 0
    full: int = 0


class Leader:
    """A leader with scripted workers, which keep their assignments between sessions."""

    def __init__(self, kit: Kit) -> None:
        self.kit, self.liveness = kit, NodeLiveness()
        self.dispatcher = Dispatcher(
            kit.context, Sessions(), self.liveness, StatusBatcher(kit.context)
        )
        self.workers: dict[str, ScriptedWorker] = {}
        self.mark()

    def mark(self) -> None:
        self._marked = deepcopy(self.dispatcher.publisher.counts)

    @property
    def cost(self) -> Cost:
        counts = self.dispatcher.publisher.counts
        messages = counts.messages - self._marked.messages
        return Cost(counts.updates - self._marked.updates, messages["delta"], messages["full"])

    @property
    def sent_bytes(self) -> int:
        return (self.dispatcher.publisher.counts.sent_bytes - self._marked.sent_bytes).total()

    def connect(self, name: str, *, after: ScriptedWorker | None = None, **hello) -> ScriptedWorker:
        worker = self.workers[name] = ScriptedWorker(self.dispatcher, name)
        if after is not None:
            worker.assignment = after.assignment
            hello = {"resume_index": after.assignment.index, "resume_token": after.token, **hello}
        description = convert.to_message(self.kit.state.nodes[name].description)
        worker.say(
            hello=warren_pb2.Hello(description=description, **{"incremental": True, **hello})
        )
        return worker

    async def receive(self, *names: str) -> None:
        """Lets the workers apply their next message, and checks the resulting assignments."""
        expected = assignment.build(self.kit.state)
        for name in names or self.workers:
            worker = self.workers[name]
            await worker.hears_assignment()
            assert worker.assignment == expected.of(name)
            worker.say(carried=warren_pb2.Carried(index=expected.index))
        await self.wait_applied()

    async def wait_applied(self) -> None:
        applied, progress = self.liveness.applied_indexes(), self.liveness.progress
        async with asyncio.timeout(10):
            while any(applied.get(name, 0) < self.kit.state.index for name in self.workers):
                await progress.wait_newer(progress.count)

    async def set_status(self, slot: int, **values) -> None:
        task = self.kit.state.tasks[f"web-{slot}-r1"]
        command = SetTaskStatus(task_id=task.id, status=replace(task.status, **values))
        await self.kit.context.store.commit(command)

    async def set_silent(self, name: str, *, silent: bool) -> None:
        status = replace(self.kit.state.nodes[name].status, silent_since=NOON if silent else None)
        await self.kit.context.store.commit(SetNodeStatus(node_id=name, status=status))

    async def write_nothing(self) -> None:
        await self.kit.context.store.propose(Batch(commands=()))

    async def change_setting(self) -> None:
        cluster = self.kit.state.cluster
        spec = replace(cluster.spec, drain_timeout=timedelta(seconds=9))
        command = PutClusterSpec(spec=spec, expected_version=cluster.version)
        await self.kit.context.store.commit(command)


@asynccontextmanager
async def leading(kit: Kit) -> AsyncIterator[Leader]:
    leader = Leader(kit)
    async with publishing(leader.dispatcher):
        try:
            yield leader
        finally:
            sessions = [worker.session for worker in leader.workers.values()]
            for session in sessions:
                session.cancel()
            await asyncio.gather(*sessions, return_exceptions=True)


@asynccontextmanager
async def connected(size: int, services=("web",), **hello) -> AsyncIterator[Leader]:
    async with a_kit(a_fleet(size, services)) as kit, leading(kit) as leader:
        await leader.write_nothing()
        for name in kit.state.nodes:
            leader.connect(name, **hello)
        await leader.receive()
        leader.mark()
        yield leader


def count_calls(monkeypatch: pytest.MonkeyPatch, function: str) -> list[object]:
    calls, original = [], getattr(encoder, function)
    monkeypatch.setattr(encoder, function, lambda value: calls.append(value) or original(value))
    return calls


@SIZES
async def test_each_peer_and_service_is_encoded_once_for_all_nodes(size, monkeypatch) -> None:
    peers = count_calls(monkeypatch, "_encode_peer")
    services = count_calls(monkeypatch, "_encode_service")

    async with connected(size):
        assert (len(peers), len(services)) == (size, 1)


@SIZES
async def test_a_write_that_affects_no_node_wakes_no_session(size) -> None:
    async with connected(size) as leader:
        wake_ups = leader.liveness.progress.count

        await leader.write_nothing()
        await leader.wait_applied()

        assert leader.cost == Cost()
        assert leader.liveness.progress.count == wake_ups + 1


async def test_the_write_of_a_ranking_wakes_no_session() -> None:
    ranking = RankingSpec(name="power", exclude={"w1": "hot"})
    async with connected(3) as leader:
        await leader.kit.context.store.commit(
            PutRanking(spec=ranking, expected_version=0, now=NOON)
        )
        await leader.wait_applied()

        assert leader.cost == Cost()


@SIZES
async def test_a_change_to_one_task_wakes_only_its_node(size) -> None:
    async with connected(size) as leader:
        await leader.set_status(3, message="of no interest to others")
        await leader.receive("w3")

        assert leader.cost == Cost(updates=1, deltas=1)


@SIZES
async def test_one_endpoint_costs_under_200_bytes_per_node_whatever_the_replicas(size) -> None:
    async with connected(size) as leader:
        await leader.set_status(3, health=Health.UNHEALTHY)
        await leader.receive()

        assert leader.cost == Cost(updates=size, deltas=size)
        assert leader.sent_bytes < 200 * size


@SIZES
async def test_a_new_node_is_sent_to_the_others_as_one_peer(size) -> None:
    async with connected(size) as leader:
        await leader.kit.context.store.commit(AddNode(node=a_node("new", number=200)))
        await leader.receive()

        assert leader.cost == Cost(updates=size, deltas=size)
        assert leader.sent_bytes < 200 * size


@SIZES
async def test_a_changed_setting_is_sent_without_peers_and_services(size) -> None:
    async with connected(size) as leader:
        await leader.change_setting()
        await leader.receive()

        assert leader.cost == Cost(updates=size, deltas=size)
        assert leader.sent_bytes < 600 * size


async def test_a_silent_node_gets_one_delta_when_it_is_back() -> None:
    async with connected(3) as leader:
        store, status = leader.kit.context.store, leader.kit.state.nodes["w1"].status
        silent = leader.workers.pop("w1")

        await store.commit(SetNodeStatus(node_id="w1", status=replace(status, silent_since=NOON)))
        await leader.receive()
        await leader.set_status(3, health=Health.UNHEALTHY)
        await leader.receive()
        while_silent = leader.cost
        leader.workers["w1"] = silent
        await store.commit(SetNodeStatus(node_id="w1", status=status))
        await leader.receive()

        assert (while_silent.deltas, leader.cost.deltas) == (2 + 2, 2 + 2 + 3)


MANY_SERVICES = ("web", *(f"s{number}" for number in range(60)))


@pytest.fixture
def shortest_slices(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(time_slices, "SLICE_SECONDS", 0)


@pytest.mark.usefixtures("shortest_slices")
async def test_a_change_of_all_services_is_published_in_slices() -> None:
    async with connected(10, MANY_SERVICES) as leader:
        await leader.set_silent("w1", silent=True)

        cost = await cost_of(leader.workers["w2"].hears())

        assert len(cost.response.delta.endpoint_changes) == len(MANY_SERVICES)
        assert cost.longest < cost.total / 4


@pytest.mark.usefixtures("shortest_slices")
@pytest.mark.parametrize("resumes", [True, False])
async def test_a_returning_node_gets_what_it_missed_in_slices(resumes) -> None:
    async with connected(10, MANY_SERVICES) as leader:
        away = leader.workers.pop("w1")
        away.leave()
        await away.session
        await leader.set_silent("w2", silent=True)
        del leader.workers["w2"]
        await leader.receive()

        worker = leader.connect("w1", after=away if resumes else None)
        cost = await cost_of(worker.hears())

        assert cost.response.WhichOneof("message") == ("delta" if resumes else "assignment")
        assert cost.longest < cost.total / 4


@pytest.mark.usefixtures("shortest_slices")
@pytest.mark.parametrize("resumes", [True, False])
@pytest.mark.parametrize("iterations", range(0, 60, 5))
async def test_a_change_during_the_start_of_a_session_reaches_it(iterations, resumes) -> None:
    async with connected(3, MANY_SERVICES[:12]) as leader:
        away = leader.workers.pop("w1")
        away.leave()
        await away.session
        await leader.set_silent("w2", silent=True)
        worker = leader.connect("w1", after=away if resumes else None)
        for _ in range(iterations):
            await asyncio.sleep(0)

        await leader.set_status(3, health=Health.UNHEALTHY)

        while (await worker.hears_assignment()).index < leader.kit.state.index:
            pass
        assert worker.assignment == assignment.build(leader.kit.state).of("w1")


@pytest.mark.usefixtures("shortest_slices")
async def test_sessions_that_wait_for_the_same_encoding_start_together() -> None:
    async with connected(10, MANY_SERVICES[:12]) as leader:
        await leader.set_silent("w1", silent=True)
        silent = leader.workers.pop("w1")
        await leader.receive()
        for worker in leader.workers.values():
            worker.leave()
            await worker.session
        workers = [leader.connect(name) for name in tuple(leader.workers)]
        leader.workers["w1"] = silent

        await workers[0].hears()

        assert leader.cost.full == len(workers)


async def test_older_workers_get_whole_services_and_full_assignments() -> None:
    async with connected(5, incremental=False) as leader:
        await leader.set_status(3, health=Health.UNHEALTHY)
        message = await leader.workers["w1"].hears()
        await leader.change_setting()
        after = await leader.workers["w1"].hears()

        assert [each.name for each in message.delta.services] == ["web"]
        assert (list(message.delta.endpoint_changes), message.resume_token) == ([], b"")
        assert after.WhichOneof("message") == "assignment"


async def test_a_slow_worker_gets_one_delta_for_all_that_it_missed() -> None:
    async with connected(5) as leader:
        slow = leader.workers.pop("w1")
        slow.reading.clear()
        for slot in (2, 3, 4, 5):
            await leader.set_status(slot, health=Health.UNHEALTHY)
            await leader.receive()

        slow.reading.set()
        leader.workers["w1"] = slow
        await slow.hears_assignment()
        await leader.receive("w1")

        assert leader.cost.deltas == 4 * 4 + 2


async def test_an_error_in_a_round_ends_only_the_session_that_caused_it(monkeypatch) -> None:
    changes = encoder.AssignmentEncoder.changes

    def fail_for_w1(self, sent, newest, node_id, **options):
        if node_id == "w1":
            raise KeyError("a bug")
        return changes(self, sent, newest, node_id, **options)

    monkeypatch.setattr(encoder.AssignmentEncoder, "changes", fail_for_w1)
    async with connected(5) as leader:
        failing = leader.workers.pop("w1")

        await leader.set_status(3, health=Health.UNHEALTHY)
        await leader.receive()

        with pytest.raises(KeyError, match="a bug"):
            await failing.session


async def test_only_a_few_full_assignments_are_in_flight_at_a_time(monkeypatch) -> None:
    monkeypatch.setattr(publisher, "START_SECONDS", 3600)
    async with a_kit(a_fleet(40)) as kit, leading(kit) as leader:
        for name in kit.state.nodes:
            leader.connect(name).reading.clear()
        leader.liveness.check(kit.state, NOON, COMMANDS_VERSION)
        async with asyncio.timeout(10):
            while len(leader.liveness.unreported()) > 40 - publisher.STARTS_MAX:
                await leader.liveness.updates.wait_newer(leader.liveness.updates.count)
        await leader.write_nothing()
        in_flight = leader.cost.full

        for worker in leader.workers.values():
            worker.reading.set()
        for worker in leader.workers.values():
            await worker.hears_assignment()

        assert (in_flight, leader.cost.full) == (publisher.STARTS_MAX, 40)


@SIZES
@pytest.mark.parametrize("has_changed", [False, True])
async def test_workers_resume_with_a_new_leader(size, has_changed) -> None:
    async with connected(size) as old:
        await old.set_status(3, health=Health.UNHEALTHY)
        await old.receive()
    async with a_kit(a_fleet(size)) as kit:
        for entry in old.kit.log.entries:
            await kit.context.store.propose(convert.command_from_bytes(entry))
        async with leading(kit) as new:
            if has_changed:
                await new.set_status(4, health=Health.UNHEALTHY)

            for name, worker in old.workers.items():
                new.connect(name, after=worker)
            await new.receive()

            assert new.cost == Cost(updates=size, deltas=size)
            assert new.dispatcher.publisher.counts.resumed == size
            assert new.sent_bytes < 200 * size


async def test_the_metrics_count_sessions_messages_and_bytes() -> None:
    async with connected(5) as leader:
        await leader.set_status(3, message="of no interest to others")
        await leader.receive("w3")

        text = exposition.render(session_metrics(5, leader.dispatcher.publisher.counts))

    assert {
        "warren_sessions 5.0",
        "warren_sessions_resumed_total 0.0",
        'warren_assignment_messages_total{kind="full"} 5.0',
        'warren_assignment_messages_total{kind="delta"} 1.0',
        f'warren_assignment_bytes_total{{kind="delta"}} {leader.sent_bytes}.0',
    } <= set(text.splitlines())


async def test_a_heartbeat_keeps_an_unaffected_worker_able_to_resume() -> None:
    async with connected(5) as leader:
        worker = leader.workers["w1"]
        for _ in range(50):
            await leader.write_nothing()
        await leader.wait_applied()

        worker.say(heartbeat=warren_pb2.Heartbeat())
        await worker.hears()
        worker.leave()
        await worker.session
        leader.connect("w1", after=worker)
        await leader.receive("w1")

        assert leader.cost == Cost(updates=1, deltas=1)


async def test_a_worker_from_another_history_of_the_log_gets_a_full_assignment() -> None:
    """After the recovery of a lost quorum, the same index can have a different state."""
    async with connected(5) as old:
        await old.set_status(3, health=Health.UNHEALTHY)
        await old.receive()
    async with a_kit(a_fleet(5)) as kit, leading(kit) as new:
        await new.write_nothing()
        await new.set_status(4, health=Health.UNHEALTHY)

        new.connect("w1", after=old.workers["w1"])
        await new.receive()

        assert kit.state.index == old.kit.state.index
        assert new.cost == Cost(updates=1, full=1)


@pytest.mark.parametrize(
    ("size", "incremental", "seconds"), [(5, True, 0), (450, True, 1.5), (450, False, 0)]
)
async def test_the_leader_of_a_large_cluster_asks_for_fewer_heartbeats(
    size, incremental, seconds
) -> None:
    state = a_cluster_state(nodes=[a_node(f"w{number}") for number in range(size)])
    async with a_kit(state) as kit, leading(kit) as leader:
        worker = leader.connect("w1", incremental=incremental)
        await worker.hears_assignment()

        worker.say(heartbeat=warren_pb2.Heartbeat())

        assert (await worker.hears()).heard.interval.ToTimedelta() == timedelta(seconds=seconds)
