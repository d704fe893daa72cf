"""Applies all objects of a declaration as a single change.

Each part is decided by the API of its own kind, in the order that `declaration_draft.py` finds. The
result is one transaction, and a dry run reports one diff.
"""

import copy
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

from warren.api import convert, warren_pb2
from warren.core.admission.findings import Warnings
from warren.core.declarations import declared_keys, handovers, owners
from warren.core.plans import imports as import_plans
from warren.core.plans import service_mesh
from warren.core.plans.services import ServicePlan
from warren.core.stacks import quotas
from warren.manager.api import admission_policies, declaration_plans, fan_out, writes
from warren.manager.api.custom_resource_definitions import (
    validate_stored,
)
from warren.manager.api.declaration_draft import DeclarationDraft, DeclarationPart
from warren.manager.api.kind_api import as_message
from warren.manager.api.services import ServicesApi
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of, ensure_secret_keys
from warren.manager.time_slices import TimeSlicer, detached, map_sliced
from warren.model import kinds, manifest
from warren.model.declarations import LISTS, Ownership, PrunedObject, name_of
from warren.model.errors import InvalidInput
from warren.model.imports import ImportSpec
from warren.model.provenance import ManifestKeys, ObjectKey, ObjectKind, Provenance
from warren.state import kind_commands, provenances, versions
from warren.state.cluster import ClusterState
from warren.state.commands import Command, Transaction
from warren.store import encryption

SECTION_ITEMS_MAX = 10_000
"""The maximum number of objects of one kind. A declaration is one log entry, which more would not
fit into, and other writes wait while it is decided.
"""
LARGE_DECLARATION_PARTS = 20
"""The number of objects from which a decision takes several time slices, and so is exclusive."""


