"""Computes the catalog that this cluster sends to each peer.

The leader keeps the result from one state to the next. `advance` looks only at the objects whose
identity changed, and rebuilds only the catalogs that depend on them. A write that concerns no peer
therefore costs the same with 100 peerings as with one.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime

from warren.core.base import imported_files
from warren.core.catalogs import export_readiness
from warren.core.catalogs.export_readiness import Readiness
from warren.core.cluster import ca_rotation
from warren.core.federation import credentials, lifecycle, links, public_names
from warren.model.catalogs import Catalog, ExportedPort, ExportedService
from warren.model.links import PeeringRole
from warren.model.nodes import Node, NodeRole, NodeState
from warren.model.peerings import Peering
from warren.model.services import NetworkMode, Port, Service
from warren.state import maps
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class _Export:
    """What the catalogs say about one service, apart from its numbers."""

    peers: tuple[str, ...]
    ports: tuple[ExportedPort, ...]
    open_ports: bool
    readiness: Readiness


@dataclass(frozen=True, slots=True, kw_only=True)
class Catalogs:
    """The catalogs for all peers in one cluster state."""

    state: ClusterState = field(default_factory=ClusterState)
    by_peering: Mapping[str, Catalog] = field(default_factory=dict)
    exports: Mapping[str, _Export] = field(default_factory=dict)
    recovering: Mapping[str, datetime] = field(default_factory=dict)
    """The time at which each recovering service is announced as ready."""

    @property
    def due_at(self) -> datetime | None:
        """The time at which `advance` must be called, even if the state stays the same."""
        return min(self.recovering.values(), default=None)


def advance(before: Catalogs, state: ClusterState, now: datetime) -> Catalogs:
    """Returns the catalogs for another state. Unchanged catalogs keep their identity."""
    if not state.peerings:
        return Catalogs()
    exports = _changed_exports(before, state, now)
    after = Catalogs(
        state=state,
        exports=maps.updated(before.exports, exports),
        recovering=maps.updated(
            before.recovering,
            {name: e.readiness.ready_at if e else None for name, e in exports.items()},
        ),
    )
    affected = set(_affected_peers(before.state, state))
    for name, export in exports.items():
        affected.update(*(each.peers for each in (before.exports.get(name), export) if each))
    changed: dict[str, Catalog | None] = {}
    for name in affected:
        peering = state.peerings.get(name)
        catalog = _describe(state, peering, after.exports) if peering is not None else None
        if catalog != before.by_peering.get(name):
            changed[name] = catalog
    return replace(after, by_peering=maps.updated(before.by_peering, changed))


def exported_ports(ports: Iterable[Port]) -> tuple[ExportedPort, ...]:
    """Returns the target ports as sorted ranges, of which no two overlap."""
    merged: list[ExportedPort] = []
    for port in sorted(ports, key=lambda each: (each.protocol.value, each.target)):
        last = port.target + port.count - 1
        if merged and merged[-1].protocol is port.protocol and port.target <= merged[-1].last:
            merged[-1] = replace(merged[-1], last=max(last, merged[-1].last))
        else:
            merged.append(ExportedPort(protocol=port.protocol, first=port.target, last=last))
    return tuple(merged)


def _changed_exports(
    before: Catalogs, state: ClusterState, now: datetime
) -> dict[str, _Export | None]:
    """Returns the exports that differ from `before`, with None for those that have ended."""
    old = before.state
    names = {name for name, due in before.recovering.items() if due <= now}
    for name, _, service in maps.changes(old.services, state.services):
        if name in before.exports or (service is not None and service.spec.export_to):
            names.add(name)
    if before.exports:
        names.update(name for name in _with_changed_tasks(old, state) if name in before.exports)
    changed = {}
    for name in names:
        was = before.exports.get(name)
        export = _export(
            state, state.services.get(name), was.readiness if was else Readiness(), now
        )
        # A new leader cannot know whether a service that is not ready has ever been.
        if export is not None and old.cluster is None and not export.readiness.ready:
            export = replace(export, readiness=Readiness(has_failed=True))
        if export != was:
            changed[name] = export
    return changed


def _with_changed_tasks(old: ClusterState, state: ClusterState) -> Iterator[str]:
    for _, was, task in maps.changes(old.tasks, state.tasks):
        if either := task or was:
            yield either.service
    for node_id, was_node, node in maps.changes(old.nodes, state.nodes):
        if _is_down(was_node) != _is_down(node):
            yield from (task.service for task in state.tasks_on(node_id))


def _is_down(node: Node | None) -> bool:
    return node is None or node.status.state is NodeState.DOWN


def _export(
    state: ClusterState, service: Service | None, readiness: Readiness, now: datetime
) -> _Export | None:
    if service is None or service.removing or not service.spec.export_to:
        return None
    spec = service.spec
    has_task = export_readiness.has_ready_task(state, spec.name)
    return _Export(
        peers=spec.export_to,
        ports=exported_ports(spec.ports),
        open_ports=spec.open_ports and spec.network_mode is not NetworkMode.HOST,
        readiness=export_readiness.advance(readiness, now, has_task=has_task),
    )


def _affected_peers(old: ClusterState, state: ClusterState) -> Iterator[str]:
    """Yields the peers whose catalog may differ in something other than an export."""
    nodes = maps.changes(old.nodes, state.nodes)
    if old.cluster is not state.cluster or any(_listed(a) != _listed(b) for _, a, b in nodes):
        yield from state.peerings
    blocks_changed = False
    for name, was, peering in maps.changes(old.peerings, state.peerings):
        blocks_changed |= _blocks(was) != _blocks(peering)
        yield name
    if blocks_changed:
        yield from (n for n, each in state.peerings.items() if each.role is PeeringRole.DIALER)
    for _, *imports in maps.changes(old.imports, state.imports):
        yield from (name for each in imports if each for name in each.spec.from_)
    yield from _with_changed_files(old, state)
    yield from _with_changed_routes(old, state)


def _with_changed_files(old: ClusterState, state: ClusterState) -> Iterator[str]:
    for _, *secrets in maps.changes(old.secrets, state.secrets):
        yield from (name for each in secrets if each for name in each.spec.export_to)
    for _, *configs in maps.changes(old.configs, state.configs):
        yield from (name for each in configs if each for name in each.spec.export_to)


def _with_changed_routes(old: ClusterState, state: ClusterState) -> Iterator[str]:
    for _, *services in maps.changes(old.services, state.services):
        if _routing(services[0]) != _routing(services[1]):
            for spec in (each.spec for each in services if each):
                yield from (name for route in spec.routes for name in route.tls_export_to)
                yield from spec.export_to
    for _, *routes in maps.changes(old.routes, state.routes):
        for route in (each.spec for each in routes if each):
            yield from route.tls_export_to
            if target := state.services.get(route.service):
                yield from target.spec.export_to
    if old.certificates is not state.certificates:
        yield from public_names.certificate_importers(state)


def _listed(node: Node | None) -> object:
    """Returns what catalogs may say about a node, or None if they do not mention it."""
    if node is None or not (node.spec.border or NodeRole.MANAGER in node.spec.roles):
        return None
    return node.spec, node.description, node.mesh


def _routing(service: Service | None) -> object:
    return None if service is None or service.removing else service.spec.routes


def _blocks(peering: Peering | None) -> tuple[str, ...]:
    return tuple(link.block for link in peering.links) if peering is not None else ()


def _describe(state: ClusterState, peering: Peering, exports: Mapping[str, _Export]) -> Catalog:
    cluster, name = state.cluster, peering.spec.name
    assert cluster is not None, "a peering exists only in an initialized cluster"
    imported = {each.spec.remote_name for each in state.imports.values() if name in each.spec.from_}
    catalog = Catalog(
        cluster_id=cluster.id,
        cluster_name=cluster.spec.name,
        link_network=cluster.spec.effective_link_network,
        border_nodes=links.border_nodes(state),
        services=tuple(_services(peering, exports)),
        files=imported_files.exported_files(state, name),
        imported_services=tuple(sorted(imported)),
        acme_thumbprint=public_names.thumbprint_for(state, name),
        ordered_hosts=public_names.ordered_hosts(state, name),
    )
    if peering.role is PeeringRole.ACCEPTOR:
        return replace(
            catalog,
            managers=lifecycle.manager_addresses(state, peering, cluster.spec.api_port),
            ca_certificates=ca_rotation.user_ca(cluster)[0],
            links=links.catalog_links(peering),
        )
    trusted = peering.credential.ca_certificates if peering.credential is not None else ""
    return replace(
        catalog,
        credential_ca=credentials.signer_digest(trusted),
        taken_blocks=links.taken_blocks(state, peering),
    )


def _services(peering: Peering, exports: Mapping[str, _Export]) -> Iterator[ExportedService]:
    for name, number in sorted(peering.export_numbers.items()):
        export = exports.get(name)
        if export is not None and peering.spec.name in export.peers:
            yield ExportedService(
                name=name,
                number=number,
                ports=export.ports,
                open_ports=export.open_ports,
                ready=export.readiness.ready,
            )
