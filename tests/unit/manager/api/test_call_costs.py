"""Tests that API calls do a bounded amount of work at a time, however large the cluster is.

Work is measured in function calls, which are the same on every machine.
"""

import asyncio
import sys
from dataclasses import dataclass, replace

import pytest
from warren.api import convert, warren_pb2
from warren.manager import planning, time_slices
from warren.manager.api import services, watches
from warren.manager.authorization import ROOT
from warren.manager.handlers import api_handlers
from warren.manager.workers.convergence import ConvergenceTracker
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.sessions import Sessions
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.nodes import Availability, NodeSpec
from warren.model.services import Port
from warren.model.tasks import TaskState
from warren.state.commands import SetHeldPorts, SetTaskStatus
from warren.testing.builders import a_node, a_service, a_spec, a_task, a_volume, an_update

from tests.unit.manager.manager_kit import M1, a_cluster_state, a_kit

HTTP = (Port(name="http", target=80),)


def a_cluster(*, nodes=4, count=4, replicas=2, build=a_service):
    """Returns a cluster with `count` running services, and a volume on each worker."""
    made = [
        replace(build(f"s{n}", replicas=replicas, ports=HTTP), vip=f"v{n}") for n in range(count)
    ]
    return a_cluster_state(
        nodes=[M1, *(a_node(f"w{n}", number=n + 2) for n in range(nodes))],
        services=made,
        tasks=[
            replace(
                a_task(slot, f"w{(n + slot) % nodes}", service=f"s{n}", revision=each.revision),
                version=7,
            )
            for n, each in enumerate(made)
            for slot in range(1, replicas + 1)
        ],
        volumes=[a_volume(f"v{n}", node=f"w{n}", id=f"v{n}") for n in range(nodes)],
    )


def caller_of(kit):
    """Returns a function that calls a method of a leader whose nodes are all up to date."""
    liveness = NodeLiveness()
    for node_id in kit.state.nodes:
        liveness.set_applied_index(node_id, 7)
    handlers = api_handlers(kit.context, Sessions(), convergence=ConvergenceTracker(liveness))

    def call(method, **fields):
        handler = handlers[f"/warren.v1.Control/{method}"]
        return handler.unary(handler.request(**fields), ROOT)

    return call


@dataclass
class Cost:
    total: int = 0
    longest: int = 0
    """The most calls in one iteration of the event loop."""
    response: object = None


async def cost_of(awaitable):
    cost, current = Cost(), 0

    def note(frame, event, _argument):
        nonlocal current
        if event in ("call", "c_call"):
            current = 0 if frame.f_code.co_name == "_run_once" else current + 1
            cost.total, cost.longest = cost.total + 1, max(cost.longest, current)

    before = sys.getprofile()
    sys.setprofile(note)
    try:
        cost.response = await awaitable
    finally:
        sys.setprofile(before)
    return cost


async def repeated_cost(state, method, **fields):
    """Returns the cost of a second call, because the first one fills the caches."""
    async with a_kit(state) as kit:
        call = caller_of(kit)
        await call(method, **fields)
        return await cost_of(call(method, **fields))


def new_service(name, **values):
    spec = convert.to_message(a_spec(name, **values))
    return warren_pb2.ApplyServiceRequest(spec=spec, fields=["image", *values])


@pytest.fixture
def shortest_slices(monkeypatch):
    monkeypatch.setattr(time_slices, "SLICE_SECONDS", 0)


@pytest.mark.usefixtures("shortest_slices")
@pytest.mark.parametrize(
    ("method", "dimension"),
    [
        ("ListServices", "count"),
        ("ListRollouts", "count"),
        ("ListNodes", "nodes"),
        ("ListVolumes", "nodes"),
    ],
)
async def test_a_long_list_is_built_in_slices(method, dimension):
    cost = await repeated_cost(a_cluster(**{dimension: 60}, build=an_update), method)

    assert cost.longest < cost.total / 4


@pytest.mark.parametrize("method", ["ListServices", "ListVolumes"])
async def test_a_list_does_not_visit_all_nodes_for_each_item(method):
    small = await repeated_cost(a_cluster(nodes=10, count=10), method)
    large = await repeated_cost(a_cluster(nodes=80, count=80), method)

    assert large.total < 8.5 * small.total


async def test_the_size_of_a_summary_does_not_depend_on_the_number_of_tasks():
    few = await repeated_cost(a_cluster(replicas=2), "ListServices", summary=True)
    many = await repeated_cost(a_cluster(replicas=50), "ListServices", summary=True)

    assert many.response.ByteSize() == few.response.ByteSize()


async def test_a_summary_has_the_spec_and_status_of_the_full_view():
    async with a_kit(a_cluster(build=an_update)) as kit:
        call = caller_of(kit)

        full, summary = await call("ListServices"), await call("ListServices", summary=True)

    for view in full.services:
        for name in ("tasks", "node_names", "rollout"):
            view.ClearField(name)
        view.service.ClearField("revisions")
    assert summary == full


@pytest.mark.parametrize(
    ("method", "fields"), [("GetCluster", {}), ("StopTask", {"task": "s0.1", "dry_run": True})]
)
async def test_the_cost_of_a_call_does_not_depend_on_other_services(method, fields):
    small = await repeated_cost(a_cluster(count=4), method, **fields)
    large = await repeated_cost(a_cluster(count=100), method, **fields)

    assert large.total < 1.1 * small.total


async def test_the_number_of_running_tasks_follows_changes():
    async with a_kit(a_cluster()) as kit:
        call, task = caller_of(kit), kit.state.tasks["s0-1-r1"]
        before = await call("GetCluster")
        failed = replace(task.status, state=TaskState.FAILED)
        await kit.context.store.commit(SetTaskStatus(task_id=task.id, status=failed))

        after = await call("GetCluster")

    assert (before.tasks_running, after.tasks_running) == (8, 7)


