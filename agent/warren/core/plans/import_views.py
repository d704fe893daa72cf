"""Describes imports for users: who serves them, and what is wrong with them.

Everything comes from the stored catalogs and links, so no peer is asked.
"""

from collections.abc import Callable, Iterator
from datetime import datetime

from warren.core.base import names
from warren.core.federation import sources
from warren.core.federation.sources import Source
from warren.core.specs import stack_specs
from warren.core.traffic import network_policy
from warren.model.catalogs import ExportedService
from warren.model.errors import NotFound
from warren.model.imports import ImportSourceView, ImportSpec, ImportView
from warren.model.services import Port, ServiceSpec
from warren.state import imports
from warren.state.cluster import ClusterState

HeardAt = Callable[[str], datetime | None]
"""A function that returns the time of a peer's last message, given the peering's name."""


def view(state: ClusterState, name: str, heard_at: HeardAt = lambda _: None) -> ImportView:
    """Returns the view of an import, or raises NotFound."""
    stored = state.imports.get(name)
    if stored is None:
        raise NotFound(f"import {name} not found")
    found = sources.of_import(state, stored.spec)
    serving = sources.serving(found)
    has_local_service = imports.local_service(state, name) is not None
    local_tasks = sum(task.ready and task.wanted for task in state.tasks_of(name))
    return ImportView(
        spec=stored.spec,
        version=stored.version,
        created_at=stored.created_at,
        vip=stored.vip,
        has_local_service=has_local_service,
        local_tasks=local_tasks,
        peering=serving.name if serving is not None else "",
        peer_percent=0 if serving is None else stored.spec.share if local_tasks else 100,
        sources=tuple(
            ImportSourceView(
                peering=each.name,
                links=len(each.links),
                problem=each.problem,
                heard_at=heard_at(each.name),
            )
            for each in found
        ),
        warnings=tuple(_warnings(state, stored.spec, found)),
        provenance=stored.provenance,
    )


def port_warnings(state: ClusterState, spec: ImportSpec, local: ServiceSpec) -> Iterator[str]:
    """Yields a warning for each peer that lacks ports of the local service."""
    for source in sources.of_import(state, spec):
        exported = source.service
        if exported is None or exported.open_ports:
            continue
        missing = [_port_text(port) for port in local.ports if not _has_port(exported, port)]
        if missing := list(dict.fromkeys(missing)) + ["the other open ports"] * local.open_ports:
            yield (
                f"only common ports fail over: {exported.name} in {source.name} lacks "
                f"{names.format_list(missing)}"
            )


def _warnings(state: ClusterState, spec: ImportSpec, found: tuple[Source, ...]) -> Iterator[str]:
    yield from (each.problem for each in found if each.service is None)
    local = imports.local_service(state, spec.name)
    if local is not None:
        yield from port_warnings(state, spec, local.spec)
    elif spec.share:
        yield f"share has no effect, because there is no local service {spec.name}"
    if local is None:
        yield from _name_warnings(state, spec)
    for caller in network_policy.services_in(spec.allow_from):
        if caller not in state.services:
            yield f"allow_from lists service {caller}, which does not exist"


def _name_warnings(state: ClusterState, spec: ImportSpec) -> Iterator[str]:
    others = (each.spec for each in state.imports.values())
    for kind, shared in (
        ("service", stack_specs.taken_names(spec, state)),
        ("import", stack_specs.shared_names(spec, others)),
    ):
        for name, holder in shared.items():
            yield f"in stack {spec.stack}, the name {name} is also used by {kind} {holder}"


def _has_port(exported: ExportedService, port: Port) -> bool:
    ranges = [each for each in exported.ports if each.protocol is port.protocol]
    first, last = port.target, port.target + port.count - 1
    for each in sorted(ranges, key=lambda each: each.first):
        if each.first <= first <= each.last:
            first = each.last + 1
    return first > last


def _port_text(port: Port) -> str:
    end = f"-{port.target_end}" if port.target_end else ""
    return f"{port.target}{end}/{port.protocol.value}"
