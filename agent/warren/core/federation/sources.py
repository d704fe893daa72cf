"""Chooses the peer that serves an import.

The choice depends only on the stored catalogs and links. A peer whose managers are unreachable
therefore keeps serving for as long as its links are up.
"""

from dataclasses import dataclass

from warren.core.placement import eligibility
from warren.model.catalogs import ExportedService
from warren.model.imports import ImportSpec
from warren.model.links import Link
from warren.model.nodes import NodeState
from warren.model.peerings import Peering
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class Source:
    """One of an import's peers. It can serve the import if there is no `problem`."""

    name: str
    service: ExportedService | None = None
    links: tuple[Link, ...] = ()
    problem: str = ""


def of_import(state: ClusterState, spec: ImportSpec) -> tuple[Source, ...]:
    """Returns the import's peers, in order of preference."""
    return tuple(_source(state, name, spec.remote_name) for name in spec.from_)


def serving(sources: tuple[Source, ...]) -> Source | None:
    """Returns the first peer that can serve the import, if any."""
    return next((each for each in sources if not each.problem), None)


def usable_links(state: ClusterState, peering: Peering) -> tuple[Link, ...]:
    """Returns the links that should get new connections.

    A border node that has lost power cannot report its links as down. Links on silent nodes are
    therefore used only if there are no others.
    """
    if peering.spec.paused:
        return ()
    links = tuple(each for each in peering.links if each.up and _is_alive(state, each.node_id))
    silent = eligibility.silent_nodes(state)
    return tuple(each for each in links if each.node_id not in silent) or links


def _is_alive(state: ClusterState, node_id: str) -> bool:
    node = state.nodes.get(node_id)
    return node is not None and node.status.state is not NodeState.DOWN


def _source(state: ClusterState, name: str, service: str) -> Source:
    peering = state.peerings.get(name)
    if peering is None:
        return Source(name=name, problem=f"peering {name} not found")
    if peering.catalog is None:
        return Source(name=name, problem=f"{name} has not connected yet")
    exported = peering.catalog.service(service)
    links = usable_links(state, peering)
    problem = ""
    if peering.spec.paused:
        problem = f"the peering with {name} is paused"
    elif exported is None:
        problem = f"{name} does not export {service} to this cluster"
    elif not links:
        problem = f"no link to {name} is up"
    elif not exported.ready:
        problem = f"{service} has no ready task in {name}"
    return Source(name=name, service=exported, links=links, problem=problem)
