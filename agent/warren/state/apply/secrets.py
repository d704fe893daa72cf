"""Applies the commands that change secrets, configs and their encryption keys.

These invariants hold:
- A version is immutable, and its number is never reused.
- Everything that a service's spec refers to exists, and cannot be removed while it is needed. The
  exception is version 1 of an imported secret or config, for which a service may wait.
- A new version and the rollouts that it triggers are applied in one step.
"""

from typing import TypeVar

from warren.model import containers
from warren.model.records import replace
from warren.model.secrets import (
    ConfigReference,
    FileKey,
    FileKind,
    SecretReference,
    SecretVersion,
    VersionedConfig,
    VersionedSecret,
)
from warren.model.services import Service, ServiceSpec, TaskTemplate
from warren.state import commands as c
from warren.state import maps, references
from warren.state.apply import rollouts
from warren.state.cluster import ClusterState
from warren.state.references import Versioned
from warren.state.rejections import Rejection, existing, expect_version

R = TypeVar("R", SecretReference, ConfigReference)
Put = c.PutSecret | c.PutConfig
Remove = c.RemoveSecret | c.RemoveConfig


def put(state: ClusterState, command: Put) -> ClusterState:
    """Creates or updates a secret or config, and starts rollouts of the services that follow it."""
    kind = FileKind.SECRET if isinstance(command, c.PutSecret) else FileKind.CONFIG
    name = command.spec.name
    before = references.stored(state, kind).get(name)
    expect_version(before, command.expected_version, f"{kind.value} {name}")
    newest = references.newest_number(state, kind, name)
    if command.value is None:
        if not newest and not command.spec.from_:
            raise Rejection("InvalidInput", f"new {kind.value} {name} has no value")
    elif command.value.number != newest + 1:
        number = command.value.number
        raise Rejection(
            "Conflict",
            f"{kind.value} {name}: version {number} does not follow version {newest}",
        )
    state = _with_object(state, _updated_object(before, command, state.index))
    if command.value is not None:
        key = FileKey(kind=kind, name=name, number=command.value.number)
        state = _update_followers(state, key, command)
    return _pruned(state, kind, name)


def remove(state: ClusterState, command: Remove) -> ClusterState:
    """Removes a secret or config, unless it is in use."""
    kind = FileKind.SECRET if isinstance(command, c.RemoveSecret) else FileKind.CONFIG
    name = command.name
    before = existing(references.stored(state, kind), name, kind.value)
    if command.expected_version:
        expect_version(before, command.expected_version, f"{kind.value} {name}")
    users = references.users(state, kind, name)
    if users:
        raise Rejection("FailedPrecondition", in_use_message(kind, name, users))
    if kind is FileKind.SECRET:
        return replace(state, secrets=maps.without(state.secrets, name))
    return replace(state, configs=maps.without(state.configs, name))


def set_import(state: ClusterState, command: c.SetFileImport) -> ClusterState:
    """Records the progress of an imported secret or config."""
    noun = command.kind.value
    before = existing(references.stored(state, command.kind), command.name, noun)
    expect_version(before, command.expected_version, f"{noun} {command.name}")
    return _with_object(state, replace(before, imported=command.progress))


def add_key(state: ClusterState, command: c.AddSecretKey) -> ClusterState:
    """Adds a key-encryption key, unless a key rotation is still in progress."""
    keys = state.secret_keys
    if keys is None:
        raise Rejection(
            "FailedPrecondition",
            "there is no encryption key yet, because no secret has been created",
        )
    if len(keys.keys) > 1:
        raise Rejection(
            "FailedPrecondition", "a rotation of the secret encryption key is already in progress"
        )
    if not command.key.is_under(keys.lock):
        raise Rejection("Conflict", "the secret encryption keys were changed concurrently")
    return replace(state, secret_keys=replace(keys, keys=(*keys.keys, command.key)))


def lock(state: ClusterState, command: c.LockSecretKeys) -> ClusterState:
    """Stores the same keys under a different lock, or unlocked."""
    keys = state.secret_keys
    if keys is None:
        raise Rejection("FailedPrecondition", "there are no secret encryption keys")
    stored = keys.lock.id if keys.lock is not None else ""
    ids = [key.id for key in keys.keys]
    if stored != command.expected or ids != [key.id for key in command.keys][: len(ids)]:
        raise Rejection("Conflict", "the secret encryption keys were changed concurrently")
    if not all(key.is_under(command.lock) for key in command.keys):
        raise Rejection("InvalidInput", "the secret encryption keys do not match their lock")
    return replace(state, secret_keys=replace(keys, lock=command.lock, keys=command.keys))


def reseal(state: ClusterState, command: c.ResealSecrets) -> ClusterState:
    """Stores re-encrypted secret versions, and drops the old keys once nothing uses them."""
    keys = state.secret_keys
    if keys is None:
        raise Rejection("FailedPrecondition", "there are no secret encryption keys")
    newest = keys.keys[-1].id
    for each in command.secrets:
        found = state.secrets.get(each.name)
        if found is not None and each.version.key.kek == newest:
            versions = tuple(_resealed(old, each.version) for old in found.versions)
            state = _with_object(state, replace(found, versions=versions))
    if command.hash_key is not None and command.hash_key.kek == newest:
        keys = replace(keys, hash_key=command.hash_key)
    if not count_wrapped_by_old_keys(replace(state, secret_keys=keys)):
        keys = replace(keys, keys=keys.keys[-1:])
    return replace(state, secret_keys=keys)


