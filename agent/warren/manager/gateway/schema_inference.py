"""Infers response schemas from examples.

Sample objects are generated from type hints, with and without their optional parts, and passed to
the report function.
"""

from collections.abc import Callable, Mapping
from dataclasses import MISSING, fields
from datetime import UTC, datetime, timedelta
from enum import Enum, auto
from functools import cache
from itertools import product
from types import UnionType
from typing import Annotated, Any, NewType, Union, get_args, get_origin, get_type_hints

from warren.model import json_objects
from warren.model.jobs import RunState

Schema = dict[str, Any]

_MOMENT = datetime(2026, 6, 1, 12, tzinfo=UTC)
_SCALARS: Mapping[object, tuple[object, object]] = {
    str: ("1", ""),
    int: (1, 0),
    float: (0.5, 0.0),
    bool: (True, False),
    bytes: (b"1", b""),
    datetime: (_MOMENT, _MOMENT),
    timedelta: (timedelta(seconds=1), timedelta()),
}
"""A non-empty and an empty sample for each scalar type."""


DEPTH = 5
"""The maximum nesting depth of optional values."""


class _Form(Enum):
    """The ways in which samples differ, apart from their depth."""

    FULL = auto()
    EMPTY = auto()
    """Scalars are empty, and each enum has its last member."""
    SUCCEEDED = auto()
    """Like FULL, with successful runs."""
    WITHOUT_OPTIONALS = auto()
    """Lists have an item, but no optional value is present."""
    DEFAULTS = auto()
    """The fields from the sample's depth on have their defaults, which some reports omit."""


def schema_of(kind: type, report: Callable[[Any], object]) -> Schema:
    """Returns the schema of the report's output for objects of the given type."""
    found: Schema = _infer(report(_sample(kind, DEPTH, _Form.FULL)))
    for depth, form in product(range(DEPTH + 1), _Form):
        try:
            found = _union(found, _infer(report(_sample(kind, depth, form))))
        # The sample lacks something that real objects always have.
        except (IndexError, ValueError):
            continue
    return found


def _sample(hint: Any, depth: int, form: _Form) -> Any:
    """Returns a sample whose optional values are present down to `depth`."""
    if hint is json_objects.JsonObject:
        return json_objects.EMPTY
    if isinstance(hint, NewType):
        return _sample(hint.__supertype__, depth, form)
    if hint in _SCALARS:
        return _SCALARS[hint][form is _Form.EMPTY]
    origin, inside = get_origin(hint), get_args(hint)
    if origin is Annotated:
        return _sample(inside[0], depth, form)
    if origin in (Union, UnionType):
        (one,) = (each for each in inside if each is not type(None))
        return (
            _sample(one, depth - 1, form) if depth and form is not _Form.WITHOUT_OPTIONALS else None
        )
    if origin is tuple:
        return (_sample(inside[0], depth - 1, form),) if depth else ()
    if origin is Mapping:
        return {"1": _sample(inside[1], depth - 1, form)} if depth else {}
    if hint is RunState and form is _Form.SUCCEEDED:
        return RunState.SUCCEEDED
    if issubclass(hint, Enum):
        return tuple(hint)[-1 if form is _Form.EMPTY else 0]
    return _object(hint, depth, form)


def _object(kind: Any, depth: int, form: _Form) -> Any:
    """Returns a sample of a dataclass."""
    hints = _hints(kind)
    given = [
        each.name
        for each in fields(kind)
        if form is not _Form.DEFAULTS or depth or each.default is each.default_factory is MISSING
    ]
    return kind(**{name: _sample(hints[name], depth, form) for name in given})


@cache
def _hints(kind: Any) -> Mapping[str, Any]:
    return get_type_hints(kind, include_extras=True)


def _infer(value: object) -> Schema:
    match value:
        case None:
            return {"type": "null"}
        case bool():
            return {"type": "boolean"}
        case int():
            return {"type": "integer"}
        case float():
            return {"type": "number"}
        case str():
            return {"type": "string"}
        case dict() if set(value) == {"1"}:
            return {"type": "object", "additionalProperties": _infer(value["1"])}
        case dict():
            found = {key: _infer(inside) for key, inside in value.items()}
            return {"type": "object", "properties": found, "required": sorted(found)}
        case list():
            return {"type": "array", **({"items": _infer(value[0])} if value else {})}
    raise AssertionError(value)


def _union(one: Schema, other: Schema) -> Schema:
    """Returns a schema that accepts the values of both schemas."""
    if one == other:
        return one
    if "anyOf" in one:  # The schema is nullable.
        value, null = one["anyOf"]
        return one if other == null else {"anyOf": [_union(value, other), null]}
    if "null" in (one["type"], other["type"]):
        value, null = (one, other) if other["type"] == "null" else (other, one)
        return {"anyOf": [value, null]}
    match one["type"], other["type"]:
        case "array", "array":
            if "items" in one and "items" in other:
                return {"type": "array", "items": _union(one["items"], other["items"])}
            return one if "items" in one else other
        case "object", "object":
            return _union_of_objects(one, other)
        case "integer" | "number", "integer" | "number":
            return {"type": "number"}
    return {"anyOf": [one, other]}


def _union_of_objects(one: Schema, other: Schema) -> Schema:
    """Merges two object schemas. An empty mapping looks like an object without properties."""
    for mapping, rest in ((one, other), (other, one)):
        if "additionalProperties" in mapping:
            value: Schema = mapping["additionalProperties"]
            found = _union(value, rest.get("additionalProperties", value))
            return {"type": "object", "additionalProperties": found}
    left, right = one["properties"], other["properties"]
    both = {key: _union(left[key], right[key]) for key in left if key in right}
    required = sorted({*one["required"]} & {*other["required"]})
    return {"type": "object", "properties": {**right, **left, **both}, "required": required}
