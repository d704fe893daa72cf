"""Adds imports to the service traffic in assignments, for `core/assignments/assignment.py`.

The leader chooses the peer, and each node chooses between that peer and the local tasks
(`model/failover.py`). An import without a local service looks like a service without tasks, so it
has the usual DNS name, and an older agent refuses its connections.
"""

from collections.abc import Iterator
from dataclasses import replace

from warren.core.federation import sources
from warren.core.federation.sources import Source
from warren.core.placement import eligibility
from warren.core.traffic import port_lists
from warren.model import failover
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.imports import Import
from warren.model.links import Link, address_in
from warren.model.nodes import Node, NodeState
from warren.state import maps
from warren.state.cluster import ClusterState


def affected(old: ClusterState, state: ClusterState) -> set[str]:
    """Returns the names of the imports whose traffic may differ between the two states."""
    if not old.imports and not state.imports:
        return set()
    names = set(maps.changed_keys(old.imports, state.imports))
    peerings = set(maps.changed_keys(old.peerings, state.peerings))
    changes = maps.changes(old.nodes, state.nodes)
    if nodes := {each for each, was, node in changes if _liveness(was) != _liveness(node)}:
        peerings.update(
            name
            for name, peering in state.peerings.items()
            if any(link.node_id in nodes for link in peering.links)
        )
    if peerings:
        names.update(n for n, each in state.imports.items() if peerings & {*each.spec.from_})
    return names


def add(state: ClusterState, stored: Import, local: ServiceTraffic | None) -> ServiceTraffic:
    """Returns the traffic of an import. `local` is that of the service with the same name."""
    imported = _imported(state, stored)
    if local is not None:
        if _is_silent(state, local):
            imported = replace(imported, share=100)
        return replace(local, vip=local.vip or stored.vip, imported=imported)
    ports, scoped_ports = port_lists.for_ports(tuple(map(failover.as_port, imported.ports)))
    return ServiceTraffic(
        name=stored.spec.name,
        vip=stored.vip,
        ports=ports,
        scoped_ports=scoped_ports,
        open_ports=imported.open_ports,
        allow_from=stored.spec.allow_from,
        stack=stored.spec.stack,
        aliases=stored.spec.aliases,
        imported=imported,
    )


def _liveness(node: Node | None) -> tuple[bool, bool] | None:
    if node is None:
        return None
    return node.status.state is NodeState.DOWN, node.status.silent_since is not None


def _is_silent(state: ClusterState, local: ServiceTraffic) -> bool:
    """Returns whether all ready tasks are on silent nodes, which may have lost power."""
    silent = eligibility.silent_nodes(state)
    return bool(local.endpoints) and all(each.node_id in silent for each in local.endpoints)


def _imported(state: ClusterState, stored: Import) -> ImportedTraffic:
    every = sources.of_import(state, stored.spec)
    serving = sources.serving(every)
    # The ports stay while no peer is ready, so that only the endpoints change.
    known = serving or next((each for each in every if each.service is not None), None)
    if known is None or known.service is None:
        return ImportedTraffic(share=stored.spec.share)
    endpoints = tuple(
        Endpoint(address=_address(state, known, link), task_id="", node_id=link.node_id, slot=0)
        for link in (known.links if serving else ())
    )
    reachable = {address for each in every for address in _reachable(state, each)}
    return ImportedTraffic(
        peering=serving.name if serving else "",
        endpoints=endpoints,
        ports=known.service.ports,
        open_ports=known.service.open_ports,
        share=stored.spec.share,
        standby=tuple(sorted(reachable - {each.address for each in endpoints})),
    )


def _reachable(state: ClusterState, source: Source) -> Iterator[str]:
    """Yields the export's address on each link that can keep its open connections."""
    if source.service is not None and source.links:
        links = state.peerings[source.name].links
        yield from (_address(state, source, link) for link in links if _is_intact(state, link))


def _is_intact(state: ClusterState, link: Link) -> bool:
    node = state.nodes.get(link.node_id)
    return link.up and node is not None and node.status.state is not NodeState.DOWN


def _address(state: ClusterState, source: Source, link: Link) -> str:
    assert source.service is not None, "only an export has an address"
    role = state.peerings[source.name].role
    return address_in(link.block, role.opposite, source.service.number)
