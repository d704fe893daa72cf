"""Converts users' data to canonical JSON text, which is how the log stores and compares it.

The text has sorted keys and no spaces, so equal data has equal text. Unlike a protobuf `Struct`, it
keeps 64-bit integers exact, and keeps 1, 1.0 and true apart. A value that JSON cannot represent
exactly is rejected with its path.
"""

import json
import math
from collections.abc import Iterator, Mapping
from datetime import date
from decimal import Decimal, InvalidOperation
from typing import Any, NewType

from warren.model import typed
from warren.model.errors import InvalidInput

JsonObject = NewType("JsonObject", str)
"""The canonical JSON text of a mapping. In a manifest, it is the mapping itself."""

EMPTY = JsonObject("{}")
BYTES_MAX = 64 << 10
DEPTH_MAX = 32
VALUES_MAX = 5000
"""The maximum number of values at all levels. It bounds the time that validation takes."""
_INTEGERS = range(-(2**63), 2**63)
_ABSENT = object()


def encode(value: object, path: str = "") -> JsonObject:
    """Returns the canonical text of a mapping, or raises InvalidInput with a path below `path`."""
    if not isinstance(value, Mapping):
        raise InvalidInput(f"{brief(value)} is not a mapping", path=path)
    text = _text(_Converter(path).convert(value, ()))
    try:
        size = len(text.encode())
    except UnicodeEncodeError:
        raise InvalidInput("is not valid Unicode text", path=path) from None
    if size > BYTES_MAX:
        raise InvalidInput(f"is {size:,} bytes as JSON, but the limit is {BYTES_MAX:,}", path=path)
    return JsonObject(text)


def decode(text: str) -> dict[str, Any]:
    """Returns the mapping that canonical text stands for."""
    found: dict[str, Any] = json.loads(text or EMPTY)
    return found


def canonical(text: str, path: str) -> JsonObject:
    """Returns the canonical form of JSON text from an API client, or raises InvalidInput."""
    if len(text) > 8 * BYTES_MAX:
        raise InvalidInput(f"is larger than the limit of {BYTES_MAX:,} bytes", path=path)
    try:
        value = json.loads(text or EMPTY, parse_float=typed_float)
    except (ValueError, RecursionError):
        raise InvalidInput("is not valid JSON, or is nested too deeply", path=path) from None
    return encode(value, path)


def typed_float(text: str) -> float:
    """Parses a JSON number and keeps its text, so that `encode` notices a loss of precision."""
    return typed.TypedFloat(float(text), text)


def is_exact(text: str, number: float) -> bool:
    """Returns whether the float that was parsed from `text` is written back as the same number."""
    try:
        return Decimal(text.replace("_", "")) == Decimal(repr(float(number)))
    except InvalidOperation:
        return False


def differences(before: str, after: str, path: str) -> Iterator[tuple[str, str, str]]:
    """Yields the path and both values, as JSON, of each difference. An absent value is empty."""
    return _differences(decode(before), decode(after), path)


def join(path: str, *steps: str | int) -> str:
    """Appends keys and list positions to a path, as in `orders.spec.users[0]['a.b']`."""
    for step in steps:
        if isinstance(step, str) and step.replace("-", "").replace("_", "").isalnum():
            path = f"{path}.{step}" if path else step
        else:
            path += f"[{brief(step)}]"
    return path


def brief(value: object) -> str:
    """Formats a value on one short line, for an error message."""
    if isinstance(value, list | tuple | Mapping):
        return "a mapping" if isinstance(value, Mapping) else "a list"
    if isinstance(value, bool) or value is None:
        return _text(value)
    if isinstance(value, int) and value.bit_length() > 128:
        return "the number"
    text = typed.text_of(value) or repr(str(value) if isinstance(value, str) else value)
    return text if len(text) <= 60 else f"{text[:57]}..."


class _Converter:
    """Converts one document to JSON's types, and counts its values, including YAML aliases."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._count = 0

    def convert(self, value: object, steps: tuple[str | int, ...]) -> object:
        self._count += 1
        if self._count > VALUES_MAX:
            raise InvalidInput(f"has more than {VALUES_MAX:,} values", path=self._path)
        if value is None or isinstance(value, str | bool):
            return value
        if isinstance(value, int | float):
            if (text := typed.text_of(value)) and typed.is_misread(text):
                return text  # Nobody means 420 by 0644, or 1342 by 22:22.
            if problem := _number_problem(value):
                raise self._error(f"{brief(value)} {problem}; put it in quotes", steps)
            return value
        if len(steps) >= DEPTH_MAX:
            raise InvalidInput(f"is nested more than {DEPTH_MAX} levels deep", path=self._path)
        if isinstance(value, Mapping):
            return self._mapping(value, steps)
        if isinstance(value, list | tuple):
            return [self.convert(item, (*steps, index)) for index, item in enumerate(value)]
        if isinstance(value, date):
            return value.isoformat()
        raise self._error(f"JSON has no value of type {type(value).__name__}", steps)

    def _mapping(self, value: Mapping[Any, Any], steps: tuple[str | int, ...]) -> dict[str, object]:
        found: dict[str, object] = {}
        for given, item in value.items():
            key = given if isinstance(given, str) else self._key(given, steps)
            if key in found:
                raise self._error("is set more than once", (*steps, key))
            found[key] = self.convert(item, (*steps, key))
        return found

    def _key(self, key: object, steps: tuple[str | int, ...]) -> str:
        if isinstance(key, date):
            return key.isoformat()
        if text := typed.text_of(key):
            return text
        if isinstance(key, int) and not isinstance(key, bool):
            return str(key)
        cause = " (YAML reads on, off, yes and no as booleans)" if isinstance(key, bool) else ""
        raise self._error(f"the key {brief(key)} is not a string{cause}; put it in quotes", steps)

    def _error(self, message: str, steps: tuple[str | int, ...]) -> InvalidInput:
        return InvalidInput(message, path=join(self._path, *steps))


def _number_problem(value: float) -> str:
    text = typed.text_of(value)
    if isinstance(value, int):
        return "" if _INTEGERS.start <= value < _INTEGERS.stop else "does not fit in 64 bits"
    if not math.isfinite(value):
        return "is not a finite number"
    return (
        ""
        if text is None or is_exact(text, value)
        else "has more digits than a 64-bit float can hold"
    )


def _differences(before: Any, after: Any, path: str) -> Iterator[tuple[str, str, str]]:
    sides = [side for side in (before, after) if side is not _ABSENT]
    if any(sides) and all(isinstance(side, dict) for side in sides):
        old = {} if before is _ABSENT else before
        new = {} if after is _ABSENT else after
        for key in sorted({*old, *new}):
            yield from _differences(old.get(key, _ABSENT), new.get(key, _ABSENT), join(path, key))
        return
    one, other = (_text(side) if side is not _ABSENT else "" for side in (before, after))
    if one != other:
        yield path, one, other


def _text(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"), sort_keys=True)
