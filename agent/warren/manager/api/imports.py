"""Applies, gets, lists and deletes imports. No call waits for a peer."""

from dataclasses import dataclass, replace
from datetime import datetime

from warren.api import convert, warren_pb2
from warren.core.plans import import_views
from warren.core.plans import imports as import_plans
from warren.core.specs import import_specs
from warren.core.specs.merging import SpecEdit
from warren.manager import time_slices
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.imports import ImportApplied, ImportSpec
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import PutImport, RemoveImport


@dataclass(frozen=True, slots=True)
class ImportResult:
    """The result of ApplyImport, with the state that it was decided on."""

    changed: bool
    version: int
    edit: SpecEdit[ImportSpec]
    state: ClusterState
    command: PutImport


class ImportsApi:
    """Handles the import RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def apply_import(
        self, request: warren_pb2.ApplyImportRequest, caller: ApiCaller
    ) -> warren_pb2.ImportApplied:
        options = WriteOptions.of(request, caller)
        result = await execute_write(self._context, options, self.decider(request))
        after = result.state
        if result.edit.needed:
            after, _ = apply(after.fork(), result.command)
        return self.to_response(result, after)

    def decider(self, request: warren_pb2.ApplyImportRequest) -> Decide[ImportResult]:
        """Returns the function that decides the request on a given state."""
        given = convert.from_message(request.spec, ImportSpec)

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[ImportResult]:
            stored = state.imports.get(given.name)
            version = options.require_stored(stored, f"import {given.name}")
            before = stored.spec if stored is not None else None
            after = import_specs.merge(before, given, request.fields)
            import_specs.check(after, state, foresee=options.dry_run and request.foresee)
            edit = SpecEdit(before=before, after=after, version=version)
            expected = options.expected_version or version
            command = PutImport(spec=after, expected_version=expected, now=self._context.now())
            return WriteIntent(
                command=command if edit.needed else None,
                version=version,
                respond=lambda changed, new: ImportResult(changed, new, edit, state, command),
                summary=f"import {after.name} {'created' if before is None else 'changed'}",
            )

        return decide

    def to_response(self, result: ImportResult, after: ClusterState) -> warren_pb2.ImportApplied:
        """Returns the response for an import. `after` is the state that the change leaves."""
        edit = result.edit
        view = import_views.view(after, edit.after.name, self._heard_at)
        response = ImportApplied(
            changed=result.changed,
            before=edit.before,
            after=edit.after,
            changes=edit.changes(),
            version=result.version,
            view=replace(view, version=result.version),
            plan=import_plans.lines(view, self._context.now()),
            warnings=import_plans.warnings(after, view),
        )
        message: warren_pb2.ImportApplied = convert.to_message(response)
        return message

    async def get_import(
        self, request: warren_pb2.GetImportRequest, caller: ApiCaller
    ) -> warren_pb2.ImportView:
        return self._view(await self._context.read(stale=request.stale), request.name)

    async def list_imports(
        self, request: warren_pb2.ListImportsRequest, caller: ApiCaller
    ) -> warren_pb2.ListImportsResponse:
        state = time_slices.detached(await self._context.read(stale=request.stale))
        views = await time_slices.map_sliced(
            lambda name: self._view(state, name), sorted(state.imports)
        )
        return warren_pb2.ListImportsResponse(imports=views)

    async def delete_import(
        self, request: warren_pb2.DeleteImportRequest, caller: ApiCaller
    ) -> warren_pb2.DeleteImportResponse:
        name = request.name

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.DeleteImportResponse]:
            stored = state.imports.get(name)
            if stored is not None:
                options.require_version(stored.version, f"import {name}")
            remove = RemoveImport(name=name, expected_version=request.expected_version)
            plan = import_plans.removal_lines(state, stored) if stored is not None else ()
            return WriteIntent(
                command=remove if stored is not None else None,
                version=stored.version if stored is not None else state.index,
                respond=lambda done, _: warren_pb2.DeleteImportResponse(changed=done, plan=plan),
                summary=f"import {name} removed",
            )

        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    def _view(self, state: ClusterState, name: str) -> warren_pb2.ImportView:
        view = import_views.view(state, name, self._heard_at)
        message: warren_pb2.ImportView = convert.to_message(view)
        return message

    def _heard_at(self, peering: str) -> datetime | None:
        return self._context.peers.contact(peering).heard_at
