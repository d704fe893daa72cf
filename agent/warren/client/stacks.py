"""Lists and removes stacks.

A stack consists of the objects that one owner declares, plus the services that name it in their
`stack` field. A service therefore belongs to both its `stack` and its owner, which are usually the
same.
"""

from collections.abc import Iterable
from contextlib import suppress
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.client import waits
from warren.model.declarations import Declaration, Ownership, PrunedObject
from warren.model.errors import NotFound
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.services import ServiceSpec
from warren.model.views import ServiceView
from warren.reports.stack_reports import Stack as Stack
from warren.reports.stack_reports import named as named
from warren.reports.stack_reports import of_services as of_services
from warren.reports.stack_reports import owner_of as owner_of

if TYPE_CHECKING:
    from warren.client import Client


def read(client: "Client", name: str, *, stale: bool = False) -> Stack:
    """Returns the named stack with its tasks, without reading those of other services.

    Raises NotFound if no service belongs to it.
    """
    views = []
    for each in named(client.list_services(stale=stale, summary=True), name).services:
        with suppress(NotFound):  # The service was removed in the meantime.
            views.append(client.get_service(each.service.spec.name, stale=stale))
    return named(views, name)


def specs(client: "Client", name: str) -> tuple[ServiceSpec, ...]:
    """Returns the specs of the stack's services, which are none if it is not deployed."""
    found = (each for each in of_services(client.list_services(summary=True)) if each.name == name)
    return tuple(view.service.spec for stack in found for view in stack.services)


def remove(
    client: "Client", name: str, *, volumes: bool = False, dry_run: bool = False
) -> tuple[PrunedObject, ...]:
    """Removes all objects of a stack and returns the result for each.

    Use `declarations.remove_late` for objects that are still in use. A service that another owner
    declares is kept. Raises NotFound if the stack has no objects.
    """
    ownership = Ownership(owner=name, prune=True, prune_volumes=volumes, allow_empty=True)
    planned = client.apply_declaration(Declaration(), ownership, dry_run=True).pruned
    undeclared = [
        view
        for view in client.list_services(summary=True)
        if view.service.spec.stack == name and owner_of(view) != name and not view.service.removing
    ]
    if not planned and not undeclared:
        raise NotFound(f"stack {name} not found")
    # Remove these services first, so that they release the stack's objects that they use.
    others = tuple(_remove_undeclared(client, view, dry_run=dry_run) for view in undeclared)
    if dry_run:
        return (*others, *planned)
    return (*others, *client.apply_declaration(Declaration(), ownership).pruned)


def wait_gone(client: "Client", gone: Iterable[PrunedObject], *, timeout: timedelta) -> None:
    """Waits until all tasks of the removed services have stopped."""
    for each in gone:
        if each.key.kind is ObjectKind.SERVICE and not each.stays:
            waits.wait_service_gone(client, each.key.name, timeout=timeout)


def _remove_undeclared(client: "Client", view: ServiceView, *, dry_run: bool) -> PrunedObject:
    """Removes a service that the stack's owner did not declare, unless it has another owner."""
    key = ObjectKey(kind=ObjectKind.SERVICE, name=view.service.spec.name)
    owner = owner_of(view)
    if owner:
        return PrunedObject(key=key, stays=f"it belongs to {owner}")
    client.delete_service(key.name, dry_run=dry_run)
    return PrunedObject(key=key)
