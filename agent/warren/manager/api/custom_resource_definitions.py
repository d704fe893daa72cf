"""Applies, gets, lists and deletes custom resource definitions."""

import asyncio
import sys

from warren.api import convert, status, warren_pb2
from warren.core.custom_resources import specs, validators
from warren.core.specs import merging
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.time_slices import TimeSlicer
from warren.model.custom_resources import (
    CustomResourceDefinitionApplied,
    CustomResourceDefinitionSpec,
    CustomResourceDefinitionView,
)
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import (
    Command,
    PutCustomResourceDefinition,
    Rejected,
    RemoveCustomResourceDefinition,
)

Applied = warren_pb2.CustomResourceDefinitionApplied
Deleted = warren_pb2.DeleteCustomResourceDefinitionResponse


async def load_validator() -> None:
    """Imports the JSON Schema library on first use, without blocking the event loop."""
    if "jsonschema_rs" not in sys.modules:
        await asyncio.to_thread(validators.library)


def state_after(state: ClusterState, command: Command) -> ClusterState:
    """Returns the state after a command, or raises the error that the log would reject it with."""
    state.custom_resource_bytes()  # This updates the index once, instead of in each fork.
    after, outcome = apply(state.fork(), command)
    if isinstance(outcome, Rejected):
        raise status.error_named(outcome.reason, outcome.message)
    return after


async def validate_stored(before: ClusterState, after: ClusterState, kind: str) -> None:
    """Raises FailedPrecondition if a changed schema rejects an object that `after` contains."""
    old = before.custom_resource_definitions.get(kind)
    new = after.custom_resource_definitions[kind].spec
    if old is None or old.spec.schema == new.schema:
        return
    problems, slicer = [], TimeSlicer()
    for each in after.custom_resources_of(kind).values():
        await slicer.checkpoint()
        try:
            if not each.removing:
                specs.validate(each.spec, new)
        except InvalidInput as error:
            problems.append(str(error))
    if problems:
        count = "a stored object" if len(problems) == 1 else f"{len(problems)} stored objects"
        raise FailedPrecondition(
            f"the new schema of {kind} rejects {count}: {min(problems)}. Change the objects first, "
            "or in the same declaration"
        )


class CustomResourceDefinitionsApi:
    """Handles the RPCs for custom resource definitions."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def apply_custom_resource_definition(
        self, request: warren_pb2.ApplyCustomResourceDefinitionRequest, caller: ApiCaller
    ) -> Applied:
        await load_validator()
        decide_alone = self.decider(request)

        async def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[Applied]:
            intent = decide_alone(state, options)
            if intent.command is not None:
                await validate_stored(state, state_after(state, intent.command), request.spec.name)
            return intent

        # If objects could be written while the stored ones are validated, it might never finish.
        options = WriteOptions.of(request, caller)
        return await execute_write(self._context, options, decide, exclusive=True)

    def decider(self, request: warren_pb2.ApplyCustomResourceDefinitionRequest) -> Decide[Applied]:
        """Returns the function that decides the request. It does not check the stored objects."""
        given = convert.from_message(request.spec, CustomResourceDefinitionSpec)
        given = specs.checked_definition(given, request.fields)
        what = f"custom resource definition {given.name}"

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[Applied]:
            stored = state.custom_resource_definitions.get(given.name)
            version = options.require_stored(stored, what)
            before = stored.spec if stored is not None else None
            after = merging.merge(before, given, ("name", *request.fields), path=given.name)
            resources = state.custom_resources_of(given.name).values()
            command = PutCustomResourceDefinition(
                spec=after,
                expected_version=options.expected_version or version,
                validated_version=max((r.version for r in resources if not r.removing), default=0),
                now=self._context.now(),
            )
            return WriteIntent(
                command=command if after != before else None,
                version=version,
                respond=lambda changed, new: convert.to_message(
                    CustomResourceDefinitionApplied(
                        changed=changed,
                        before=before,
                        after=after,
                        changes=specs.definition_changes(before, after),
                        version=new,
                    )
                ),
                summary=f"{what} {'created' if before is None else 'changed'}",
            )

        return decide

    async def get_custom_resource_definition(
        self, request: warren_pb2.GetCustomResourceDefinitionRequest, caller: ApiCaller
    ) -> warren_pb2.CustomResourceDefinitionView:
        return _view(await self._context.read(stale=request.stale), request.name)

    async def list_custom_resource_definitions(
        self, request: warren_pb2.ListCustomResourceDefinitionsRequest, caller: ApiCaller
    ) -> warren_pb2.ListCustomResourceDefinitionsResponse:
        state = await self._context.read(stale=request.stale)
        views = [_view(state, name) for name in sorted(state.custom_resource_definitions)]
        return warren_pb2.ListCustomResourceDefinitionsResponse(definitions=views)

    async def delete_custom_resource_definition(
        self, request: warren_pb2.DeleteCustomResourceDefinitionRequest, caller: ApiCaller
    ) -> Deleted:
        name, what = request.name, f"custom resource definition {request.name}"
        remove = RemoveCustomResourceDefinition(
            name=name, expected_version=request.expected_version
        )

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[Deleted]:
            stored = state.custom_resource_definitions.get(name)
            if stored is not None:
                options.require_version(stored.version, what)
                state_after(state, remove)
            return WriteIntent(
                command=remove if stored is not None else None,
                version=stored.version if stored is not None else state.index,
                respond=lambda changed, _: Deleted(changed=changed),
                summary=f"{what} removed",
            )

        return await execute_write(self._context, WriteOptions.of(request, caller), decide)


def _view(state: ClusterState, name: str) -> warren_pb2.CustomResourceDefinitionView:
    stored = specs.definition_of(state, name)
    view = CustomResourceDefinitionView(
        spec=stored.spec,
        version=stored.version,
        resources=len(state.custom_resources_of(name)),
        provenance=stored.provenance,
    )
    message: warren_pb2.CustomResourceDefinitionView = convert.to_message(view)
    return message
