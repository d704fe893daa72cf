"""Tests the timeout of a move between storage engines, its warnings and its refusals."""

from dataclasses import replace
from pathlib import Path

import pytest
from warren.client import store_moves
from warren.client.calls.attempts import Attempts
from warren.client.client import connect
from warren.model.errors import FailedPrecondition
from warren.model.reserved_ports import ReservedPort
from warren.model.services import Port
from warren.model.stores import StoreEngine, StoreMoved
from warren.state.commands import SetNodeDescription
from warren.testing.builders import a_node, a_spec

from tests.harness.in_memory.manager import InMemoryManager

RAFT, ETCD = StoreEngine


def test_a_slow_move_is_not_interrupted_by_an_early_retry() -> None:
    assert Attempts("MoveStore", 120).patience() == 60


@pytest.mark.parametrize(
    ("before", "after", "managers", "expected"),
    [
        (ETCD, RAFT, "ab", ("raft needs 2 of the 2 managers to be up: use 1, 3 or 5",)),
        (ETCD, RAFT, "abc", ()),
        (RAFT, ETCD, "ab", ()),
        (RAFT, RAFT, "", ()),
    ],
)
def test_only_a_move_to_raft_warns_about_an_even_number_of_managers(
    before: StoreEngine, after: StoreEngine, managers: str, expected: tuple[str, ...]
) -> None:
    moved = StoreMoved(
        changed=before != after, before=before, after=after, managers=tuple(managers)
    )

    assert store_moves.warnings(moved) == expected


@pytest.mark.parametrize("dry_run", [True, False])
def test_a_cluster_does_not_move_to_an_etcd_whose_port_a_service_publishes(
    manager: InMemoryManager, tmp_path: Path, dry_run: bool
) -> None:
    manager.put(a_spec("team", ports=(Port(target=2379, published=2379),)))
    node = a_node("w9")
    reserved = (ReservedPort(port=2379, component="etcd"),)
    manager.add_node(node)
    description = replace(node.description, reserved_ports=reserved)
    manager.commit(SetNodeDescription(node_id=node.id, description=description))

    with connect(endpoints=[manager.listen_unix(tmp_path / "socket")]) as client:
        with pytest.raises(FailedPrecondition, match="service team uses port 2379/tcp"):
            client.move_store(ETCD, dry_run=dry_run)

        assert client.get_store().engine is RAFT
