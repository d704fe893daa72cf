"""Finds the services of a Compose file in a deployed stack, by their names in the file.

It needs no Compose file, because the names in the cluster are derived from those in the file: `db`
is the service `shop-db`, or the sidecar `db` of another service of the stack.
"""

from collections.abc import Iterable, Mapping, Sequence

from warren.compose.converting import names
from warren.compose.project import Project
from warren.model import containers
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.records import dataclass
from warren.model.tasks import Task, TaskState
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


def tasks_of(member: Member, index: int = 0) -> tuple[Task, ...]:
    """Returns the member's tasks, or those of replica `index`. The desired ones come first."""
    found = tuple(task for task in member.view.tasks if index in (0, task.slot))
    if index and not found:
        raise NotFound(f"service {member.key} has no replica {index}")
    return found


def running_tasks(member: Member, index: int = 0) -> tuple[str, ...]:
    """Returns the running tasks as `exec` and `cp` name them. There is at least one."""
    tasks = (t for t in tasks_of(member, index) if t.status.state is TaskState.RUNNING)
    found = tuple(containers.qualified(t.id, member.container) for t in tasks if t.wanted)
    if found:
        return found
    service = member.view.service
    verb = "run" if service.spec.is_job else "start"
    advice = member.view.status.reason or f"use warren compose {verb} {member.key}"
    raise FailedPrecondition(f"service {member.key} is not running: {advice}")


def to_stop(stack: Stack, keys: Sequence[str]) -> tuple[ServiceView, ...]:
    """Returns the services that `stop` acts on. Naming a sidecar must not stop its service."""
    found = select(stack, keys)
    named = {each.service for each in found if not each.container}
    for each in found:
        if each.service not in named:
            main = each.service.removeprefix(f"{stack.name}-")
            raise InvalidInput(f"{each.key} is a sidecar, and stops only with {main}: name both")
    return views_of(found)


def to_start(stack: Stack, keys: Sequence[str]) -> tuple[ServiceView, ...]:
    """Returns the services that `start` acts on, which include their dependencies."""
    views = {view.service.spec.name: view for view in stack.services}
    needs = {n: [d.service for d in view.service.spec.depends_on] for n, view in views.items()}
    wanted = reachable((each.service for each in select(stack, keys)), needs)
    return tuple(view for name, view in views.items() if name in wanted)


def to_restart(
    stack: Stack, keys: Sequence[str], project: Project | None
) -> tuple[ServiceView, ...]:
    """Returns the services that `restart` acts on. A job counts only if it is named or stopped.

    With a `project`, these include the services whose `depends_on` has `restart: true`.
    """
    found = select(stack, keys)
    if not keys:
        return tuple(v for v in views_of(found) if v.service.stopped or not v.service.spec.is_job)
    followers: dict[str, list[str]] = {}
    for key, service in project.services.items() if project is not None else ():
        for name, dependency in (service.get("depends_on") or {}).items():
            if (dependency or {}).get("restart"):
                followers.setdefault(names.label(name), []).append(names.label(key))
    wanted = reachable((each.key for each in found), followers)
    more = (e for e in _members(stack) if e.key in wanted and not e.view.service.spec.is_job)
    return views_of((*found, *more))


def reachable(first: Iterable[str], edges: Mapping[str, Iterable[str]]) -> set[str]:
    """Returns the names in `first`, and all that their `edges` lead to."""
    found, last = set[str](), set(first)
    while last:
        found |= last
        last = {other for name in last for other in edges.get(name, ())} - found
    return found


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
