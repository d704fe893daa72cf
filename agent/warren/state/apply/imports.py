"""Applies the commands that change imports. Their invariants are in `state/imports.py`.

An import and a service with the same name have the same virtual IP. Whichever is created second
takes the address of the first, so the address lasts until both are gone.
"""

from warren.model.imports import Import
from warren.model.records import replace
from warren.model.services import ServiceSpec
from warren.state import commands as c
from warren.state import imports, maps, vips
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing, expect_version


def put(state: ClusterState, command: c.PutImport) -> ClusterState:
    """Creates or updates an import."""
    spec, name = command.spec, command.spec.name
    before = state.imports.get(name)
    expect_version(before, command.expected_version, f"import {name}")
    if conflict := imports.import_conflict(state, spec):
        raise Rejection("FailedPrecondition", conflict)
    if before is not None:
        stored = replace(before, spec=spec, version=state.index, updated_at=command.now)
    else:
        state, vip = _allocate(state, name)
        stored = Import(
            spec=spec, version=state.index, created_at=command.now, updated_at=command.now, vip=vip
        )
    return replace(state, imports=maps.put(state.imports, name, stored))


def remove(state: ClusterState, command: c.RemoveImport) -> ClusterState:
    """Removes an import."""
    before = existing(state.imports, command.name, "import")
    if command.expected_version:
        expect_version(before, command.expected_version, f"import {command.name}")
    return replace(state, imports=maps.without(state.imports, command.name))


def validate_service(state: ClusterState, spec: ServiceSpec) -> None:
    """Rejects the command if the service conflicts with an import, or is one export too many."""
    if conflict := imports.service_conflict(state, spec):
        raise Rejection("FailedPrecondition", conflict)


def _allocate(state: ClusterState, name: str) -> tuple[ClusterState, str]:
    """Returns a new import's address, which a local service that still lacks one gets as well."""
    service = state.services.get(name)
    if service is not None and service.vip:
        return state, service.vip
    vip = next(vips.free(state, name), None)
    if vip is None:
        raise Rejection("FailedPrecondition", f"vip_network has no address for import {name}")
    if service is not None:
        state = replace(state, services=maps.put(state.services, name, replace(service, vip=vip)))
    return state, vip
