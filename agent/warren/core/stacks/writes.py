"""Decides whether a deployer that is limited to stacks may commit a command, or enter a task.

The write path calls this with every command, also in a dry run. A command whose objects are unknown
is refused. A spec is checked as a whole, and not only its change: whoever chooses the image of a
privileged service has its privileges.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from warren.core.admission import permissions
from warren.core.images import pushes
from warren.core.stacks import grants
from warren.core.stacks.grants import Grants
from warren.core.stacks.scopes import StackScope
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.stack_settings import stack_of
from warren.state import commands as c
from warren.state import kind_commands, provenances
from warren.state.cluster import ClusterState

_KINDS = frozenset(
    ObjectKind(each) for each in ("service", "route", "secret", "config", "volume", "import")
)
"""The kinds in a stack. An import changes only when it takes over a removed service's names."""


def check(state: ClusterState, command: c.Command, scope: StackScope) -> None:
    """Raises PermissionDenied if the command reaches beyond the stacks and their grants."""
    # A declaration may change an object in steps, to hand over a port. The last step counts.
    puts: dict[ObjectKey, Any] = {}
    for member in permissions.flatten(command):
        _check_objects(state, member, scope)
        if (key := provenances.target_of(member)) is not None and hasattr(member, "spec"):
            puts[key] = member
        elif (key := kind_commands.removed_key(member)) is not None:
            puts.pop(key, None)
        elif isinstance(member, c.StartRun) and (member.env or member.args):
            _require_none(scope, member.service, _of_job(state, scope, member.service))
    for key, put in puts.items():
        own = grants_for(scope, key.name)
        _require_none(scope, key.name, own.of_spec(put.spec))
        for job in grants.jobs_of(put.spec, getattr(put, "policy", None)):
            _require_none(scope, key.name, own.own("job", job))
            if ObjectKey(kind=ObjectKind.SERVICE, name=job) not in puts:
                _require_none(scope, job, _of_job(state, scope, job))


def check_entry(state: ClusterState, service: str, scope: StackScope) -> None:
    """Raises PermissionDenied if a command in the service's tasks would exceed the grants."""
    own = grants_for(scope, service)
    tasks = (task for task in state.tasks_of(service) if not task.status.state.terminal)
    for task in tasks:
        _require_none(scope, service, own.of_template(task.template))


def grants_for(scope: StackScope, name: str, noun: str = "service") -> Grants:
    """Returns the grants of the stack that contains the object, or raises PermissionDenied."""
    scope.require("use", noun, name)
    return Grants(stack_of(name, scope.stacks), scope.configured)


def _check_objects(state: ClusterState, command: c.Command, scope: StackScope) -> None:
    keys = permissions.changed_keys(state, command)
    match command:
        case c.Transaction() | c.Batch():
            pass
        case c.StartRun() | c.EndRun():
            scope.require("change", "job", command.service)
        case c.PutImage():
            for name in command.image.names:
                _check_push(state, name, scope)
        case c.RemoveImage() if command.names:
            for name in command.names:
                scope.require("remove", "image", name)
        case _ if not keys:
            raise scope.denial(f"make a change of the type {type(command).__name__}")
    for key in keys:
        if key.kind not in _KINDS:
            raise scope.denial(f"change {key}")
        scope.require("change", key.kind.value, key.name)


def _check_push(state: ClusterState, name: str, scope: StackScope) -> None:
    """Refuses a name that would replace a registry's image in a service outside the stacks."""
    scope.require("push", "image", name)
    for user in pushes.services_naming(state, name, pushed=False):
        if not scope.owns(user.removeprefix("service ")):
            raise scope.denial(f"push image {name}, which {user} pulls from a registry")


def _of_job(state: ClusterState, scope: StackScope, name: str) -> Iterator[str]:
    if (job := state.services.get(name)) is not None:
        yield from grants_for(scope, name).of_template(job.spec)


def _require_none(scope: StackScope, name: str, actions: Iterable[str]) -> None:
    for action in actions:
        raise scope.denial(f"let {name} {action}")
