"""Tests that a repeated proposal is applied once, also by a manager that starts from a snapshot."""

import pytest
from warren.store.idempotency import (
    KEYS_RETAINED,
    IdempotentStateMachine,
    UnsupportedVersion,
    proposal,
)

from tests.simulation.raft.world import History


def a_machine(version=1):
    """Returns a state machine in which the outcome of a command is its number."""
    return IdempotentStateMachine(History(lambda *_: None), version)


def restored_from(machine, version=1):
    copy = a_machine(version)
    copy.restore(b"".join(machine.snapshot()))
    return copy


def outcomes(machine, *keys):
    return [int(machine.apply(proposal(b"add", key))) for key in keys]


def test_only_a_proposal_with_a_known_key_gets_its_first_outcome():
    machine = a_machine()

    assert outcomes(machine, "a", "b", "a", "", "") == [1, 2, 1, 3, 4]


def test_a_snapshot_keeps_the_keys():
    machine = a_machine()
    outcomes(machine, "a", "b")

    assert outcomes(restored_from(machine), "b", "a", "c") == [2, 1, 3]


def test_the_oldest_key_is_forgotten_first():
    machine = a_machine()
    outcomes(machine, *map(str, range(KEYS_RETAINED + 1)))

    assert outcomes(machine, "1", "0") == [2, KEYS_RETAINED + 2]


def test_an_older_manager_refuses_a_newer_command():
    machine = a_machine(version=1)

    with pytest.raises(UnsupportedVersion, match="a command of version 2"):
        machine.apply(proposal(b"add", version=2))


def test_an_older_manager_restores_a_snapshot_until_it_includes_a_newer_command():
    machine = a_machine(version=2)
    outcomes(machine, "a")
    assert outcomes(restored_from(machine, version=1), "b") == [2]

    machine.apply(proposal(b"add", version=2))

    with pytest.raises(UnsupportedVersion, match="includes commands of version 2"):
        restored_from(machine, version=1)
