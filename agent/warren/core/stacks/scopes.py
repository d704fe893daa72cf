"""Decides which objects a credential that is limited to stacks can see.

Everything that is not named here is invisible to it, so a new kind of object starts out hidden.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import TypeVar

from warren.model.errors import PermissionDenied
from warren.model.stack_settings import StackSettings, holders_of_host, image_owner, stack_of
from warren.state.cluster import ClusterState

T = TypeVar("T")

_PROBLEM_KINDS = frozenset(
    "service job rollout route certificate volume backup secret config import image".split()  # noqa: SIM905
)
"""The kinds of problems that are named after an object that can be in a stack."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StackScope:
    """The stacks that a user is limited to."""

    user: str
    stacks: tuple[str, ...]
    configured: Mapping[str, StackSettings] = field(compare=False, repr=False)
    """The settings of all stacks of the cluster, which include these."""

    def owns(self, name: str) -> bool:
        """Returns whether the object with this name is in one of the stacks."""
        return bool(stack_of(name, self.stacks))

    def owns_object(self, noun: str, name: str) -> bool:
        """Works like `owns` for any kind, some of which have names with several parts."""
        match noun:
            case "image":
                return self.owns(image_owner(name))
            case "owner" | "stack":
                return self.owns(name.partition("/")[0])
            case "route":  # It may be an ID, such as `web.routes[0]` or `routes.www`.
                return self.owns(name.removeprefix("routes.").partition(".")[0])
            case "certificate" if "." in name:  # It is a host, and not a secret.
                return not holders_of_host(name, self.configured).isdisjoint(self.stacks)
        return self.owns(name)

    def owns_problem(self, kind: str, name: str) -> bool:
        """Returns whether a problem concerns an object in one of the stacks."""
        return kind in _PROBLEM_KINDS and self.owns_object(kind, name)

    def denial(self, action: str) -> PermissionDenied:
        """Returns the error for an action such as `remove volume pay-data`."""
        stacks = f"stack{'s' if len(self.stacks) > 1 else ''} {', '.join(self.stacks)}"
        return PermissionDenied(f"{self.user} is limited to the {stacks}, and cannot {action}")

    def require(self, verb: str, noun: str, name: str) -> None:
        """Raises PermissionDenied unless the object is in one of the stacks."""
        if not self.owns_object(noun, name):
            prefixes = " or ".join(f"{stack}-" for stack in self.stacks)
            raise self.denial(f"{verb} {noun} {name}: its name must start with {prefixes}")

    def visible_state(self, state: ClusterState) -> ClusterState:
        """Returns the nodes and the stacks' objects, for responses that are built from a state."""
        cluster, services = state.cluster, self._own(state.services)
        assert cluster is not None
        stacks = {name: self.configured[name] for name in self.stacks}
        return ClusterState(
            index=state.index,
            cluster=replace(cluster, spec=replace(cluster.spec, stacks=stacks)),
            nodes=state.nodes,
            services=services,
            tasks={task.id: task for name in services for task in state.tasks_of(name)},
            routes=self._own(state.routes),
            secrets=self._own(state.secrets),
            configs=self._own(state.configs),
            volumes=self._own(state.volumes),
            imports=self._own(state.imports),
            certificates={
                name: each
                for name, each in state.certificates.items()
                if self.owns_object("certificate", each.host or name)
            },
        )

    def _own(self, objects: Mapping[str, T]) -> dict[str, T]:
        return {name: each for name, each in objects.items() if self.owns(name)}
