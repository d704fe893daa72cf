"""Checks a definition's JSON Schema, and prepares it for the validator.

JSON Schema ignores what it does not know, and lets a small schema cost exponential time. Warren
therefore accepts a subset of draft 2020-12. This module rejects every other keyword, replaces each
`$ref` with its target so that the validator never resolves one, and bounds the work for each value.
It also collects the keys that each mapping may have, because a manifest rejects unknown keys.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from difflib import get_close_matches
from typing import Any

from warren.core.custom_resources import costs
from warren.core.custom_resources.costs import Each, Location, Use
from warren.model import json_objects
from warren.model.errors import InvalidInput
from warren.model.json_objects import brief, join

Schema = dict[str, Any] | bool

SUBSCHEMAS_MAX = 500
"""The maximum number of subschemas, in which the target of each `$ref` counts at every use."""
DEPTH_MAX = 16
PATTERNS_MAX = 32
COST_MAX = 64
"""The maximum number of subschemas that can apply to one value. See `_cost` for their weights."""
EXPANDED_BYTES_MAX = 2 * json_objects.BYTES_MAX
_FORMAT_COST = 4
_PATTERN_LENGTH_MAX = 500
_PATTERN_FLAGS = re.compile(r"(?<!\\)(\\\\)*\(\?[a-zA-Z-]+[:)]")
_DRAFT = "https://json-schema.org/draft/2020-12/schema"
_REFERENCE_PREFIX = "#/$defs/"

_SAME_VALUE_LISTS = ("allOf", "anyOf", "oneOf")
_SAME_VALUE = ("not", "if", "then", "else")
_INNER_VALUES = {"additionalProperties": Each.VALUE, "propertyNames": Each.KEY, "items": Each.ITEM}
_ASSERTIONS = (
    *("type", "enum", "const", "required", "dependentRequired", "minProperties", "maxProperties"),
    *("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"),
    *("minLength", "maxLength", "pattern", "format", "minItems", "maxItems", "uniqueItems"),
)
_ANNOTATIONS = ("title", "description", "examples", "deprecated", "$comment")
KEYWORDS = (
    *_ASSERTIONS,
    *("properties", *_INNER_VALUES, *_SAME_VALUE_LISTS, *_SAME_VALUE, "$ref", "$defs", "$schema"),
    *_ANNOTATIONS,
)
TYPES = ("object", "array", "string", "integer", "number", "boolean", "null")
FORMATS = ("date", "date-time", "time", "email", "hostname", "ipv4", "ipv6", "uri", "uuid")
_UNSUPPORTED = {
    "default": "is not supported: a spec is stored as written, so the controller applies defaults",
    "definitions": "is not supported; use $defs",
    "nullable": 'is not supported; add "null" to type',
    **dict.fromkeys(
        ("patternProperties", "unevaluatedProperties"),
        "is not supported; use additionalProperties, with propertyNames for the keys",
    ),
    **dict.fromkeys(
        ("prefixItems", "contains", "unevaluatedItems", "dependentSchemas", "$id", "$anchor"),
        "is not supported",
    ),
}
_TYPE_SYNONYMS = {
    "dict": "object",
    "map": "object",
    "mapping": "object",
    "list": "array",
    "str": "string",
    "int": "integer",
    "float": "number",
    "bool": "boolean",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class KnownKeys:
    """The keys that a value and the values within it may have."""

    properties: Mapping[str, "KnownKeys"] = field(default_factory=dict)
    is_closed: bool = False
    """True if a mapping may have no other keys than `properties`."""
    other_properties: "KnownKeys | None" = None
    items: "KnownKeys | None" = None


@dataclass(frozen=True, slots=True, kw_only=True)
class PreparedSchema:
    """A schema that passed the checks, without references and annotations."""

    schema: Schema
    keys: KnownKeys
    costly: Sequence[Use]
    """The keywords whose cost depends on the spec."""


def prepare(text: str, path: str) -> PreparedSchema:
    """Returns the prepared schema, or raises InvalidInput with a path below `path`."""
    root = json_objects.decode(text)
    if root.get("type", "object") not in ("object", ["object"]):
        raise InvalidInput("must be object, because a spec is a mapping", path=join(path, "type"))
    if str(root.pop("$schema", _DRAFT)).rstrip("#") != _DRAFT:
        raise InvalidInput(f"must be {_DRAFT}, or be omitted", path=join(path, "$schema"))
    targets = _mapping(root.pop("$defs", {}), join(path, "$defs"))
    expander = _Expander(targets, path)
    schema = expander.expand(root, _Position(path=path))
    uses = tuple(expander.costly)
    for name in sorted(targets.keys() - expander.used):
        expander.expand({"$ref": _REFERENCE_PREFIX + name}, _Position(path=path))
    if (cost := _cost(schema)) > COST_MAX:
        message = (
            f"is too costly: up to {cost} subschemas apply to one value, and the limit is "
            f"{COST_MAX} (a format, a long enum or a long required counts as several)"
        )
        raise InvalidInput(message, path=path)
    return PreparedSchema(schema=schema, keys=_known_keys([schema]), costly=uses)


def map_subschemas(schema: dict[str, Any], change: Callable[[Schema], Schema]) -> dict[str, Any]:
    """Returns a copy of a prepared schema with `change` applied to its direct subschemas."""
    result = dict(schema)
    for keyword, value in schema.items():
        if keyword in _SAME_VALUE or keyword in _INNER_VALUES:
            result[keyword] = change(value)
        elif keyword in _SAME_VALUE_LISTS:
            result[keyword] = list(map(change, value))
        elif keyword == "properties":
            result[keyword] = {key: change(each) for key, each in value.items()}
    return result


def unknown_key(keys: KnownKeys, value: object) -> tuple[list[str | int], Sequence[str]] | None:
    """Returns the path of the first key that the schema does not list, and the listed keys."""
    if isinstance(value, dict):
        for key, item in value.items():
            inner = keys.properties.get(key, keys.other_properties)
            if inner is None and keys.is_closed:
                return [key], sorted(keys.properties)
            if inner is not None and (found := unknown_key(inner, item)):
                return [key, *found[0]], found[1]
    elif isinstance(value, list) and keys.items is not None:
        for index, item in enumerate(value):
            if found := unknown_key(keys.items, item):
                return [index, *found[0]], found[1]
    return None


def suggestion(word: str, known: Sequence[str], noun: str) -> str:
    """Returns the closest known word as a question, or else the known words."""
    if close := get_close_matches(word[:100], [each[:100] for each in known[:100]], n=1):
        return f"did you mean {join('', close[0])}?"
    listed = ", ".join(known)
    if not known:
        return f"there are no valid {noun}"
    if not listed.isprintable() or len(listed) > 200:
        return f"it is none of the {len(known)} valid {noun}"
    return f"valid {noun} are {listed}"


@dataclass(frozen=True, slots=True, kw_only=True)
class _Position:
    """The place of a subschema, in the user's schema and in the specs that it applies to."""

    path: str
    location: Location = ()
    depth: int = 0
    references: tuple[str, ...] = ()
    """The names of the enclosing targets."""

    def inside(self, *steps: str | int, value: str | Each | None = None) -> "_Position":
        """Returns the position of a nested subschema, which may apply to an inner `value`."""
        location = self.location if value is None else (*self.location, value)
        return replace(self, path=join(self.path, *steps), location=location, depth=self.depth + 1)


