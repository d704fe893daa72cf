"""Tests that the wait for a mesh key rotation does not keep the leader busy with node lists."""

from datetime import timedelta

import pytest
from warren.client import connect, rotations
from warren.model.errors import WaitFailed


@pytest.fixture
def client(manager, endpoint):
    manager.hosts.rotate_keys = False
    with connect(endpoints=[endpoint]) as connected:
        yield connected


def test_a_few_nodes_are_read_one_by_one_and_a_removed_one_is_finished(client, manager):
    names, finished = client.rotate_keys(["m2"]), []
    manager.calls.clear()

    with pytest.raises(WaitFailed, match="m2 has not generated a new key yet"):
        rotations.wait_rotated(
            client, [*names, "removed"], timeout=timedelta(), on_progress=finished.append
        )

    assert (manager.calls, finished) == (["GetNode"] * 2, ["removed"])


def test_a_longer_list_is_read_less_often(client, monkeypatch):
    monkeypatch.setattr(rotations, "_FEW_NODES", 0)
    monkeypatch.setattr(rotations, "_NODES_PER_SECOND", 1)
    names = client.rotate_keys(["m2"])

    def interrupt(seconds):
        raise InterruptedError(seconds)

    with monkeypatch.context() as patch:
        patch.setattr(rotations.time, "sleep", interrupt)
        with pytest.raises(InterruptedError, match=r"^3\.0$"):
            rotations.wait_rotated(client, names, timeout=timedelta(minutes=1))
