"""Checks whether a history of concurrent reads and writes is linearizable (Wing, Gong, Lowe).

Each key is a separate register, and a history is linearizable if the history of each key is, which
keeps the search small. An operation with an unknown outcome may have taken effect at any time after
its call, or never. Use at most five concurrent clients per key, distinct values, and few unknown
outcomes, because the search is exponential in those.
"""

import math
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum

Value = str | None


class OperationKind(Enum):
    """The kind of operation that a client performed."""

    READ = "read"
    WRITE = "write"
    SWAP = "swap"
    """Writes `value` if the register holds `expected`. `succeeded` records whether it did."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Operation:
    """A single call by a client. All times are from the same clock."""

    key: str
    kind: OperationKind
    called_at: float
    returned_at: float | None
    """The time of the response, or None if it is unknown whether the call took effect."""
    value: Value = None
    """The value that was written or read."""
    expected: Value = None
    succeeded: bool = False


def unexplained(history: Iterable[Operation], initial: Value = None) -> dict[str, int]:
    """Returns the non-linearizable keys, each with the length of its longest valid order."""
    keys: defaultdict[str, list[Operation]] = defaultdict(list)
    for operation in history:
        if operation.kind is not OperationKind.READ or operation.returned_at is not None:
            keys[operation.key].append(operation)
    found = {key: _Search(_relevant(each)).run(initial) for key, each in keys.items()}
    return {key: best for key, best in sorted(found.items()) if best is not None}


def _relevant(operations: list[Operation]) -> list[Operation]:
    """Leaves out the writes with an unknown outcome that no read has returned.

    Such a write may never have happened, and each one would double the search. It is kept if the
    key has swaps, because it could be the reason why one of them failed.
    """
    if any(each.kind is OperationKind.SWAP for each in operations):
        return operations
    read = {each.value for each in operations if each.kind is OperationKind.READ}
    return [each for each in operations if each.returned_at is not None or each.value in read]


class _Search:
    """Searches orders depth first, by cutting operations from a list of calls and returns."""

    def __init__(self, operations: list[Operation]) -> None:
        self._operations = sorted(operations, key=lambda o: o.called_at)
        events = []
        for number, operation in enumerate(self._operations):
            ends = math.inf if operation.returned_at is None else operation.returned_at
            events.append((operation.called_at, 0, number))
            events.append((ends, 1, number))
        events.sort()
        self._events = [(kind, number) for _, kind, number in events]
        self._place = {event: place for place, event in enumerate(self._events)}
        self._head = len(events)
        self._after = [*range(1, len(events) + 1), 0]
        self._before = [len(events), *range(len(events))]

    def run(self, initial: Value) -> int | None:
        """Returns None if a valid order exists, or else the length of the longest valid prefix."""
        needed = sum(o.returned_at is not None for o in self._operations)
        state, chosen, explained, best = initial, 0, 0, 0
        tried: set[tuple[int, Value]] = set()
        stack: list[tuple[int, Value]] = []
        place = self._after[self._head]
        while explained < needed:
            kind, number = self._events[place] if place != self._head else (1, -1)
            if kind == 0:
                after = _step(state, self._operations[number])
                if after is not _IMPOSSIBLE and (chosen | 1 << number, after) not in tried:
                    assert after is None or isinstance(after, str)
                    chosen |= 1 << number
                    tried.add((chosen, after))
                    stack.append((number, state))
                    state = after
                    explained += self._operations[number].returned_at is not None
                    best = max(best, explained)
                    self._cut(number)
                    place = self._after[self._head]
                else:
                    place = self._after[place]
                continue
            if not stack:
                return best
            number, state = stack.pop()
            chosen &= ~(1 << number)
            explained -= self._operations[number].returned_at is not None
            self._put_back(number)
            place = self._after[self._place[0, number]]
        return None

    def _cut(self, number: int) -> None:
        for place in (self._place[0, number], self._place[1, number]):
            self._after[self._before[place]] = self._after[place]
            self._before[self._after[place]] = self._before[place]

    def _put_back(self, number: int) -> None:
        for place in (self._place[1, number], self._place[0, number]):
            self._after[self._before[place]] = place
            self._before[self._after[place]] = place


_IMPOSSIBLE = object()


def _step(state: Value, operation: Operation) -> object:
    """Returns the register's next value, or `_IMPOSSIBLE` if the response contradicts it."""
    known = operation.returned_at is not None
    match operation.kind:
        case OperationKind.READ:
            return state if operation.value == state else _IMPOSSIBLE
        case OperationKind.WRITE:
            return operation.value
        case OperationKind.SWAP:
            succeeds = state == operation.expected
            if known and operation.succeeded != succeeds:
                return _IMPOSSIBLE
            return operation.value if succeeds else state
