"""Groups services into stacks.

A service belongs to both its `stack` and its owner, which are usually the same.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from warren.model.errors import NotFound
from warren.model.views import ServiceView

if TYPE_CHECKING:
    pass


@dataclass(frozen=True, slots=True, kw_only=True)
class Stack:
    """A stack and its services."""

    name: str
    services: tuple[ServiceView, ...]


def of_services(views: Iterable[ServiceView]) -> tuple[Stack, ...]:
    """Groups services into stacks, sorted by name."""
    found: dict[str, list[ServiceView]] = {}
    for view in views:
        for name in {view.service.spec.stack, owner_of(view)} - {""}:
            found.setdefault(name, []).append(view)
    return tuple(Stack(name=name, services=tuple(found[name])) for name in sorted(found))


def named(views: Iterable[ServiceView], name: str) -> Stack:
    """Returns the named stack. Raises NotFound if no service belongs to it."""
    for stack in of_services(views):
        if stack.name == name:
            return stack
    raise NotFound(f"stack {name} not found")


def owner_of(view: ServiceView) -> str:
    """Returns the owner of the declaration that contains the service, or "" if it has none."""
    provenance = view.service.provenance
    return provenance.owner if provenance is not None else ""