class DeclarationsApi:
    """Handles the ApplyDeclaration RPC."""

    def __init__(self, context: ManagerContext, apis: Mapping[ObjectKind, Any]) -> None:
        """Takes the API of each kind, with dependencies before their dependents.

        Each has a `decider`, and may have a `prepare` that is awaited before it.
        """
        assert apis.keys() == set(ObjectKind), "the section of a missing kind would be ignored"
        self._context = context
        self._apis = apis

    async def apply_declaration(
        self, request: warren_pb2.ApplyDeclarationRequest, caller: ApiCaller
    ) -> warren_pb2.DeclarationApplied:
        _check_size(request)
        request.dry_run |= request.try_policies
        ownership = Ownership(
            owner=request.owner,
            prune=request.prune,
            prune_volumes=request.prune_volumes,
            allow_empty=request.allow_empty,
            take_over=request.take_over,
            prune_keys=request.prune_keys,
            forget_keys=request.forget_keys,
            spare=tuple(convert.from_message(each, ObjectKey) for each in request.spare),
        )
        options = WriteOptions(
            caller=caller,
            dry_run=request.dry_run,
            lease=writes.lease_of(request),
            tries_policies=request.try_policies,
        )
        declared = [
            ManifestKeys(object=key, keys=tuple(each.fields)) for key, each in _owned(request)
        ]
        if ownership.prune_keys:
            request = await _with_resets(request, await writes.state_for(self._context, options))
        parts = await self._read_parts(request, caller)
        keys = [ObjectKey(kind=part.kind, name=part.name) for part in parts]
        _check_unique(keys)
        owners.check(ownership, keys)
        if request.secrets and not request.dry_run:
            await ensure_secret_keys(self._context)

        async def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[_DeclarationResult]:
            if request.secrets and state.secret_keys is None:
                # In a dry run of the first secret, routes must still be able to read its value.
                keys = encryption.new_keys(cluster_of(state).id, self._context.now())
                state = replace(state, secret_keys=keys)
            return await self._combined_intent(detached(state), options, parts, ownership, declared)

        exclusive = len(parts) >= LARGE_DECLARATION_PARTS
        result = await execute_write(self._context, options, decide, exclusive=exclusive)
        return await self._to_response(result)

    async def _read_parts(
        self, request: warren_pb2.ApplyDeclarationRequest, caller: ApiCaller
    ) -> list[DeclarationPart]:
        """Returns the request's parts, with dependencies before their dependents."""
        for each in request.nodes:
            _check_node(each)
        parts: list[DeclarationPart] = []
        for kind, api in self._apis.items():
            requests = _requests(request, kind)
            if requests and hasattr(api, "prepare"):
                await api.prepare(requests)
            if kind is ObjectKind.SERVICE:
                deciders = await _service_deciders(api, request, caller)
            else:
                deciders = await map_sliced(api.decider, requests)
            for each, decide in zip(requests, deciders, strict=True):
                parts.append(DeclarationPart(kind, _name(kind, each), each, decide))
        return parts

    async def _combined_intent(
        self,
        state: ClusterState,
        options: WriteOptions,
        parts: list[DeclarationPart],
        ownership: Ownership,
        declared: list[ManifestKeys],
    ) -> "WriteIntent[_DeclarationResult]":
        """Returns the combined intent of all parts, including the objects to prune."""
        keys = {_stored_key(state, part) for part in parts}
        adopted = owners.objects_to_adopt(state, ownership, sorted(keys, key=str))
        to_prune = owners.objects_to_prune(state, ownership, keys)
        now, is_atomic = self._context.now(), self._context.store.knows(versions.SINCE[Transaction])
        draft = DeclarationDraft(state, now, is_atomic=is_atomic)
        pruned = [PrunedObject(key=key) for key in to_prune if key.kind in _PRUNED_FIRST]
        adds_edges = any(each.kind is ObjectKind.NODE and each.request.spec.edge for each in parts)
        slicer = TimeSlicer()
        for each in pruned:
            await slicer.checkpoint()
            if adds_edges and each.key.kind is ObjectKind.SERVICE:
                draft.add(handovers.release_edge_ports(state, each.key.name, now))
            draft.add(_removal(each.key, now))
        intents = await draft.decide(parts, options)
        changed = (part for part, intent in zip(parts, intents, strict=True) if intent.needed)
        names = [part.name for part in changed if part.kind is ObjectKind.SERVICE]
        service_mesh.check(state, draft.state, names)
        for key in to_prune:
            if key.kind in _PRUNED_FIRST:
                continue
            await slicer.checkpoint()
            found = owners.plan_prune(draft.state, key, ownership)
            pruned.append(found)
            if not found.later and not found.stays:
                draft.add(_removal(key, now))
        if self._context.store.knows(versions.FIELDS_SINCE[ImportSpec, "stack"]):
            for key in (each for each in to_prune if each.kind is ObjectKind.SERVICE):
                draft.add(handovers.pass_names(draft.state, state.services[key.name].spec, now))
        for part in parts:
            if part.kind is ObjectKind.CUSTOM_RESOURCE_DEFINITION:
                await validate_stored(state, draft.state, part.name)
        pruned = [
            replace(each, plan=import_plans.prune_lines(state, draft.state, each.key))
            for each in pruned
        ]
        records, undeclared = await self._keys(draft.state, declared, ownership)
        command = writes.transaction(
            self._context,
            options.caller,
            tuple(draft.commands),
            based_on=state.index,
            owner=ownership.owner,
            owned=adopted,
            declared=records,
        )
        # Recording the keys is bookkeeping. An unchanged playbook must still report `ok`.
        only_records = bool(records) and not draft.commands and not adopted
        shares_room = len(names) + sum(key.kind is ObjectKind.SERVICE for key in to_prune) > 1
        return WriteIntent(
            command=command if draft.commands or adopted or records else None,
            version=state.index,
            respond=lambda changed, version: _DeclarationResult(
                changed and not only_records,
                version,
                parts,
                intents,
                tuple(pruned),
                _provenances(state, (*keys, *to_prune)),
                undeclared,
                draft.state,
                options.dry_run,
                shares_room,
            ),
            summary=_summary(command),
            verify=lambda: _verify(intents),
            during_commit=lambda: _during_commit([] if shares_room else intents),
            add_warnings=_DeclarationResult.with_warnings,
            after=draft.state,
        )

    async def _keys(
        self, after: ClusterState, declared: list[ManifestKeys], ownership: Ownership
    ) -> tuple[tuple[ManifestKeys, ...], tuple[ManifestKeys, ...]]:
        """Returns the records of keys that change, and the dropped keys that keep their values."""
        can_record = self._context.store.knows(versions.FIELDS_SINCE[Transaction, "declared"])
        if not ownership.owner or not (can_record or ownership.prune_keys or ownership.forget_keys):
            return (), ()
        records, undeclared = [], []
        slicer = TimeSlicer()
        for each in declared:
            await slicer.checkpoint()
            still_set = (
                () if ownership.forget_keys else tuple(declared_keys.dropped_keys(after, each))
            )
            if still_set:
                keys = tuple(map(manifest.key_of, still_set))
                undeclared.append(ManifestKeys(object=each.object, keys=keys))
            if record := declared_keys.to_record(after, each, still_set):
                records.append(record)
        return tuple(records), tuple(undeclared)

    async def _shared_plans(
        self, result: "_DeclarationResult", responses: list[tuple[DeclarationPart, Any]]
    ) -> dict[str, ServicePlan]:
        services = (each for part, each in responses if part.kind is ObjectKind.SERVICE)
        changed = [each for each in services if each.edit.needed]
        removed = [each.key.name for each in result.pruned if each.key.kind is ObjectKind.SERVICE]
        return await declaration_plans.plan_together(self._context, result.after, changed, removed)

    async def _to_response(self, result: "_DeclarationResult") -> warren_pb2.DeclarationApplied:
        made = warren_pb2.DeclarationApplied(
            changed=result.changed,
            pruned=map(convert.to_message, result.pruned),
            undeclared_keys=map(convert.to_message, result.undeclared_keys),
        )
        if result.dry_run:
            names = (part.name for part in result.parts if part.kind is ObjectKind.SERVICE)
            usages = quotas.usages_of_services(result.after, names)
            made.quotas.extend(map(convert.to_message, usages))
        for key, provenance in result.provenances.items():
            made.provenances[key].CopyFrom(convert.to_message(provenance))
        responses = await map_sliced(lambda each: each, result.each())
        plans = await self._shared_plans(result, responses) if result.shares_room else {}
        slicer = TimeSlicer()
        for part, response in responses:
            await slicer.checkpoint()
            match part.kind:
                case ObjectKind.SERVICE:
                    plan = plans.get(part.name)
                    made.services.append(
                        await self._apis[part.kind].to_response(response, result.after, plan)
                    )
                case ObjectKind.IMPORT:
                    made.imports.append(self._apis[part.kind].to_response(response, result.after))
                case ObjectKind.CLUSTER:
                    made.cluster.CopyFrom(response)
                case _:
                    getattr(made, kinds.BY_KEY[part.kind].section).append(as_message(response))
        await admission_policies.add_plans(result.after, made.admission_policies)
        return made


