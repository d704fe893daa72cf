"""Tests that a service converges only when every node routes traffic to its current tasks."""

import asyncio
from dataclasses import replace
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.manager.api.services import POLL_INTERVAL, ServicesApi
from warren.manager.authorization import ROOT
from warren.manager.workers.convergence import ConvergenceTracker
from warren.manager.workers.liveness import NodeLiveness
from warren.model.clusters import ClusterSpec
from warren.model.nodes import NodeState
from warren.model.services import Port
from warren.model.views import ServiceStatus, ServiceView
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_task

from tests.unit.manager.manager_kit import Stopwatch, a_cluster_state, a_kit

PORTS = (Port(name="http", target=8080, published=80),)
LATE = "1 of 1 tasks are running; waiting for w2 to route traffic to them"


def a_state(
    ports: tuple[Port, ...] = PORTS,
    w2: NodeState = NodeState.READY,
    allow_from: tuple[str, ...] = (),
) -> ClusterState:
    """Returns a state with two nodes and one task that has been ready since index 7."""
    return a_cluster_state(
        services=[
            replace(a_service(ports=ports, allow_from=allow_from), vip="10.87.0.1" if ports else "")
        ],
        nodes=[a_node("w1"), a_node("w2", number=2, state=w2)],
        tasks=[replace(a_task(1, "w1"), version=7)],
    )


async def status(api: ServicesApi) -> ServiceStatus:
    view = await api.get_service(warren_pb2.GetServiceRequest(name="web"), ROOT)
    return convert.from_message(view, ServiceView).status


def liveness_of(**carried: int) -> NodeLiveness:
    contacts = NodeLiveness()
    for node_id, index in carried.items():
        contacts.set_applied_index(node_id, index)
    return contacts


async def test_converges_when_the_last_node_has_applied_the_change() -> None:
    contacts = liveness_of(w1=7, w2=6)
    async with a_kit(a_state()) as kit:
        api = ServicesApi(kit.context, ConvergenceTracker(contacts))

        before = await status(api)
        contacts.set_applied_index("w2", 7)
        after = await status(api)

    assert (before.converged, before.reason) == (False, LATE)
    assert (after.converged, after.reason) == (True, "")


async def test_watchers_are_notified_when_the_last_node_has_applied_the_change() -> None:
    contacts = liveness_of(w1=7)
    async with a_kit(a_state()) as kit:
        api = ServicesApi(kit.context, ConvergenceTracker(contacts))
        views = api.watch_service(warren_pb2.GetServiceRequest(name="web"), ROOT)

        first = await anext(views)
        second = asyncio.ensure_future(anext(views))
        await asyncio.sleep(0)
        contacts.set_applied_index("w2", 7)
        async with asyncio.timeout(POLL_INTERVAL / 2):
            told = [first.status.converged, (await second).status.converged]
        await views.aclose()

    assert told == [False, True]


async def test_a_node_that_hangs_is_waited_for_as_long_as_for_a_drain() -> None:
    stopwatch = Stopwatch()
    patience = ClusterSpec().drain_timeout
    async with a_kit(a_state()) as kit:
        api = ServicesApi(kit.context, ConvergenceTracker(liveness_of(w1=7), stopwatch.read))

        told = [(await status(api)).converged]
        for step in (patience - timedelta(seconds=0.1), timedelta(seconds=0.1)):
            stopwatch.seconds += step.total_seconds()
            told.append((await status(api)).converged)

    assert told == [False, False, True]


def test_the_time_of_an_earlier_wait_does_not_count_for_a_later_change() -> None:
    stopwatch, liveness, state = Stopwatch(), liveness_of(w1=7), a_state()
    tracker, service = ConvergenceTracker(liveness, stopwatch.read), state.services["web"]
    tracker.lagging_nodes(state, service)
    liveness.set_applied_index("w2", 7)
    stopwatch.seconds += ClusterSpec().drain_timeout.total_seconds()
    later = replace(state, tasks={key: replace(t, version=8) for key, t in state.tasks.items()})

    assert [node.id for node in tracker.lagging_nodes(later, service)] == ["w1", "w2"]


async def test_nobody_waits_for_a_node_that_is_down_or_for_a_service_without_ports() -> None:
    for state in (a_state(w2=NodeState.DOWN), a_state(ports=())):
        async with a_kit(state) as kit:
            api = ServicesApi(kit.context, ConvergenceTracker(liveness_of(w1=7)))

            assert (await status(api)).converged


async def test_a_follower_reports_no_lagging_nodes() -> None:
    async with a_kit(a_state()) as kit:
        api = ServicesApi(kit.context, ConvergenceTracker(NodeLiveness()))
        kit.log.follow("10.86.0.2:7445")
        request = warren_pb2.GetServiceRequest(name="web", stale=True)

        view = await api.get_service(request, ROOT)

    assert view.status.converged


async def test_nodes_that_cannot_enforce_allow_from_are_reported() -> None:
    contacts = liveness_of(w1=7, w2=7)
    contacts.set_enforces_access("w1", guards=True)
    contacts.set_enforces_access("w2", guards=False)
    warnings = []
    for allow_from in ((), ("192.0.2.0/24", "nobody")):
        async with a_kit(a_state(allow_from=allow_from)) as kit:
            api = ServicesApi(kit.context, ConvergenceTracker(contacts))
            warnings.append(list((await status(api)).warnings))

    assert warnings == [
        [],
        [
            "allow_from lists service nobody, which does not exist, so the entry has no effect",
            "node w2 does not restrict access to this service: it runs an older agent",
        ],
    ]
