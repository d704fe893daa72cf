"""Estimates the most that a CEL expression can cost for an object, before it runs.

The library limits only the iterations of loops, and nothing can interrupt it. A regular expression
or a chain of `replace` calls could hold up the manager for minutes. The estimate depends only on
the expression and on the sizes in the object, so every manager reaches the same result.

A unit of cost is at most about a nanosecond. `tests/bench/extensions_admission.py` checks that.
"""

import re
from collections.abc import Mapping, Sequence
from functools import cached_property, lru_cache
from typing import Any

from warren.core.admission.syntax import Call, Collection, Constant, Loop, Name, Node, Select

COST_MAX = 20_000_000
"""The limit for one expression. A policy has two."""
ITERATIONS_MAX = 10_000
"""The library's limit for the iterations of all loops in an expression."""

_NODE, _ITERATION, _BYTE = 200, 500, 10
_VALUE_WEIGHT = 100
"""The number of bytes that are as costly to compare or copy as one value."""
_CONSTANT_TIME = frozenset(
    {"_&&_", "_||_", "!_", "-_", "_-_", "_*_", "_/_", "_%_", "type"}
    | {"getHours", "getMinutes", "getSeconds", "getMilliseconds"}
)
_COMPARISONS = frozenset({"_==_", "_!=_", "_<_", "_<=_", "_>_", "_>=_", "startsWith", "endsWith"})
_SEARCHES = frozenset({"contains", "indexOf", "lastIndexOf", "split", "replace"})
_LINEAR = frozenset(
    {"size", "int", "uint", "double", "bool", "string", "bytes", "duration", "quantity"}
    | {"charAt", "lowerAscii", "upperAscii", "substring", "trim", "reverse"}
)
FUNCTIONS = frozenset(
    {"_?_:_", "_[_]", "_+_", "@in", "dyn", "join", "matches"}
    | _CONSTANT_TIME
    | _COMPARISONS
    | _SEARCHES
    | _LINEAR
)
"""The functions whose cost is known. Expressions may use no others."""
_PATTERN_TOKEN = re.compile(
    r"\{[0-9,]+\}|\\x\{\w*\}|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]|.", re.S
)


class Size:
    """An upper bound for a value."""

    def __init__(self, length: int, weight: int, item: "Size | None" = None) -> None:
        self.length = length
        """The number of bytes of a string, or of items in a list or map."""
        self.weight = weight
        """The size of the value with everything in it, in bytes."""
        self._item = item

    @property
    def item(self) -> "Size":
        """The bound for the items of a list, and for the keys and values of a map."""
        return self._item or Size(self.weight, self.weight)

    @property
    def key(self) -> "Size":
        """The bound for the variable of a loop: the items of a list, or the keys of a map."""
        return self.item

    def field(self, name: str) -> "Size":  # noqa: ARG002 - only `Measured` knows the fields
        """Returns the bound for a field."""
        return self.item


class Measured(Size):
    """The bound for known values. Its parts are measured when they are first needed."""

    def __init__(self, values: Sequence[Any]) -> None:
        self._values = values
        self._fields: dict[str, Size] = {}
        super().__init__(max(map(_length, values), default=0), max(map(_weight, values), default=0))

    @cached_property
    def item(self) -> Size:
        lists = (each.values() if isinstance(each, dict) else each for each in self._containers)
        return Measured([item for each in lists for item in each])

    @cached_property
    def key(self) -> Size:
        return Measured([item for each in self._containers for item in each])

    def field(self, name: str) -> Size:
        if name not in self._fields:
            found = [each[name] for each in self._values if isinstance(each, dict) and name in each]
            self._fields[name] = Measured(found)
        return self._fields[name]

    @property
    def _containers(self) -> list[Any]:
        return [each for each in self._values if isinstance(each, dict | list)]


_SCALAR = Size(0, 0)


def estimate(node: Node, variables: Mapping[str, Size]) -> int:
    """Returns the most that the expression can cost."""
    return _cost(node, variables, 1)[0]


def _cost(node: Node, names: Mapping[str, Size], runs: int) -> tuple[int, Size]:
    """Returns the cost of evaluating the node `runs` times, and the bound for its value."""
    match node:
        case Constant():
            return runs * _NODE, Size(len(node.text), len(node.text))
        case Name():
            return runs * _NODE, names.get(node.name, _SCALAR)
        case Select():
            cost, operand = _cost(node.operand, names, runs)
            size = operand.field(node.field)
            # The library may copy a string out of its message.
            return cost + runs * (2 * _NODE + size.length), size
        case Collection():
            cost, items = _costs(node.items, names, runs)
            weight = sum(each.weight + _VALUE_WEIGHT for each in items)
            return cost + runs * _NODE * (len(items) + 1), Size(len(items), weight, _union(items))
        case Call():
            cost, arguments = _costs(node.arguments, names, runs)
            own, size = _call(node, arguments)
            return cost + runs * (_NODE + own), size
        case Loop():
            cost, over = _cost(node.over, names, runs)
            iterations = min(runs * over.length, ITERATIONS_MAX)
            inner = {**names, node.variable: over.key, node.accumulator: _SCALAR}
            steps, step = _cost(node.step, inner, iterations)
            size = Size(step.length * over.length, step.weight * over.length, step.item)
            # A loop over a map lists all keys first, even if it ends at the first one.
            return cost + runs * over.length * _NODE + iterations * _ITERATION + steps, size


