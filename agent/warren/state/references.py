"""Finds the secrets and configs that services and tasks use, as files or for image pulls.

The functions are pure. `apply` uses them to prevent dangling references, and `core/` for status
reports.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from warren.model.secrets import (
    FileKey,
    FileKind,
    Reference,
    SecretReference,
    VersionedConfig,
    VersionedSecret,
)
from warren.model.services import Service, TaskTemplate
from warren.model.tasks import Task
from warren.state import backups, routes
from warren.state.cluster import ClusterState

Versioned = VersionedSecret | VersionedConfig


def stored(state: ClusterState, kind: FileKind) -> Mapping[str, Versioned]:
    """Returns all secrets or all configs, depending on `kind`."""
    return state.secrets if kind is FileKind.SECRET else state.configs


def of_kind(template: TaskTemplate, kind: FileKind) -> tuple[Reference, ...]:
    """Returns the template's references to secrets or to configs, depending on `kind`.

    This includes the references of its sidecars.
    """
    found: tuple[Reference, ...] = template.secrets if kind is FileKind.SECRET else template.configs
    for each in template.sidecars:
        found += each.secrets if kind is FileKind.SECRET else each.configs
    return found


def all_of(template: TaskTemplate) -> tuple[Reference, ...]:
    """Returns the template's references to secrets, followed by those to configs."""
    return (*of_kind(template, FileKind.SECRET), *of_kind(template, FileKind.CONFIG))


def key_of(reference: Reference) -> FileKey:
    """Returns the key of the version that a task with this reference receives."""
    kind = FileKind.SECRET if isinstance(reference, SecretReference) else FileKind.CONFIG
    return FileKey(kind=kind, name=reference.name, number=reference.pinned)


def keys_of(template: TaskTemplate) -> frozenset[FileKey]:
    """Returns the keys of all versions that a task with this template receives as files."""
    if not (template.secrets or template.configs or template.sidecars):
        return frozenset()
    return frozenset(map(key_of, all_of(template)))


def pull_secrets(template: TaskTemplate) -> tuple[str, ...]:
    """Returns the names of the registry secrets of all containers."""
    if not template.sidecars:
        return (template.registry_secret,) if template.registry_secret else ()
    names = (template.registry_secret, *(each.registry_secret for each in template.sidecars))
    return tuple(filter(None, names))


def pull_keys(state: ClusterState, template: TaskTemplate) -> tuple[FileKey, ...]:
    """Returns the keys of the latest versions of the template's registry secrets."""
    return tuple(
        _newest_key(state, name) for name in pull_secrets(template) if name in state.secrets
    )


def follows(reference: Reference, name: str) -> bool:
    """Returns True if the reference follows the latest version of the named secret or config."""
    return reference.name == name and reference.follow and not reference.version


def newest_number(state: ClusterState, kind: FileKind, name: str) -> int:
    """Returns the number of the latest version, or 0 if there is none."""
    found = stored(state, kind).get(name)
    return found.newest_number if found is not None else 0


def version(state: ClusterState, key: FileKey) -> object | None:
    """Returns the SecretVersion or ConfigVersion with this key, or None."""
    found = stored(state, key.kind).get(key.name)
    versions = found.versions if found is not None else ()
    return next((each for each in versions if each.number == key.number), None)


def missing(state: ClusterState, template: TaskTemplate) -> str:
    """Describes the template's first missing secret or config, or returns an empty string."""
    for name in pull_secrets(template):
        if name not in state.secrets:
            return f"secret {name}"
    keys = map(key_of, all_of(template))
    absent = (key for key in keys if version(state, key) is None)
    return next((str(key) for key in absent if not is_awaited(state, key)), "")


def awaited(state: ClusterState, template: TaskTemplate) -> tuple[FileKey, ...]:
    """Returns the first versions of imported files that the template needs and that are missing."""
    if not (template.secrets or template.configs or template.sidecars or template.registry_secret):
        return ()
    pulls = (FileKey(kind=FileKind.SECRET, name=name, number=1) for name in pull_secrets(template))
    keys = dict.fromkeys((*map(key_of, all_of(template)), *pulls))
    return tuple(key for key in keys if is_awaited(state, key))


def is_awaited(state: ClusterState, key: FileKey) -> bool:
    """Returns True for the first version of an imported file, until that version arrives."""
    found = stored(state, key.kind).get(key.name)
    return key.number == 1 and found is not None and not found.versions