async def test_a_drain_computes_the_usage_of_all_nodes_once():
    spec = convert.to_message(NodeSpec(name="w0", availability=Availability.DRAIN))
    fields = {"name": "w0", "spec": spec, "fields": ["availability"], "dry_run": True}
    state = a_cluster(nodes=100, count=10)
    tasks = {key: replace(task, node_id="w0") for key, task in state.tasks.items()}
    # A dry run for a node that is already draining has no plan, but reports the pinned services.
    drained = replace(state.nodes["w0"].spec, availability=Availability.DRAIN)
    nodes = {**state.nodes, "w0": replace(state.nodes["w0"], spec=drained)}

    cost = await repeated_cost(replace(state, tasks=tasks, nodes=nodes), "ApplyNode", **fields)

    assert cost.total < 4 * 100 * 10


async def test_a_plan_does_not_schedule_the_backlog_of_other_services():
    totals = []
    for replicas in (101, 400):
        state = a_cluster(count=1, replicas=replicas)
        pending = [a_task(slot, service="s0") for slot in range(1, replicas + 1)]
        state = replace(state, tasks={task.id: task for task in pending})
        request = new_service("new")
        cost = await repeated_cost(
            state, "ApplyService", spec=request.spec, fields=request.fields, dry_run=True
        )
        totals.append(cost.total)

    assert totals[1] < 1.5 * totals[0]


def test_the_rollout_of_a_small_service_is_planned_in_a_thread_if_there_are_many_nodes():
    spec = a_spec(replicas=20)
    few, many = a_cluster(nodes=10), a_cluster(nodes=250)

    assert planning.plan_size(few, spec, is_rollout=True) < planning.LARGE_PLAN_TASKS
    assert planning.plan_size(many, spec, is_rollout=False) < planning.LARGE_PLAN_TASKS
    assert planning.plan_size(many, spec, is_rollout=True) >= planning.LARGE_PLAN_TASKS


@pytest.mark.usefixtures("shortest_slices")
async def test_a_declaration_is_decided_and_planned_in_slices():
    declared = [new_service(f"new{n}") for n in range(20)]

    cost = await repeated_cost(a_cluster(), "ApplyDeclaration", services=declared, dry_run=True)

    assert cost.longest < cost.total / 4


@pytest.mark.usefixtures("shortest_slices")
async def test_another_write_waits_while_a_declaration_is_decided():
    ports = (Port(target=80, published=8000),)
    declared = [new_service("first", ports=ports), *(new_service(f"new{n}") for n in range(20))]
    other = new_service("other", ports=ports)
    async with a_kit(a_cluster()) as kit:
        call = caller_of(kit)
        declaration = asyncio.ensure_future(call("ApplyDeclaration", services=declared))
        while not kit.context.exclusive_write.locked():  # noqa: ASYNC110 - a lock has no event
            await asyncio.sleep(0)

        with pytest.raises(FailedPrecondition, match="already published by service first"):
            await call("ApplyService", spec=other.spec, fields=other.fields)

        assert (await declaration).changed


async def test_a_declaration_that_is_too_large_is_rejected_before_it_is_read():
    async with a_kit() as kit:
        with pytest.raises(InvalidInput, match="services: has more than 10,000 items; split"):
            await caller_of(kit)("ApplyDeclaration", services=[{}] * 10_001)


async def test_a_watch_is_not_woken_by_each_of_many_lagging_nodes(monkeypatch):
    views = []
    monkeypatch.setattr(services, "PROGRESS_INTERVAL", 0.2)
    monkeypatch.setattr(watches, "THROTTLE_SECONDS_MAX", 0)
    liveness = NodeLiveness()
    async with a_kit(a_cluster(nodes=100)) as kit:
        api = services.ServicesApi(kit.context, ConvergenceTracker(liveness))

        async def watch():
            async for view in api.watch_service(warren_pb2.GetServiceRequest(name="s0"), ROOT):
                views.append(view)
                if view.status.converged:
                    return

        watching = asyncio.ensure_future(watch())
        for node_id in kit.state.nodes:
            for _ in range(3):
                await asyncio.sleep(0)
            liveness.set_applied_index(node_id, 7)
        await watching

    assert views[-1].status.converged
    assert len(views) <= services.FEW_LAGGING_NODES + 4


async def test_a_watch_converts_nothing_after_an_unrelated_change(monkeypatch):
    monkeypatch.setattr(watches, "THROTTLE_SECONDS_MAX", 0)
    async with a_kit(a_cluster()) as kit:
        stream = services.ServicesApi(kit.context).watch_service(
            warren_pb2.GetServiceRequest(name="s0"), ROOT
        )
        await anext(stream)
        converted = []
        monkeypatch.setattr(services, "_message", lambda view, _: converted.append(view))
        following = asyncio.ensure_future(anext(stream))

        await kit.context.store.propose(SetHeldPorts(node_id="w1", ports=()))
        for _ in range(10):
            await asyncio.sleep(0)

        assert (following.done(), converted) == (False, [])
        following.cancel()


async def test_an_unchanged_declaration_is_not_decided_a_third_time(monkeypatch):
    declared = [new_service(f"new{n}") for n in range(20)]
    async with a_kit(a_cluster()) as kit:
        call = caller_of(kit)
        await call("ApplyDeclaration", services=declared)
        checked = []
        monkeypatch.setattr(services.services, "check", lambda spec, _: checked.append(spec.name))

        assert not (await call("ApplyDeclaration", services=declared)).changed

    assert checked.count("new0") == 2
