"""Handles a controller's writes: the status of a custom resource, and the end of its deletion.

Both need a credential that controls the kind. A status does not change the object's version, so it
never conflicts with a user's change, and it leaves no entry in the audit trail.
"""

from warren.api import convert, warren_pb2
from warren.core.custom_resources import specs
from warren.core.declarations import owners
from warren.manager import authorization
from warren.manager.api.custom_resources import require_resource
from warren.manager.api.kind_api import state_after
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write, lease_of
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.custom_resources import CustomResourceStatus, CustomResourceStatusSet
from warren.state.cluster import ClusterState
from warren.state.commands import FinishCustomResourceDeletion, SetCustomResourceStatus

StatusSet = warren_pb2.CustomResourceStatusSet
Finished = warren_pb2.FinishCustomResourceDeletionResponse


class CustomResourceStatusesApi:
    """Handles the RPCs that only controllers may call."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def set_custom_resource_status(
        self, request: warren_pb2.SetCustomResourceStatusRequest, caller: ApiCaller
    ) -> StatusSet:
        key = specs.checked_key(request.kind, request.name)

        def decide(state: ClusterState, _options: WriteOptions) -> WriteIntent[StatusSet]:
            authorization.require_controls(caller, state, request.kind)
            stored = require_resource(state, request.kind, request.name)
            status = specs.checked_status(
                convert.from_message(request.status, CustomResourceStatus), key
            )
            command = SetCustomResourceStatus(key=key, status=status)
            state_after(state, command)
            return WriteIntent(
                command=command if status != stored.status else None,
                version=stored.version,
                respond=lambda changed, _: convert.to_message(
                    CustomResourceStatusSet(changed=changed, before=stored.status, after=status)
                ),
                summary=f"status of custom resource {key} set",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run, lease=lease_of(request))
        return await execute_write(self._context, options, decide)

    async def finish_custom_resource_deletion(
        self, request: warren_pb2.FinishCustomResourceDeletionRequest, caller: ApiCaller
    ) -> Finished:
        key = specs.checked_key(request.kind, request.name)

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[Finished]:
            authorization.require_controls(caller, state, request.kind)
            stored = state.custom_resources.get(key)
            command = FinishCustomResourceDeletion(
                key=key, expected_version=options.expected_version
            )
            if stored is not None:
                state_after(state, command)
                owners.require_no_pending_deletion(state, key)
            return WriteIntent(
                command=command if stored is not None else None,
                version=stored.version if stored is not None else state.index,
                respond=lambda changed, _: Finished(changed=changed),
                summary=f"deletion of custom resource {key} finished",
            )

        options = WriteOptions(
            caller=caller,
            expected_version=request.expected_version,
            dry_run=request.dry_run,
            lease=lease_of(request),
        )
        return await execute_write(self._context, options, decide)
