"""Resolves a service's secret and config references to versions and container paths.

The API calls this for every apply of a service, and the worker calls it to locate the files. Errors
include the field's path.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import TypeVar

from warren.core.specs import placeholders
from warren.model import containers
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.records import replace_if_changed
from warren.model.secrets import (
    CONFIGS_ROOT,
    SECRETS_ROOT,
    ConfigReference,
    ConfigVersion,
    FileKind,
    Reference,
    SecretReference,
)
from warren.model.services import ServiceSpec, same_template
from warren.state import backups, mounts, references
from warren.state.cluster import ClusterState

R = TypeVar("R", SecretReference, ConfigReference)

_RESERVED_PATHS = ("/proc", "/sys", "/dev")


def resolve(
    spec: ServiceSpec, before: ServiceSpec | None, given: Collection[str], state: ClusterState
) -> ServiceSpec:
    """Returns the spec with each reference pinned to a version.

    A reference without an explicit version gets the newest one. However, a reference that does not
    follow updates, or whose field was omitted, keeps its version unless the template changes
    otherwise.
    """
    if before is not None:
        kept = _pin_versions(spec, before, given, state)
        if same_template(before, kept):
            return kept
    return _pin_versions(spec, None, given, state)


def _pin_versions(
    spec: ServiceSpec, before: ServiceSpec | None, given: Collection[str], state: ClusterState
) -> ServiceSpec:
    """Pins every reference. References that keep their version take it from `before`."""
    stored = containers.by_name(before) if before is not None else {}
    in_sidecars = ("secrets", "configs") if "sidecars" in given else ()

    def pin(name: str, view: ServiceSpec) -> ServiceSpec:
        path = containers.path_of(spec, name)
        return _pin_container(view, stored.get(name), in_sidecars if name else given, state, path)

    return containers.map_containers(spec, pin)


def _pin_container(
    spec: ServiceSpec,
    before: ServiceSpec | None,
    given: Collection[str],
    state: ClusterState,
    path: str,
) -> ServiceSpec:
    secrets, configs = (
        {
            reference.name: reference.pinned
            for reference in (getattr(before, noun) if before is not None else ())
            if not (reference.version or (reference.follow and noun in given))
        }
        for noun in ("secrets", "configs")
    )
    return replace_if_changed(
        spec,
        secrets=tuple(
            _pin_reference(each, secrets, state, f"{path}.secrets[{index}]")
            for index, each in enumerate(spec.secrets)
        ),
        configs=tuple(
            _pin_reference(each, configs, state, f"{path}.configs[{index}]")
            for index, each in enumerate(spec.configs)
        ),
    )


def _pin_reference(reference: R, kept: dict[str, int], state: ClusterState, path: str) -> R:
    kind = references.key_of(reference).kind
    found = references.stored(state, kind).get(reference.name)
    if found is None:
        raise FailedPrecondition(f"{path}.name: {kind.value} {reference.name} not found")
    if kind is FileKind.SECRET and backups.is_target(state, reference.name):
        raise InvalidInput(f"{reference.name} is a backup target", path=f"{path}.name")
    # The service's tasks wait for the first version of an imported file.
    numbers = [each.number for each in found.versions] or [1]
    if reference.version:
        if reference.version not in numbers:
            has = ", ".join(map(str, numbers))
            what = f"{kind.value} {reference.name} has no version {reference.version}"
            raise FailedPrecondition(f"{path}.version: {what} (available: {has})")
        return replace(reference, pinned=reference.version)
    number = kept.get(reference.name, 0)
    return replace(reference, pinned=number if number in numbers else numbers[-1])


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput if a target path is invalid or conflicts, or a template cannot be
    rendered.
    """
    taken: dict[str, str] = {}
    for field, reference in _references_by_field(spec):
        if not has_file(reference):
            continue
        path = f"{spec.name}.{field}.target"
        error = _target_error(reference)
        if error:
            raise InvalidInput(f"{reference.target!r} {error}", path=path)
        target = path_of(reference)
        for other, owner in taken.items():
            if other == target:
                raise InvalidInput(f"{target} is already the target of {owner}", path=path)
            if f"{target}/".startswith(f"{other}/") or f"{other}/".startswith(f"{target}/"):
                raise InvalidInput(f"{target} overlaps {other}, the target of {owner}", path=path)
        taken[target] = field
    for field, reference in _references_by_field(spec):
        if isinstance(reference, ConfigReference) and reference.template:
            _check_template(reference, state, f"{spec.name}.{field}.template")


def require(state: ClusterState, spec: ServiceSpec, what: str) -> None:
    """Raises FailedPrecondition if the spec refers to a removed object. `what` names the spec."""
    missing = references.missing(state, spec)
    if missing:
        raise FailedPrecondition(f"{spec.name}: {what} refers to {missing}, which no longer exists")
    volume = mounts.missing(state, spec)
    if volume:
        message = f"{spec.name}: {what} mounts volume {volume}, which no longer exists"
        raise FailedPrecondition(message)


def has_file(reference: Reference) -> bool:
    """Returns False for a secret that is only an environment variable."""
    return not (isinstance(reference, SecretReference) and reference.env and not reference.target)


def path_of(reference: Reference) -> str:
    """Returns the absolute path of the file in the container."""
    root = SECRETS_ROOT if isinstance(reference, SecretReference) else CONFIGS_ROOT
    target = reference.target or reference.name
    return target if target.startswith("/") else f"{root}/{target}"


def _references_by_field(spec: ServiceSpec) -> Iterator[tuple[str, Reference]]:
    for kind in FileKind:
        for index, reference in enumerate(references.of_kind(spec, kind)):
            yield f"{kind.value}s[{index}]", reference


def _target_error(reference: Reference) -> str:
    target = path_of(reference)
    parts = target.split("/")[1:]
    if any(part in ("", ".", "..") for part in parts):
        return "is not a normalized path: remove empty, . and .. components"
    is_secret = isinstance(reference, SecretReference)
    if is_secret and target == SECRETS_ROOT:
        return "is the secrets directory itself"
    kind, roots = (
        ("secret", _RESERVED_PATHS) if is_secret else ("config", (SECRETS_ROOT, *_RESERVED_PATHS))
    )
    closed = [root for root in roots if f"{target}/".startswith(f"{root}/")]
    return f"is inside {closed[0]}, where a {kind} cannot be mounted" if closed else ""


def _check_template(reference: ConfigReference, state: ClusterState, path: str) -> None:
    version = references.version(state, references.key_of(reference))
    if isinstance(version, ConfigVersion):
        error = placeholders.validation_error(version.data)
        if error:
            raise InvalidInput(f"config {reference.name} {error}", path=path)


def template_users(state: ClusterState, name: str) -> Iterator[str]:
    """Yields the services that render the config's newest version as a template."""
    for service in state.services.values():
        for each in references.of_kind(service.spec, FileKind.CONFIG):
            if (
                isinstance(each, ConfigReference)
                and each.template
                and references.follows(each, name)
            ):
                yield service.spec.name


def followers(state: ClusterState, kind: FileKind, name: str) -> tuple[str, ...]:
    """Returns the services for which a new version starts a rollout."""
    found = (
        service.spec.name
        for service in state.services.values()
        if not service.removing
        and any(references.follows(each, name) for each in references.of_kind(service.spec, kind))
    )
    return tuple(sorted(found))
