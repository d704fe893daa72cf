"""Decides which manifest keys an owner has dropped from its declaration.

An apply leaves an omitted key as it is, so deleting `routes` from a file does not remove them.
The cluster records the keys that an owner declares, and the API reports or resets the dropped ones.
"""

from collections.abc import Collection, Mapping
from dataclasses import MISSING, fields, is_dataclass
from typing import Any

from warren.core.declarations.owners import OWNED_KINDS
from warren.model import kinds, manifest
from warren.model.field_docs import Switch
from warren.model.provenance import ManifestKeys, ObjectKey, ObjectKind
from warren.state import provenances
from warren.state.cluster import ClusterState


def dropped_keys(state: ClusterState, declared: ManifestKeys) -> Mapping[str, Any]:
    """Returns the recorded keys that are omitted now and still have an effect, with their defaults.

    A required key, such as `image`, has no default and is never reported.
    """
    omitted = set(_recorded(state, declared.object)) - set(declared.keys)
    if not omitted or not _is_tracked(declared):
        return {}
    spec = provenances.stored(state, declared.object).spec
    if getattr(spec, "autoscale", None) is not None:
        omitted.discard("replicas")  # The count is the autoscaler's, and not a leftover.
    omitted -= set(kinds.BY_KEY[declared.object.kind].required)
    defaults = {
        each.name: each.default if each.default_factory is MISSING else each.default_factory()
        for each in fields(spec)
        if each.name in omitted
    }
    return {
        key: default
        for key, default in defaults.items()
        if default is not MISSING and _has_effect(getattr(spec, key), default)
    }


def to_record(
    state: ClusterState, declared: ManifestKeys, still_set: Collection[str]
) -> ManifestKeys | None:
    """Returns the object's new record, or None if the stored one is up to date."""
    keys = tuple(sorted({*declared.keys, *still_set} - {"name"}))
    if not _is_tracked(declared) or keys == _recorded(state, declared.object):
        return None
    return ManifestKeys(object=declared.object, keys=keys)


def _has_effect(value: object, default: object) -> bool:
    """Returns whether the value differs from the default. A section with only defaults does not."""
    if default is None and is_dataclass(value) and not isinstance(value, Switch):
        return bool(manifest.to_dict(value, omit_defaults=True))
    return value != default


def _recorded(state: ClusterState, key: ObjectKey) -> tuple[str, ...]:
    provenance = provenances.provenance_of(state, key)
    return provenance.declared_keys if provenance is not None else ()


def _is_tracked(declared: ManifestKeys) -> bool:
    """Returns whether the keys are recorded. A service with only a name merely prevents pruning."""
    kind = declared.object.kind
    return kind in OWNED_KINDS and (
        kind is not ObjectKind.SERVICE or bool(set(declared.keys) - {"name"})
    )