def count_wrapped_by_old_keys(state: ClusterState) -> int:
    """Returns the number of keys that are still wrapped by an old key-encryption key."""
    keys = state.secret_keys
    if keys is None:
        return 0
    wrapped = [keys.hash_key.kek]
    wrapped += [each.key.kek for found in state.secrets.values() for each in found.versions]
    return len(wrapped) - wrapped.count(keys.keys[-1].id)


def _resealed(old: SecretVersion, new: SecretVersion) -> SecretVersion:
    """Returns `new` if it is a re-encrypted copy of `old`, and otherwise `old`."""
    same = old.number == new.number and old.digest == new.digest
    return new if same and old.created_at == new.created_at else old


def in_use_message(kind: FileKind, name: str, users: tuple[str, ...]) -> str:
    """Returns the message for a secret or config that cannot be removed because it is in use."""
    services = [user for user in users if " " not in user]
    if services:
        noun = "service" if len(services) == 1 else "services"
        services = [f"{noun} {', '.join(services)}"]
    others = [user for user in users if " " in user]
    return f"{kind.value} {name} is used by {', '.join((*services, *others))}"


def require_references(state: ClusterState, template: TaskTemplate) -> None:
    """Rejects the command if the template refers to a missing secret or config."""
    missing = references.missing(state, template)
    if missing:
        raise Rejection("FailedPrecondition", f"{missing} not found")


def pinned_to(spec: ServiceSpec, key: FileKey) -> ServiceSpec:
    """Returns the spec with each reference that follows the latest version pinned to `key`."""
    return containers.map_containers(spec, lambda _, view: _container_pinned_to(view, key))


def _container_pinned_to(spec: ServiceSpec, key: FileKey) -> ServiceSpec:
    if key.kind is FileKind.SECRET:
        return replace(spec, secrets=tuple(_repinned(each, key) for each in spec.secrets))
    return replace(spec, configs=tuple(_repinned(each, key) for each in spec.configs))


def _repinned(reference: R, key: FileKey) -> R:
    if not references.follows(reference, key.name):
        return reference
    return replace(reference, pinned=key.number)


def _updated_object(before: Versioned | None, command: Put, index: int) -> Versioned:
    created_at = before.created_at if before is not None else command.now
    provenance = before.provenance if before is not None else None
    has_same_writer = before is not None and before.spec.from_ == command.spec.from_
    imported = before.imported if before is not None and has_same_writer else None
    if isinstance(command, c.PutSecret):
        secrets = before.versions if isinstance(before, VersionedSecret) else ()
        return VersionedSecret(
            spec=command.spec,
            version=index,
            created_at=created_at,
            updated_at=command.now,
            versions=secrets if command.value is None else (*secrets, command.value),
            provenance=provenance,
            imported=imported,
        )
    configs = before.versions if isinstance(before, VersionedConfig) else ()
    return VersionedConfig(
        spec=command.spec,
        version=index,
        created_at=created_at,
        updated_at=command.now,
        versions=configs if command.value is None else (*configs, command.value),
        provenance=provenance,
        imported=imported,
    )


def _update_followers(state: ClusterState, key: FileKey, command: Put) -> ClusterState:
    for name in sorted(state.services):
        service = state.services[name]
        spec = pinned_to(service.spec, key)
        if service.removing or spec == service.spec:
            continue
        if service.spec.is_job:
            after = _update_job(service, spec, command, state.index)
            state = replace(state, services=maps.put(state.services, name, after))
            continue
        updated = rollouts.start(service, _rollout_command(service, spec, command), state.index)
        state = replace(state, services=maps.put(state.services, name, updated))
    return state


def _update_job(service: Service, spec: ServiceSpec, command: Put, index: int) -> Service:
    """Updates a job without a rollout; its next run uses the new version."""
    number = service.revision + 1
    return replace(service, spec=spec, version=index, revision=number, updated_at=command.now)


def _rollout_command(service: Service, spec: ServiceSpec, command: Put) -> c.StartRollout:
    """Builds a rollout to a new revision, because no retained revision can use the new version."""
    number = rollouts.next_number(service)
    return c.StartRollout(
        spec=spec,
        expected_version=service.version,
        rollout_id=rollouts.rollout_id(service, number, command.mark),
        started_by=command.by,
        now=command.now,
    )


def _pruned(state: ClusterState, kind: FileKind, name: str) -> ClusterState:
    """Drops the versions that are neither recent nor in use."""
    found = references.stored(state, kind)[name]
    if len(found.versions) <= found.spec.keep_versions:
        return state
    needed = references.versions_in_use(state, kind, name)
    newest = {each.number for each in found.versions[-found.spec.keep_versions :]}
    retained = newest | needed
    if isinstance(found, VersionedSecret):
        secrets = tuple(each for each in found.versions if each.number in retained)
        return _with_object(state, replace(found, versions=secrets))
    configs = tuple(each for each in found.versions if each.number in retained)
    return _with_object(state, replace(found, versions=configs))


def _with_object(state: ClusterState, after: Versioned) -> ClusterState:
    name = after.spec.name
    if isinstance(after, VersionedSecret):
        return replace(state, secrets=maps.put(state.secrets, name, after))
    return replace(state, configs=maps.put(state.configs, name, after))