_PRUNED_FIRST = {each.key for each in kinds.OWNED if each.prune_order <= kinds.PRUNED_FIRST}


def _requests(request: warren_pb2.ApplyDeclarationRequest, kind: ObjectKind) -> list[Any]:
    if kind is ObjectKind.CLUSTER:
        return [request.cluster] if request.HasField("cluster") else []
    return list(getattr(request, kinds.BY_KEY[kind].section))


def _name(kind: ObjectKind, request: Any) -> str:
    if kind is ObjectKind.CLUSTER:
        return ""
    return name_of(request if kind is ObjectKind.NODE else request.spec)


async def _service_deciders(
    api: ServicesApi, request: warren_pb2.ApplyDeclarationRequest, caller: ApiCaller
) -> Sequence[Decide[Any]]:
    """Prepares the services concurrently, because each may query a registry."""
    secrets = {each.spec.name: each.value for each in request.secrets if each.HasField("value")}
    routed = {each.spec.service for each in request.routes}
    return await fan_out.gather(
        lambda each: api.decider(each, caller, secrets, routed, is_declared=True), request.services
    )


def _removal(key: ObjectKey, now: datetime) -> Command:
    return kind_commands.removal(kinds.BY_KEY[key.kind], key.name, now)


def _check_size(request: warren_pb2.ApplyDeclarationRequest) -> None:
    for name in LISTS:
        check_section_size(name, len(getattr(request, name)), SECTION_ITEMS_MAX)


def check_section_size(name: str, items: int, items_max: int) -> None:
    """Raises InvalidInput if a section of a declaration has too many items."""
    if items > items_max:
        message = f"has more than {items_max:,} items; split the declaration"
        raise InvalidInput(message, path=name)


async def _verify(intents: list[WriteIntent[Any]]) -> None:
    for each in intents:
        if each.needed:
            await each.verify()


async def _during_commit(intents: list[WriteIntent[Any]]) -> None:
    """Computes the plans one by one. Concurrent ones would all run without a pause.

    Those of a large declaration are left to the response, so that other writes need not wait.
    """
    if len(intents) >= LARGE_DECLARATION_PARTS:
        return
    slicer = TimeSlicer()
    for each in intents:
        await slicer.checkpoint()
        await each.during_commit()


