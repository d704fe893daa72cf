"""Estimates the time that validating one spec would take, for the keywords that can be slow.

A small pattern costs up to its compiled size for each character, a large one counts its own steps,
and the validator compares fractions with exact arithmetic. Fixed limits that cover the worst case
would rule out common uses, such as a long certificate next to a DNS label. The estimate therefore
depends on both the schema and the spec. It reads no clock, so a spec that is accepted once is
always accepted.

The constants are worst cases in microseconds. `tests/bench/extensions_resources.py` checks them.
"""

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any

from warren.core.custom_resources import patterns

BUDGET = 12_000
PATTERN_SIZES_KIB = (1, 2, 4, 8, 16)
"""The size classes of compiled patterns. `patterns.py` matches the larger ones."""
MATCH = 0.18
"""The cost of matching one character against one KiB of a compiled pattern."""
_VISIT = 0.5
_INTEGER, _FRACTION, _EXTREME = 0.05, 3.0, 70.0
"""The cost of comparing two numbers, by the costlier of them."""
COMPARING = ("enum", "const", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum")
KEYWORDS = ("pattern", "uniqueItems", "multipleOf", *COMPARING)


class Each(Enum):
    """A step in a location that selects several values."""

    ITEM = auto()
    VALUE = auto()
    KEY = auto()


Location = tuple[str | Each, ...]
"""The steps from a spec to the values that a subschema applies to."""
Compiled = int | patterns.Pattern
"""The size of a small pattern in KiB, or a large pattern."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Use:
    """One of the `KEYWORDS` in a schema."""

    keyword: str
    operand: Any
    path: str
    location: Location


def over_budget(uses: Sequence[Use], compiled: Mapping[str, Compiled], spec: object) -> Use | None:
    """Returns the keyword at which the estimate for a spec exceeds the budget, if there is one."""
    total = 0.0
    selected: dict[Location, list[Any]] = {(): [spec]}
    numbers: dict[Location, Counter[float]] = {}
    for use in uses:
        for end, step in enumerate(use.location, 1):
            if use.location[:end] not in selected:
                outer = selected[use.location[: end - 1]]
                selected[use.location[:end]] = [v for each in outer for v in _select(each, step)]
                total += _VISIT * len(outer)
        values = selected[use.location]
        if use.keyword == "pattern":
            total += _matching(compiled[use.operand], values, BUDGET - total)
        elif use.keyword == "uniqueItems":
            total += sum(_uniqueness(each) for each in values if isinstance(each, list))
        else:
            if use.location not in numbers:
                numbers[use.location] = _number_costs(values)
                total += _VISIT * len(values)
            total += _comparisons(use, numbers[use.location])
        if total > BUDGET:
            return use
    return None


def _select(value: Any, step: str | Each) -> Iterable[object]:
    if step is Each.ITEM:
        return value if isinstance(value, list) else ()
    if not isinstance(value, dict):
        return ()
    if isinstance(step, Each):
        return value if step is Each.KEY else value.values()
    return (value[step],) if step in value else ()


def _matching(pattern: Compiled, values: list[Any], limit: float) -> float:
    texts = (each for each in values if isinstance(each, str))
    if isinstance(pattern, int):
        return MATCH * pattern * sum(len(each.encode()) + 1 for each in texts)
    total = _VISIT * len(values)
    for text in texts:
        search = patterns.Search(text, limit - total)
        try:
            search.finds(pattern)
        except patterns.TooCostly:
            return math.inf
        total += search.cost
    return total


def _comparisons(use: Use, values: Counter[float]) -> float:
    if not values:
        return 0
    operands = _number_costs(use.operand if use.keyword == "enum" else [use.operand])
    pairs = ((max(a, b), m * n) for a, m in values.items() for b, n in operands.items())
    # An equality test of two fractions, or a division, is slower than a test for their order.
    factor = 2 if use.keyword in ("const", "multipleOf") else 1
    return factor * sum(cost * count for cost, count in pairs)


def _uniqueness(items: list[Any]) -> float:
    """Strings and small integers are hashed. Other items may be compared with each other."""
    leaves = list(_leaves(items))
    costs = _number_costs(leaves)
    is_hashed = len(leaves) == len(items) + 1 and costs.keys() <= {_INTEGER}
    comparison = _INTEGER * len(leaves) + sum(cost * count for cost, count in costs.items())
    return 2 * _VISIT * len(leaves) + (0 if is_hashed else comparison * len(items) / 2)


def _leaves(value: object) -> Iterator[object]:
    """Yields the value and all values within it."""
    pending = [value]
    while pending:
        yield (found := pending.pop())
        if isinstance(found, list | dict):
            pending += found.values() if isinstance(found, dict) else found


def _number_costs(values: Iterable[Any]) -> Counter[float]:
    return Counter(_number_cost(each) for each in values if type(each) in (int, float))


def _number_cost(number: float) -> float:
    if number and not 1e-15 < abs(number) < 1e15:
        return _EXTREME
    return _INTEGER if isinstance(number, int) else _FRACTION
