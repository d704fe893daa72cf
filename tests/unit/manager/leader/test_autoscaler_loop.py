"""Tests that the leader gathers metrics, commits steps, and outlasts failing sources."""

import asyncio
from datetime import timedelta
from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.manager.leader import autoscaler
from warren.manager.leader.autoscaler import Autoscaler
from warren.manager.workers.sessions import Session, Sessions
from warren.model.autoscaling import AutoscalePolicy, PrometheusTarget, QueryResult
from warren.model.services import Bytes, ResourceLimits, Resources, Service
from warren.model.usages import NodeUsage, TaskUsage, Usage
from warren.state.commands import PutService
from warren.testing.builders import NOON, a_node, a_service, a_task

from tests.unit.manager.manager_kit import a_cluster_state, a_kit, outgoing


def scaled_by(name: str, **targets: Any) -> Service:
    policy = AutoscalePolicy(max=9, scale_up_window=timedelta(), **targets)
    limits = Resources(limits=ResourceLimits(memory=Bytes(1000)))
    return a_service(name, autoscale=policy, resources=limits)


def scaled_by_query(name: str) -> Service:
    return scaled_by(
        name, prometheus=PrometheusTarget(url="http://p.example", query=name, target=1)
    )


async def run_query(_url: str, query: str, _timeout: timedelta) -> QueryResult:
    if query == "hangs":
        await asyncio.Event().wait()
    if query == "raises":
        raise RecursionError
    return QueryResult(values=(3,))


async def test_the_usage_from_a_node_causes_a_step() -> None:
    web, task = scaled_by("web", memory_percent=20), a_task(1, "w1")
    state = a_cluster_state(nodes=[a_node("w1")], services=[web], tasks=[task])
    session, sessions = Session("w1", "w1"), Sessions()
    session.measures_usage = True
    sessions.add(session)
    used = TaskUsage(task_id=task.id, name=task.name, service="web", usage=Usage(memory_bytes=800))

    async with a_kit(state) as kit, asyncio.TaskGroup() as group:
        group.create_task(Autoscaler(kit.context, sessions).evaluate(group))
        command = (await outgoing(session)).measure_usage
        usage = convert.to_message(NodeUsage(node="", measured_at=NOON, tasks=(used,)))
        answer = warren_pb2.UsageAnswer(request_id=command.request_id, usage=usage)
        await session.deliver(command.request_id, answer)
        await kit.wait_newer_state(state.index)

    assert (list(command.services), kit.state.services["web"].spec.replicas) == (["web"], 4)


async def test_failing_queries_do_not_stop_another_service_and_a_term_leaves_nothing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(autoscaler, "RESPONSE_WAIT", timedelta(milliseconds=10))
    monkeypatch.setattr(autoscaler, "INTERVAL", timedelta(milliseconds=10))

    async with a_kit() as kit, asyncio.timeout(30), asyncio.TaskGroup() as group:
        loop = Autoscaler(kit.context, Sessions(), run_query)
        running = group.create_task(loop.run())
        for name in ("hangs", "raises", "web"):
            put = PutService(spec=scaled_by_query(name).spec, expected_version=0, now=NOON)
            await kit.context.store.commit(put)
        while kit.state.services["web"].spec.replicas == 1:
            await kit.wait_newer_state(kit.state.index)
        messages = {name: status.message for name, status in loop.statuses().items()}
        running.cancel()

    assert kit.state.services["web"].spec.replicas == 3
    assert messages["hangs"] == "holding: waiting for measurements"
    assert messages["raises"] == "holding: prometheus: could not run the query: RecursionError"
    assert loop.statuses() == {}
