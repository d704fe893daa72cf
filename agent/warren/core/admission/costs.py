"""Estimates the most that a CEL expression can cost for an object, before it runs.

The library limits only the iterations of loops, and nothing can interrupt it. A regular expression
or a chain of `replace` calls could hold up the manager for minutes. The estimate depends only on
the expression and on the object, so every manager reaches the same result.

A first estimate charges every iteration for the largest item, and is cached by the sizes that it
reads. Only if that exceeds the limit does a second one look at the items themselves.

A unit of cost is less than half a nanosecond, as `tests/bench/extensions_admission.py` shows.
"""

import re
import sys
from abc import ABC, abstractmethod
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property, lru_cache
from typing import Any

from warren.core.admission.syntax import Call, Collection, Constant, Loop, Name, Node, Select

COST_MAX = 40_000_000
"""The limit for one expression. A policy has two."""
ITERATIONS_MAX = 10_000
"""The library's limit for the iterations of all loops in an expression."""

_VISITS_MAX = 4_000
"""The number of nodes after which the second estimate gives up, because it takes time itself."""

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
        self._bounds: dict[str, _Values] = {}

    def __missing__(self, quantity: _Quantity) -> int:
        """Returns the largest value, rounded up so that similar objects share an estimate."""
        path, name = quantity
        values = self._at(path)
        exact = max(map(_length if name == "length" else _weight, values)) if values else 0
        shift = max(exact.bit_length() - 2, 0)
        found = self[quantity] = -(-exact >> shift) << shift
        return found

    def bound(self, variable: str) -> "_Values":
        """Returns the bound for a variable that knows each of its parts."""
        if variable not in self._bounds:
            self._bounds[variable] = _Values(self._at((variable,)))
        return self._bounds[variable]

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
        self.tree, self._variables = tree, tuple(variables)
        # Which quantities an estimate reads does not depend on their values.
        read: defaultdict[_Quantity, int] = defaultdict(int)
        self._estimate(read)
        self._quantities = tuple(read)
        self._cached = lru_cache(256)(
            lambda values: self._estimate(dict(zip(self._quantities, values, strict=True)))
        )

    def is_affordable(self, measurements: Measurements) -> bool:
        """Returns whether the expression stays within the limit for these variables."""
        if self._cached(tuple(map(measurements.__getitem__, self._quantities))) <= COST_MAX:
            return True
        names = {name: measurements.bound(name) for name in self._variables}
        return _Walk(_VISITS_MAX).cost(self.tree, names, 1)[0] <= COST_MAX

    def _estimate(self, quantities: Mapping[_Quantity, int]) -> int:
        names = {name: _Input((name,), quantities) for name in self._variables}
        return _Walk(sys.maxsize).cost(self.tree, names, 1)[0]


class _Size(ABC):
    """An upper bound for a value."""

    length: int
    """The number of bytes of a string, or of items in a list or map."""
    weight: int
    """The size of the value with everything in it, in bytes."""

    @abstractmethod
    def at(self, step: str, /) -> "_Size":
        """Returns the bound for a part."""

    def indexed(self, _key: "_Size", /) -> "_Size":
        """Returns the bound for the item that the key selects."""
        return self.at(_ITEMS)

    def groups(self) -> "Sequence[tuple[int, _Size]]":
        """Returns the bounds for the variable of a loop, each with its number of iterations."""
        return [(self.length, self.at(_KEYS))]


class _Computed(_Size):
    """A value that the expression computes."""

    def __init__(self, length: int, weight: int, item: _Size | None = None) -> None:
        self.length, self.weight, self._item = length, weight, item

    def at(self, _step: str) -> _Size:
        """Returns the bound for a part, which is never larger than the whole."""
        return self._item or _Computed(self.weight, self.weight)


class _Either(_Size):
    """Any one of several values."""

    def __init__(self, sizes: Sequence[_Size]) -> None:
        self.length = max(each.length for each in sizes)
        self.weight = max(each.weight for each in sizes)
        self._sizes = sizes
        self._parts: dict[str, _Size] = {}

    def at(self, step: str) -> _Size:
        if step not in self._parts:  # Unions of unions would otherwise take exponential time.
            self._parts[step] = _union([each.at(step) for each in self._sizes]) or _SCALAR
        return self._parts[step]


class _Input(_Size):
    """A variable or a part of one, of which only the largest sizes are known."""

    def __init__(self, path: Path, quantities: Mapping[_Quantity, int]) -> None:
        self._path, self._quantities = path, quantities

    @property
    def length(self) -> int:  # type: ignore[override]
        return self._quantities[self._path, "length"]

    @property
    def weight(self) -> int:  # type: ignore[override]
        return self._quantities[self._path, "weight"]

    def at(self, step: str) -> _Size:
        return _Input((*self._path, step), self._quantities)


