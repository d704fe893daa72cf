"""Finds the services of a Compose file in a deployed stack, by their names in the file.

It needs no Compose file, because the names in the cluster are derived from those in the file: `db`
is the service `shop-db`, or the sidecar `db` of another service of the stack.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from warren.compose.converting import names
from warren.model import containers
from warren.model.errors import NotFound
from warren.model.views import ServiceView
from warren.reports.stack_reports import Stack


@dataclass(frozen=True, slots=True, kw_only=True)
class Member:
    """A service of a Compose file, as it is deployed."""

    key: str
    """The name in the file."""
    view: ServiceView
    """The service that runs it."""
    container: str = containers.MAIN
    """The name of the sidecar, if it became one."""

    @property
    def service(self) -> str:
        """Returns the name of the service that runs it."""
        return self.view.service.spec.name


def select(stack: Stack, keys: Iterable[str]) -> tuple[Member, ...]:
    """Returns the members with these names, or all if there is no name.

    A service's full name is accepted too. Raises NotFound for an unknown name.
    """
    known = _members(stack)
    return tuple(_find(stack.name, known, key) for key in dict.fromkeys(keys)) or known


def views_of(members: Iterable[Member]) -> tuple[ServiceView, ...]:
    """Returns the distinct services that run the members."""
    return tuple({each.service: each.view for each in members}.values())


def _members(stack: Stack) -> tuple[Member, ...]:
    return tuple(
        Member(
            key=container or view.service.spec.name.removeprefix(f"{stack.name}-"),
            view=view,
            container=container,
        )
        for view in stack.services
        for container in containers.by_name(view.service.spec)
    )


def _find(stack: str, known: Sequence[Member], key: str) -> Member:
    services = {each.service: each for each in known if not each.container}
    sidecars = {each.container: each for each in known if each.container}
    found = (
        services.get(names.label(f"{stack}-{key}"))
        or sidecars.get(names.label(key))
        or services.get(key)
    )
    if found is None:
        others = ", ".join(sorted(each.key for each in known))
        raise NotFound(f"service {key} not found in the deployed application {stack}: use {others}")
    return found
