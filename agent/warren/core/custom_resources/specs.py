"""Merges and validates the definitions, objects and statuses that users submit.

Error paths start with the kind for a definition (`database.schema.type`), and with the key for an
object (`database/orders.spec.engine`).
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from warren.core.custom_resources import schemas, validators
from warren.core.specs import merging
from warren.model import json_objects, manifest
from warren.model.custom_resources import (
    MESSAGE_MAX,
    CustomResource,
    CustomResourceDefinition,
    CustomResourceDefinitionSpec,
    CustomResourceSpec,
    CustomResourceStatus,
)
from warren.model.errors import InvalidInput, NotFound
from warren.model.provenance import ObjectKind
from warren.model.views import Change
from warren.state.cluster import ClusterState

_BUILT_IN_NOUNS = (
    *(each.value.replace("_", "-") for each in ObjectKind),
    *("task", "job", "stack", "rollout", "lease", "ranking", "peering", "image", "certificate"),
)
RESERVED_KINDS = frozenset(noun + ending for noun in _BUILT_IN_NOUNS for ending in ("", "s"))
"""The names that would be ambiguous in admission policies, events and the audit trail."""


def checked_definition(
    given: CustomResourceDefinitionSpec, fields: Collection[str]
) -> CustomResourceDefinitionSpec:
    """Returns a request's definition in canonical form, or raises InvalidInput."""
    manifest.check(given, ("name",), ("custom_resource_definition",))
    if given.name in RESERVED_KINDS:
        raise InvalidInput("is the name of a built-in kind", path=f"{given.name}.name")
    if "schema" not in fields:
        return given
    schema = json_objects.canonical(given.schema, f"{given.name}.schema")
    validators.validator(schema, given.name)
    return replace(given, schema=schema)


def checked_resource(given: CustomResourceSpec) -> CustomResourceSpec:
    """Returns a request's object in canonical form, or raises InvalidInput."""
    key = checked_key(given.kind, given.name)
    return replace(given, spec=json_objects.canonical(given.spec, f"{key}.spec"))


def checked_key(kind: str, name: str) -> str:
    """Returns the key of the object that a request names, or raises InvalidInput."""
    named = CustomResourceSpec(kind=kind, name=name)
    manifest.check(named, ("kind", "name"), ("custom_resource",))
    return named.key


def checked_status(given: CustomResourceStatus, key: str) -> CustomResourceStatus:
    """Returns a request's status in canonical form, with its message on one line.

    A long message is cut instead of rejected, because it often is the text of an exception.
    """
    if not given.observed_version:
        message = "is required: it is the version of the object that the controller acted on"
        raise InvalidInput(message, path=f"{key}.status.observed_version")
    printable = "".join(each if each.isprintable() else " " for each in given.message[:MESSAGE_MAX])
    data = json_objects.canonical(given.data, f"{key}.status.data")
    return replace(given, message=" ".join(printable.split()), data=data)


def definition_of(state: ClusterState, kind: str) -> CustomResourceDefinition:
    """Returns the definition of a kind, or raises NotFound."""
    definitions = state.custom_resource_definitions
    if (found := definitions.get(kind)) is not None:
        return found
    hint = (
        f" ({schemas.suggestion(kind.lower(), sorted(definitions), 'kinds')})"
        if definitions
        else ""
    )
    raise NotFound(f"custom resource definition {kind[:100]} not found{hint}")


def resources_of(state: ClusterState, kind: str) -> Mapping[str, CustomResource]:
    """Returns the objects of a kind by key, or all if `kind` is empty. Raises NotFound."""
    if not kind:
        return state.custom_resources
    definition_of(state, kind)
    return state.custom_resources_of(kind)


def validate(spec: CustomResourceSpec, definition: CustomResourceDefinitionSpec) -> None:
    """Raises InvalidInput if the object does not satisfy the definition's schema."""
    validators.validator(definition.schema, definition.name).validate(spec.spec, f"{spec.key}.spec")


def definition_changes(
    before: CustomResourceDefinitionSpec | None, after: CustomResourceDefinitionSpec
) -> tuple[Change, ...]:
    """Returns the user-facing differences. For a new definition, these are its values."""
    old = replace(before, schema=after.schema) if before is not None else None
    others = (each for each in merging.changes(old, after) if not each.path.startswith("schema"))
    return (*others, *_changes(before.schema if before else "", after.schema, "schema"))


def resource_changes(
    before: CustomResourceSpec | None, after: CustomResourceSpec
) -> tuple[Change, ...]:
    """Returns the user-facing differences. Values are JSON, so that 1 differs from "1"."""
    return tuple(_changes(before.spec if before else "", after.spec, "spec"))


def _changes(before: str, after: str, path: str) -> Iterator[Change]:
    if before != after:
        for where, old, new in json_objects.differences(before, after, path):
            yield Change(path=where, before=old, after=new)
