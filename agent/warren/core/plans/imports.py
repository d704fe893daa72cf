"""Describes what a change does to imports and exports, for plans and dry runs.

The lines come from the stored catalogs, so a dry run asks no peer. They say how old the
information is instead. A cluster without imports and exports gets no output.
"""

from collections.abc import Iterator
from datetime import datetime, timedelta

from warren.core import names
from warren.core.federation import import_views
from warren.core.traffic import network_policy
from warren.model.imports import ImportSourceView, ImportView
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
        if not each.removing and import_views.short_name(each.spec) == name
    )
    found = (*view.warnings, *sorted(import_views.shadowing_warning(each, name) for each in hiding))
    return tuple(f"import {name}: {each}" for each in found)


def removal_lines(state: ClusterState, name: str) -> tuple[str, ...]:
    """Says what happens to the name and the address if the import is removed."""
    vip = state.imports[name].vip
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
    state: ClusterState, before: ServiceSpec | None, after: ServiceSpec | None
) -> tuple[str, ...]:
    """Returns the plan lines for a change to a service. `after` is None if it is removed."""
    found = list(_export_lines(state, before, after))
    name = (after or before).name  # type: ignore[union-attr]
    imported = state.imports.get(name)
    if imported is not None and before is None:
        found.append(f"{name} shares {imported.vip} with the import, and local tasks come first")
    elif imported is not None and after is None:
        peers = names.format_list(imported.spec.from_)
        found.append(f"{name} keeps {imported.vip} as an import, and is served by {peers}")
    return tuple(found)


def removal_warnings(state: ClusterState, before: ServiceSpec) -> tuple[str, ...]:
    """Warns if the service's `allow_from` has been protecting an import that outlives it."""
    imported = state.imports.get(before.name)
    if imported is None or imported.spec.allow_from or not before.allow_from:
        return ()
    who = "no service" if network_policy.is_closed(state) else "every service"
    return (f"import {before.name} has no allow_from of its own, so {who} may call it from now on",)


def service_warnings(state: ClusterState, spec: ServiceSpec) -> Iterator[str]:
    """Yields the warnings about a service's exports, and about the imports that it affects."""
    for peer in spec.export_to:
        if peer not in state.peerings:
            yield f"export_to names {peer}, but there is no such peering"
    if spec.export_to and spec.mtls is MtlsMode.STRICT:
        peers = names.format_list(spec.export_to)
        yield (
            f"mtls: strict does not apply to {peers}: a peer's calls arrive from a border node, "
            "without mutual TLS"
        )
    if not state.imports:
        return
    if (imported := state.imports.get(spec.name)) is not None:
        yield from import_views.port_warnings(state, imported.spec, spec)
    if (name := import_views.short_name(spec)) in state.imports:
        yield import_views.shadowing_warning(spec, name)


def _export_lines(
    state: ClusterState, before: ServiceSpec | None, after: ServiceSpec | None
) -> Iterator[str]:
    old, new = (spec.export_to if spec is not None else () for spec in (before, after))
    for peer in new:
        if after is not None and peer not in old and peer in state.peerings:
            yield f"export to {peer}: {peer} may call {after.name}"
    for peer in old:
        if before is not None and peer not in new and (peering := state.peerings.get(peer)):
            catalog = peering.catalog
            is_used = catalog is not None and before.name in catalog.imported_services
            effect = f": {peer} imports {before.name}, and loses it" if is_used else ""
            yield f"stop exporting to {peer}{effect}"
