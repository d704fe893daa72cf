"""Starts and cancels the moves of volumes. `manager/leader/volume_mover.py` carries them out."""

import asyncio
from dataclasses import replace
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.core.volume_moves import groups, requests
from warren.manager.api.move_images import MoveImageChecker
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import FailedPrecondition, NotFound, WarrenError
from warren.model.volume_moves import TransferOrder, VolumeMovePlan
from warren.state.cluster import ClusterState
from warren.state.commands import BeginVolumeMove, CancelVolumeMove

MEASURE_TIMEOUT = timedelta(seconds=4)
_CONNECT_TIMEOUT = timedelta(seconds=3)
"""The time that a worker has to reconnect, for example after a leader change."""


class VolumeMovesApi:
    """Handles the RPCs that move volumes."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def move_volume(
        self, request: warren_pb2.MoveVolumeRequest, caller: ApiCaller
    ) -> warren_pb2.VolumeMovePlan:
        context = self._context

        async def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.VolumeMovePlan]:
            plan, command = requests.plan(
                state, request.name, request.node, context.now(), context.new_id
            )
            version = options.require_stored(state.volumes[request.name], f"volume {request.name}")
            if isinstance(command, BeginVolumeMove):
                plan = await self._measured(state, plan, command)
                # A retried call must return the ID that its first attempt has stored.
                command = replace(command, id=caller.mark or command.id)
                plan = replace(plan, id="" if options.dry_run else command.id)
            return WriteIntent(
                command=command,
                version=version,
                respond=lambda changed, _: convert.to_message(replace(plan, changed=changed)),
                summary=f"move of volume {request.name} to {request.node} requested",
            )

        return await execute_write(context, WriteOptions.of(request, caller), decide)

    async def _measured(
        self, state: ClusterState, plan: VolumeMovePlan, command: BeginVolumeMove
    ) -> VolumeMovePlan:
        """Adds the size and the warnings to the plan.

        Raises FailedPrecondition if the target has no room, or cannot get an image.
        """
        volumes = [state.volumes[name] for name in plan.volumes]
        try:
            source = await self._wait_session(command.source_id, plan.source)
            target = await self._wait_session(command.target_id, plan.target)
            space = await target.transfer(volumes[0], TransferOrder(), MEASURE_TIMEOUT)
            checker = MoveImageChecker(self._context, self._sessions, state)
            usages, images = await asyncio.gather(
                source.measure_volumes(volumes, MEASURE_TIMEOUT),
                checker.check(groups.of_volume(state, volumes[0]), state.nodes[command.target_id]),
            )
            if images.problem:
                raise FailedPrecondition(images.problem)
        except WarrenError as error:
            message = f"cannot move volume {command.name} to {plan.target}: {error.message}"
            raise FailedPrecondition(message) from error
        plan = replace(plan, size=sum(each.size for each in usages), warnings=images.warnings)
        requests.check_space(plan, space.available_bytes)
        return plan

    async def _wait_session(self, node_id: str, name: str) -> Session:
        try:
            async with asyncio.timeout(_CONNECT_TIMEOUT.total_seconds()):
                return await self._sessions.wait_connected(node_id)
        except TimeoutError:
            raise FailedPrecondition(f"{name} is not connected") from None

    async def cancel_volume_move(
        self, request: warren_pb2.CancelVolumeMoveRequest, caller: ApiCaller
    ) -> warren_pb2.CancelVolumeMoveResponse:
        command = CancelVolumeMove(name=request.name, now=self._context.now())

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.CancelVolumeMoveResponse]:
            volume = state.volumes.get(request.name)
            if volume is None:
                raise NotFound(f"volume {request.name} not found")
            return WriteIntent(
                command=command if volume.is_moving else None,
                version=volume.version,
                respond=lambda changed, _: warren_pb2.CancelVolumeMoveResponse(changed=changed),
                summary=f"move of volume {request.name} canceled",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide)
