"""Defines the invariants between imports, services and exports.

Each function returns the message of the first violation, or an empty string. The API checks them
for dry runs, and `apply` checks them again, because two requests may race.
"""

from warren.model.imports import ImportSpec
from warren.model.links import EXPORT_NUMBERS
from warren.model.services import Service, ServiceSpec
from warren.state.cluster import ClusterState


def local_service(state: ClusterState, name: str) -> Service | None:
    """Returns the service that shares the import's name, unless it is being removed."""
    service = state.services.get(name)
    return service if service is not None and not service.removing else None


def import_conflict(state: ClusterState, spec: ImportSpec) -> str:
    """Checks an import against the local services."""
    name, path = spec.name, f"imports.{spec.name}"
    local = local_service(state, name)
    if local is not None and local.spec.is_job:
        return f"{path}.name: {name} is a job, which cannot fail over; choose another name"
    if local is not None and _callers_differ(spec, local.spec):
        return (
            f"{path}.allow_from: the allow_from of the local service {name} applies to the import "
            "too; set the callers there, and leave this list empty"
        )
    if name in state.imports:
        return ""
    holders = (
        each.spec
        for each in state.services.values()
        if name in each.spec.aliases and each.spec.name != name and not each.removing
    )
    if (holder := min(holders, key=lambda each: each.name, default=None)) is not None:
        return f"{path}.name: {name} is an alias of service {holder.name} in stack {holder.stack}"
    return ""


def service_conflict(state: ClusterState, spec: ServiceSpec) -> str:
    """Checks a service against the imports, and against the number of exports to each peer."""
    name = spec.name
    imported = state.imports.get(name)
    if imported is not None and spec.is_job:
        return f"{name}.name: there is an import {name}, and a job cannot share its name"
    if imported is not None and _callers_differ(imported.spec, spec):
        return (
            f"{name}.allow_from: would replace the allow_from of import {name} "
            f"({', '.join(imported.spec.allow_from)}); list the same callers, or clear that list"
        )
    for index, alias in enumerate(spec.aliases):
        if alias != name and alias in state.imports:
            return f"{name}.aliases[{index}]: the name {alias} is already used by an import"
    for index, peer in enumerate(spec.export_to):
        exported = state.exported_to(peer)
        if name not in exported and len(exported) >= len(EXPORT_NUMBERS):
            return (
                f"{name}.export_to[{index}]: {len(exported)} services are already exported to "
                f"{peer}, which is the limit for one peer"
            )
    return ""


def _callers_differ(imported: ImportSpec, service: ServiceSpec) -> bool:
    """Returns whether the import has callers of its own.

    It may repeat the service's, so that the name stays restricted while a service moves.
    """
    return bool(imported.allow_from) and set(imported.allow_from) != set(service.allow_from)
