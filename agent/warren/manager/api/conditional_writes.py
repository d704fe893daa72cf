"""Runs the Apply or Delete method of any declared kind under conditions: create-only, and an owner.

The conditions travel in a method of their own, because an older leader would ignore them as fields
of the request. They are checked on the state that the write is decided on, and the command expects
that version of the object, so the check and the write are atomic.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from inspect import isawaitable
from typing import Any

from warren.api import methods, warren_pb2
from warren.core.declarations import owners
from warren.manager import authorization
from warren.manager.api import writes
from warren.manager.api.writes import WriteIntent, WriteOptions
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.rpc.router import RpcHandler
from warren.model import kinds
from warren.model.declarations import Ownership, name_of
from warren.model.errors import AlreadyExists, InvalidInput
from warren.model.provenance import ObjectKey, ObjectKind, Provenance
from warren.state import provenances
from warren.state.cluster import ClusterState
from warren.state.commands import Applied, PutClusterSpec

KINDS: Mapping[str, ObjectKind] = {
    kind.named(verb): kind.key for kind in kinds.OWNED for verb in ("Apply", "Delete")
}
"""The kind of object for each method that accepts conditions."""


class ConditionalWritesApi:
    """Handles the ConditionalWrite RPC."""

    def __init__(self, context: ManagerContext, handlers: Mapping[str, RpcHandler]) -> None:
        """Takes the handlers of all methods, keyed by full method name."""
        self._context = context
        self._handlers = handlers

    async def conditional_write(
        self, request: warren_pb2.ConditionalWriteRequest, caller: ApiCaller
    ) -> warren_pb2.ConditionalWriteResponse:
        if request.method not in KINDS:
            raise InvalidInput(f"must be one of {', '.join(KINDS)}", path="method")
        handler = self._handlers[methods.control(request.method).path]
        assert handler.unary is not None
        authorization.require(caller, handler.method)
        write: Any = handler.request.FromString(request.request)
        guard = self._guard(request, write)
        response: Any = await handler.unary(write, replace(caller, guard=guard.wrap))
        if guard.previous_owner is not None:
            response.changes.add(path="owner", before=guard.previous_owner, after=request.owner)
        return warren_pb2.ConditionalWriteResponse(response=response.SerializeToString())

    def _guard(self, request: warren_pb2.ConditionalWriteRequest, write: Any) -> "_Guard":
        """Returns the request's conditions, or raises an error if they cannot be met."""
        is_removal = request.method.startswith("Delete")
        name = name_of(write if is_removal else write.spec)
        key = ObjectKey(kind=KINDS[request.method], name=name)
        ownership = Ownership(owner=request.owner, take_over=request.take_over)
        owners.check(ownership, (key,))
        if request.create_only and is_removal:
            raise InvalidInput("cannot be used to delete an object", path="create_only")
        if request.create_only and write.expected_version:
            raise InvalidInput("cannot be used in a create-only request", path="expected_version")
        return _Guard(
            context=self._context,
            key=key,
            ownership=ownership,
            create_only=request.create_only,
            is_removal=is_removal,
        )


@dataclass(slots=True, kw_only=True)
class _Guard:
    """Adds the conditions of one call to its decisions."""

    context: ManagerContext
    key: ObjectKey
    ownership: Ownership
    create_only: bool
    is_removal: bool
    previous_owner: str | None = None
    """The owner that the latest decision replaces, if it adopts an existing object."""
    _is_creator: bool | None = None

    def wrap(self, decide: writes.Decide[Any] | writes.SlicedDecide[Any]) -> Any:
        """Returns a function that checks the conditions, and then decides as `decide` does."""

        async def guarded(state: ClusterState, options: WriteOptions) -> WriteIntent[Any]:
            stored = provenances.stored(state, self.key)
            is_repeated = self.create_only and stored is not None
            if is_repeated:
                await self._require_creator(state, options, stored)
            adopted = owners.objects_to_adopt(state, self.ownership, (self.key,))
            decided = decide(state, options)
            intent = await decided if isawaitable(decided) else decided
            self.previous_owner = None
            if is_repeated:
                return replace(intent, command=None)
            if self.is_removal:
                return _with_expected_version(intent, stored)
            # A retry leaves its expected version to the log, and an adoption alone has none.
            is_outdated = not intent.needed and options.expected_version not in (0, intent.version)
            if not adopted or is_outdated:
                return intent
            return self._adopting(intent, options, stored)

        return guarded

    async def _require_creator(
        self, state: ClusterState, options: WriteOptions, stored: Any
    ) -> None:
        """Raises AlreadyExists, unless an earlier attempt of this call created the object.

        The log returns the first outcome for the call's key. If there is none, it records the
        rejection of the probe, so that no later retry can mistake the probe for a creation.
        """
        if self._is_creator is None and options.caller.attempt > 1 and not options.dry_run:
            probe = PutClusterSpec(spec=cluster_of(state).spec, expected_version=0)
            outcome = await self.context.store.propose(probe, key=options.caller.key())
            self._is_creator = isinstance(outcome, Applied) and outcome.index <= stored.version
        if not self._is_creator:
            removing = ", and is being removed" if getattr(stored, "removing", False) else ""
            raise AlreadyExists(f"{self.key} already exists{removing}")

    def _adopting(
        self, intent: WriteIntent[Any], options: WriteOptions, stored: Any
    ) -> WriteIntent[Any]:
        """Returns the intent that also records the owner, which changes no version."""
        if stored is not None:
            self.previous_owner = (stored.provenance or Provenance()).owner
        command = writes.transaction(
            self.context,
            options.caller,
            (intent.command,) if intent.command is not None else (),
            owner=self.ownership.owner,
            owned=(self.key,),
        )
        if intent.needed:
            return replace(intent, command=command)
        return replace(
            intent,
            command=command,
            respond=lambda changed, _: intent.respond(changed, intent.version),
            summary=f"{self.key} adopted for {self.ownership.owner}",
        )


def _with_expected_version(intent: WriteIntent[Any], stored: Any) -> WriteIntent[Any]:
    """Returns a removal that cannot hit an object which another owner creates in the meantime."""
    command: Any = intent.command
    if command is None or command.expected_version:
        return intent
    return replace(intent, command=replace(command, expected_version=stored.version))
