"""Tests that log entries are bounded in bytes, and that tasks share their templates."""

import asyncio
from dataclasses import replace

import grpc
import pytest
from warren.api import convert, warren_pb2, warren_pb2_grpc
from warren.manager import log_entries
from warren.manager.leader.reconciler import Reconciler
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.reports import StatusBatcher
from warren.testing.builders import a_node, a_service, a_spec, a_task

from tests.unit.manager.manager_kit import a_cluster_state, a_kit, running_manager

ENTRY_BYTES_MAX = log_entries.BATCH_BYTES + 10_000


async def test_many_tasks_with_a_large_template_are_committed_and_share_it() -> None:
    web = a_service(replicas=250, env={"LARGE": "x" * 30_000})
    async with a_kit(a_cluster_state(nodes=[a_node("w1")], services=[web])) as kit:
        liveness, changes = NodeLiveness(), kit.context.store.changes
        liveness.record_heartbeat("w1", notify=False)

        loop = asyncio.create_task(Reconciler(kit.context, liveness).run())
        async with asyncio.timeout(30):
            while len(kit.state.tasks_on("w1")) < 250:
                await changes.wait_newer(changes.count)
        loop.cancel()

        assert max(map(len, kit.log.entries)) < ENTRY_BYTES_MAX
        assert len({id(task.template) for task in kit.state.tasks.values()}) <= 2


async def test_long_statuses_are_committed_in_several_entries() -> None:
    tasks = [a_task(slot, "w1") for slot in range(1, 51)]
    state = a_cluster_state(nodes=[a_node("w1")], services=[a_service(replicas=50)], tasks=tasks)
    long = replace(tasks[0].status, message="x" * 100_000)
    async with a_kit(state) as kit:
        batcher = StatusBatcher(kit.context)
        loop = asyncio.create_task(batcher.run())

        batcher.add("w1", {task.id: long for task in tasks})
        await batcher.wait_written()
        loop.cancel()

        assert max(map(len, kit.log.entries)) < ENTRY_BYTES_MAX
        assert [task.status for task in kit.state.tasks.values()] == [long] * 50


@pytest.mark.parametrize("dry_run", [False, True])
async def test_a_service_whose_tasks_could_not_fit_is_rejected(dry_run: bool) -> None:
    env = {f"V{n}": "x" * 100 * 1024 for n in range(40)} | {"LAST": "x" * 60 * 1024}
    request = warren_pb2.ApplyServiceRequest(
        spec=convert.to_message(a_spec(env=env)), fields=["image", "env"], dry_run=dry_run
    )
    async with running_manager() as manager:
        with pytest.raises(grpc.aio.AioRpcError, match=r"it has 406\d KiB, and the limit is 4032"):
            await warren_pb2_grpc.ControlStub(manager.channel).ApplyService(request)

        assert not manager.context.store.state.services
