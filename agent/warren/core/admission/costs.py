"""Estimates the most that a CEL expression can cost for an object, before it runs.

The library limits only the iterations of loops, and nothing can interrupt it. A regular expression
or a chain of `replace` calls could hold up the manager for minutes. The estimate depends only on
the expression and on the sizes in the object, so every manager reaches the same result.

A unit of cost is less than half a nanosecond, as `tests/bench/extensions_admission.py` shows.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from warren.core.admission.syntax import Call, Collection, Constant, Loop, Name, Node, Select

COST_MAX = 40_000_000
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
    r"""
    \{[0-9,]+\}                                 # a repetition
    | \\Q.*?(?:\\E|$)                           # quoted text
    | \\[pPx]\{[^}]*\} | \\[pP]?.               # an escape
    | \[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*+\]  # a class
    | .
    """,
    re.DOTALL | re.VERBOSE,
)


Path = tuple[str, ...]
"""A variable and the steps into it: field names, `_ITEMS` or `_KEYS`."""
_Quantity = tuple[Path, str]
"""The `length` or the `weight` of the values at a path."""
_ITEMS, _KEYS = "[items]", "[keys]"


class Measurements(dict[_Quantity, int]):
    """Measures the variables of one object, each part when it is first needed."""

    def __init__(self, value_of: Callable[[str], Any]) -> None:
        self._value_of = value_of
        self._values: dict[Path, list[Any]] = {}

    def __missing__(self, quantity: _Quantity) -> int:
        """Returns the largest value, rounded up so that similar objects share an estimate."""
        path, name = quantity
        values = self._at(path)
        exact = max(map(_length if name == "length" else _weight, values)) if values else 0
        shift = max(exact.bit_length() - 2, 0)
        found = self[quantity] = -(-exact >> shift) << shift
        return found

    def _at(self, path: Path) -> list[Any]:
        if path not in self._values:
            self._values[path] = (
                [found for value in self._at(path[:-1]) for found in _step(value, path[-1])]
                if len(path) > 1
                else [self._value_of(path[0])]
            )
        return self._values[path]


class Estimator:
    """Estimates the cost of one expression."""

    def __init__(self, tree: Node, variables: Iterable[str]) -> None:
        self._tree, self._variables = tree, tuple(variables)
        # Which quantities an estimate reads does not depend on their values.
        read: defaultdict[_Quantity, int] = defaultdict(int)
        self._estimate(read)
        self._quantities = tuple(read)
        self._cached = lru_cache(256)(
            lambda values: self._estimate(dict(zip(self._quantities, values, strict=True)))
        )

    def cost(self, measurements: Measurements) -> int:
        """Returns the most that the expression can cost for variables of these sizes."""
        return self._cached(tuple(map(measurements.__getitem__, self._quantities)))

    def _estimate(self, quantities: Mapping[_Quantity, int]) -> int:
        names = {name: _Input((name,), quantities) for name in self._variables}
        return _cost(self._tree, names, 1)[0]


@dataclass(frozen=True, slots=True)
class _Computed:
    """An upper bound for a value that the expression computes."""

    length: int
    """The number of bytes of a string, or of items in a list or map."""
    weight: int
    """The size of the value with everything in it, in bytes."""
    item: "_Size | None" = None

    def at(self, _step: str) -> "_Size":
        """Returns the bound for a part, which is never larger than the whole."""
        return self.item or _Computed(self.weight, self.weight)


@dataclass(frozen=True, slots=True)
class _Input:
    """An upper bound for a variable, or a part of one."""

    path: Path
    quantities: Mapping[_Quantity, int]

    @property
    def length(self) -> int:
        return self.quantities[self.path, "length"]

    @property
    def weight(self) -> int:
        return self.quantities[self.path, "weight"]

    def at(self, step: str) -> "_Size":
        return _Input((*self.path, step), self.quantities)


_Size = _Computed | _Input
_SCALAR = _Computed(0, 0)


def _cost(node: Node, names: Mapping[str, _Size], runs: int) -> tuple[int, _Size]:
    """Returns the cost of evaluating the node `runs` times, and the bound for its value."""
    match node:
        case Constant():
            return runs * _NODE, _Computed(len(node.text), len(node.text))
        case Name():
            return runs * _NODE, names.get(node.name, _SCALAR)
        case Select():
            cost, size = _select(node, names, runs)
            return cost + runs * size.length, size  # The library may copy a string.
        case Collection():
            cost, items = _costs(node.items, names, runs)
            weight = sum(each.weight + _VALUE_WEIGHT for each in items)
            return cost + runs * _NODE * (len(items) + 1), _Computed(
                len(items), weight, _union(items)
            )
        case Call():
            cost, arguments = _costs(node.arguments, names, runs)
            own, size = _call(node, arguments)
            return cost + runs * (_NODE + own), size
        case Loop():
            cost, over = _cost(node.over, names, runs)
            iterations = min(runs * over.length, ITERATIONS_MAX)
            inner = {**names, node.variable: over.at(_KEYS), node.accumulator: _SCALAR}
            steps, step = _cost(node.step, inner, iterations)
            size = _Computed(step.length * over.length, step.weight * over.length, step.at(_ITEMS))
            # A loop over a map lists all keys first, even if it ends at the first one.
            return cost + runs * over.length * _NODE + iterations * _ITERATION + steps, size


def _select(node: Select, names: Mapping[str, _Size], runs: int) -> tuple[int, _Size]:
    inner = node.operand
    cost, size = (
        _select(inner, names, runs) if isinstance(inner, Select) else _cost(inner, names, runs)
    )
    return cost + runs * 2 * _NODE, size.at(node.field)


def _costs(nodes: Sequence[Node], names: Mapping[str, _Size], runs: int) -> tuple[int, list[_Size]]:
    found = [_cost(each, names, runs) for each in nodes]
    return sum(cost for cost, _ in found), [size for _, size in found]


def _call(call: Call, arguments: list[_Size]) -> tuple[int, _Size]:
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
            return _NODE + last.length + first.at(_ITEMS).length, first.at(_ITEMS)
        case "@in":
            each = _NODE + _BYTE * min(first.weight, last.at(_ITEMS).weight)
            return last.length * each, _SCALAR
        case "_+_":
            items = _union([each.at(_ITEMS) for each in arguments if each is not _SCALAR])
            size = _Computed(first.length + last.length, first.weight + last.weight, items)
            return _BYTE * size.weight, size
        case "join":
            length = first.weight + first.length * (last.length if len(arguments) > 1 else 0)
            return _BYTE * length, _Computed(length, length)
        case "matches":
            pattern = call.arguments[-1]
            assert isinstance(pattern, Constant)
            states = _states(pattern.text.decode())
            return 20_000 + states * (2_000 + 2 * _BYTE * first.length), _SCALAR
        case _:
            cost = 10_000 if name == "quantity" else 0  # It calls back into Python.
            length = first.length + 32  # `string(1.5)` is longer than its argument.
            return cost + _BYTE * length, _Computed(length, length)


def _search(name: str, arguments: list[_Size]) -> tuple[int, _Size]:
    places = arguments[0].length + 1
    cost = places * (2 * _BYTE + arguments[1].length)
    if name == "split":
        weight = places * (_VALUE_WEIGHT + 1)
        return cost + places * _NODE, _Computed(places, weight, arguments[0])
    if name == "replace":
        length = places * (arguments[2].length + 1)
        return cost + places * _NODE + _BYTE * length, _Computed(length, length)
    return cost, _SCALAR


def _union(sizes: Sequence[_Size]) -> _Size | None:
    """Returns a bound for all of the values."""
    sizes = [each for each in sizes if each is not _SCALAR]
    if len(sizes) < 2:
        return next(iter(sizes), None)
    return _Computed(max(each.length for each in sizes), max(each.weight for each in sizes))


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


def _step(value: Any, step: str) -> Iterable[Any]:
    """Returns the parts of a value. The variable of a loop is a list's item, or a map's key."""
    if isinstance(value, dict):
        if step in (_ITEMS, _KEYS):
            return value.values() if step == _ITEMS else value
        return (value[step],) if step in value else ()
    return value if isinstance(value, list) else ()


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