class _Values(_Size):
    """A part of a variable that is one of these values."""

    def __init__(self, values: Sequence[Any]) -> None:
        self._values = values
        self._parts: dict[str | _Size, _Size] = {}
        self.length = max(map(_length, values), default=0)

    @cached_property
    def weight(self) -> int:  # type: ignore[override]
        return max(map(_weight, self._values), default=0)

    def at(self, step: str) -> _Size:
        if step not in self._parts:
            self._parts[step] = _Values([part for v in self._values for part in _step(v, step)])
        return self._parts[step]

    def indexed(self, key: _Size) -> _Size:
        if not isinstance(key, _Values) or not all(isinstance(v, dict) for v in self._values):
            return self.at(_ITEMS)
        if key not in self._parts:
            keys = {each for each in key._values if isinstance(each, str)}
            self._parts[key] = _Values([v[k] for v in self._values for k in keys & v.keys()])
        return self._parts[key]

    def groups(self) -> Sequence[tuple[int, _Size]]:
        return self._groups

    @cached_property
    def _groups(self) -> Sequence[tuple[int, _Size]]:
        """Groups the items whose sizes differ by less than a factor of two."""
        items: defaultdict[int, list[Any]] = defaultdict(list)
        most: Counter[int] = Counter()
        for value in self._values:
            counts: Counter[int] = Counter()
            for key, item in zip(_step(value, _KEYS), _step(value, _ITEMS), strict=True):
                group = (_VALUE_WEIGHT // 4 + _weight(item)).bit_length()
                items[group].append(key)
                counts[group] += 1
            most |= counts
        return [(most[group], _Values(found)) for group, found in items.items()]


_SCALAR = _Computed(0, 0)


class _Walk:
    """One estimate, which visits at most this many nodes."""

    def __init__(self, visits: int) -> None:
        self._remaining = visits

    def cost(self, node: Node, names: Mapping[str, _Size], runs: int) -> tuple[int, _Size]:
        """Returns the cost of evaluating the node `runs` times, and the bound for its value."""
        self._remaining -= 1
        if self._remaining < 0:
            return COST_MAX + 1, _SCALAR
        match node:
            case Constant():
                return runs * _NODE, _Computed(len(node.text), len(node.text))
            case Name():
                return runs * _NODE, names.get(node.name, _SCALAR)
            case Select():
                cost, size = self._select(node, names, runs)
                return cost + runs * size.length, size  # The library may copy a string.
            case Collection():
                cost, items = self._costs(node.items, names, runs)
                weight = sum(each.weight + _VALUE_WEIGHT for each in items)
                size = _Computed(len(items), weight, _union(items))
                return cost + runs * _NODE * (len(items) + 1), size
            case Call():
                cost, arguments = self._costs(node.arguments, names, runs)
                own, size = _call(node, arguments)
                return cost + runs * (_NODE + own), size
            case Loop():
                return self._loop(node, names, runs)

    def _loop(self, node: Loop, names: Mapping[str, _Size], runs: int) -> tuple[int, _Size]:
        cost, over = self.cost(node.over, names, runs)
        # A loop over a map lists all keys first, even if it ends at the first one.
        cost += runs * over.length * _NODE
        length, weight, items = 0, 0, []
        for count, variable in over.groups():
            iterations = min(runs * count, ITERATIONS_MAX)
            inner = {**names, node.variable: variable, node.accumulator: _SCALAR}
            steps, step = self.cost(node.step, inner, iterations)
            cost += iterations * _ITERATION + steps
            length, weight = length + step.length * count, weight + step.weight * count
            items.append(step.at(_ITEMS))
        return cost, _Computed(length, weight, _union(items))

    def _select(self, node: Select, names: Mapping[str, _Size], runs: int) -> tuple[int, _Size]:
        if isinstance(node.operand, Select):
            cost, size = self._select(node.operand, names, runs)
        else:
            cost, size = self.cost(node.operand, names, runs)
        return cost + runs * 2 * _NODE, size.at(node.field)

    def _costs(
        self, nodes: Sequence[Node], names: Mapping[str, _Size], runs: int
    ) -> tuple[int, list[_Size]]:
        found = [self.cost(each, names, runs) for each in nodes]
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
            item = first.indexed(last)
            return _NODE + last.length + item.length, item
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
            states, width = _pattern_size(pattern.text.decode())
            return 20_000 + 1_000 * states + 2 * _BYTE * width * first.length, _SCALAR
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
    sizes = [each for each in dict.fromkeys(sizes) if each is not _SCALAR]
    return _Either(sizes) if len(sizes) > 1 else next(iter(sizes), None)


@lru_cache(256)
def _pattern_size(pattern: str) -> tuple[int, int]:
    """Returns the size of a regular expression after its repetitions are unrolled.

    The number of states determines the cost of compiling it, which the library does at every call.
    The number of characters and classes determines the most that a byte of the text can cost.
    """
    totals, last = [(1, 1)], (0, 0)
    folded = 4 if re.search(r"\(\?\w*i", pattern) else 0  # Some letters have three cases.
    for token in _PATTERN_TOKEN.findall(pattern):
        if token == "(":
            totals.append((1, 1))
            continue
        if token == ")" and len(totals) > 1:
            last = totals.pop()
        elif counts := re.fullmatch(r"\{(?:([0-9]+),)?([0-9]{1,4}),?\}", token):
            times = max(int(counts[2]), 1)
            optional = max(times - int(counts[1] or times), 0)
            # The optional copies are nested, and their cost grows faster than their number.
            last = last[0] * times + optional * (2 + optional // 100), last[1] * times
        else:
            last = _states(token) + folded, len(token) if token.startswith("\\Q") else 1
        totals[-1] = totals[-1][0] + last[0], totals[-1][1] + last[1]
    return sum(states for states, _ in totals), sum(width for _, width in totals)


def _states(token: str) -> int:
    if classes := len(re.findall(r"\\[pP]", token)):
        return 3_000 + 1_000 * classes  # A Unicode class has hundreds of ranges.
    if token.startswith("[") and ("\\x{" in token or not token.isascii()):
        return 100 * len(token)
    is_wide = token in (".", "\\S", "\\W", "\\D") or token.startswith("[^")
    ranges = len(re.sub(r"\w-\w", "-", token)) - 2 if token.startswith("[") else len(token)
    return max(ranges, 1) + 2 * token.count("\\w") + (10 if is_wide else 0)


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