def _costs(nodes: Sequence[Node], names: Mapping[str, Size], runs: int) -> tuple[int, list[Size]]:
    found = [_cost(each, names, runs) for each in nodes]
    return sum(cost for cost, _ in found), [size for _, size in found]


def _call(call: Call, arguments: list[Size]) -> tuple[int, Size]:
    """Returns the cost of the call itself, and the bound for its result."""
    name, first, last = call.function, arguments[0], arguments[-1]
    if name in _CONSTANT_TIME:
        return 0, _SCALAR
    if name in _COMPARISONS:
        return _BYTE * min(first.weight, last.weight), _SCALAR
    if name in _SEARCHES:
        return _search(name, arguments)
    match name:
        case "dyn":
            return 0, first
        case "_?_:_":
            return 0, _union(arguments[1:]) or _SCALAR
        case "_[_]":
            return _NODE + last.length + first.item.length, first.item
        case "@in":
            each = _NODE + _BYTE * min(first.weight, last.item.weight)
            return last.length * each, _SCALAR
        case "_+_":
            items = _union([each.item for each in arguments if each.weight])
            size = Size(first.length + last.length, first.weight + last.weight, items)
            return _BYTE * size.weight, size
        case "join":
            length = first.weight + first.length * (last.length if len(arguments) > 1 else 0)
            return _BYTE * length, Size(length, length)
        case "matches":
            pattern = call.arguments[-1]
            assert isinstance(pattern, Constant)
            states = _states(pattern.text.decode())
            return 20_000 + states * (2_000 + 2 * _BYTE * first.length), _SCALAR
        case _:
            cost = 10_000 if name == "quantity" else 0  # It calls back into Python.
            length = first.length + 32  # `string(1.5)` is longer than its argument.
            return cost + _BYTE * length, Size(length, length)


def _search(name: str, arguments: list[Size]) -> tuple[int, Size]:
    places = arguments[0].length + 1
    cost = places * (2 * _BYTE + arguments[1].length)
    if name == "split":
        weight = places * (_VALUE_WEIGHT + 1)
        return cost + places * _NODE, Size(places, weight, arguments[0])
    if name == "replace":
        length = places * (arguments[2].length + 1)
        return cost + places * _NODE + _BYTE * length, Size(length, length)
    return cost, _SCALAR


def _union(sizes: Sequence[Size]) -> Size | None:
    """Returns a bound for all of the values."""
    sizes = [each for each in sizes if each.weight] or sizes[:1]
    if len(sizes) < 2:
        return next(iter(sizes), None)
    return Size(max(each.length for each in sizes), max(each.weight for each in sizes))


@lru_cache(256)
def _states(pattern: str) -> int:
    """Returns about how many states a regular expression has after its repetitions are unrolled."""
    totals, last = [1], 0
    for token in _PATTERN_TOKEN.findall(pattern):
        if token == "(":
            totals.append(1)
            continue
        if token == ")" and len(totals) > 1:
            last = totals.pop()
        elif counts := re.fullmatch(r"\{([0-9]+,)?([0-9]{1,4}),?\}", token):
            last *= max(int(counts[2]), 1)
        elif re.search(r"\\[pP]", token):
            last = 2_000 * len(token)  # A Unicode class has hundreds of ranges.
        elif token.startswith("[") and ("\\x{" in token or not token.isascii()):
            last = 100 * len(token)
        else:
            is_wide = token in (".", "\\S", "\\W", "\\D") or token.startswith("[^")
            last = len(token) // 2 + (10 if is_wide else 1)
        totals[-1] += last
    return sum(totals)


def _length(value: Any) -> int:
    if isinstance(value, str):
        return len(value.encode())
    return len(value) if isinstance(value, dict | list) else 0


def _weight(value: Any) -> int:
    if isinstance(value, dict):
        return sum(_VALUE_WEIGHT + _length(key) + _weight(item) for key, item in value.items())
    if isinstance(value, list):
        return sum(_VALUE_WEIGHT + _weight(item) for item in value)
    return _length(value)
