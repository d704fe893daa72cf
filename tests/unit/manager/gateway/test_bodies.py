"""Tests the limits on the JSON body of a request."""

import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from warren.manager.gateway import bodies
from warren.model.errors import InvalidInput

REFUSED = {
    "many numbers": (b"[" + b"1," * 99_999 + b"1]", "has more than 100,000 values"),
    "many lists": (b"[" + b"[]," * 100_000 + b"1]", "has more than 100,000 values"),
    "many quotes": (b'"' * 400_001, "has more than 100,000 values"),
    "deep": (b"[" * 65 + b"]" * 65, "is nested more than 64 levels deep"),
    "very deep": (b"[" * 50_000 + b"]" * 50_000, "is nested more than 64 levels deep"),
    "long integer": (b"9" * 101, "has a number of more than 100 digits"),
    "long fraction": (b"0." + b"9" * 100, "has a number of more than 100 digits"),
    "long key": (b'{"%b": 1}' % (b"a" * 2**20 + b"a"), "more than 1,048,576 characters"),
    "overflow": (b"1e999", "is not valid JSON: 1e999 is not a finite number"),
    "NaN": (b"NaN", "is not valid JSON: NaN is not a finite number"),
    "surrogate": (rb'["\ud800"]', "is not valid JSON: 'utf-8' codec can't encode"),
    "Latin-1": (b'"caf\xe9"', "is not valid JSON: 'utf-8' codec can't decode"),
}
TEXTS = st.text('"\\,[{:é', max_size=6)
VALUES = st.recursive(
    TEXTS | st.integers(0, 9),
    lambda inner: st.lists(inner, min_size=1) | st.dictionaries(TEXTS, inner, min_size=1),
    max_leaves=10,
)


def count(value: Any) -> int:
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return 1 + sum(map(count, items))


@pytest.mark.parametrize("case", REFUSED)
def test_a_rejection_names_the_cause(case: str) -> None:
    data, message = REFUSED[case]

    with pytest.raises(InvalidInput, match=message):
        bodies.parse(data)


@settings(derandomize=True, database=None)
@given(VALUES, st.sampled_from(["utf-8", "utf-8-sig", "utf-16"]))
def test_values_are_counted_whatever_the_strings_contain(value: Any, encoding: str) -> None:
    data = json.dumps(value, ensure_ascii=False).encode(encoding)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(bodies, "VALUES_MAX", count(value))
        assert bodies.parse(data) == value
        patch.setattr(bodies, "VALUES_MAX", count(value) - 1)
        with pytest.raises(InvalidInput, match="values"):
            bodies.parse(data)
