"""Validates the values of a Compose file against a schema, and normalizes them.

`keys.py` has a `Schema` for each key. `check` rejects what Compose rejects, naming the key and the
expected value. `normalize` formats a value as `docker compose config --format json` does: sizes in
bytes, durations such as 1m30s, and no empty values.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import field
from difflib import get_close_matches
from typing import Any

from warren.compose.reading.locations import SourceMap
from warren.model import redaction
from warren.model.records import dataclass

_KINDS: Mapping[str, Callable[[object], bool]] = {
    "a string": lambda value: isinstance(value, str),
    "an integer": lambda value: isinstance(value, int) and not isinstance(value, bool),
    "a number": lambda value: isinstance(value, int | float) and not isinstance(value, bool),
    "true or false": lambda value: isinstance(value, bool),
    "null": lambda value: value is None,
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Schema:
    """The forms that a value may take: scalar types, a list or a mapping."""

    kinds: tuple[str, ...] = ()
    choices: tuple[str, ...] = ()
    """The allowed strings. If this is empty, any string is allowed."""
    items: "Schema | None" = None
    """The schema of the items, if a list is allowed."""
    keys: "Mapping[str, Schema]" = field(default_factory=dict)
    """The schemas of a mapping's fixed keys. Keys that begin with `x-` are also allowed."""
    values: "Schema | None" = None
    """The schema of the values, if a mapping with user-defined keys is allowed."""
    names: re.Pattern[str] = re.compile(".*", re.DOTALL)
    """The pattern that user-defined keys must match."""
    required: tuple[str, ...] = ()
    normalizer: Callable[[Any], Any] | None = None
    """A function that normalizes the entire value, and raises ValueError if it is invalid."""
    keep_empty: bool = False
    """True if the value stays in the output even when it is empty, zero or false."""
    defaults: tuple[tuple[str, Any], ...] = ()
    """The values to output for keys that the mapping lacks."""
    opaque: bool = False
    """True if any value is accepted, because the loader does not interpret it."""


def check(
    value: Any, schema: Schema, path: str, locations: SourceMap, *, is_partial: bool = False
) -> None:
    """Raises InvalidInput for a key that is unknown, missing or of the wrong type.

    A partial document may omit required keys, because other files can provide them.
    """
    if schema.opaque or (is_partial and value is None):
        return
    if isinstance(value, dict) and (schema.keys or schema.values):
        _check_mapping(value, schema, path, locations, is_partial)
    elif isinstance(value, list) and schema.items:
        for index, each in enumerate(value):
            stands = is_partial and each is not None  # No other file can fill in a null entry.
            check(each, schema.items, f"{path}[{index}]", locations, is_partial=stands)
    elif not any(_KINDS[kind](value) for kind in schema.kinds):
        is_word = "a string" in schema.kinds and isinstance(value, int | float)
        hint = ": put it in quotes" if is_word else ""
        raise locations.error(
            path, f"must be {_describe_expected(schema)}, not {_describe_actual(value, path)}{hint}"
        )
    elif schema.choices and value not in schema.choices:
        raise locations.error(path, f"`{value}` is not one of {', '.join(schema.choices)}")


def _check_mapping(
    value: Mapping[str, Any], schema: Schema, path: str, locations: SourceMap, is_partial: bool
) -> None:
    for key, each in value.items():
        here = f"{path}.{key}" if path else key
        if schema.values and not schema.names.fullmatch(key):
            raise locations.error(here, f"`{key}` may contain only letters, digits, ., _ and -")
        below = schema.keys.get(key) or schema.values
        if below is not None:
            check(each, below, here, locations, is_partial=is_partial)
        elif not key.startswith("x-"):
            before = redaction.sensitive_key_before(key, value, path)
            if before and not get_close_matches(key, schema.keys, n=1, cutoff=0.8):
                problem = f"the key after {before} is not a Compose key"
                raise locations.error(path, f"{problem}; {redaction.COMMA_ADVICE}")
            shown = here.removesuffix(key) + redaction.shown_key(key)
            raise locations.error(shown, f"is not a Compose key{_suggestion(key, schema.keys)}")
    missing = [] if is_partial else [key for key in schema.required if key not in value]
    if missing:
        raise locations.error(path, f"has no `{missing[0]}`")


def normalize(value: Any, schema: Schema, path: str, locations: SourceMap) -> Any:
    """Normalizes a value that already has the structure of the long syntax."""
    if schema.opaque:
        return value
    if schema.normalizer:
        try:
            return schema.normalizer(value)
        except ValueError as error:
            raise locations.error(path, str(error)) from None
    if isinstance(value, dict):
        return dict(_entries(value, schema, path, locations))
    if isinstance(value, list) and schema.items:
        return [
            normalize(each, schema.items, f"{path}[{index}]", locations)
            for index, each in enumerate(value)
        ]
    return value


def _entries(
    value: Mapping[str, Any], schema: Schema, path: str, locations: SourceMap
) -> Iterator[tuple[str, Any]]:
    holder = f"{path}." if path else ""
    if schema.values:
        for key, each in value.items():
            yield key, normalize(each, schema.values, holder + key, locations)
        return
    for key, below in schema.keys.items():
        if key in value:
            found = normalize(value[key], below, holder + key, locations)
            if found or (below.keep_empty and found is not None):
                yield key, found
    for key, otherwise in schema.defaults:
        if value.get(key) is None:
            yield key, otherwise


def _suggestion(key: str, known: Mapping[str, Schema]) -> str:
    close = get_close_matches(key, known, n=1, cutoff=0.6)
    return f"; did you mean `{close[0]}`?" if close else ""


def _describe_expected(schema: Schema) -> str:
    kinds = [each for each in schema.kinds if each != "null"]
    if schema.items:
        kinds.append("a list")
    if schema.keys or schema.values:
        kinds.append("a mapping")
    return " or ".join(kinds)


def _describe_actual(value: Any, path: str) -> str:
    if value is None:
        return "empty"
    if isinstance(value, dict | list):
        return "a mapping" if isinstance(value, dict) else "a list"
    if redaction.is_sensitive_input(path) and not isinstance(value, bool):
        return "a string" if isinstance(value, str) else "a number"
    return f"`{str(value).lower() if isinstance(value, bool) else value}`"
