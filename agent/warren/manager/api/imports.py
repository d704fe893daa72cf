"""Applies, gets, lists and deletes imports. No call waits for a peer."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime

from warren.api import convert, warren_pb2
from warren.core.plans import import_views
from warren.core.plans import imports as import_plans
from warren.core.specs import import_specs
from warren.core.specs.merging import SpecEdit
from warren.manager.api.kind_api import KindApi
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.model import kinds
from warren.model.imports import ImportApplied, ImportSpec
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import PutImport


@dataclass(frozen=True, slots=True)
class ImportResult:
    """The result of ApplyImport, with the state that it was decided on."""

    changed: bool
    version: int
    edit: SpecEdit[ImportSpec]
    state: ClusterState
    command: PutImport


class ImportsApi(KindApi):
    """Handles the import RPCs."""

    kind = kinds.IMPORT
    get_import = KindApi.get
    list_imports = KindApi.list_all
    delete_import = KindApi.delete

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

    def _heard_at(self, peering: str) -> datetime | None:
        return self._context.peers.contact(peering).heard_at

    def viewer(self, state: ClusterState) -> Callable[[str], object]:
        return lambda name: import_views.view(state, name, self._heard_at)

    def plan_removal(self, state: ClusterState, name: str) -> tuple[str, ...]:
        return import_plans.removal_lines(state, state.imports[name])
