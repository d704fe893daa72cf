"""Tests the entry that closes a log when it moves to another engine."""

from warren.api import convert
from warren.state.commands import Batch
from warren.store.closable import CLOSED, NO_OP, ClosableStateMachine, command_of
from warren.store.store import ClusterStateMachine
from warren.store.store_pb2 import Move

COMMAND = convert.command_to_bytes(Batch(commands=()))
MOVE = Move(target=b"elsewhere", state_index=1)


def after(*commands):
    inner, moves = ClusterStateMachine(None), []
    machine = ClosableStateMachine(inner, moves.append)
    return machine, inner, moves, [machine.apply(each) == CLOSED for each in commands]


def test_no_command_changes_the_state_after_a_move():
    _, inner, moves, closed = after(COMMAND, NO_OP, command_of(MOVE), COMMAND, command_of(MOVE))

    assert (inner.index, moves, closed) == (1, [MOVE], [False, False, True, True, True])


def test_a_move_has_no_effect_if_the_state_has_changed_since_it_was_copied():
    _, inner, moves, closed = after(COMMAND, COMMAND, command_of(MOVE), COMMAND)

    assert (inner.index, moves, closed) == (3, [], [False] * 4)


def test_a_log_stays_closed_in_its_snapshot():
    snapshot = b"".join(after(COMMAND, command_of(MOVE))[0].snapshot())
    machine, inner, moves, _ = after()

    machine.restore(snapshot)

    assert (machine.apply(COMMAND), inner.index, moves) == (CLOSED, 1, [MOVE])


def test_the_snapshot_of_an_open_log_has_the_released_format():
    machine, inner, _, _ = after(COMMAND)

    assert list(machine.snapshot()) == list(inner.snapshot())
