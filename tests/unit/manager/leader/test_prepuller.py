"""Tests that nodes pull the image of a rollout before it stops a task."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
from warren.api import warren_pb2
from warren.core.rollouts.prepull import WAITING_MESSAGE
from warren.manager.api.rollouts import RolloutsApi
from warren.manager.authorization import ROOT
from warren.manager.leader import prepuller
from warren.manager.leader.prepuller import ImagePrepuller
from warren.manager.leader.reconciler import Reconciler
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.sessions import Session, Sessions
from warren.model.backoff import Backoff
from warren.model.rollouts import FailureAction, RolloutState, UpdateOrder, UpdatePolicy
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_task, an_update

from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit, outgoing

IMAGE = "registry.example/web:2"
POLICY = UpdatePolicy(monitor=timedelta(), order=UpdateOrder.STOP_FIRST)
STATE = a_cluster_state(
    nodes=[a_node("w1"), a_node("w2", labels={"zone": "south"})],
    services=[an_update(update=POLICY)],
    tasks=[a_task(1, "w1")],
)


class Cluster:
    """A leader that runs its reconciler and image prepuller, and its sessions with the nodes."""

    def __init__(self, kit: Kit) -> None:
        self.kit = kit
        self.sessions, self.contacts = Sessions(), NodeLiveness()
        self.contacts.reset(("w1", "w2"))
        for name in ("w1", "w2"):
            self.contacts.report(name)
        self.prefetcher = ImagePrepuller(kit.context, self.sessions, self.contacts)
        self.reconciler = Reconciler(kit.context, self.contacts, self.prefetcher)

    def connect(self) -> dict[str, Session]:
        found = {}
        for name in ("w1", "w2"):
            found[name] = Session(name, name)
            found[name].examines_images = True
            self.sessions.add(found[name])
        return found

    async def wait_begun(self) -> None:
        """Waits until the rollout has a batch or has started to roll back."""
        while True:
            count = self.kit.context.store.changes.count
            rollout = self.kit.state.services["web"].rollout
            assert rollout is not None
            if rollout.batches or rollout.reason:
                return
            await self.kit.context.store.changes.wait_newer(count)


@asynccontextmanager
async def a_leader(state: ClusterState = STATE) -> AsyncIterator[Cluster]:
    async with a_kit(state) as kit:
        yield Cluster(kit)


@asynccontextmanager
async def running(cluster: Cluster) -> AsyncIterator[None]:
    loops = [
        asyncio.create_task(cluster.prefetcher.run()),
        asyncio.create_task(cluster.reconciler.run()),
    ]
    yield
    for loop in loops:
        loop.cancel()
    await asyncio.gather(*loops, return_exceptions=True)


async def answer(sessions: dict[str, Session], error: str = "") -> tuple[str, str]:
    """Responds to the next image pull command, and returns its node and image."""
    asked = {asyncio.create_task(outgoing(each)): name for name, each in sessions.items()}
    (first,), others = await asyncio.wait(asked, return_when=asyncio.FIRST_COMPLETED)
    for other in others:
        other.cancel()
    order = first.result().fetch_image
    fetched = warren_pb2.ImageFetched(request_id=order.request_id, error=error)
    await sessions[asked[first]].deliver(order.request_id, fetched)
    return asked[first], order.image


async def test_no_task_stops_before_its_successors_node_has_the_image() -> None:
    async with a_leader() as cluster:
        sessions = cluster.connect()
        async with running(cluster), asyncio.timeout(10):
            while not cluster.kit.state.services["web"].vip:
                await cluster.kit.wait_newer_state(cluster.kit.state.index)
            before = cluster.kit.state.tasks_of("web")
            view = await RolloutsApi(cluster.kit.context, cluster.prefetcher).get_rollout(
                warren_pb2.GetRolloutRequest(service="web"), ROOT
            )
            asked = await answer(sessions)
            await cluster.wait_begun()

    assert [task.wanted for task in before] == [True]
    assert view.waiting_for == WAITING_MESSAGE
    assert asked[1] == IMAGE


async def test_an_image_that_no_node_can_pull_stops_no_task(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(prepuller, "BACKOFF", Backoff(first=timedelta(milliseconds=1)))
    async with a_leader() as cluster:
        sessions = cluster.connect()
        async with running(cluster), asyncio.timeout(10):
            for _ in range(prepuller.ATTEMPTS):
                node, _image = await answer(sessions, "it does not exist")
            await cluster.wait_begun()
        rollout = cluster.kit.state.services["web"].rollout
        tasks = cluster.kit.state.tasks_of("web")

    assert rollout is not None
    assert rollout.reason == f"{node}: it does not exist"
    assert [(task.id, task.wanted) for task in tasks] == [(a_task(1, "w1").id, True)]


async def test_a_rollout_shows_why_the_pull_for_a_later_batch_failed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(prepuller, "ATTEMPTS", 1)
    service = an_update(update=POLICY, rollout={"batch": (1,), "batches": 2})
    async with a_leader(replace(STATE, services={"web": service})) as cluster:
        sessions, updates = cluster.connect(), cluster.contacts.updates
        async with running(cluster), asyncio.timeout(10):
            await answer(sessions, "it does not exist")
            while not cluster.prefetcher.pulled:
                await updates.wait_newer(updates.count)
            view = await RolloutsApi(cluster.kit.context, cluster.prefetcher).get_rollout(
                warren_pb2.GetRolloutRequest(service="web"), ROOT
            )

    assert view.waiting_for.endswith(f"the pull of image {IMAGE} failed: w1: it does not exist")
    assert [task.wanted for task in cluster.kit.state.tasks_of("web")] == [True]


async def test_a_rollout_that_was_paused_for_its_image_pulls_it_again(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(prepuller, "ATTEMPTS", 1)
    policy = replace(POLICY, on_failure=FailureAction.PAUSE)
    state = replace(STATE, services={"web": an_update(update=policy)})
    async with a_leader(state) as cluster:
        sessions = cluster.connect()
        async with running(cluster), asyncio.timeout(10):
            await answer(sessions, "it does not exist")
            await cluster.wait_begun()
            api = RolloutsApi(cluster.kit.context, cluster.prefetcher)
            await api.resume_rollout(warren_pb2.RolloutActRequest(service="web"), ROOT)
            asked = await answer(sessions)
            await cluster.wait_begun()
        rollout = cluster.kit.state.services["web"].rollout

    assert asked[1] == IMAGE
    assert rollout is not None
    assert (rollout.state, rollout.reason, rollout.batches) == (RolloutState.RUNNING, "", 1)


async def test_nodes_that_cannot_be_asked_are_not_waited_for() -> None:
    async with a_leader() as cluster, running(cluster), asyncio.timeout(10):
        await cluster.wait_begun()

        assert cluster.prefetcher.in_progress(cluster.kit.state) == {}
