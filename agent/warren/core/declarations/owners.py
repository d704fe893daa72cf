"""Decides which objects a declaration takes ownership of, and which it prunes.

The API calls these pure functions. The change to each object is decided by the module for its kind.
"""

from collections.abc import Collection, Iterable
from typing import Any

from warren.model import image_volumes, kinds
from warren.model.declarations import Ownership, PrunedObject
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.provenance import OWNER_MAX, ObjectKey, ObjectKind
from warren.model.secrets import FileKind
from warren.model.volumes import Volume
from warren.state import mounts, provenances, references, routes
from warren.state.apply import custom_resources as apply_custom_resources
from warren.state.apply import secrets as apply_secrets
from warren.state.apply import volumes as apply_volumes
from warren.state.cluster import ClusterState

OWNED_KINDS = tuple(each.key for each in kinds.OWNED)
_FILES = {ObjectKind.SECRET: FileKind.SECRET, ObjectKind.CONFIG: FileKind.CONFIG}


def check(ownership: Ownership, declared: Collection[ObjectKey]) -> None:
    """Raises InvalidInput if the ownership options are invalid or contradict each other."""
    if len(ownership.owner) > OWNER_MAX or not (ownership.owner or "-").isprintable():
        message = f"must be one line of at most {OWNER_MAX} characters"
        raise InvalidInput(message, path="owner")
    for option in ("prune", "take_over", "prune_keys", "forget_keys"):
        if getattr(ownership, option) and not ownership.owner:
            raise InvalidInput(f"is required with {option}", path="owner")
    if ownership.prune_keys and ownership.forget_keys:
        raise InvalidInput("cannot be combined with prune_keys", path="forget_keys")
    if ownership.prune_volumes and not ownership.prune:
        raise InvalidInput("requires prune", path="prune_volumes")
    if ownership.prune and not declared and not ownership.allow_empty:
        message = (
            f"nothing is declared, so every object that {ownership.owner} owns would be removed: "
            "set allow_empty to confirm"
        )
        raise InvalidInput(message, path="prune")


def objects_to_adopt(
    state: ClusterState, ownership: Ownership, declared: Iterable[ObjectKey]
) -> tuple[ObjectKey, ...]:
    """Returns the objects that the owner adopts.

    Raises FailedPrecondition for the first object that has another owner, unless `take_over` is
    set.
    """
    if not ownership.owner:
        return ()
    found = []
    for key in declared:
        known = provenances.provenance_of(state, key)
        owner = known.owner if known is not None else ""
        if owner and owner != ownership.owner and not ownership.take_over:
            message = (
                f"{key} is owned by {owner}, not by {ownership.owner}: omit it, or set take_over "
                "to transfer ownership"
            )
            raise FailedPrecondition(message)
        if key.kind in OWNED_KINDS and owner != ownership.owner:
            found.append(key)
    return tuple(found)


def objects_to_prune(
    state: ClusterState, ownership: Ownership, declared: Collection[ObjectKey]
) -> tuple[ObjectKey, ...]:
    """Returns the undeclared objects that the owner does not spare, in removal order."""
    if not ownership.prune:
        return ()
    spared = set(ownership.spare)
    services = {each.name for each in spared if each.kind is ObjectKind.SERVICE}
    routes = (name for name, each in state.routes.items() if each.spec.service in services)
    spared.update(ObjectKey(kind=ObjectKind.ROUTE, name=name) for name in routes)
    users = services | {str(each) for each in spared if each.kind is ObjectKind.ROUTE}
    found = undeclared(state, ownership.owner, {*declared, *spared})
    return tuple(key for key in found if not users or users.isdisjoint(_users(state, key)))


def _users(state: ClusterState, key: ObjectKey) -> tuple[str, ...]:
    if key.kind in _FILES:
        return references.users(state, _FILES[key.kind], key.name)
    return mounts.users(state, key.name) if key.kind is ObjectKind.VOLUME else ()


