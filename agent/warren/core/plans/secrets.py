"""Validates changes to secrets and configs, and builds their API views."""

from collections.abc import Container, Iterable, Iterator
from dataclasses import replace
from datetime import datetime

from warren.core.base import imported_files
from warren.core.specs import (
    file_references,
    merging,
    placeholders,
    registry_credentials,
    route_secrets,
    secret_variable_specs,
    security_specs,
)
from warren.model import manifest
from warren.model.errors import InvalidInput, NotFound
from warren.model.secrets import (
    VALUE_BYTES_MAX,
    ConfigSpec,
    ConfigVersion,
    FileKey,
    FileKind,
    SecretSpec,
    VersionedConfig,
)
from warren.model.services import HIDDEN
from warren.model.views import (
    Change,
    ConfigVersionView,
    ConfigView,
    SecretKeysView,
    SecretVersionView,
    SecretView,
)
from warren.state.apply import secrets as apply_secrets
from warren.state.cluster import ClusterState
from warren.state.commands import ResealedSecret
from warren.state.references import FileUses


def merge_secret(before: SecretSpec | None, given: SecretSpec, fields: Iterable[str]) -> SecretSpec:
    """Returns the complete secret spec, taking the given `fields` from `given`."""
    path = given.name or "secret"
    merged = merging.merge(before, given, {"name", *fields}, path=path)
    if before is not None and before.backup_target != merged.backup_target:
        what = "a backup target" if before.backup_target else "an ordinary secret"
        raise InvalidInput(f"cannot be changed: {path} is {what}", path=f"{path}.backup_target")
    if merged.backup_target and (merged.export_to or merged.from_):
        raise InvalidInput("a backup target cannot be shared with another cluster", path=path)
    return manifest.parse_secret(manifest.to_dict(merged))[0]


def merge_config(before: ConfigSpec | None, given: ConfigSpec, fields: Iterable[str]) -> ConfigSpec:
    """Returns the complete config spec, taking the given `fields` from `given`."""
    path = given.name or "config"
    merged = merging.merge(before, given, {"name", *fields}, path=path)
    return manifest.parse_config(manifest.to_dict(merged))[0]


def check_value(kind: FileKind, name: str, value: bytes | None, *, is_new: bool) -> None:
    """Raises InvalidInput if the value is missing, empty or too large. The error omits the
    value.
    """
    path = f"{name}.value"
    if value is None:
        if is_new:
            raise InvalidInput("is required", path=path)
        return
    if not value and kind is FileKind.SECRET:
        raise InvalidInput("must not be empty", path=path)
    if len(value) > VALUE_BYTES_MAX:
        most = VALUE_BYTES_MAX // 1024
        raise InvalidInput(f"{len(value)} bytes exceeds the limit of {most} KiB", path=path)


def check_users(state: ClusterState, kind: FileKind, name: str, value: bytes) -> None:
    """Raises InvalidInput if a service or a route that would get the value cannot use it."""
    if kind is FileKind.CONFIG:
        check_followers(state, name, value)
        return
    registry_credentials.check_secret(state, name, value)
    route_secrets.check_secret(state, name, value)
    secret_variable_specs.check_secret(state, name, value)


def check_followers(state: ClusterState, name: str, data: bytes) -> None:
    """Raises InvalidInput if a service that follows the config's newest version cannot use this
    one.
    """
    uses = (
        (
            placeholders.validation_error(data),
            file_references.template_users,
            "uses it as a template",
        ),
        (
            security_specs.profile_error(data),
            security_specs.profile_users,
            "uses it as a seccomp profile",
        ),
    )
    for error, find_users, use in uses:
        for service in find_users(state, name) if error else ():
            raise InvalidInput(f"{error} (service {service} {use})", path=f"{name}.value")


def next_config(
    stored: VersionedConfig | None, value: bytes, now: datetime
) -> ConfigVersion | None:
    """Returns the next version for the value, or None if the latest already has it."""
    if stored is not None and stored.versions and stored.newest.data == value:
        return None
    number = stored.newest_number + 1 if stored is not None else 1
    return ConfigVersion(number=number, created_at=now, data=value)


