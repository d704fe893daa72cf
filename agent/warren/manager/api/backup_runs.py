"""Starts and cancels backups, restore tests and restores, and lists snapshots.

`manager/leader/backup_runner.py` carries the runs out.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from datetime import UTC

from warren.api import convert, warren_pb2
from warren.core.backups import requests, runs
from warren.core.backups.snapshots import choose
from warren.manager.api.kind_api import state_after
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.leader.backup_runner import BackupRunner
from warren.model.backups import (
    BackupAction,
    BackupOrder,
    BackupPhase,
    BackupPlan,
    BackupRun,
    BackupStep,
    Snapshot,
)
from warren.model.errors import FailedPrecondition, NotFound, WarrenError
from warren.state import backups
from warren.state.cluster import ClusterState
from warren.state.commands import BeginBackupRun, Command, TakeOver

_LISTINGS_MAX = 4

_Planner = Callable[[ClusterState], tuple[BackupPlan, Command | None]]


class BackupRunsApi:
    """Handles the RPCs for scheduled backups."""

    def __init__(self, context: ManagerContext, runner: BackupRunner) -> None:
        self._context = context
        self._runner = runner
        self._listings = asyncio.Semaphore(_LISTINGS_MAX)

    async def run_backup(
        self, request: warren_pb2.RunBackupRequest, caller: ApiCaller
    ) -> warren_pb2.BackupPlan:
        action = BackupAction.TEST if request.test else BackupAction.BACKUP
        now, run_id = self._context.now(), caller.mark or self._context.new_id()

        def plan(state: ClusterState) -> tuple[BackupPlan, Command | None]:
            return _begun(requests.backup(state, request.name, action, now, run_id), request.create)

        try:
            return await self._write(plan, caller, dry_run=request.dry_run)
        except FailedPrecondition:
            # A scheduled run may have entered the log first. The client then waits for its end.
            current, command = plan(self._context.store.state)
            if command is not None:
                raise
            response: warren_pb2.BackupPlan = convert.to_message(current)
            return response

    async def restore_volume(
        self, request: warren_pb2.RestoreVolumeRequest, caller: ApiCaller
    ) -> warren_pb2.BackupPlan:
        origin, state = _origin(request, request.node), await self._context.store.barrier()
        now, run_id = self._context.now(), caller.mark or self._context.new_id()
        run = requests.reader(state, origin, now, run_id)
        snapshot = choose(
            await self._list(origin.name, run),
            f"volume {run.source} in backup target {run.target}",
            prefix=request.snapshot,
            at=request.at.ToDatetime(UTC) if request.HasField("at") else None,
            series=backups.status_of(state, run.source).series,
        )

        def plan(state: ClusterState) -> tuple[BackupPlan, Command | None]:
            chosen = replace(requests.reader(state, origin, now, run_id), snapshot=snapshot)
            return _begun(requests.restore(state, origin, chosen))

        return await self._write(plan, caller, dry_run=request.dry_run)

    async def cancel_backup(
        self, request: warren_pb2.CancelBackupRequest, caller: ApiCaller
    ) -> warren_pb2.BackupPlan:
        name, now = request.name, self._context.now()

        def plan(state: ClusterState) -> tuple[BackupPlan, Command | None]:
            if name and name not in state.volumes:
                raise NotFound(f"volume {name} not found")
            run = backups.status_of(state, name).live_run
            if run is None:
                return BackupPlan(name=name), None
            end = runs.ended(state, name, run, BackupPhase.CANCELED, f"by {caller.name}", now=now)
            return BackupPlan(name=name, run=run), end

        return await self._write(plan, caller, dry_run=request.dry_run)

    async def list_snapshots(
        self, request: warren_pb2.ListSnapshotsRequest, caller: ApiCaller
    ) -> warren_pb2.ListSnapshotsResponse:
        state, now = await self._context.store.barrier(), self._context.now()
        run = requests.reader(state, _origin(request), now, "")
        snapshots = map(convert.to_message, await self._list(request.name, run))
        series = backups.status_of(state, run.source).series
        return warren_pb2.ListSnapshotsResponse(snapshots=snapshots, series=series)

    async def take_over_cluster(
        self, request: warren_pb2.TakeOverClusterRequest, caller: ApiCaller
    ) -> warren_pb2.TakeOverClusterResponse:
        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.TakeOverClusterResponse]:
            return WriteIntent(
                command=TakeOver() if state.is_restored_copy else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.TakeOverClusterResponse(changed=changed),
                summary="this cluster has taken over from its original",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide)

    async def _write(
        self, planner: _Planner, caller: ApiCaller, *, dry_run: bool
    ) -> warren_pb2.BackupPlan:
        def decide(state: ClusterState, _: WriteOptions) -> WriteIntent[warren_pb2.BackupPlan]:
            plan, command = planner(state)
            if command is not None:
                state_after(state, command)  # A dry run must fail as the real one would.
            return WriteIntent(
                command=command,
                version=state.index,
                respond=lambda changed, _: convert.to_message(replace(plan, changed=changed)),
                summary="",
            )

        return await execute_write(
            self._context, WriteOptions(caller=caller, dry_run=dry_run), decide
        )

    async def _list(self, name: str, run: BackupRun) -> tuple[Snapshot, ...]:
        run = replace(run, id=self._context.new_call())
        async with self._listings:
            try:
                order = BackupOrder(run=run, target=self._runner.target(run))
                while not (report := await self._runner.order(name, order)).done:
                    continue
            except WarrenError as error:  # A client would take Unavailable for a lost leader.
                raise FailedPrecondition(error.message) from error
            finally:
                with suppress(WarrenError):
                    await self._runner.order(name, BackupOrder(step=BackupStep.END, run=run))
        return report.snapshots


def _origin(
    request: warren_pb2.RestoreVolumeRequest | warren_pb2.ListSnapshotsRequest, node: str = ""
) -> requests.Origin:
    return requests.Origin(
        name=request.name, source=request.source, target=request.target, node=node
    )


def _begun(plan: BackupPlan, creates: bool = False) -> tuple[BackupPlan, Command | None]:
    if not plan.changed or plan.run is None:
        return plan, None
    return plan, BeginBackupRun(name=plan.name, run=replace(plan.run, creates=creates))
