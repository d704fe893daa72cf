"""Tests that the scheduler, rollouts, preemption and rebalancing count devices."""

from collections import Counter
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.placement import device_filters, rebalancing, scheduler
from warren.model.devices import GPU_KIND
from warren.model.nodes import Node
from warren.model.rollouts import RolloutState, UpdatePolicy
from warren.model.services import Priority, ServiceMode
from warren.model.tasks import DesiredState, Task, TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, SetTaskStatus
from warren.testing.builders import a_node, a_service, a_spec, a_state, a_task, an_update, at

from tests.unit.core.rollout_kit import World
from tests.unit.device_kit import a_gpu_node, gpus

WITHHELD = "nvidia.com/gpu is not in allow_devices"


def outcomes(amount: int | str, *nodes: Node, replicas: int = 1, **more: Any) -> list[str]:
    """Returns the node that each task of web gets, or the reason why it gets none."""
    pending = more.pop("pending", [a_task(slot) for slot in range(1, replicas + 1)])
    web = a_service(replicas=replicas, resources=gpus(amount), **more.pop("web", {}))
    services, tasks = [web, *more.get("services", ())], [*pending, *more.get("tasks", ())]
    state = a_state(nodes=nodes, services=services, tasks=tasks)
    return [
        command.node_id if isinstance(command, AssignTask) else command.status.message
        for command in scheduler.decide(state, at(60)).commands
        if isinstance(command, AssignTask | SetTaskStatus)
    ]


def test_tasks_are_placed_until_no_device_is_free() -> None:
    *placed, reason = outcomes(2, a_gpu_node("w1", 5), a_gpu_node("w2", 2), replicas=4)

    assert Counter(placed) == {"w1": 2, "w2": 1}
    assert reason == "no node has 2 nvidia.com/gpu devices free (2 of 2)"


@pytest.mark.parametrize(
    ("node", "detail"),
    [
        (a_node("w2"), ""),
        (a_gpu_node("w2", 2), ": the most is 2, on w2"),
        (a_gpu_node("w2", 8, withheld=WITHHELD), f": on w2, {WITHHELD}"),
        (a_gpu_node("w2", 0, problems=("CDI spec a: bad",)), ": on w2, CDI spec a: bad"),
        (a_gpu_node("w2", 8, kind="amd.com/gpu"), ": the nodes have amd.com/gpu"),
    ],
)
def test_the_reason_says_what_the_nodes_have_instead(node: Node, detail: str) -> None:
    assert outcomes(8, a_node("w1"), node) == [
        f"no node offers 8 nvidia.com/gpu devices (2 of 2){detail}"
    ]


def test_nodes_without_devices_are_counted_apart_from_full_ones() -> None:
    assert outcomes(1, a_gpu_node("w1", 1), a_node("w2"), a_node("w3"), replicas=2) == [
        "w1",
        "no suitable node (3 nodes): 2 do not offer 1 nvidia.com/gpu device, 1 does not have 1 "
        "nvidia.com/gpu device free",
    ]


def test_a_global_task_has_one_reason() -> None:
    node, web = a_gpu_node("w1", 1, withheld=WITHHELD), {"mode": ServiceMode.GLOBAL}
    task = replace(a_task(1), node="w1")

    assert outcomes(1, node, web=web, pending=[task]) == [
        f"w1 does not offer 1 nvidia.com/gpu device (on w1, {WITHHELD})"
    ]


def test_an_older_agent_gets_no_task() -> None:
    assert outcomes(1, a_node("w1", features=())) == [
        "every node needs an agent upgrade for GPUs and other counted devices (1 of 1)"
    ]


@pytest.mark.parametrize(
    ("own", "other", "free"),
    [("all", 1, "all of its nvidia.com/gpu devices"), (1, "all", "1 nvidia.com/gpu device")],
)
def test_all_shares_a_node_with_no_other_request(own: str, other: str, free: str) -> None:
    services = [a_service("batch", resources=gpus(other))]
    tasks = [a_task(1, "w1", service="batch")]

    assert outcomes(own, a_gpu_node("w1", 4), services=services, tasks=tasks) == [
        f"no node has {free} free (1 of 1)"
    ]


def test_a_stopping_task_still_has_its_device() -> None:
    stopping = a_task(2, "w1", desired=DesiredState.STOPPED, state=TaskState.STOPPING)

    assert outcomes(1, a_gpu_node("w1", 1), tasks=[stopping]) == [
        "no node has 1 nvidia.com/gpu device free (1 of 1)"
    ]


def test_preemption_evicts_only_the_task_with_the_device() -> None:
    low = {"priority": Priority.LOW}
    services = [a_service("batch", resources=gpus(1), **low), a_service("cache", **low)]
    tasks = [a_task(1, "w1", service=name) for name in ("batch", "cache")]
    web = {"priority": Priority.HIGH, "preempts": True}

    assert outcomes(1, a_gpu_node("w1", 1), web=web, services=services, tasks=tasks) == [
        "preempting batch.1 on w1: waiting for it to stop"
    ]


def test_a_rebalance_moves_tasks_only_to_free_devices() -> None:
    state = a_state(
        nodes=[a_gpu_node("w1", 6), a_gpu_node("w2", 1), a_node("w3")],
        services=[a_service(replicas=6, resources=gpus(1))],
        tasks=[a_task(slot, "w1") for slot in range(1, 7)],
    )

    assert [move.target.id for move in rebalancing.plan(state, at(3600), 100)] == ["w2"]


def roll_out(devices: int, replicas: int, **policy: Any) -> tuple[World, int]:
    """Updates tasks that have one GPU each. Returns the world and the fewest ready tasks."""
    update = UpdatePolicy(monitor=timedelta(), progress_deadline=timedelta(), **policy)
    web = an_update(replicas=replicas, resources=gpus(1), update=update)
    old = [a_task(slot, "w1", spec=a_spec(resources=gpus(1))) for slot in range(1, replicas + 1)]
    world = World(a_state(nodes=[a_gpu_node("w1", devices)], services=[web], tasks=old), 100)
    ready = [replicas]

    def check(_: ClusterState, state: ClusterState) -> None:
        live: list[Task] = [t for t in state.tasks_on("w1") if not t.status.state.terminal]
        reserved = device_filters.reserved_on(state.nodes["w1"], (t.template for t in live))
        assert reserved.get(GPU_KIND, 0) <= devices
        ready.append(sum(task.ready and task.wanted for task in live))

    world.on_decision = check
    world.run()
    return world, min(ready)


@pytest.mark.parametrize(("devices", "replicas", "least"), [(1, 1, 0), (3, 3, 2), (4, 3, 3)])
def test_a_rollout_stops_a_task_first_only_if_no_device_is_free(
    devices: int, replicas: int, least: int
) -> None:
    world, ready = roll_out(devices, replicas)

    rollout = world.state.services["web"].rollout
    assert rollout is not None
    assert (rollout.state, ready) == (RolloutState.COMPLETE, least)


def test_min_healthy_makes_a_rollout_wait_for_a_free_device() -> None:
    world, ready = roll_out(1, 1, min_healthy="1")

    assert world.state.services["web"].live_rollout is not None
    assert ready == 1
