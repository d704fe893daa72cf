"""Validates specs against a JSON Schema. Only this module imports `jsonschema_rs`.

The import is deferred, so that a cluster without definitions never loads the library. Patterns use
its linear-time engine, and its retriever always fails, so nothing is fetched.
"""

import importlib
from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache
from itertools import takewhile
from typing import Any, NoReturn

from warren.core.custom_resources import costs, schemas
from warren.core.custom_resources.costs import Use
from warren.model import json_objects
from warren.model.custom_resources import DEFINITIONS_MAX
from warren.model.errors import InvalidInput
from warren.model.json_objects import brief, join

_MESSAGE_MAX = 200
_PATTERNS_KIB_MAX = 512
_MATCH_CACHE_BYTES = 256 << 10
_ALTERNATIVES = {"anyOf": "any", "oneOf": "exactly one"}
_SMALLER = "replace counted repetitions such as {1,63} with + and maxLength"


def library() -> Any:
    """Imports the library. The first call reads files, so the manager makes it in a thread."""
    return importlib.import_module("jsonschema_rs")


class SpecValidator:
    """A compiled schema."""

    def __init__(self, schema: str, path: str) -> None:
        """Compiles the schema, or raises InvalidInput with a path below `path`."""
        prepared = schemas.prepare(schema, path)
        self._keys = prepared.keys
        self._costly = prepared.costly
        self._pattern_kib = _pattern_sizes(prepared.costly, path)
        try:
            self._validator = _compile(_without_branch_errors(prepared.schema))
        except ValueError as error:
            raise InvalidInput(_one_line(error), path=_keyword_path(error, path)) from None

    def validate(self, spec: str, path: str) -> None:
        """Raises InvalidInput for the first mistake in a spec, with a path below `path`."""
        value = json_objects.decode(spec)
        if found := schemas.unknown_key(self._keys, value):
            steps, known = found
            hint = schemas.suggestion(str(steps[-1]), known, "keys")
            raise InvalidInput(f"unknown key ({hint})", path=join(path, *steps))
        if use := costs.over_budget(self._costly, self._pattern_kib, value):
            advice = (
                f"in the pattern, {_SMALLER}" if use.keyword == "pattern" else "use fewer values"
            )
            raise InvalidInput(
                f"would take too long to check against {use.path}; {advice}", path=path
            )
        try:
            self._validator.validate(value)
        except library().ValidationError as error:
            raise _explained(error, path) from None


@lru_cache(maxsize=DEFINITIONS_MAX)
def validator(schema: str, kind: str) -> SpecValidator:
    """Returns the validator of a kind's schema, or raises InvalidInput if the schema is invalid."""
    return SpecValidator(schema, f"{kind}.schema")


def _compile(schema: schemas.Schema, pattern_kib: int = costs.PATTERN_SIZES_KIB[-1]) -> Any:
    jsonschema = library()
    return jsonschema.Draft202012Validator(
        schema,
        validate_formats=True,
        ignore_unknown_formats=False,
        retriever=_refuse_retrieval,
        pattern_options=jsonschema.RegexOptions(
            size_limit=pattern_kib << 10, dfa_size_limit=_MATCH_CACHE_BYTES
        ),
    )


def _refuse_retrieval(uri: str) -> NoReturn:
    raise ValueError(f"{uri} is not fetched")


def _pattern_sizes(uses: Sequence[Use], path: str) -> dict[str, int]:
    """Returns the compiled size of each pattern in KiB, or raises InvalidInput."""
    sizes: dict[str, int] = {}
    for use in uses:
        if use.keyword == "pattern" and use.operand not in sizes:
            sizes[use.operand] = _size_of(use)
            if sum(sizes.values()) > _PATTERNS_KIB_MAX:
                raise InvalidInput(f"has too many large patterns; {_SMALLER}", path=path)
    return sizes


def _size_of(use: Use) -> int:
    for kib in costs.PATTERN_SIZES_KIB:
        with suppress(ValueError):
            _compile({"pattern": use.operand}, kib)
            return kib
    message = (
        f"{brief(use.operand)} is invalid, too large, or has a look-ahead, a look-behind or a "
        "backreference, which are not supported"
    )
    raise InvalidInput(message, path=use.path)


def _without_branch_errors(schema: Any) -> Any:
    """Returns an equivalent schema with each `anyOf` and `oneOf` inside a double negation.

    Their errors would otherwise list every mistake in every branch, which can take seconds.
    """
    if isinstance(schema, bool):
        return schema
    result = schemas.map_subschemas(schema, _without_branch_errors)
    negated = [{"not": {"not": {key: result.pop(key)}}} for key in _ALTERNATIVES if key in result]
    return {**result, "allOf": [*result.get("allOf", ()), *negated]} if negated else result


def _keyword_path(error: Exception, path: str) -> str:
    """Returns the path of an invalid keyword, up to the first step that Warren may have added."""
    steps = getattr(error, "instance_path", ())
    return join(path, *takewhile(lambda step: step != "allOf", steps))


def _explained(error: Any, path: str) -> InvalidInput:
    path, keyword = join(path, *error.instance_path), error.kind.name
    if keyword == "required":
        return InvalidInput("is required", path=join(path, error.kind.property))
    if keyword == "type":
        types = error.kind.types
        message = f"{brief(error.instance)} is not of type {' or '.join(types)}"
        return InvalidInput(message + _type_hint(error.instance, types), path=path)
    if keyword == "falseSchema":
        return InvalidInput("is not allowed", path=path)
    if keyword == "not":
        return InvalidInput(f"{brief(error.instance)} {_negation(error.kind.schema)}", path=path)
    if keyword == "enum":
        options = error.kind.options
        listed = ", ".join(map(brief, options[:10])) + (", ..." if len(options) > 10 else "")
        return InvalidInput(f"{brief(error.instance)} is not one of {listed}", path=path)
    return InvalidInput(_one_line(error), path=path)


def _negation(schema: Any) -> str:
    inner = schema.get("not") if isinstance(schema, dict) else None
    for keyword, count in _ALTERNATIVES.items():
        if isinstance(inner, dict) and keyword in inner:
            return f"does not match {count} of the schemas in {keyword}"
    return "matches the schema in not"


def _type_hint(value: object, types: list[str]) -> str:
    if "string" in types and isinstance(value, int | float):
        return "; put it in quotes"
    if isinstance(value, str) and {"integer", "number", "boolean"}.intersection(types):
        return "; it is a string, like quoted values and, before ansible-core 2.19, most templates"
    return ""


def _one_line(error: Exception) -> str:
    """Returns the library's message. A long value is cut, and the rule that follows it is kept."""
    text = str(getattr(error, "message", error))
    if len(text) > _MESSAGE_MAX:
        text = f"{text[:60]}...{text[60 - _MESSAGE_MAX :]}"
    return "".join(each if each.isprintable() else " " for each in text)
