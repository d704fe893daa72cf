"""Applies, gets, lists, watches and deletes custom resources.

A watch compares the objects that it last sent with the current ones, so it needs no queue, and a
slow client misses only intermediate values. A client that reconnects names what it last received by
a cursor. If this manager does not know the cursor, the client gets all objects again.
"""

from collections.abc import AsyncGenerator, Iterator, Mapping, Sequence

from warren.api import convert, warren_pb2
from warren.core.custom_resources import specs
from warren.core.specs import merging
from warren.manager.api import pages
from warren.manager.api.custom_resource_definitions import load_validator
from warren.manager.api.kind_api import state_after
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.time_slices import map_sliced
from warren.model.custom_resources import (
    CustomResource,
    CustomResourceApplied,
    CustomResourceSpec,
    key_of,
)
from warren.model.errors import NotFound
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, Command, PutCustomResource, RemoveCustomResource

Applied = warren_pb2.CustomResourceApplied
Deleted = warren_pb2.CustomResourceDeleted
Resources = Mapping[str, CustomResource]

PAGE_SIZE_MAX = 1000
PAGE_BYTES = 1 << 20
"""The size of specs and statuses after which a page, or a message of a watch, ends early."""
CURSORS_PER_KIND = 16


def require_resource(state: ClusterState, kind: str, name: str) -> CustomResource:
    """Returns the stored object, or raises NotFound for it or for its kind."""
    specs.definition_of(state, kind)
    found = state.custom_resources.get(key_of(kind, name))
    if found is None:
        raise NotFound(f"custom resource {key_of(kind, name)} not found")
    return found