class _Expander:
    """Copies a schema with its references replaced, and counts what the copy contains."""

    def __init__(self, targets: Mapping[str, Any], path: str) -> None:
        self._targets = targets
        self._path = path
        self._subschemas = self._size = self._patterns = 0
        self.used: set[str] = set()
        self.costly: list[Use] = []

    def expand(self, schema: object, at: _Position) -> Schema:
        """Returns the copy of one subschema, or raises InvalidInput."""
        self._subschemas += 1
        if self._subschemas > SUBSCHEMAS_MAX:
            raise self._too_large(f"has more than {SUBSCHEMAS_MAX:,} subschemas")
        if at.depth > DEPTH_MAX:
            raise self._too_large(f"has subschemas more than {DEPTH_MAX} levels deep")
        if isinstance(schema, bool):
            return schema
        if not isinstance(schema, dict):
            message = f"{brief(schema)} is not a schema, such as {{type: string}}"
            raise InvalidInput(message, path=at.path)
        result: dict[str, Any] = {
            keyword: self._keyword(keyword, value, at)
            for keyword, value in schema.items()
            if keyword not in (*_ANNOTATIONS, "$ref") and not keyword.startswith("x-")
        }
        if "$ref" in schema:
            target = self._target(schema["$ref"], at)
            return {**result, "allOf": [*result.get("allOf", ()), target]} if result else target
        return result

    def _keyword(self, keyword: str, value: Any, at: _Position) -> object:
        path = join(at.path, keyword)
        if keyword in _SAME_VALUE or keyword in _INNER_VALUES:
            return self.expand(value, at.inside(keyword, value=_INNER_VALUES.get(keyword)))
        if keyword in _SAME_VALUE_LISTS:
            if not isinstance(value, list) or not value:
                raise InvalidInput("must be a list of at least one schema", path=path)
            return [self.expand(each, at.inside(keyword, n)) for n, each in enumerate(value)]
        if keyword == "properties":
            items = _mapping(value, path).items()
            self._count(list(value))
            return {
                key: self.expand(each, at.inside(keyword, key, value=key)) for key, each in items
            }
        _check_assertion(keyword, value, path)
        self._count(value)
        if keyword in costs.KEYWORDS:
            self.costly.append(Use(keyword=keyword, operand=value, path=path, location=at.location))
        self._patterns += keyword == "pattern"
        if self._patterns > PATTERNS_MAX:
            raise self._too_large(f"has more than {PATTERNS_MAX} patterns")
        return value

    def _target(self, reference: object, at: _Position) -> Schema:
        path = join(at.path, "$ref")
        if not isinstance(reference, str) or not reference.startswith(_REFERENCE_PREFIX):
            message = f"{brief(reference)} is not #/$defs/NAME; schemas are never fetched or read"
            raise InvalidInput(message, path=path)
        name = reference.removeprefix(_REFERENCE_PREFIX)
        if name not in self._targets:
            raise InvalidInput(f"$defs has no {brief(name)}", path=path)
        if name in at.references:
            raise InvalidInput(f"{brief(name)} refers to itself, which is not supported", path=path)
        self.used.add(name)
        inside = replace(
            at.inside(), path=join(self._path, "$defs", name), references=(*at.references, name)
        )
        return self.expand(self._targets[name], inside)

    def _count(self, value: object) -> None:
        self._size += len(repr(value))
        if self._size > EXPANDED_BYTES_MAX:
            raise self._too_large(f"is larger than {EXPANDED_BYTES_MAX >> 10} KiB")

    def _too_large(self, problem: str) -> InvalidInput:
        counting = ", counting each $ref as a copy of its target" if self.used else ""
        return InvalidInput(f"{problem}{counting}", path=self._path)


