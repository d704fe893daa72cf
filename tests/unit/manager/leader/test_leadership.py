"""Tests that the leader's loops run only on the leader, wake on changes, and never busy-loop."""

import asyncio
from datetime import timedelta

import pytest
from warren.manager.leader.leadership import Leadership
from warren.manager.leader.reconciler import Reconciler
from warren.manager.workers.liveness import NodeLiveness
from warren.model.backoff import Backoff
from warren.model.nodes import NodeRole, NodeState
from warren.model.rollouts import RolloutState
from warren.model.services import Port
from warren.state.commands import PutService
from warren.state.versions import COMMANDS_VERSION
from warren.store.log import LogMember
from warren.testing.builders import NOON, a_node, a_service, a_spec, a_task, an_update

from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit


class Loop:
    """A loop that records when it starts and stops."""

    def __init__(self) -> None:
        self.events: asyncio.Queue[str] = asyncio.Queue()

    async def run(self) -> None:
        self.events.put_nowait("started")
        try:
            await asyncio.Event().wait()
        finally:
            self.events.put_nowait("ended")

    async def next(self) -> str:
        async with asyncio.timeout(10):
            return await self.events.get()


async def test_loops_start_and_stop_with_leadership() -> None:
    async with a_kit() as kit:
        loop = Loop()
        leadership = asyncio.create_task(Leadership(kit.context, NodeLiveness(), [loop.run]).run())
        events = [await loop.next()]

        kit.log.follow("10.86.0.2:7445")
        events.append(await loop.next())
        kit.log.lead()
        events.append(await loop.next())
        leadership.cancel()

        assert events == ["started", "ended", "started"]


async def test_a_new_term_is_a_new_leadership() -> None:
    """The loops restart even if leadership was lost and regained between two checks."""
    async with a_kit() as kit:
        loop = Loop()
        leadership = asyncio.create_task(Leadership(kit.context, NodeLiveness(), [loop.run]).run())
        await loop.next()

        kit.log.follow(None)
        kit.log.lead()

        assert [await loop.next(), await loop.next()] == ["ended", "started"]
        leadership.cancel()


async def test_a_new_leader_gives_ready_nodes_time_and_no_others() -> None:
    state = a_cluster_state(nodes=[a_node("w1"), a_node("w2", state=NodeState.DOWN)])
    async with a_kit(state) as kit:
        contacts, loop = NodeLiveness(), Loop()
        contacts.record_heartbeat("w2", notify=False)
        leadership = asyncio.create_task(Leadership(kit.context, contacts, [loop.run]).run())
        await loop.next()

        assert contacts.check(state, NOON, COMMANDS_VERSION).statuses == {}
        leadership.cancel()


@pytest.mark.parametrize("missing", ["m1", "m2", "m3"])
async def test_a_new_leader_waits_for_every_node_but_the_one_it_followed(missing) -> None:
    names, clock = ("m1", "m2", "m3"), [0.0]
    state = a_cluster_state(nodes=[a_node(name, roles=tuple(NodeRole)) for name in names])
    async with a_kit(state) as kit:
        others = (LogMember(node_id=name, address=name, voter=True) for name in names[1:])
        kit.log.set_members(*kit.context.store.status.roster, *others)
        kit.log.follow("m2")
        contacts, loop = NodeLiveness(lambda: clock[0]), Loop()
        leadership = asyncio.create_task(Leadership(kit.context, contacts, [loop.run]).run())
        await asyncio.sleep(0)
        kit.log.lead()
        await loop.next()

        for second in range(3, 8):
            clock[0] = second
            for name in set(names) - {missing}:
                contacts.record_heartbeat(name, notify=False)
            statuses = contacts.check(state, NOON, COMMANDS_VERSION).statuses
        leadership.cancel()

        assert (statuses[missing].state is NodeState.DOWN) == (missing == "m2")


async def reconciled(kit: Kit, contacts: NodeLiveness) -> None:
    """Runs the reconciler until the state is unchanged for one iteration."""
    loop = asyncio.create_task(Reconciler(kit.context, contacts).run())
    index = -1
    while kit.state.index != index:
        index = kit.state.index
        for _ in range(5):
            await asyncio.sleep(0)
    loop.cancel()


