"""Converts mesh measurements to plain data and lists problems."""

from collections.abc import Collection, Iterator
from dataclasses import replace
from datetime import timedelta
from typing import Any

from warren.model.errors import NotFound
from warren.model.nodes import NodeState
from warren.model.views import MeshView


def select(view: MeshView, nodes: Collection[str], among: Collection[str]) -> MeshView:
    """Returns the part of a view that these arguments of `Client.measure_mesh` ask for."""
    named = frozenset(nodes)
    if unknown := named - {each.name for each in view.nodes}:
        raise NotFound(f"node {min(unknown)} not found")
    if among:
        names = named.union(among)
        view = replace(
            view,
            nodes=tuple(each for each in view.nodes if each.name in names),
            links=tuple(each for each in view.links if {each.source, each.target} <= names),
        )
    if not named:
        return view
    return replace(view, links=tuple(e for e in view.links if named & {e.source, e.target}))


def mesh(view: MeshView) -> dict[str, Any]:
    """Returns the measured mesh: its nodes, the links between them, and any problems."""
    return {
        "mtu": view.mtu,
        "nodes": [
            {
                "name": each.name,
                "state": each.state.value,
                "address": each.mesh.address,
                "subnet": each.mesh.subnet,
                "endpoint": each.mesh.endpoint,
                "public_key": each.mesh.public_key,
                "rotating": each.mesh.rotating,
                "mtu": each.mtu,
                "trouble": each.trouble,
            }
            for each in view.nodes
        ],
        "links": [
            {
                "source": each.source,
                "target": each.target,
                "reachable": each.reachable,
                "latency_ms": round(each.latency / timedelta(milliseconds=1), 3)
                if each.reachable
                else None,
                "mtu": each.mtu,
                "handshake_age_s": None
                if each.handshake_age is None
                else round(each.handshake_age.total_seconds(), 1),
                "endpoint": each.endpoint,
                "received_bytes": each.received_bytes,
                "sent_bytes": each.sent_bytes,
            }
            for each in view.links
        ],
        "problems": list(mesh_problems(view)),
        "sampled": view.sampled,
        "skipped_nodes": list(view.skipped),
    }


def mesh_problems(view: MeshView) -> Iterator[str]:
    """Yields a message for each problem in the mesh."""
    down = {each.name for each in view.nodes if each.state is not NodeState.READY}
    for node in view.nodes:
        if node.name in down:
            yield f"{node.name} is {node.state.value}"
        elif node.trouble:
            yield f"{node.name} could not measure the mesh: {node.trouble}"
    for link in view.links:
        if down & {link.source, link.target}:
            continue  # The node is already reported as down.
        direction = f"from {link.source} to {link.target}"
        if not link.reachable:
            yield (
                f"no traffic passes {direction} through the mesh (endpoint "
                f"{link.endpoint or 'unknown'})"
            )
        elif link.mtu < view.mtu:
            yield f"the path MTU {direction} is {link.mtu} bytes, but the mesh uses {view.mtu}"