def _check_assertion(keyword: str, value: Any, path: str) -> None:
    """Rejects an unknown keyword and the common mistakes. The validator finds all others."""
    if keyword in ("$defs", "$schema"):
        raise InvalidInput("is only allowed at the top of the schema", path=path)
    if keyword not in _ASSERTIONS:
        unknown = f"unknown keyword ({suggestion(keyword, KEYWORDS, 'keywords')})"
        raise InvalidInput(_UNSUPPORTED.get(keyword, unknown), path=path)
    if keyword == "type":
        for each in value if isinstance(value, list) else [value]:
            _check_type(each, path)
    if problem := _value_problem(keyword, value):
        raise InvalidInput(problem, path=path)


def _value_problem(keyword: str, value: Any) -> str:
    match keyword:
        case "format" if value not in FORMATS:
            return f"{brief(value)} is not one of {', '.join(FORMATS)}"
        case "pattern" if not isinstance(value, str):
            return f"{brief(value)} is not a string; put it in quotes"
        case "pattern":
            return _pattern_problem(value)
        case "required" if not isinstance(value, list):
            return "must be a list of keys, next to properties, such as required: [engine]"
        case "enum" if not isinstance(value, list):
            return "must be a list of the valid values"
        case "enum" | "const":
            values = value if keyword == "enum" else [value]
            if any(isinstance(each, list | dict) for each in values):
                return "supports only strings, numbers, booleans and null"
    return ""


