"""Tests Run, Cancel, Get, List and Watch of job runs over the fake log."""

from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.jobs import JobsApi
from warren.manager.authorization import ROOT, ApiCaller
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.jobs import Concurrency, RunState
from warren.model.services import Service
from warren.model.views import RunActed, RunView
from warren.state.cluster import ClusterState
from warren.testing.builders import a_job, a_node, a_run, a_run_task, a_service

from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit

ANN = ApiCaller(name="ann", roles=frozenset({"operator"}), call="c1")


def a_state(job: Service | None = None, **content: Any) -> ClusterState:
    return a_cluster_state(services=[job or a_job(), a_service()], nodes=[a_node("w1")], **content)


async def run(kit: Kit, caller: ApiCaller = ANN, **request: Any) -> RunActed:
    message = warren_pb2.RunJobRequest(**{"service": "backup", **request})
    return convert.from_message(await JobsApi(kit.context).run_job(message, caller), RunActed)


async def cancel(kit: Kit, **request: Any) -> RunActed:
    message = warren_pb2.CancelRunRequest(service="backup", **request)
    return convert.from_message(await JobsApi(kit.context).cancel_run(message, ANN), RunActed)


async def test_starts_a_run_with_the_given_options() -> None:
    async with a_kit(a_state()) as kit:
        acted = await run(kit, env={"DAY": "1"}, args=["full"])

        begun = acted.view.run
        assert (acted.changed, begun.number, begun.started_by) == (True, 1, "ann")
        assert (begun.env, begun.args) == ({"DAY": "1"}, ("full",))
        assert kit.state.services["backup"].live_runs == (begun,)


async def test_another_attempt_of_a_call_starts_no_other_run() -> None:
    async with a_kit(a_state()) as kit:
        first = await run(kit)
        again = await run(kit, ApiCaller(name="ann", roles=ANN.roles, call="c1", attempt=2))
        other = await run(kit, ApiCaller(name="ann", roles=ANN.roles, call="c2"))

        assert again == first
        assert other.view.run.number == 2


async def test_a_key_starts_one_run_whoever_calls() -> None:
    async with a_kit(a_state()) as kit:
        first = await run(kit, key="release 7")
        again = await run(kit, ApiCaller(name="bob", roles=ANN.roles, call="c2"), key="release 7")

        assert (first.changed, again.changed) == (True, False)
        assert again.view == first.view


async def test_a_dry_run_starts_nothing() -> None:
    async with a_kit(a_state()) as kit:
        acted = await run(kit, dry_run=True)

        assert (acted.changed, acted.view.run.number) == (True, 1)
        assert kit.state.services["backup"].runs == ()


async def test_reports_why_a_run_cannot_start() -> None:
    async with a_kit(a_state(a_job(concurrency=Concurrency.FORBID, runs=[a_run()]))) as kit:
        for dry_run in (False, True):
            with pytest.raises(FailedPrecondition, match=r"^run 1 of backup is still running"):
                await run(kit, dry_run=dry_run)
        with pytest.raises(FailedPrecondition, match=r"^web is not a job: its mode is replicated$"):
            await run(kit, service="web")
        with pytest.raises(NotFound, match=r"^service db not found$"):
            await run(kit, service="db")


async def test_a_cancelled_run_records_the_caller_and_stays_cancelled() -> None:
    async with a_kit(a_state(a_job(runs=[a_run()]), tasks=[a_run_task()])) as kit:
        acted = await cancel(kit, reason="wrong day")
        again = await cancel(kit)

        ended = acted.view.run
        assert (ended.state, ended.reason) == (
            RunState.CANCELLED,
            "cancelled by ann: wrong day",
        )
        assert (acted.changed, again.changed) == (True, False)
        assert again.view == acted.view


async def test_lists_all_runs_of_a_job_or_the_newest_of_each() -> None:
    job = a_job(runs=[a_run(1, state=RunState.FAILED), a_run(2)])
    async with a_kit(a_state(job)) as kit:
        api = JobsApi(kit.context)
        own = await api.list_runs(warren_pb2.ListRunsRequest(service="backup"), ROOT)
        every = await api.list_runs(warren_pb2.ListRunsRequest(), ROOT)

        assert [view.run.number for view in own.runs] == [2, 1]
        assert [view.run.number for view in every.runs] == [2]


async def test_watching_ends_with_the_run() -> None:
    async with a_kit(a_state(a_job(runs=[a_run()]))) as kit:
        views = JobsApi(kit.context).watch_run(warren_pb2.GetRunRequest(service="backup"), ROOT)
        states = [convert.from_message(await anext(views), RunView).run.state]

        await cancel(kit)
        states += [convert.from_message(view, RunView).run.state async for view in views]

        assert states == [RunState.RUNNING, RunState.CANCELLED]
