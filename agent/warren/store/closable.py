"""Lets a committed `Move` close a log, so that no later entry changes the state.

A move takes effect only if the state still has the index at which it was copied. The old log alone
therefore decides which log is valid: the old one before that entry, and the new one after it.
"""

import itertools
import struct
from collections.abc import Callable, Iterator
from typing import Protocol, runtime_checkable

from warren.store.log import KeyObserver, StateMachine
from warren.store.store_pb2 import Move

_MARKER = b"\0move\0"
"""The start of a move, and of a closed log's snapshot. No protobuf message starts with a zero."""
_LENGTH = struct.Struct("<I")

CLOSED = _MARKER + b"closed"
"""The outcome of the move that closes the log, and of every command after it."""
NO_OP = _MARKER
"""A command without any effect."""


@runtime_checkable
class IndexedStateMachine(StateMachine, KeyObserver, Protocol):
    """A state machine that counts its commands."""

    @property
    def index(self) -> int:
        """The number of commands that the state includes."""


def command_of(move: Move) -> bytes:
    """Returns the command that commits a move."""
    return _MARKER + move.SerializeToString()


class ClosableStateMachine:
    """Passes commands to a state machine until the log is closed."""

    def __init__(self, machine: IndexedStateMachine, on_close: Callable[[Move], None]) -> None:
        self._machine = machine
        self._on_close = on_close
        self.move: Move | None = None
        """The move that has closed the log."""

    def observe_key(self, key: str) -> None:
        if self.move is None:
            self._machine.observe_key(key)

    def apply(self, command: bytes) -> bytes:
        if self.move is not None:
            return CLOSED
        if not command.startswith(_MARKER):
            return self._machine.apply(command)
        move = Move.FromString(command.removeprefix(_MARKER))
        if not move.target or move.state_index != self._machine.index:
            return b""
        self._close(move)
        return CLOSED

    def snapshot(self) -> Iterator[bytes]:
        if self.move is None:
            return self._machine.snapshot()
        move = self.move.SerializeToString()
        return itertools.chain([_MARKER + _LENGTH.pack(len(move)) + move], self._machine.snapshot())

    def restore(self, snapshot: bytes) -> None:
        if not snapshot.startswith(_MARKER):
            self._machine.restore(snapshot)
            return
        start = len(_MARKER) + _LENGTH.size
        end = start + _LENGTH.unpack_from(snapshot, len(_MARKER))[0]
        self._machine.restore(snapshot[end:])
        self._close(Move.FromString(snapshot[start:end]))

    def _close(self, move: Move) -> None:
        self.move = move
        self._on_close(move)