def _pattern_problem(pattern: str) -> str:
    """Returns why merely parsing the pattern could be slow, or an empty string."""
    if len(pattern) > _PATTERN_LENGTH_MAX:
        return f"is longer than {_PATTERN_LENGTH_MAX} characters"
    if _PATTERN_FLAGS.search(pattern):
        return "has flags such as (?i), which JSON Schema does not support"
    return ""


def _check_type(name: object, path: str) -> None:
    if name is None:
        raise InvalidInput('null must be in quotes to name a type: "null"', path=path)
    if name not in TYPES:
        word = str(name).lower()
        hint = suggestion(_TYPE_SYNONYMS.get(word, word), TYPES, "types")
        raise InvalidInput(f"{brief(name)} is not a type ({hint})", path=path)


def _mapping(value: object, path: str) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise InvalidInput(f"{brief(value)} is not a mapping of schemas by name", path=path)
    return value


def _cost(schema: Schema) -> int:
    """Returns an upper bound for the work on any one value, in units of one plain subschema."""
    if isinstance(schema, bool):
        return 1
    own = 1 + _FORMAT_COST * ("format" in schema) + _comparisons(schema) // 16
    inner = [*schema.get("properties", {}).values(), *_present(schema, _INNER_VALUES)]
    return max([own, *map(_cost, inner)]) + sum(map(_cost, _same_value(schema, _SAME_VALUE)))


def _comparisons(schema: dict[str, Any]) -> int:
    """Returns the approximate number of values and keys that a value is compared with."""
    names = ("enum", "required", "dependentRequired")
    return sum(repr(each).count(",") for each in _present(schema, names))


def _known_keys(schemas: Sequence[Schema]) -> KnownKeys:
    """Merges the keys of all subschemas that describe one value. Conditions only test keys."""
    found = [each for schema in schemas for each in _describing(schema)]
    properties: dict[str, list[Schema]] = {}
    for each in found:
        for key, inner in each.get("properties", {}).items():
            properties.setdefault(key, []).append(inner)
    others = [each["additionalProperties"] for each in found if "additionalProperties" in each]
    allowed = [each for each in others if each is not False]
    items = [each["items"] for each in found if "items" in each]
    return KnownKeys(
        properties={key: _known_keys(inner) for key, inner in properties.items()},
        is_closed=not allowed and (bool(others) or any("properties" in each for each in found)),
        other_properties=_known_keys(allowed) if allowed else None,
        items=_known_keys(items) if items else None,
    )


def _describing(schema: Schema) -> Iterator[dict[str, Any]]:
    if not isinstance(schema, bool):
        yield schema
        for each in _same_value(schema, ("then", "else")):
            yield from _describing(each)


def _same_value(schema: dict[str, Any], singles: Sequence[str]) -> list[Schema]:
    listed = (each for schemas in _present(schema, _SAME_VALUE_LISTS) for each in schemas)
    return [*listed, *_present(schema, singles)]


def _present(schema: dict[str, Any], keywords: Iterable[str]) -> list[Any]:
    return [schema[keyword] for keyword in keywords if keyword in schema]
