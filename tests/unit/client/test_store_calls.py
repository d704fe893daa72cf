"""Tests the timeout of a move between storage engines, and its warnings."""

import pytest
from warren.client import store_moves
from warren.client.attempts import Attempts
from warren.model.stores import StoreEngine, StoreMoved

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