def _owned(request: warren_pb2.ApplyDeclarationRequest) -> Iterator[tuple[ObjectKey, Any]]:
    """Yields the requests for objects that can have an owner."""
    for kind in owners.OWNED_KINDS:
        for each in _requests(request, kind):
            yield ObjectKey(kind=kind, name=name_of(each.spec)), each


async def _with_resets(
    request: warren_pb2.ApplyDeclarationRequest, state: ClusterState
) -> warren_pb2.ApplyDeclarationRequest:
    """Returns a request that also declares the default of every key that the owner has dropped."""
    request, slicer = copy.deepcopy(request), TimeSlicer()
    for key, each in _owned(request):
        await slicer.checkpoint()
        defaults = declared_keys.dropped_keys(
            state, ManifestKeys(object=key, keys=tuple(each.fields))
        )
        if defaults:
            given = convert.from_message(each.spec, type(provenances.stored(state, key).spec))
            each.spec.CopyFrom(convert.to_message(replace(given, **defaults)))
            each.fields.extend(defaults)
    return request


@dataclass(frozen=True, slots=True)
class _DeclarationResult:
    """The result of applying a declaration."""

    changed: bool
    version: int
    parts: list[DeclarationPart]
    intents: list[WriteIntent[Any]]
    pruned: tuple[PrunedObject, ...]
    provenances: dict[str, Provenance]
    undeclared_keys: tuple[ManifestKeys, ...]
    after: ClusterState
    dry_run: bool
    shares_room: bool
    """True if several services change, so that none of them can be planned alone."""
    warnings: Warnings = field(default_factory=dict)

    def with_warnings(self, warnings: Warnings) -> "_DeclarationResult":
        """Returns the result with more warnings. Those of a pruned object go into its plan."""
        pruned = tuple(
            replace(each, plan=(*each.plan, *warnings.get(each.key, ()))) for each in self.pruned
        )
        keys = {*self.warnings, *warnings}
        both = {key: (*self.warnings.get(key, ()), *warnings.get(key, ())) for key in keys}
        return replace(self, pruned=pruned, warnings=both)

    def each(self) -> Iterator[tuple[DeclarationPart, Any]]:
        """Yields each part with its own response."""
        for part, intent in zip(self.parts, self.intents, strict=True):
            # An earlier attempt may have made the change, or another part, such as a secret that
            # a service follows. The version of a dry run is that of the state before it.
            was_made = (
                intent.version > self.version if self.dry_run else intent.version == self.version
            )
            made = self.changed and (intent.needed or was_made)
            response = intent.respond(made, self.version if made else intent.version)
            if (key := ObjectKey(kind=part.kind, name=part.name)) in self.warnings:
                response = intent.add_warnings(response, {key: self.warnings[key]})
            yield part, response


def _check_unique(keys: Iterable[ObjectKey]) -> None:
    seen: set[ObjectKey] = set()
    for key in keys:
        if key in seen:
            raise InvalidInput("is declared more than once", path=f"{key.name}.name")
        seen.add(key)


def _check_node(request: warren_pb2.ApplyNodeRequest) -> None:
    """Rejects role changes, which have steps that cannot be part of a transaction."""
    if "roles" in request.fields:
        message = "cannot be set in a declaration; use warren_node or warren node update"
        raise InvalidInput(message, path=f"{request.name}.roles")


def _stored_key(state: ClusterState, part: DeclarationPart) -> ObjectKey:
    """Returns the key under which a part is stored. Nodes are stored by ID."""
    if part.kind is not ObjectKind.NODE:
        return ObjectKey(kind=part.kind, name=part.name)
    node = state.node_named(part.name)
    return ObjectKey(kind=part.kind, name=node.id if node is not None else part.name)


def _provenances(state: ClusterState, keys: Iterable[ObjectKey]) -> dict[str, Provenance]:
    """Returns the provenances by keys such as `service web`. Nodes appear by name."""
    found = {}
    for key in keys:
        provenance = provenances.provenance_of(state, key)
        if provenance is not None:
            if key.kind is ObjectKind.NODE:
                key = replace(key, name=state.nodes[key.name].spec.name)
            found[str(key)] = provenance
    return found


def _summary(transaction: Transaction) -> str:
    names = [str(key) for key in map(provenances.target_of, transaction.commands) if key]
    count = len(transaction.commands) - len(names)
    more = f", {count} removed" if count else ""
    return f"declaration of {transaction.owner or 'no owner'}: {', '.join(names) or 'none'}{more}"
