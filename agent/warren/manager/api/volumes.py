"""Applies, gets, lists, deletes, releases and holds volumes, and queries nodes for their sizes."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from datetime import timedelta
from functools import partial

from warren.api import convert, warren_pb2
from warren.core.backups import settings as backup_settings
from warren.core.plans import volumes
from warren.core.specs.merging import SpecEdit
from warren.core.volumes import volume_drivers
from warren.manager import time_slices
from warren.manager.api import fan_out
from warren.manager.api.kind_api import KindApi
from warren.manager.api.writes import (
    Decide,
    WriteIntent,
    WriteOptions,
    apply_intent,
    execute_write,
)
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model import kinds
from warren.model.errors import WarrenError
from warren.model.views import VolumeView
from warren.model.volumes import Volume, VolumeHold, VolumeSpec, VolumeUsage
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import HoldVolume, PutVolume, ReleaseVolume, ResumeVolume

USAGE_TIMEOUT = timedelta(seconds=3)
"""The time that a node has to measure. It then reports what it has, and continues measuring for the
next request.
"""
Usages = Mapping[str, VolumeUsage]
"""The usage of volumes, keyed by volume ID."""


class VolumesApi(KindApi):
    """Handles the volume RPCs."""

    kind = kinds.VOLUME
    delete_volume = KindApi.delete

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        super().__init__(context)
        self._sessions = sessions

    async def apply_volume(
        self, request: warren_pb2.ApplyVolumeRequest, caller: ApiCaller
    ) -> warren_pb2.VolumeApplied:
        options = WriteOptions.of(request, caller)
        return await execute_write(self._context, options, self.decider(request))

    def decider(self, request: warren_pb2.ApplyVolumeRequest) -> Decide[warren_pb2.VolumeApplied]:
        """Returns the function that decides the request on a given state."""
        given = convert.from_message(request.spec, VolumeSpec)

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.VolumeApplied]:
            stored = state.volumes.get(given.name)
            version = options.require_stored(stored, f"volume {given.name}")
            before = stored.spec if stored is not None else None
            after = volumes.keep_hold_labels(state, volumes.merge(before, given, request.fields))
            volumes.check(state, after)
            command = PutVolume(
                spec=after,
                id=options.caller.mark or self._context.new_id(),
                expected_version=options.expected_version or version,
                now=self._context.now(),
                traits=volume_drivers.traits_for(state, after) if stored is None else None,
            )
            edit = SpecEdit(before=before, after=after, version=version)
            plan = backup_settings.plan_lines(state, before, after, command.now)
            return apply_intent(
                edit, command, "volume", partial(warren_pb2.VolumeApplied, plan=plan)
            )

        return decide

    async def get_volume(
        self, request: warren_pb2.GetVolumeRequest, caller: ApiCaller
    ) -> warren_pb2.VolumeView:
        state = await self._context.read(stale=request.stale)
        found = state.volumes.get(request.name)
        requested = (found,) if found is not None and request.usage else ()
        usages = await self._usages(state, requested)
        usage = usages.get(found.id) if found is not None else None
        return self._converter(state)(volumes.view(state, request.name, usage))

    async def list_volumes(
        self, request: warren_pb2.ListVolumesRequest, caller: ApiCaller
    ) -> warren_pb2.ListVolumesResponse:
        state = time_slices.detached(await self._context.read(stale=request.stale))
        usages = await self._usages(state, state.volumes.values() if request.usage else ())
        views = volumes.views(state, usages)
        messages = await time_slices.map_sliced(self._converter(state), views)
        return warren_pb2.ListVolumesResponse(volumes=messages)

    def _converter(self, state: ClusterState) -> Callable[[VolumeView], warren_pb2.VolumeView]:
        backup_of = backup_settings.of_volumes(state, self._context.now())
        return lambda view: convert.to_message(
            replace(view, backup=backup_of(view.volume.spec.name))
        )

    async def _usages(self, state: ClusterState, requested: Iterable[Volume]) -> Usages:
        """Returns the usage of the volumes whose nodes respond."""
        by_node: defaultdict[str, list[Volume]] = defaultdict(list)
        for volume in requested:
            if volume.node_id in state.nodes:
                by_node[volume.node_id].append(volume)
        responses = await fan_out.gather(
            lambda each: self._query(*each), by_node.items(), concurrency=fan_out.WIDE
        )
        return {usage.id: usage for result in responses for usage in result}

    async def _query(self, node_id: str, requested: list[Volume]) -> tuple[VolumeUsage, ...]:
        session = self._sessions.get(node_id)
        if session is None:
            return ()
        try:
            result = await session.measure_volumes(requested, USAGE_TIMEOUT)
        except WarrenError:
            return ()
        return tuple(convert.from_message(usage, VolumeUsage) for usage in result)

    async def release_volume(
        self, request: warren_pb2.ReleaseVolumeRequest, caller: ApiCaller
    ) -> warren_pb2.ReleaseVolumeResponse:
        options = WriteOptions.of(request, caller)
        now, new_id = self._context.now(), caller.mark or self._context.new_id()

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.ReleaseVolumeResponse]:
            stored = volumes.check_release(state, request.name, request.node, request.copy)
            options.require_version(stored.version, f"volume {request.name}")
            command = ReleaseVolume(
                name=request.name,
                id=new_id,
                node=request.node,
                copy=request.copy,
                expected_version=options.expected_version or stored.version,
                now=now,
            )
            after = apply(state, command)[0].volumes.get(request.name)
            needed = after is None or (after.node_id, after.id) != (stored.node_id, stored.id)
            response = warren_pb2.ReleaseVolumeResponse(
                before=convert.to_message(stored),
                after=convert.to_message(after if after is not None and needed else stored),
            )
            return WriteIntent(
                command=command if needed else None,
                version=stored.version,
                respond=lambda changed, _: _changed(response, changed),
                summary=f"volume {request.name} released",
            )

        return await execute_write(self._context, options, decide)

    async def hold_volume(
        self, request: warren_pb2.HoldVolumeRequest, caller: ApiCaller
    ) -> warren_pb2.HoldVolumeResponse:
        now, timeout = self._context.now(), request.timeout.ToTimedelta()

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.HoldVolumeResponse]:
            stored = volumes.check_hold(state, request.name, timeout)
            wanted = VolumeHold(
                since=now,
                until=now + timeout if timeout else None,
                group=request.group,
                restoring=request.restoring,
            )
            hold = volumes.merge_hold(stored.hold, wanted)
            return WriteIntent(
                command=HoldVolume(name=request.name, hold=hold) if hold != stored.hold else None,
                version=stored.version,
                respond=lambda changed, _: warren_pb2.HoldVolumeResponse(changed=changed),
                summary=f"volume {request.name} held",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide)

    async def resume_volume(
        self, request: warren_pb2.ResumeVolumeRequest, caller: ApiCaller
    ) -> warren_pb2.ResumeVolumeResponse:
        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.ResumeVolumeResponse]:
            stored = volumes.require(state, request.name)
            return WriteIntent(
                command=ResumeVolume(name=request.name) if stored.hold is not None else None,
                version=stored.version,
                respond=lambda changed, _: warren_pb2.ResumeVolumeResponse(changed=changed),
                summary=f"volume {request.name} resumed",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide)

    def plan_removal(self, state: ClusterState, name: str) -> tuple[str, ...]:
        volumes.check_unused(state, name)
        return ()


def _changed(
    response: warren_pb2.ReleaseVolumeResponse, changed: bool
) -> warren_pb2.ReleaseVolumeResponse:
    response.changed = changed
    return response
