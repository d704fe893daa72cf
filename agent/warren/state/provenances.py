"""Records who last changed each object and who owns it.

The functions are pure. `apply` uses them to record provenance, and `core/` to find an owner's
objects.
"""

from datetime import datetime
from typing import Any, cast

from warren.model import kinds
from warren.model.provenance import ObjectKey, ObjectKind, Provenance
from warren.model.records import replace
from warren.model.secrets import VersionedConfig, VersionedSecret
from warren.model.services import Service
from warren.state import commands as c
from warren.state import kind_commands, maps
from warren.state.cluster import ClusterState

SYSTEM_USER = "the cluster"
"""The user name that is recorded for automatic changes. It is stored, so it must not change."""


def target_of(command: c.Command) -> ObjectKey | None:
    """Returns the key of the object whose declaration the command may change."""
    if (kind := kind_commands.PUTS.get(type(command))) is not None:
        spec = cast(Any, command).spec
        return ObjectKey(kind=kind.key, name=getattr(spec, "key", spec.name))
    match command:
        case c.StartRollout():
            return ObjectKey(kind=ObjectKind.SERVICE, name=command.spec.name)
        case c.SetRollout():
            return ObjectKey(kind=ObjectKind.SERVICE, name=command.service)
        case c.ReleaseVolume():
            return ObjectKey(kind=ObjectKind.VOLUME, name=command.name)
        case c.PutNodeSpec():
            return ObjectKey(kind=ObjectKind.NODE, name=command.node_id)
        case c.PutClusterSpec():
            return ObjectKey(kind=ObjectKind.CLUSTER)
        case _:
            return None


def stored(state: ClusterState, key: ObjectKey) -> Any:
    """Returns the object with this key, or None."""
    if key.kind is ObjectKind.CLUSTER:
        return state.cluster
    return getattr(state, kinds.BY_KEY[key.kind].section).get(key.name)


def provenance_of(state: ClusterState, key: ObjectKey) -> Provenance | None:
    """Returns the object's provenance, or None if the object is missing or has none."""
    found = stored(state, key)
    provenance: Provenance | None = found.provenance if found is not None else None
    return provenance


def services_of_stack(state: ClusterState, name: str) -> list[Service]:
    """Returns the services that name this stack, or that an owner of this name declares."""
    return [
        each
        for each in state.services.values()
        if each.spec.stack == name or (each.provenance and each.provenance.owner == name)
    ]


def record(before: ClusterState, after: ClusterState, transaction: c.Transaction) -> ClusterState:
    """Returns `after` with the transaction's provenance recorded on each object that it changed."""
    keys = filter(None, map(target_of, transaction.commands))
    for key in dict.fromkeys(keys):
        old, now = stored(before, key), stored(after, key)
        if now is None or (old is not None and _declared(old) == _declared(now)):
            continue
        known = old.provenance if old is not None and old.provenance else Provenance()
        provenance = replace(
            known,
            changed_at=transaction.now,
            changed_by=transaction.by,
            origin=transaction.origin,
        )
        after = _with_provenance(after, key, provenance)
    for key in transaction.owned:
        if stored(after, key) is not None:
            known = provenance_of(after, key) or Provenance()
            after = _with_provenance(after, key, replace(known, owner=transaction.owner))
    for each in transaction.declared:
        if (found := provenance_of(after, each.object)) is not None:
            after = _with_provenance(after, each.object, replace(found, declared_keys=each.keys))
    return after


def attribute_to_cluster(before: Service, after: Service, now: datetime) -> Service:
    """Returns `after`, attributed to the cluster if an automatic rollback changed its spec.

    Services that predate transactions have no provenance and are returned unchanged.
    """
    if after.provenance is None or before.spec == after.spec:
        return after
    provenance = replace(after.provenance, changed_at=now, changed_by=SYSTEM_USER, origin="")
    return replace(after, provenance=provenance)


def _declared(found: Any) -> object:
    """Returns the user-declared part of an object."""
    if isinstance(found, VersionedSecret | VersionedConfig):
        return found.spec, found.newest_number
    return found.spec


def _with_provenance(state: ClusterState, key: ObjectKey, provenance: Provenance) -> ClusterState:
    result = replace(stored(state, key), provenance=provenance)
    if key.kind is ObjectKind.CLUSTER:
        return replace(state, cluster=result)
    name = kinds.BY_KEY[key.kind].section
    changed: dict[str, Any] = {name: maps.put(getattr(state, name), key.name, result)}
    return replace(state, **changed)