def changes(
    before: SecretSpec | ConfigSpec | None,
    after: SecretSpec | ConfigSpec,
    numbers: tuple[int, int],
    *,
    hidden: bool,
) -> tuple[Change, ...]:
    """Returns the user-facing differences. `numbers` holds the newest version before and after."""
    found = merging.changes(before, after)
    old, new = numbers
    if old == new:
        return found
    note = f" {HIDDEN}" if hidden else ""
    value = Change(
        path="value",
        before=f"version {old}{note}" if old else "",
        after=f"version {new}{note}",
    )
    return (*found, value)


def started_rollouts(
    before: ClusterState, after: ClusterState, kind: FileKind, name: str
) -> dict[str, str]:
    """Returns the IDs of the rollouts that a new version starts, by service."""
    found = {}
    for service in file_references.followers(before, kind, name):
        newest = after.services[service].rollout
        if newest is not None and after.services[service] is not before.services[service]:
            found[service] = newest.id
    return found


def versions_to_rewrap(
    state: ClusterState, skipped: Container[FileKey]
) -> Iterator[ResealedSecret]:
    """Yields the secret versions whose data key is not wrapped by the newest key-encryption key."""
    keys = state.secret_keys
    if keys is None or len(keys.keys) < 2:
        return
    newest = keys.keys[-1].id
    for name, found in sorted(state.secrets.items()):
        for each in found.versions:
            key = FileKey(kind=FileKind.SECRET, name=name, number=each.number)
            if each.key.kek != newest and key not in skipped:
                yield ResealedSecret(name=name, version=each)


def keys_view(state: ClusterState) -> SecretKeysView:
    """Returns the status of the key-encryption keys, or raises NotFound if there are none yet."""
    keys = state.secret_keys
    if keys is None:
        raise NotFound("there is no encryption key yet, because no secret has been created")
    newest = keys.keys[-1]
    return SecretKeysView(
        id=newest.id,
        created_at=newest.created_at,
        versions=sum(len(found.versions) for found in state.secrets.values()),
        left=apply_secrets.count_wrapped_by_old_keys(state),
    )


def secret_view(state: ClusterState, name: str, uses: FileUses) -> SecretView:
    """Returns the view of a secret, or raises NotFound. `uses` must come from the same state."""
    found = state.secrets.get(name)
    if found is None:
        raise NotFound(f"secret {name} not found")
    return SecretView(
        spec=found.spec,
        version=found.version,
        created_at=found.created_at,
        updated_at=found.updated_at,
        versions=tuple(
            SecretVersionView(
                number=each.number,
                created_at=each.created_at,
                size=each.size,
                services=_names(uses.by_key.get(_key(FileKind.SECRET, name, each.number))),
            )
            for each in found.versions
        )
        or (SecretVersionView(number=0, created_at=found.created_at, size=0),),
        services=_names(uses.by_name.get((FileKind.SECRET, name))),
        imported=imported_files.view(state, found),
        owner=found.provenance.owner if found.provenance else "",
    )


def config_view(state: ClusterState, name: str, uses: FileUses) -> ConfigView:
    """Returns the view of a config, or raises NotFound."""
    found = state.configs.get(name)
    if found is None:
        raise NotFound(f"config {name} not found")
    return ConfigView(
        spec=found.spec,
        version=found.version,
        created_at=found.created_at,
        updated_at=found.updated_at,
        versions=tuple(
            ConfigVersionView(
                number=each.number,
                created_at=each.created_at,
                data=each.data,
                services=_names(uses.by_key.get(_key(FileKind.CONFIG, name, each.number))),
            )
            for each in found.versions
        )
        or (ConfigVersionView(number=0, created_at=found.created_at, data=b""),),
        services=_names(uses.by_name.get((FileKind.CONFIG, name))),
        imported=imported_files.view(state, found),
        owner=found.provenance.owner if found.provenance else "",
    )


def without_contents(view: ConfigView) -> ConfigView:
    """Returns the view without the config's data, for list responses."""
    return replace(view, versions=tuple(replace(each, data=b"") for each in view.versions))


def _key(kind: FileKind, name: str, number: int) -> FileKey:
    return FileKey(kind=kind, name=name, number=number)


def _names(found: frozenset[str] | None) -> tuple[str, ...]:
    return tuple(sorted(found or ()))