async def test_a_service_gets_its_tasks_placed_in_one_entry() -> None:
    state = a_cluster_state(nodes=[a_node("w1")], services=[a_service(replicas=3)])
    async with a_kit(state) as kit:
        contacts = NodeLiveness()
        contacts.record_heartbeat("w1", notify=False)

        await reconciled(kit, contacts)

        assert [task.node_id for task in kit.state.tasks.values()] == ["w1"] * 3
        assert len(kit.log.entries) == 1


async def test_the_reconciler_wakes_on_a_change_and_on_a_returning_worker() -> None:
    state = a_cluster_state(nodes=[a_node("w1", state=NodeState.DOWN)])
    async with a_kit(state) as kit:
        contacts = NodeLiveness()
        loop = asyncio.create_task(Reconciler(kit.context, contacts).run())
        await asyncio.sleep(0)

        contacts.record_heartbeat("w1", notify=True)
        await kit.wait_newer_state(100)
        put = PutService(spec=a_spec(), expected_version=0, now=NOON)
        await kit.context.store.propose(put)
        await kit.wait_newer_state(102)
        loop.cancel()

        assert kit.state.nodes["w1"].status.state is NodeState.READY
        assert [task.node_id for task in kit.state.tasks.values()] == ["w1"]


async def test_the_reconciler_wakes_when_a_node_lets_a_rollout_finish() -> None:
    web = an_update(replicas=1, ports=(Port(target=80),))
    new = a_task(1, "w1", revision=2)
    state = a_cluster_state(nodes=[a_node("w1")], services=[web], tasks=[new])
    async with a_kit(state) as kit:
        contacts = NodeLiveness()
        contacts.record_heartbeat("w1", notify=False)
        contacts.report("w1")
        loop = asyncio.create_task(Reconciler(kit.context, contacts).run())
        await kit.wait_newer_state(100)
        while not contacts.awaited:  # noqa: ASYNC110 - nobody is told that it waits
            await asyncio.sleep(0)
        awaited, noted = contacts.awaited, kit.state.services["web"].rollout

        contacts.set_applied_index("w1", kit.state.index)
        await kit.wait_newer_state(101)
        loop.cancel()

        ended = kit.state.services["web"].rollout
        assert noted is not None
        assert ended is not None
        assert awaited == {noted.version}
        assert (noted.state, ended.state) == (RolloutState.RUNNING, RolloutState.COMPLETE)


async def test_the_reconciler_wakes_at_a_deadline() -> None:
    state = a_cluster_state(nodes=[a_node("w1")], node_down_after=timedelta(milliseconds=20))
    async with a_kit(state) as kit:
        contacts = NodeLiveness()
        contacts.record_heartbeat("w1", notify=False)
        loop = asyncio.create_task(Reconciler(kit.context, contacts).run())
        await asyncio.sleep(0)

        async with asyncio.timeout(10):
            await kit.wait_newer_state(100)
        loop.cancel()

        assert kit.state.nodes["w1"].status.state is NodeState.DOWN


async def test_a_failure_to_commit_is_tried_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("warren.manager.leader.reconciler.BACKOFF", Backoff(first=timedelta()))
    state = a_cluster_state(nodes=[a_node("w1")], services=[a_service()])
    async with a_kit(state) as kit:
        kit.log.fail_next()
        kit.log.fail_next(outcome_unknown=True)
        contacts = NodeLiveness()
        contacts.record_heartbeat("w1", notify=False)

        loop = asyncio.create_task(Reconciler(kit.context, contacts).run())
        await kit.wait_newer_state(100)
        loop.cancel()

        assert [task.node_id for task in kit.state.tasks.values()] == ["w1"]


async def test_another_change_ends_the_backoff(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    hours = Backoff(first=timedelta(hours=1), longest=timedelta(hours=1))
    monkeypatch.setattr("warren.manager.leader.reconciler.BACKOFF", hours)
    state = a_cluster_state(nodes=[a_node("w1")], services=[a_service()])
    async with a_kit(state) as kit, asyncio.timeout(10):
        kit.log.fail_next()
        loop = asyncio.create_task(Reconciler(kit.context, NodeLiveness()).run())
        while kit.log.failures:  # noqa: ASYNC110 - the fake tells nobody
            await asyncio.sleep(0)

        put = PutService(spec=a_spec("new"), expected_version=0, now=NOON)
        await kit.context.store.propose(put)
        while len(kit.state.tasks) < 2:
            await kit.context.store.changes.wait_newer(kit.context.store.changes.count)
        loop.cancel()

        assert {task.service for task in kit.state.tasks.values()} == {"web", "new"}