def undeclared(
    state: ClusterState, owner: str, declared: Collection[ObjectKey]
) -> tuple[ObjectKey, ...]:
    """Returns the owner's objects that are no longer declared, in removal order."""
    keys = (
        ObjectKey(kind=kind, name=name)
        for kind in OWNED_KINDS
        for name in sorted(
            name
            for name, found in getattr(state, kinds.BY_KEY[kind].section).items()
            if _owner_of(found, declared) == owner and not getattr(found, "removing", False)
        )
    )
    return tuple(key for key in keys if key not in declared)


def require_no_pending_deletion(state: ClusterState, owner: str) -> None:
    """Raises FailedPrecondition while a custom resource of the owner waits for its controller.

    Pruning only starts such a deletion, and a later prune no longer reports it.
    """
    pending = sorted(
        f"custom resource {key}"
        for key, each in state.custom_resources.items()
        if each.removing and key != owner and _owner_of(each, ()) == owner
    )
    if pending:
        raise FailedPrecondition(f"{owner} is waiting for the removal of {', '.join(pending)}")


def _owner_of(found: Any, declared: Collection[ObjectKey]) -> str | None:
    """Returns an object's owner. The volumes of `keep_image_volumes` follow their service."""
    if found.provenance is not None and found.provenance.owner:
        return str(found.provenance.owner)
    labels = found.spec.labels if isinstance(found, Volume) else {}
    service = ObjectKey(kind=ObjectKind.SERVICE, name=labels.get(image_volumes.SERVICE_LABEL, ""))
    return None if service in declared else labels.get(image_volumes.STACK_LABEL)


def plan_prune(state: ClusterState, key: ObjectKey, ownership: Ownership) -> PrunedObject:
    """Decides whether an undeclared object is removed now, later or not at all.

    `state` must already include the declaration's other changes.
    """
    name, version = key.name, provenances.stored(state, key).version
    if key.kind is ObjectKind.VOLUME:
        if not ownership.prune_volumes:
            stays = "it holds data; set prune_volumes to remove it with its data"
            return PrunedObject(key=key, stays=stays)
        users = mounts.users(state, name)
        remaining = [each for each in users if _still_mounts(state, each, name)]
        stays = apply_volumes.in_use_message(name, tuple(remaining)) if remaining else ""
        return PrunedObject(key=key, version=version, later=bool(users) and not stays, stays=stays)
    if key.kind is ObjectKind.CUSTOM_RESOURCE:
        definition = state.custom_resource_definitions[state.custom_resources[name].spec.kind]
        return PrunedObject(key=key, removing=definition.spec.controlled)
    if key.kind is ObjectKind.CUSTOM_RESOURCE_DEFINITION:
        resources = state.custom_resources_of(name).values()
        kept = [each for each in resources if not each.removing]
        stays = apply_custom_resources.in_use_message(name, kept) if kept else ""
        return PrunedObject(
            key=key, version=version, later=bool(resources) and not kept, stays=stays
        )
    if key.kind in _FILES:
        kind = _FILES[key.kind]
        users = references.users(state, kind, name)
        remaining = [each for each in users if _still_references(state, each, kind, name)]
        remaining += references.policy_users(state).get((kind, name), ())
        stays = apply_secrets.in_use_message(kind, name, tuple(remaining)) if remaining else ""
        return PrunedObject(key=key, version=version, later=bool(users) and not stays, stays=stays)
    return PrunedObject(key=key)


def _still_mounts(state: ClusterState, service: str, name: str) -> bool:
    """Returns whether the service's current spec mounts the volume, so that it stays in use."""
    found = state.services.get(service)
    if found is None or found.removing:
        return False
    if name in mounts.slot_volumes(found.spec, found.spec.replicas):
        return True
    return any(mount.source == name for mount in mounts.volume_mounts(found.spec))


def _still_references(state: ClusterState, user: str, kind: FileKind, name: str) -> bool:
    """Returns whether the user will keep using the secret or config. A route does while it
    exists.
    """
    found = state.services.get(user)
    if found is None:
        return True
    if found.removing:
        return False
    if kind is FileKind.SECRET:
        of_routes = (secret for route in found.spec.routes for secret in routes.secrets_of(route))
        target = found.spec.slot_backup and found.spec.slot_backup.target
        if name in (*references.pull_secrets(found.spec), *of_routes, target):
            return True
    return any(each.name == name for each in references.of_kind(found.spec, kind))