class CustomResourcesApi:
    """Handles the RPCs with which users read and write custom resources."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._sent: dict[str, dict[str, Resources]] = {}
        """The objects that watches have most recently sent, by kind and cursor."""

    async def apply_custom_resource(
        self, request: warren_pb2.ApplyCustomResourceRequest, caller: ApiCaller
    ) -> Applied:
        await load_validator()
        decide_alone = self.decider(request)

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[Applied]:
            intent = decide_alone(state, options)
            if intent.command is not None:
                state_after(state, intent.command)
            return intent

        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    async def prepare(self, requests: object) -> None:
        """Loads what `decider` needs."""
        await load_validator()

    def decider(self, request: warren_pb2.ApplyCustomResourceRequest) -> Decide[Applied]:
        """Returns the function that decides the request on a given state."""
        given = specs.checked_resource(convert.from_message(request.spec, CustomResourceSpec))
        what = f"custom resource {given.key}"

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[Applied]:
            stored = state.custom_resources.get(given.key)
            version = options.require_stored(stored, what)
            before = stored.spec if stored is not None else None
            after = merging.merge(before, given, ("kind", "name", *request.fields), path=given.key)
            # A command for an object that is being removed is rejected, which tells the user.
            is_needed = stored is None or stored.removing or after != before
            is_foreseen = options.dry_run and request.foresee
            warnings: tuple[str, ...] = ()
            definition_version = 0
            if is_foreseen and given.kind not in state.custom_resource_definitions:
                warnings = (f"{given.key} was not validated: kind {given.kind} is not defined yet",)
            elif is_needed:
                definition = specs.definition_of(state, given.kind)
                specs.validate(after, definition.spec)
                definition_version = definition.version
            command: Command = PutCustomResource(
                spec=after,
                expected_version=options.expected_version or version,
                definition_version=definition_version,
                now=self._context.now(),
            )
            if warnings:  # A dry run tries its commands, and a batch ignores the missing kind.
                command = Batch(commands=(command,))
            return WriteIntent(
                command=command if is_needed else None,
                version=version,
                respond=lambda changed, new: convert.to_message(
                    CustomResourceApplied(
                        changed=changed,
                        before=before,
                        after=after,
                        changes=specs.resource_changes(before, after),
                        version=new,
                        warnings=warnings,
                    )
                ),
                summary=f"{what} {'created' if before is None else 'changed'}",
            )

        return decide

    async def get_custom_resource(
        self, request: warren_pb2.GetCustomResourceRequest, caller: ApiCaller
    ) -> warren_pb2.CustomResource:
        state = await self._context.read(stale=request.stale)
        return _message(state, require_resource(state, request.kind, request.name))

    async def list_custom_resources(
        self, request: warren_pb2.ListCustomResourcesRequest, caller: ApiCaller
    ) -> warren_pb2.ListCustomResourcesResponse:
        state = await self._context.read(stale=request.stale)
        found = specs.resources_of(state, request.kind)
        keys, token = pages.select(
            found,
            min(request.page_size or PAGE_SIZE_MAX, PAGE_SIZE_MAX),
            request.page_token,
            lambda key: found[key].size * pages.PAGE_TASKS_MAX // PAGE_BYTES,
        )
        messages = await map_sliced(lambda key: _message(state, found[key]), keys)
        return warren_pb2.ListCustomResourcesResponse(resources=messages, next_page_token=token)

    async def delete_custom_resource(
        self, request: warren_pb2.DeleteCustomResourceRequest, caller: ApiCaller
    ) -> Deleted:
        key = key_of(request.kind, request.name)

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[Deleted]:
            stored = state.custom_resources.get(key)
            remains = is_needed = False
            if stored is not None:
                options.require_version(stored.version, f"custom resource {key}")
                is_controlled = specs.definition_of(state, request.kind).spec.controlled
                remains = is_controlled and not request.force
                is_needed = not (remains and stored.removing)
            remove = RemoveCustomResource(
                key=key,
                expected_version=request.expected_version,
                force=request.force,
                now=self._context.now(),
            )
            return WriteIntent(
                command=remove if is_needed else None,
                version=stored.version if stored is not None else state.index,
                respond=lambda changed, _: Deleted(changed=changed, removing=remains),
                summary=f"custom resource {key} removed",
            )

        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    async def watch_custom_resources(
        self, request: warren_pb2.WatchCustomResourcesRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.CustomResourceChanges, None]:
        """Streams the objects of one kind or the changes since a cursor, and then each change."""
        store, kind = self._context.store, request.kind
        await store.barrier()
        sent, is_first = self._sent.get(kind, {}).get(request.after), True
        while True:
            count, state = store.changes.count, store.state
            specs.definition_of(state, kind)
            current = state.custom_resources_of(kind)
            if request.name:
                key = key_of(kind, request.name)
                current = {key: current[key]} if key in current else {}
            removed, changed = _differences(sent or {}, current)
            if is_first or removed or changed:
                message = warren_pb2.CustomResourceChanges(reset=sent is None, removed=removed)
                for batch in _batches(changed):
                    if message.resources:
                        message.more = True
                        yield message
                        message = warren_pb2.CustomResourceChanges()
                    message.resources.extend(await map_sliced(lambda r: _message(state, r), batch))  # noqa: B023 - used at once
                message.cursor = "" if request.name else self._cursor(kind, current)
                yield message
            sent, is_first = current, False
            await store.changes.wait_newer(count)
            self._context.require_leadership()

    def _cursor(self, kind: str, resources: Resources) -> str:
        """Returns the cursor for these objects, and forgets the oldest ones."""
        defined = self._context.store.state.custom_resource_definitions
        self._sent = {name: each for name, each in self._sent.items() if name in defined}
        known = self._sent.setdefault(kind, {})
        cursor = next((each for each, sent in known.items() if sent is resources), "")
        if not cursor:
            cursor = self._context.new_call()
            known[cursor] = resources
            if len(known) > CURSORS_PER_KIND:
                del known[next(iter(known))]
        return cursor


def _differences(before: Resources, after: Resources) -> tuple[list[str], list[CustomResource]]:
    """Returns the names of the objects that are gone, and the new and changed objects."""
    removed, changed = [], []
    for _, old, new in sorted(maps.changes(before, after), key=lambda each: each[0]):
        if old is not None and (new is None or new.created_at != old.created_at):
            removed.append(old.spec.name)
        if new is not None and new != old:
            changed.append(new)
    return removed, changed


def _batches(resources: Sequence[CustomResource]) -> Iterator[Sequence[CustomResource]]:
    start = size = 0
    for position, each in enumerate(resources, 1):
        size += each.size
        if size >= PAGE_BYTES or position - start == PAGE_SIZE_MAX or position == len(resources):
            yield resources[start:position]
            start, size = position, 0


def _message(state: ClusterState, resource: CustomResource) -> warren_pb2.CustomResource:
    message: warren_pb2.CustomResource = convert.to_message(resource)
    message.controlled = state.custom_resource_definitions[resource.spec.kind].spec.controlled
    return message
