"""Tests that `node rm` judges several removals together, against an in-memory manager."""

from dataclasses import replace

import pytest
from warren.api import request_versions
from warren.cli.main import main
from warren.client import connect
from warren.model.nodes import NodeState, NodeStatus
from warren.model.services import ServiceSpec
from warren.testing.builders import NOON, a_node

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.images import an_image

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]


@pytest.fixture
def holders(endpoint, manager, monkeypatch, tmp_path):
    """Returns two nodes that are down, and have the only copies of an image that is in use."""
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)
    with connect(endpoints=[endpoint]) as client:
        digest = client.push_image(an_image(tmp_path), "shop:1").digest
        client.apply_service(ServiceSpec(name="web", image="shop:1"), ["image"])
    state, down = manager.state, NodeStatus(state=NodeState.DOWN, since=NOON)
    nodes = {name: replace(a_node(name), status=down) for name in ("w4", "w5")}
    image = replace(state.images[digest], holders=tuple(nodes))
    manager.state = replace(state, nodes={**state.nodes, **nodes}, images={digest: image})
    return list(nodes)


@pytest.mark.parametrize("words", [(), ("--dry-run",)])
def test_no_node_is_removed_if_one_removal_rules_out_the_next(holders, manager, capsys, words):
    code = main(["node", "rm", *holders, *words])

    assert code == 1
    assert "w5 has the last copy of shop:1" in capsys.readouterr().err
    assert set(holders) <= set(manager.state.nodes)


@pytest.mark.parametrize("words", [(), ("--dry-run",)])
def test_a_forced_removal_of_all_holders_warns(holders, manager, capsys, words):
    ready = {name: a_node(name) for name in holders}
    manager.state = replace(manager.state, nodes={**manager.state.nodes, **ready})

    code = main(["node", "rm", *holders, "--force", *words])

    assert code == 0
    assert "w5 has the last copy of image shop:1" in capsys.readouterr().err
    assert ("w5" in manager.state.nodes) == bool(words)


def test_older_managers_still_remove_several_nodes(holders, manager, capsys, monkeypatch):
    monkeypatch.setattr(request_versions, "supported_by", lambda _: 6)

    code = main(["node", "rm", *holders, "--force"])

    assert code == 0
    assert "each node is checked on its own" in capsys.readouterr().err
    assert not set(holders) & set(manager.state.nodes)
