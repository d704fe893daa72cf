"""Builds peerings, links and imports for tests, in the style of `builders.py`."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from warren.model.catalogs import Catalog, ExportedPort, ExportedService
from warren.model.imports import Import, ImportSpec
from warren.model.links import BorderNode, Link, PeeringRole
from warren.model.nodes import Node
from warren.model.peerings import Peering, PeeringSpec
from warren.model.services import Protocol
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_mesh_key, a_node


def a_border_node(name: str = "w1", **values: Any) -> Node:
    """Builds a local border node that has reported its key. `values` are those of `a_node`."""
    node = a_node(name, **values)
    description = replace(node.description, border_key=a_mesh_key(f"border {name}"))
    return replace(node, spec=replace(node.spec, border=True), description=description)


def a_remote_border(name: str = "b1", endpoint: str = "198.51.100.1:51821") -> BorderNode:
    """Builds a border node of a peer. Its ID is its name."""
    key = a_mesh_key(f"remote {name}")
    return BorderNode(node_id=name, name=name, public_key=key, endpoint=endpoint)


def a_link(
    block: str = "10.94.0.0/24", node: str = "w1", remote: str = "b1", *, up: bool = True
) -> Link:
    """Builds a link that is up."""
    return Link(block=block, node_id=node, remote=a_remote_border(remote), up=up, since=NOON)


def an_export(
    name: str = "web", number: int = 2, *, ports: Iterable[int] = (80,), ready: bool = True
) -> ExportedService:
    """Builds a peer's ready service with TCP ports."""
    listed = tuple(ExportedPort(protocol=Protocol.TCP, first=port, last=port) for port in ports)
    return ExportedService(name=name, number=number, ports=listed, ready=ready)


def a_peering(
    name: str = "west",
    *,
    role: PeeringRole = PeeringRole.DIALER,
    services: Iterable[ExportedService] = (),
    links: Iterable[Link] = (),
    paused: bool = False,
) -> Peering:
    """Builds an established peering. `services` are those in the peer's catalog."""
    own = tuple(links)
    catalog = Catalog(
        cluster_id=f"id-of-{name}",
        border_nodes=tuple(dict.fromkeys(each.remote for each in own)),
        services=tuple(services),
    )
    return Peering(
        spec=PeeringSpec(name=name, paused=paused),
        version=1,
        role=role,
        created_at=NOON,
        cluster_id=catalog.cluster_id,
        catalog=catalog,
        links=own,
    )


def an_import(name: str = "web", *, vip: str = "10.92.9.9", **values: Any) -> Import:
    """Builds an import from `west`. `values` are fields of its spec."""
    spec = ImportSpec(name=name, **{"from_": ("west",), **values})
    return Import(spec=spec, version=1, created_at=NOON, updated_at=NOON, vip=vip)


def federated(
    state: ClusterState, *, peerings: Iterable[Peering] = (), imports: Iterable[Import] = ()
) -> ClusterState:
    """Returns the state with these peerings and imports."""
    return replace(
        state,
        peerings={each.spec.name: each for each in peerings},
        imports={each.spec.name: each for each in imports},
    )
