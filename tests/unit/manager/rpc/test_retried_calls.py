"""Tests that a retried call returns the result of its first attempt, even from another leader."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
from google.protobuf import json_format
from warren.api import declaration_requests, methods, warren_pb2
from warren.manager import handlers as routes
from warren.manager.authorization import ROOT
from warren.manager.rpc.call_results import CallResults
from warren.manager.workers.sessions import Sessions
from warren.model import declarations
from warren.model.errors import FailedPrecondition, Unavailable
from warren.testing.builders import a_job, a_node, a_service, a_task

from tests.unit.manager.manager_kit import M1, a_cluster_state, a_kit
from tests.unit.worker.virtual_time import in_virtual_time

FIRST = replace(ROOT, call="c1")
RETRY = replace(FIRST, attempt=2)


def declaration(ownership=None, **sections):
    parsed = declarations.parse(sections, read=None)
    return declaration_requests.request_of(parsed, ownership or declarations.Ownership())


def part(section, **manifest):
    request = declaration(**{section: [manifest]})
    return request.cluster if section == "cluster" else getattr(request, section)[0]


EXISTING = declaration(
    declarations.Ownership(owner="shop"),
    secrets=[{"name": "old", "value": "1"}],
    configs=[{"name": "old", "content": "1"}],
    volumes=[{"name": "old"}],
    routes=[{"name": "old", "host": "old.example", "redirect": "https://new.example"}],
    services=[{"name": "api", "image": "api:1"}],
)
CANARY = {"strategy": "canary", "steps": [{"weight": 10, "manual": True}]}
ROLLOUT = ("ApplyService", part("services", name="web", image="web:9", update=CANARY))
ACT = warren_pb2.RolloutActRequest(service="web")
RUN = ("RunJob", warren_pb2.RunJobRequest(service="report"))
LEASE = warren_pb2.Lease(name="maintenance", valid=timedelta(minutes=1))

CALLS = {
    "ApplyDeclaration": (
        declaration(
            declarations.Ownership(owner="shop", prune=True),
            configs=[{"name": "new", "content": "x"}, {"name": "old", "content": "2"}],
            secrets=[{"name": "new", "value": "x"}],
            services=[{"name": "store", "image": "store:1"}],
        ),
    ),
    "ApplyService": (part("services", name="web", image="web:9"),),
    "DeleteService": (warren_pb2.DeleteServiceRequest(name="web"),),
    "ApplySecret": (part("secrets", name="old", value="2"),),
    "DeleteSecret": (warren_pb2.DeleteSecretRequest(name="old"),),
    "ApplyConfig": (part("configs", name="new", content="2"),),
    "DeleteConfig": (warren_pb2.DeleteConfigRequest(name="old"),),
    "ApplyVolume": (part("volumes", name="new"),),
    "DeleteVolume": (warren_pb2.DeleteVolumeRequest(name="old"),),
    "ApplyRoute": (part("routes", name="old", host="other.example"),),
    "DeleteRoute": (warren_pb2.DeleteRouteRequest(name="old"),),
    "ApplyNode": (part("nodes", name="w1", labels={"zone": "a"}),),
    "DeleteNode": (warren_pb2.DeleteNodeRequest(name="w2", force=True),),
    "ApplyCluster": (part("cluster", mesh_mtu=1300),),
    "PauseRollout": (ROLLOUT, ACT),
    "AbortRollout": (ROLLOUT, ACT),
    "ResumeRollout": (ROLLOUT, ("PauseRollout", ACT), ACT),
    "RollBackService": (ROLLOUT, ACT),
    "RunJob": (RUN[1],),
    "CancelRun": (RUN, warren_pb2.CancelRunRequest(service="report")),
    "RestartService": (warren_pb2.RestartServiceRequest(service="web"),),
    "StopTask": (warren_pb2.StopTaskRequest(task="web.1"),),
    "Rebalance": (warren_pb2.RebalanceRequest(),),
    "RotateKeys": (warren_pb2.RotateKeysRequest(),),
    "RotateSecretKeys": (warren_pb2.RotateSecretKeysRequest(),),
    "TakeLease": (warren_pb2.TakeLeaseRequest(lease=LEASE),),
}
"""The calls that prepare the cluster, followed by the request, for each method."""


@asynccontextmanager
async def a_cluster():
    state = a_cluster_state(
        nodes=[M1, a_node("w1"), a_node("w2")],
        services=[a_service(replicas=4), a_job("report")],
        tasks=[a_task(slot, "w1") for slot in (1, 2, 3, 4)],
    )
    async with a_kit(state) as kit:
        kit.clock.advance(timedelta(hours=1))
        await call(kit, "ApplyDeclaration", EXISTING, ROOT)
        yield kit


async def call(kit, method, request, caller):
    """Calls new handlers, which know only the replicated log, as those of a new leader do."""
    handlers = routes.api_handlers(kit.context, Sessions())
    answer = await handlers[methods.control(method).path].unary(request, caller)
    return json_format.MessageToDict(answer)


@pytest.mark.parametrize("method", CALLS)
async def test_a_new_leader_answers_a_retry_with_the_first_result(method):
    *preparation, request = CALLS[method]
    async with a_cluster() as kit:
        for name, each in preparation:
            await call(kit, name, each, ROOT)
        before = kit.state.index
        first = await call(kit, method, request, FIRST)
        after = kit.state

        retried = await call(kit, method, request, RETRY)

        assert after.index == before + 1
        assert retried == first
        assert kit.state == after


async def test_a_retry_does_not_undo_what_another_user_changed_in_between():
    request = part("services", name="web", replicas=7)
    async with a_cluster() as kit:
        first = await call(kit, "ApplyService", request, FIRST)
        await call(kit, "ApplyService", part("services", name="web", replicas=2), ROOT)

        retried = await call(kit, "ApplyService", request, RETRY)

        assert retried == first
        assert kit.state.services["web"].spec.replicas == 2


async def test_a_leader_that_no_longer_has_the_earlier_state_still_reports_what_changed():
    request = declaration(
        configs=[{"name": "new", "content": "x"}, {"name": "old", "content": "1"}]
    )
    async with a_cluster() as kit:
        await call(kit, "ApplyDeclaration", request, FIRST)
        kit.context.store._replica.recent.clear()

        retried = await call(kit, "ApplyDeclaration", request, RETRY)

        assert [each.get("changed", False) for each in retried["configs"]] == [True, False]


class Work:
    """A handler that takes `seconds`, and returns the number of its execution."""

    def __init__(self, seconds=0.0, failures=0):
        self.seconds, self.failures = seconds, failures
        self.started = self.finished = 0

    async def __call__(self):
        self.started += 1
        await asyncio.sleep(self.seconds)
        if self.started <= self.failures:
            raise Unavailable("no leader is known")
        self.finished += 1
        return b"%d" % self.started


async def give_up(results, work, after):
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(results.once("call", work), after)


@in_virtual_time
async def test_attempts_that_time_out_share_one_execution():
    results, work = CallResults(), Work(seconds=6)

    await give_up(results, work, after=1)
    await give_up(results, work, after=2)
    answers = [await results.once("call", work), await results.once("call", work)]

    assert answers == [b"1", b"1"]
    assert await results.once("another call", work) == b"2"


@in_virtual_time
async def test_a_call_that_nobody_retries_is_cancelled():
    results, work = CallResults(), Work(seconds=20)

    await give_up(results, work, after=1)
    await asyncio.sleep(30)

    assert (work.started, work.finished) == (1, 0)
    assert await results.once("call", work) == b"2"


@in_virtual_time
async def test_a_failure_is_not_kept():
    results, work = CallResults(), Work(failures=1)

    with pytest.raises(Unavailable):
        await results.once("call", work)

    assert await results.once("call", work) == b"2"


@in_virtual_time
async def test_results_are_dropped_when_they_are_old_or_too_large(monkeypatch):
    monkeypatch.setattr("warren.manager.rpc.call_results.BYTES_MAX", 2)
    results, work = CallResults(), Work()

    first = [await results.once(name, work) for name in "abc"]
    again = [await results.once(name, work) for name in "cba"]
    await asyncio.sleep(600)

    assert (first, again) == ([b"1", b"2", b"3"], [b"3", b"2", b"4"])
    assert await results.once("a", work) == b"5"


@pytest.mark.parametrize(("pause", "executions"), [(0.1, 1), (3, 2)])
@in_virtual_time
async def test_a_denial_between_two_attempts_is_returned_to_a_prompt_retry(pause, executions):
    results, started = CallResults(), []

    async def work():
        started.append(True)
        await asyncio.sleep(1.01)
        raise FailedPrecondition("the webhook failed")

    with pytest.raises(TimeoutError):
        await asyncio.wait_for(results.once("call", work), 1)
    await asyncio.sleep(pause)
    with pytest.raises(FailedPrecondition):
        await results.once("call", work)

    assert (len(started), results._running) == (executions, {})
