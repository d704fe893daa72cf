"""Decides the objects of a declaration one by one, on the state that the earlier ones would leave.

The order in a file has no meaning. A rejected object is decided again after the others, which may
release what it needs: a port, a route, an alias or a volume.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from warren.api import convert, status
from warren.core.declarations import handovers
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions
from warren.manager.time_slices import TimeSlicer, map_sliced
from warren.model.errors import WarrenError
from warren.model.imports import ImportSpec
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.records import replace
from warren.model.routes import NamedRoute
from warren.model.services import ServiceSpec
from warren.state import provenances
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Command, Rejected

_CAN_RELEASE: dict[ObjectKind, Any] = {
    ObjectKind.SERVICE: ServiceSpec,
    ObjectKind.ROUTE: NamedRoute,
    ObjectKind.IMPORT: ImportSpec,
}


@dataclass(frozen=True, slots=True)
class DeclarationPart:
    """An object of a declaration, with the function from its own API that decides it."""

    kind: ObjectKind
    name: str
    request: Any
    decide: Decide[Any]

    def options(self, options: WriteOptions, position: int) -> WriteOptions:
        """Returns the declaration's options for this part, with a call ID of its own."""
        caller = options.caller
        if caller.call:
            caller = replace(caller, call=f"{caller.call}/{position}")
        expected = self.request.expected_version
        return replace(options, caller=caller, expected_version=expected)


class DeclarationDraft:
    """Holds the commands decided so far, and the state that they would produce."""

    def __init__(self, state: ClusterState, now: datetime, *, is_atomic: bool) -> None:
        """Starts an empty draft. `is_atomic` is false while older managers lack transactions."""
        self.state = state.fork()
        self.commands: list[Command] = []
        self._index = state.index
        self._now = now
        self._is_atomic = is_atomic
        self._released: dict[int, handovers.Spec] = {}
        """The specs that parts had before their release, keyed by the part's position."""

    def add(self, command: Command | None) -> None:
        """Appends a command, or raises the error that the log would reject it with."""
        if command is None:
            return
        state, outcome = apply(replace(self.state, index=self._index), command)
        if isinstance(outcome, Rejected):
            raise status.error_named(outcome.reason, outcome.message)
        self.state = state
        self.commands.append(command)

    async def decide(
        self, parts: Sequence[DeclarationPart], options: WriteOptions
    ) -> list[WriteIntent[Any]]:
        """Adds the parts' commands and returns their intents, or raises the first part's error."""
        intents: dict[int, WriteIntent[Any]] = {}
        pending = {position: parts[position] for position in _order(parts)}
        may_release, slicer = self._is_atomic, TimeSlicer()
        while pending:
            errors: dict[int, WarrenError] = {}
            for position, part in pending.items():
                try:
                    intents[position] = self._decide(position, part, options)
                except WarrenError as error:
                    errors[position] = error
                await slicer.checkpoint()
            has_progressed = len(errors) < len(pending)
            # Reversing resolves a chain in two rounds, whichever way it runs through the file.
            pending = {position: parts[position] for position in reversed(errors)}
            if may_release:
                may_release = False
                released = await map_sliced(lambda each: self._release(*each), pending.items())
                has_progressed |= any(released)
            if not has_progressed:
                raise errors[min(errors)]
        return [intents[position] for position in range(len(parts))]

    def _decide(
        self, position: int, part: DeclarationPart, options: WriteOptions
    ) -> WriteIntent[Any]:
        released = self._released.get(position)
        state = self.state if released is None else handovers.restore_spec(self.state, released)
        intent = part.decide(state, part.options(options, position))
        self.add(intent.command)
        return intent

    def _release(self, position: int, part: DeclarationPart) -> bool:
        """Releases the ports, routes, aliases and volumes that a part gives up; True if it did.

        A release changes the object's version, so a part with an expected version is not released.
        """
        if part.kind not in _CAN_RELEASE or part.request.expected_version:
            return False
        given = convert.from_message(part.request.spec, _CAN_RELEASE[part.kind])
        command = handovers.release(self.state, given, part.request.fields, self._now)
        if command is None:
            return False
        key = ObjectKey(kind=part.kind, name=part.name)
        self._released[position] = provenances.stored(self.state, key).spec
        self.add(command)
        return True


def _order(parts: Sequence[DeclarationPart]) -> list[int]:
    """Returns the positions of the parts, with hook jobs before the services that run them.

    A missing hook job only blocks the plan of a rollout, so no rejection would correct the order.
    """
    services = {at: part for at, part in enumerate(parts) if part.kind is ObjectKind.SERVICE}
    policies = [part.request.spec.update for part in services.values()]
    hooks = {hook.job for policy in policies for hook in (policy.before, policy.after)}
    hooks_first = iter(sorted(services, key=lambda at: services[at].name not in hooks))
    return [next(hooks_first) if at in services else at for at in range(len(parts))]
