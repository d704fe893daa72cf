"""Tests that YAML, as people write it, becomes exact JSON or one clear error."""

from datetime import date

import pytest
from warren.model import json_objects, manifest_text
from warren.model.errors import InvalidInput


def encoded(text: str) -> str:
    return json_objects.encode(manifest_text.document_in(text.encode(), "file"), "spec")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("b: 1\na: [1.0, '1', true, null]", '{"a":[1.0,"1",true,null],"b":1}'),
        ("a: 2026-06-01", '{"a":"2026-06-01"}'),
        ("a: [0644, 22:22, 1.10, 1_000, 0x10]", '{"a":["0644","22:22",1.1,1000,16]}'),
        ("80: a\n1.10: b\n2026-06-01: c", '{"1.10":"b","2026-06-01":"c","80":"a"}'),
        (f"a: [{2**63 - 1}, {-(2**63)}]", f'{{"a":[{2**63 - 1},{-(2**63)}]}}'),
        ('{"a": 1e5, "é": "{{ x }}"}', '{"a":100000.0,"é":"{{ x }}"}'),
    ],
)
def test_data_has_one_exact_text(text: str, expected: str) -> None:
    assert encoded(text) == expected == json_objects.canonical(expected, "spec")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a: [.nan]", "spec.a[0]: .nan is not a finite number; put it in quotes"),
        ('{"a": 1e999}', "spec.a: 1e999 is not a finite number; put it in quotes"),
        (f"a: {2**63}", f"spec.a: {2**63} does not fit in 64 bits; put it in quotes"),
        ("a: " + "9" * 5000, "a number has more than 4300 digits"),
        ("a: 0.12345678901234567890", "has more digits than a 64-bit float can hold"),
        ("on: push", "spec: the key true is not a string (YAML reads on, off, yes and no as"),
        ("1: a\n'1': b", "spec.1: is set more than once"),
        ("a: !!binary aGk=", "spec.a: JSON has no value of type bytes"),
        ("[1]", "spec: a list is not a mapping"),
        ("a: " + "[" * 100 + "]" * 100, "spec: is nested more than 32 levels deep"),
        ("&a {a: *a}", "spec: is nested more than 32 levels deep"),
        ("a: " + "x" * 66_000, "spec: is 66,008 bytes as JSON, but the limit is 65,536"),
        ('{"a": "\\ud800"}', "spec: is not valid Unicode text"),
        ("", "file: must have one document, but has 0"),
    ],
    ids=lambda value: value[:30],
)
def test_a_value_that_json_cannot_hold_is_named(text: str, message: str) -> None:
    with pytest.raises(InvalidInput) as caught:
        encoded(text)

    assert message in str(caught.value)


def test_aliases_that_multiply_are_not_expanded() -> None:
    levels = (f"a{n}: &a{n} [*a{n - 1}, *a{n - 1}, *a{n - 1}]" for n in range(1, 25))

    with pytest.raises(InvalidInput, match="has more than 5,000 values"):
        encoded("\n".join(("a0: &a0 1", *levels)))


def test_a_date_from_another_loader_becomes_text() -> None:
    assert json_objects.encode({"a": date(2026, 6, 1)}) == '{"a":"2026-06-01"}'


@pytest.mark.parametrize("text", ["{", "[" * 100_000, '{"a": ' + "1" * 5000 + "}"], ids=len)
def test_text_from_a_client_may_be_anything(text: str) -> None:
    with pytest.raises(InvalidInput, match="is not valid JSON"):
        json_objects.canonical(text, "spec")


def test_differences_tell_types_and_absence_apart() -> None:
    before = json_objects.encode({"a": 1, "b": {"c": None, "d": 1}, "e": 1234567.5, "same": [1]})
    after = json_objects.encode({"a": True, "b": {"d": "1"}, "x.y": {}, "same": [1]})

    assert list(json_objects.differences(before, after, "spec")) == [
        ("spec.a", "1", "true"),
        ("spec.b.c", "null", ""),
        ("spec.b.d", "1", '"1"'),
        ("spec.e", "1234567.5", ""),
        ("spec['x.y']", "", "{}"),
    ]
