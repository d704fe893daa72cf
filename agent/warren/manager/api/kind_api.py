"""Implements the Apply, Get, List and Delete handlers that most kinds share.

A subclass supplies the validation and the view, and exposes the handlers that fit it under the
names of its methods, such as `get_import = KindApi.get`.
"""

from collections.abc import Callable
from typing import Any, ClassVar

from google.protobuf import message_factory
from google.protobuf.message import Message

from warren.api import convert, status, warren_pb2
from warren.manager import time_slices
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.kinds import Kind
from warren.state import kind_commands
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Command, Rejected

_METHODS = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods_by_name


class KindApi:
    """The base class of the handlers of one kind."""

    kind: ClassVar[Kind]

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    def decider(self, request: Any) -> Decide[Any]:
        """Returns the function that decides an Apply request on a given state."""
        raise NotImplementedError

    def viewer(self, state: ClusterState) -> Callable[[str], object]:
        """Returns the function that builds the view of an object, or raises NotFound."""
        raise NotImplementedError

    def plan_removal(self, state: ClusterState, name: str) -> tuple[str, ...]:
        """Returns the plan for removing a stored object, or raises the reason why it must stay."""
        state_after(state, kind_commands.removal(self.kind, name, self._context.now()))
        return ()

    async def apply(self, request: Any, caller: ApiCaller) -> Any:
        options = WriteOptions.of(request, caller)
        return as_message(await execute_write(self._context, options, self.decider(request)))

    async def get(self, request: Any, caller: ApiCaller) -> Any:
        state = await self._context.read(stale=request.stale)
        return convert.to_message(self.viewer(state)(request.name))

    async def list_all(self, request: Any, caller: ApiCaller) -> Any:
        state = time_slices.detached(await self._context.read(stale=request.stale))
        view, names = self.viewer(state), sorted(getattr(state, self.kind.section))
        found = await time_slices.map_sliced(lambda name: convert.to_message(view(name)), names)
        response = self._response_type("List")
        return response(**{response.DESCRIPTOR.fields[0].name: found})

    async def delete(self, request: Any, caller: ApiCaller) -> Any:
        name, response = request.name, self._response_type("Delete")

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[Any]:
            stored = getattr(state, self.kind.section).get(name)
            command, more = None, {}
            if stored is not None and not getattr(stored, "removing", False):
                options.require_version(stored.version, f"{self.kind.name} {name}")
                if plan := self.plan_removal(state, name):
                    more["plan"] = plan
                now, expected = self._context.now(), request.expected_version
                command = kind_commands.removal(self.kind, name, now, expected)
            return WriteIntent(
                command=command,
                version=stored.version if stored is not None else state.index,
                respond=lambda changed, _: response(changed=changed, **more),
                summary=f"{self.kind.name} {name} removed",
            )

        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    def _response_type(self, verb: str) -> Any:
        return message_factory.GetMessageClass(_METHODS[self.kind.named(verb)].output_type)


def as_message(response: Any) -> Any:
    """Returns a decision's response as a message, which it may already be."""
    return response if isinstance(response, Message) else convert.to_message(response)


def state_after(state: ClusterState, command: Command) -> ClusterState:
    """Returns the state after a command, or raises the error that the log would reject it with."""
    state.custom_resource_bytes()  # This updates the index once, instead of in each fork.
    after, outcome = apply(state.fork(), command)
    if isinstance(outcome, Rejected):
        raise status.error_named(outcome.reason, outcome.message)
    return after
