"""Indexes the mesh addresses, task subnets and mesh keys that nodes have.

Like the task index, it lives in the state's cache and is updated incrementally, so each address is
parsed once. The allocator finds free addresses in it, and `AddNode` checks a new node against it.
"""

from bisect import bisect_left, insort
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Network
from typing import TypeVar

from warren.model.nodes import Node, NodeMesh
from warren.state import maps

Span = tuple[int, int]
"""The first and the last address of a network."""
T = TypeVar("T", Span, str)


@dataclass(frozen=True, slots=True, kw_only=True)
class MeshIndex:
    """The nodes of one state, with sorted lists of what they use in the mesh."""

    nodes: Mapping[str, Node] = field(default_factory=dict)
    addresses: tuple[Span, ...] = ()
    subnets: tuple[Span, ...] = ()
    keys: tuple[str, ...] = ()

    def conflicts_with(self, mesh: NodeMesh) -> bool:
        """Returns True if the address, the key or a part of the subnet is in use."""
        place = bisect_left(self.keys, mesh.public_key)
        return (
            self.keys[place : place + 1] == (mesh.public_key,)
            or _overlaps(self.addresses, span_of(mesh.address))
            or _overlaps(self.subnets, span_of(mesh.subnet))
        )


def advance(before: MeshIndex, nodes: Mapping[str, Node]) -> MeshIndex:
    """Returns the index updated for `nodes`, which may come from any state."""
    if before.nodes is nodes:
        return before
    changes = [
        (old and old.mesh, new and new.mesh)
        for _, old, new in maps.changes(before.nodes, nodes)
        if old is None or new is None or old.mesh is not new.mesh
    ]
    removed, added = [old for old, _ in changes if old], [new for _, new in changes if new]
    return replace(_changed(before, removed, added), nodes=nodes)


def reserve(index: MeshIndex, meshes: Collection[NodeMesh]) -> MeshIndex:
    """Returns an index in which `meshes` are in use as well. It must not be passed to `advance`."""
    return _changed(index, (), meshes)


def span_of(network: str) -> Span:
    """Returns the span of a network or a single address."""
    parsed = IPv4Network(network)
    first = int(parsed.network_address)
    return first, first + 2 ** (32 - parsed.prefixlen) - 1


def _changed(
    index: MeshIndex, removed: Collection[NodeMesh], added: Collection[NodeMesh]
) -> MeshIndex:
    both = removed, added
    return replace(
        index,
        addresses=_edited(index.addresses, *([span_of(m.address) for m in each] for each in both)),
        subnets=_edited(index.subnets, *([span_of(m.subnet) for m in each] for each in both)),
        keys=_edited(index.keys, *([m.public_key for m in each] for each in both)),
    )


def _edited(ordered: tuple[T, ...], removed: list[T], added: list[T]) -> tuple[T, ...]:
    values = list(ordered)
    for value in removed:
        del values[bisect_left(values, value)]
    for value in added:
        insort(values, value)
    return tuple(values)


def _overlaps(spans: tuple[Span, ...], span: Span) -> bool:
    """Checks only the last span that starts early enough, because the spans are disjoint."""
    first, last = span
    place = bisect_left(spans, (last + 1, 0))
    return place > 0 and spans[place - 1][1] >= first
