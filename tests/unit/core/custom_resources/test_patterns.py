"""Compares the matcher for large patterns with the validator's own engine."""

import random
from contextlib import suppress

import jsonschema_rs
import pytest
from warren.core.custom_resources import patterns

ATOMS = (
    *("a", "b", "é", " ", "-", "}", "]", ".", "^", "$", "[ab]", "[^a]", "[]a]", "[a[]", r"[\]b]"),
    *(r"\p{Greek}", r"[^\w\n]", r"\w", r"\W", r"\d", r"\s", r"\S", r"\.", r"\x61", r"\u00e9"),
    *(r"\b", r"\B", r"\<", r"\>", r"\A", r"\z", r"\n"),
)
COUNTS = ("", "", "", "*", "+", "?", "+?", "{2}", "{0}", "{0,2}", "{1,3}", "{2,}", "{2,5}?")


def engine(pattern: str) -> patterns.Contains:
    options = jsonschema_rs.RegexOptions()
    return jsonschema_rs.validator_for({"pattern": pattern}, pattern_options=options).is_valid


def a_pattern(rng: random.Random, depth: int = 0) -> str:
    def part() -> str:
        if depth < 2 and rng.random() < 0.25:
            return f"{rng.choice(('(', '(?:'))}{a_pattern(rng, depth + 1)})"
        return rng.choice(ATOMS[: rng.choice((2, len(ATOMS)))])

    return "|".join(
        "".join(part() + rng.choice(COUNTS) for _ in range(rng.randrange(4)))
        for _ in range(rng.choice((1, 1, 2)))
    )


def test_both_engines_find_the_same_matches() -> None:
    rng, verdicts = random.Random(1), set()

    for _ in range(400):
        text = rng.choice(("%s", "^(?:%s)$", "^(?:%s)$")) % a_pattern(rng)
        parsed, expected = patterns.parse(text, engine), engine(text)
        for _ in range(20):
            value = "".join(rng.choices("aaabbé λ1.\n]", k=rng.randrange(7)))
            found = patterns.Search(value).finds(parsed)
            assert found == expected(value), (text, value)
            verdicts.add(found)

    assert verdicts == {False, True}


@pytest.mark.parametrize(
    "text",
    [
        "(" * 166 + "a" + ")+" * 166,
        "a" + "*" * 499,
        "(" * 124 + "a" + ")++" * 124,
        "((a?){99999}){99999}",
        "(a|b|)" * 80,
    ],
)
def test_a_search_ends_at_its_limit_whatever_the_nesting(text: str) -> None:
    search = patterns.Search("ab" * 5000, limit=12_000)

    with suppress(ValueError, patterns.TooCostly):
        search.finds(patterns.parse(text, engine))

    assert search.cost < 13_000
