"""Tests the index of the mesh addresses, task subnets and mesh keys that are in use."""

import random
from dataclasses import replace

import pytest
from warren.model.nodes import Node
from warren.state.mesh_index import MeshIndex, advance
from warren.testing.builders import a_mesh_key, a_node


@pytest.mark.parametrize(
    ("change", "conflicts"),
    [
        ({}, False),
        ({"address": "10.86.0.4"}, True),
        ({"public_key": a_mesh_key("w2")}, True),
        ({"subnet": "10.88.2.0/24"}, True),
        ({"subnet": "10.88.2.128/25"}, True),
        ({"subnet": "10.88.0.0/16"}, True),
        ({"subnet": "10.88.0.0/23"}, False),
        ({"subnet": "10.88.5.0/24"}, False),
    ],
)
def test_finds_conflicts(change: dict[str, str], *, conflicts: bool) -> None:
    index = advance(MeshIndex(), {name: a_node(name) for name in ("w2", "w4")})

    assert index.conflicts_with(replace(a_node("w3").mesh, **change)) is conflicts  # type: ignore[arg-type]


def test_an_updated_index_equals_a_new_one() -> None:
    chance = random.Random(1)
    index = MeshIndex()
    nodes: dict[str, Node] = {}
    for _ in range(100):
        nodes = dict(nodes)
        for name in chance.sample([f"w{number}" for number in range(8)], 2):
            nodes[name] = a_node(name, number=chance.randrange(20))
        nodes.pop(f"w{chance.randrange(8)}", None)

        index = advance(index, nodes)

        assert index == advance(MeshIndex(), nodes)
