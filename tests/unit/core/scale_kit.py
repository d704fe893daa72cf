"""Builds clusters with more nodes than `a_node` has addresses for."""

from collections.abc import Mapping
from dataclasses import replace

from warren.model.nodes import Node
from warren.state import maps
from warren.testing.builders import a_node


def many_nodes(count: int) -> Mapping[str, Node]:
    """Returns the ready workers w1, w2 and so on, by ID."""
    nodes = {}
    for number in range(1, count + 1):
        node, (high, low) = a_node(f"w{number}"), divmod(number, 256)
        mesh = replace(
            node.mesh, address=f"10.86.{high}.{low}", subnet=f"10.{88 + high}.{low}.0/24"
        )
        nodes[node.id] = replace(node, mesh=mesh)
    return maps.bucketed(nodes)
