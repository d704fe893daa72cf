"""Applies, gets, lists and deletes custom resource definitions."""

import asyncio
import sys
from collections.abc import Callable
from functools import partial

from warren.api import convert, warren_pb2
from warren.core.custom_resources import specs, validators
from warren.core.specs import merging
from warren.manager.api.kind_api import KindApi, state_after
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.time_slices import TimeSlicer
from warren.model import kinds
from warren.model.custom_resources import (
    CustomResourceDefinitionApplied,
    CustomResourceDefinitionSpec,
    CustomResourceDefinitionView,
)
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.state.cluster import ClusterState
from warren.state.commands import (
    PutCustomResourceDefinition,
)

Applied = warren_pb2.CustomResourceDefinitionApplied


async def load_validator() -> None:
    """Imports the JSON Schema library on first use, without blocking the event loop."""
    if "jsonschema_rs" not in sys.modules:
        await asyncio.to_thread(validators.library)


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


class CustomResourceDefinitionsApi(KindApi):
    """Handles the RPCs for custom resource definitions."""

    kind = kinds.CUSTOM_RESOURCE_DEFINITION
    get_custom_resource_definition = KindApi.get
    list_custom_resource_definitions = KindApi.list_all
    delete_custom_resource_definition = KindApi.delete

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

    def viewer(self, state: ClusterState) -> Callable[[str], object]:
        return partial(_view, state)

    async def prepare(self, requests: object) -> None:
        """Loads what `decider` needs."""
        await load_validator()


def _view(state: ClusterState, name: str) -> CustomResourceDefinitionView:
    stored = specs.definition_of(state, name)
    return CustomResourceDefinitionView(
        spec=stored.spec,
        version=stored.version,
        resources=len(state.custom_resources_of(name)),
        provenance=stored.provenance,
        created_at=stored.created_at,
    )