def users(state: ClusterState, kind: FileKind, name: str) -> tuple[str, ...]:
    """Returns the services and standalone routes that need a secret or config.

    A service needs it if it is used by the spec, a revision of a live rollout, a live run, a live
    task, or one of the service's routes or backups. Other users are listed as in `route www`.
    """
    found = {
        service.spec.name
        for service in state.services.values()
        if any(_refers(template, kind, name) for template in active_templates(service))
    }
    found |= {task.service for task in _live_tasks(state) if _refers(task.template, kind, name)}
    if kind is FileKind.SECRET:
        found |= routes.users_of_secrets(state).get(name, frozenset())
        found |= backups.target_users(state).get(name, frozenset())
    return tuple(sorted(found))


def policy_users(state: ClusterState) -> Mapping[tuple[FileKind, str], tuple[str, ...]]:
    """Returns the admission policies and cluster settings that use each config or secret.

    They are not among the `users`, because the log of an earlier release may remove such a config.
    """
    found: defaultdict[tuple[FileKind, str], tuple[str, ...]] = defaultdict(tuple)
    for name, policy in sorted(state.admission_policies.items()):
        if (webhook := policy.spec.webhook) is not None and webhook.ca_config:
            found[FileKind.CONFIG, webhook.ca_config] += (f"admission policy {name}",)
    for name in state.notifications.secrets:
        found[FileKind.SECRET, name] += ("the cluster's notifications",)
    return dict(found)


@dataclass(frozen=True, slots=True, kw_only=True)
class FileUses:
    """The users of all secrets and configs in a state, computed once for queries about many."""

    by_name: Mapping[tuple[FileKind, str], frozenset[str]]
    """The `users` and `policy_users` of each secret or config."""
    by_key: Mapping[FileKey, frozenset[str]]
    """The services that use each version in their spec, a retained revision, or a live task."""


def uses(state: ClusterState) -> FileUses:
    """Returns the users of all secrets and configs."""
    by_name: defaultdict[tuple[FileKind, str], set[str]] = defaultdict(set)
    by_key: defaultdict[FileKey, set[str]] = defaultdict(set)
    for service in state.services.values():
        for template in active_templates(service):
            for key in _all_keys(state, template):
                by_name[key.kind, key.name].add(service.spec.name)
        for template in _retained_templates(service):
            for key in _all_keys(state, template):
                by_key[key].add(service.spec.name)
    visited: set[object] = set()
    for task in _live_tasks(state):
        # The tasks of a service mostly have the same references, which are resolved only once.
        template = task.template
        references = task.service, pull_secrets(template), all_of(template)
        if references in visited:
            continue
        visited.add(references)
        for key in _all_keys(state, template):
            by_name[key.kind, key.name].add(task.service)
            by_key[key].add(task.service)
    for name, users in (
        *routes.users_of_secrets(state).items(),
        *backups.target_users(state).items(),
    ):
        by_name[FileKind.SECRET, name] |= users
        by_key[_newest_key(state, name)] |= users
    for what, policies in policy_users(state).items():
        by_name[what].update(policies)
    return FileUses(
        by_name={what: frozenset(names) for what, names in by_name.items()},
        by_key={key: frozenset(names) for key, names in by_key.items()},
    )


def _newest_key(state: ClusterState, name: str) -> FileKey:
    number = newest_number(state, FileKind.SECRET, name)
    return FileKey(kind=FileKind.SECRET, name=name, number=number)


def versions_in_use(state: ClusterState, kind: FileKind, name: str) -> frozenset[int]:
    """Returns the version numbers that a service may still need."""
    templates = [
        template for each in state.services.values() for template in _retained_templates(each)
    ]
    templates += [task.template for task in _live_tasks(state)]
    return frozenset(
        reference.pinned
        for template in templates
        for reference in of_kind(template, kind)
        if reference.name == name
    )


def _refers(template: TaskTemplate, kind: FileKind, name: str) -> bool:
    if kind is FileKind.SECRET and name in pull_secrets(template):
        return True
    return any(reference.name == name for reference in of_kind(template, kind))


def _all_keys(state: ClusterState, template: TaskTemplate) -> frozenset[FileKey]:
    pulled_with = pull_keys(state, template)
    keys = keys_of(template)
    return keys.union(pulled_with) if pulled_with else keys


def active_templates(service: Service) -> Iterator[TaskTemplate]:
    """Yields the templates for which the service has tasks or may get some automatically."""
    yield service.spec
    yield from (run.template for run in service.runs if run.template is not None)
    live = service.live_rollout
    if live is not None:
        numbers = (live.from_revision, live.to_revision)
        yield from (each.template for each in service.revisions if each.number in numbers)


def _retained_templates(service: Service) -> Iterator[TaskTemplate]:
    yield service.spec
    yield from (run.template for run in service.runs if run.template is not None)
    yield from (each.template for each in service.revisions)


def _live_tasks(state: ClusterState) -> Iterator[Task]:
    return (task for task in state.tasks.values() if not task.status.state.terminal)
