"""Applies the commands that change custom resources and their definitions.

Nothing here reads a schema or a spec, so the version of the validator cannot make replicas diverge.
The API validates, and each command names the versions that it validated. If an object and its
schema are changed concurrently, the second command is rejected with a conflict and decided again.
"""

from warren.model.custom_resources import (
    DEFINITIONS_MAX,
    RESOURCES_MAX,
    TOTAL_BYTES_MAX,
    CustomResource,
    CustomResourceDefinition,
)
from warren.model.records import replace
from warren.state import commands as c
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing, expect_version

AnyCommand = (
    c.PutCustomResourceDefinition
    | c.RemoveCustomResourceDefinition
    | c.PutCustomResource
    | c.RemoveCustomResource
    | c.SetCustomResourceStatus
    | c.FinishCustomResourceDeletion
)

_DEFINITION = "custom resource definition"
_RESOURCE = "custom resource"
_NAMES_SHOWN = 3


def change(state: ClusterState, command: AnyCommand) -> ClusterState:
    """Applies a command for a definition or an object."""
    match command:
        case c.PutCustomResourceDefinition():
            return _put_definition(state, command)
        case c.RemoveCustomResourceDefinition():
            return _remove_definition(state, command)
        case c.PutCustomResource():
            return _put(state, command)
        case c.RemoveCustomResource():
            return _remove(state, command)
        case c.SetCustomResourceStatus():
            return _set_status(state, command)
        case c.FinishCustomResourceDeletion():
            return _finish_deletion(state, command)


def in_use_message(kind: str, resources: list[CustomResource]) -> str:
    """Returns the reason why a definition that has these objects cannot be removed."""
    names = sorted(each.spec.name for each in resources)
    more = f" and {len(names) - _NAMES_SHOWN} more" if len(names) > _NAMES_SHOWN else ""
    is_waiting = all(each.removing for each in resources)
    advice = (
        "their controller has not finished deleting them" if is_waiting else "remove them first"
    )
    return f"kind {kind} still has objects ({', '.join(names[:_NAMES_SHOWN])}{more}): {advice}"


def _put_definition(state: ClusterState, command: c.PutCustomResourceDefinition) -> ClusterState:
    spec, name, now = command.spec, command.spec.name, command.now
    definitions = state.custom_resource_definitions
    before = definitions.get(name)
    expect_version(before, command.expected_version, f"{_DEFINITION} {name}")
    if before is None:
        if len(definitions) >= DEFINITIONS_MAX:
            message = f"the cluster already has the maximum of {DEFINITIONS_MAX} {_DEFINITION}s"
            raise Rejection("FailedPrecondition", message)
        before = CustomResourceDefinition(spec=spec, created_at=now, updated_at=now)
    resources = state.custom_resources_of(name).values()
    if spec.schema != before.spec.schema and any(
        each.version > command.validated_version and not each.removing for each in resources
    ):
        message = f"an object of kind {name} was changed while the schema was checked; try again"
        raise Rejection("Conflict", message)
    if not spec.controlled and (removing := [each for each in resources if each.removing]):
        message = f"controlled cannot be turned off, because {in_use_message(name, removing)}"
        raise Rejection("FailedPrecondition", message)
    stored = replace(before, spec=spec, version=state.index, updated_at=now)
    return replace(state, custom_resource_definitions=maps.put(definitions, name, stored))


def _remove_definition(
    state: ClusterState, command: c.RemoveCustomResourceDefinition
) -> ClusterState:
    name, definitions = command.name, state.custom_resource_definitions
    before = existing(definitions, name, _DEFINITION)
    if command.expected_version:
        expect_version(before, command.expected_version, f"{_DEFINITION} {name}")
    if resources := state.custom_resources_of(name):
        raise Rejection("FailedPrecondition", in_use_message(name, list(resources.values())))
    return replace(state, custom_resource_definitions=maps.without(definitions, name))


def _put(state: ClusterState, command: c.PutCustomResource) -> ClusterState:
    spec, key, now = command.spec, command.spec.key, command.now
    definition = existing(state.custom_resource_definitions, spec.kind, _DEFINITION)
    # A definition with the current index was written by the same transaction.
    if definition.version != state.index:
        expect_version(definition, command.definition_version, f"{_DEFINITION} {spec.kind}")
    before = state.custom_resources.get(key)
    expect_version(before, command.expected_version, f"{_RESOURCE} {key}")
    if before is None:
        if len(state.custom_resources) >= RESOURCES_MAX:
            message = f"the cluster already has the maximum of {RESOURCES_MAX:,} {_RESOURCE}s"
            raise Rejection("FailedPrecondition", f"cannot create {key}: {message}")
        before = CustomResource(spec=spec, created_at=now, updated_at=now)
    if before.removing:
        raise Rejection("FailedPrecondition", f"{_RESOURCE} {key} is being removed")
    return _with(state, replace(before, spec=spec, version=state.index, updated_at=now))


def _remove(state: ClusterState, command: c.RemoveCustomResource) -> ClusterState:
    before = existing(state.custom_resources, command.key, _RESOURCE)
    if command.expected_version:
        expect_version(before, command.expected_version, f"{_RESOURCE} {command.key}")
    if command.force or not state.custom_resource_definitions[before.spec.kind].spec.controlled:
        return _without(state, command.key)
    if before.removing:
        return state
    return _with(state, replace(before, removing=True, version=state.index, updated_at=command.now))


def _set_status(state: ClusterState, command: c.SetCustomResourceStatus) -> ClusterState:
    before = existing(state.custom_resources, command.key, _RESOURCE)
    observed, what = command.status.observed_version, f"{_RESOURCE} {command.key}"
    if observed > before.version:
        message = f"observed_version is {observed}, but {what} has version {before.version}"
        raise Rejection("FailedPrecondition", message)
    if observed < before.status.observed_version:
        newer = before.status.observed_version
        message = f"{what} already has a status for version {newer}, which is newer than {observed}"
        raise Rejection("Conflict", message)
    return _with(state, replace(before, status=command.status))


def _finish_deletion(state: ClusterState, command: c.FinishCustomResourceDeletion) -> ClusterState:
    before = existing(state.custom_resources, command.key, _RESOURCE)
    if command.expected_version:
        expect_version(before, command.expected_version, f"{_RESOURCE} {command.key}")
    if not before.removing:
        raise Rejection("FailedPrecondition", f"{_RESOURCE} {command.key} is not being removed")
    return _without(state, command.key)


def _with(state: ClusterState, resource: CustomResource) -> ClusterState:
    key = resource.spec.key
    before = state.custom_resources.get(key)
    growth = resource.size - (before.size if before is not None else 0)
    if growth > 0 and state.custom_resource_bytes() + growth > TOTAL_BYTES_MAX:
        message = f"all {_RESOURCE}s together would exceed the limit of {TOTAL_BYTES_MAX >> 20} MiB"
        raise Rejection("FailedPrecondition", f"cannot store {key}: {message}")
    return replace(state, custom_resources=maps.put(state.custom_resources, key, resource))


def _without(state: ClusterState, key: str) -> ClusterState:
    return replace(state, custom_resources=maps.without(state.custom_resources, key))
