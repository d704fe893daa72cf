"""Describes what a change does to imports and exports, for plans and dry runs.

The lines come from the stored catalogs, so a dry run asks no peer. They say how old the
information is instead. A cluster without imports and exports gets no output.
"""

from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta

from warren.core.base import names
from warren.core.plans import import_views
from warren.core.specs import stack_specs
from warren.core.traffic import network_policy
from warren.model import stacks
from warren.model.imports import Import, ImportSourceView, ImportSpec, ImportView
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.proxies import MtlsMode
from warren.model.services import ServiceSpec
from warren.state import imports
from warren.state.cluster import ClusterState

_AGE_UNITS = (("d", 86_400), ("h", 3600), ("min", 60))

# ------------------------------------------------------------------ imports


def lines(view: ImportView, now: datetime) -> tuple[str, ...]:
    """Returns a line for each peer, such as `billing: from west, 2 links (heard 4 s ago)`."""
    return tuple(f"{view.spec.name}: {_source_line(view, each, now)}" for each in view.sources)


def warnings(state: ClusterState, view: ImportView) -> tuple[str, ...]:
    """Returns the warnings for an import that `state` contains. Each starts with its name."""
    name = view.spec.name
    hiding = (
        each.spec
        for each in state.services.values()
        if not each.removing and _short_name(each.spec) == name
    )
    found = (*view.warnings, *sorted(_shadowing_warning(each, name) for each in hiding))
    return tuple(f"import {name}: {each}" for each in found)


def removal_lines(state: ClusterState, removed: Import) -> tuple[str, ...]:
    """Says what happens to the name and the address if the import is removed."""
    name, vip = removed.spec.name, removed.vip
    if imports.local_service(state, name) is not None:
        return (f"{name}: the local service keeps {vip}, and no longer fails over",)
    return (f"{name}: the name no longer resolves, and {vip} is released",)


def _source_line(view: ImportView, source: ImportSourceView, now: datetime) -> str:
    age = f" (heard {_age(now - source.heard_at)} ago)" if source.heard_at is not None else ""
    if source.problem:
        return f"{source.problem}{age}"
    role = ""
    if source.peering != view.peering:
        role = f" if {view.peering} fails"
    elif view.has_local_service and view.spec.share:
        role = f" for {view.spec.share}% of connections"
    elif view.has_local_service:
        role = " when no local task is ready"
    return f"from {source.peering}{role}, {names.count(source.links, 'link')}{age}"


def _age(age: timedelta) -> str:
    seconds = max(0, int(age.total_seconds()))
    for unit, size in _AGE_UNITS:
        if seconds >= 2 * size:
            return f"{seconds // size} {unit}"
    return f"{seconds} s"


# ------------------------------------------------------------------ services


def service_lines(
    state: ClusterState, before: ServiceSpec | None, after: ServiceSpec
) -> tuple[str, ...]:
    """Returns the plan lines for a service that is created or changed in `state`."""
    name, old = after.name, before.export_to if before is not None else ()
    found = [
        f"export to {peer}: {peer} may call {name}"
        for peer in after.export_to
        if peer not in old and peer in state.peerings
    ]
    found += _withdrawal_lines(state, name, (each for each in old if each not in after.export_to))
    if before is None and (imported := state.imports.get(name)) is not None:
        found.append(f"{name} shares {imported.vip} with the import, and local tasks come first")
    return tuple(found)


def service_removal_lines(state: ClusterState, spec: ServiceSpec) -> tuple[str, ...]:
    """Says which peers lose a service that is removed, and whether an import takes its place."""
    found = list(_withdrawal_lines(state, spec.name, spec.export_to))
    if (imported := state.imports.get(spec.name)) is not None:
        peers = names.format_list(imported.spec.from_)
        found.append(f"{spec.name} keeps {imported.vip} as an import from {peers}")
        found += _name_lines(state, spec, imported.spec)
        if spec.allow_from and not imported.spec.allow_from:
            who = "no service" if network_policy.is_closed(state) else "every service"
            found.append(f"the import has no allow_from, so {who} may then call {spec.name}")
    return tuple(found)


def _name_lines(state: ClusterState, removed: ServiceSpec, imported: ImportSpec) -> Iterator[str]:
    """Says which of the names that a service had in its stack lead to the import."""
    own = stacks.names_of(removed.stack, removed.name, removed.aliases) if removed.stack else ()
    taken = stack_specs.taken_names(removed, state)
    had = [each for each in own if each not in taken]
    has = stacks.names_of(imported.stack, imported.name, imported.aliases)
    kept = [each for each in had if each in has and imported.stack == removed.stack]
    if kept:
        yield f"in stack {removed.stack}, the import keeps {names.format_list(kept)}"
    if lost := [each for each in had if each not in kept and each != removed.name]:
        yield (
            f"stack {removed.stack} can no longer resolve {names.format_list(lost)}: set stack and "
            "aliases on the import"
        )
    if any(port.name for port in removed.ports):
        yield "an import has no port names, so their SRV records are removed"


def prune_lines(before: ClusterState, after: ClusterState, key: ObjectKey) -> tuple[str, ...]:
    """Returns the plan lines for an object that a declaration prunes on its way to `after`."""
    if key.kind is ObjectKind.SERVICE:
        return service_removal_lines(after, before.services[key.name].spec)
    if key.kind is ObjectKind.IMPORT:
        return removal_lines(after, before.imports[key.name])
    return ()


def status_warnings(state: ClusterState, spec: ServiceSpec) -> Iterator[str]:
    """Yields the lasting problems of a service's exports, and of its failover to an import."""
    for peer in spec.export_to:
        if peer not in state.peerings:
            yield f"export_to lists peering {peer}, which does not exist, so it has no effect"
    if (imported := state.imports.get(spec.name)) is not None:
        yield from import_views.port_warnings(state, imported.spec, spec)


def change_warnings(
    state: ClusterState, before: ServiceSpec | None, after: ServiceSpec, *, dry_run: bool
) -> Iterator[str]:
    """Yields the warnings for a change to a service. Each starts with the service's name.

    A real change leaves out the lasting problems, because the service's status then has them.
    """
    found = list(status_warnings(state, after)) if dry_run else []
    told = before.export_to if before is not None and before.mtls is MtlsMode.STRICT else ()
    peers = [each for each in after.export_to if each not in told]
    if peers and after.mtls is MtlsMode.STRICT:
        found.append(
            f"mtls: strict does not apply to {names.format_list(peers)}: a peer's calls arrive "
            "from a border node, without mutual TLS"
        )
    is_new_in_stack = before is None or before.stack != after.stack
    if is_new_in_stack and (name := _short_name(after)) in state.imports:
        found.append(_shadowing_warning(after, name))
    return (f"{after.name}: {each}" for each in found)


def _withdrawal_lines(state: ClusterState, name: str, peers: Iterable[str]) -> Iterator[str]:
    for peer in peers:
        if (peering := state.peerings.get(peer)) is not None:
            is_used = peering.catalog is not None and name in peering.catalog.imported_services
            effect = f": {peer} imports {name}, and can no longer call it" if is_used else ""
            yield f"stop exporting to {peer}{effect}"


def _short_name(service: ServiceSpec) -> str:
    """Returns the name that a service has within its stack, or "" if it has no other."""
    if not service.stack or service.is_job:
        return ""
    (name,) = stacks.names_of(service.stack, service.name, ())
    return name if name != service.name else ""


def _shadowing_warning(service: ServiceSpec, name: str) -> str:
    return (
        f"in stack {service.stack}, the name {name} resolves to service {service.name}, not to "
        "the import"
    )
