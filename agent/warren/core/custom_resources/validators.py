"""Validates specs against a JSON Schema. Only this module imports `jsonschema_rs`.

The import is deferred, so that a cluster without definitions never loads the library. Patterns use
its linear-time engine, and its retriever always fails, so nothing is fetched.
"""

import importlib
from functools import lru_cache
from typing import Any, NoReturn

from warren.core.custom_resources import schemas
from warren.model import json_objects
from warren.model.custom_resources import DEFINITIONS_MAX
from warren.model.errors import InvalidInput
from warren.model.json_objects import brief, join

PATTERN_BYTES_MAX = 32 << 10
"""The maximum size of a compiled pattern, which bounds the time to compile and to match it."""
_MESSAGE_MAX = 200


def library() -> Any:
    """Imports the library. The first call reads files, so the manager makes it in a thread."""
    return importlib.import_module("jsonschema_rs")


class SpecValidator:
    """A compiled schema."""

    def __init__(self, schema: str, path: str) -> None:
        """Compiles the schema, or raises InvalidInput with a path below `path`."""
        prepared = schemas.prepare(schema, path)
        self._keys = prepared.keys
        try:
            self._validator = _compile(prepared.schema)
        except ValueError as error:
            for pattern, where in prepared.patterns.items():
                _check_pattern(pattern, where)
            where = join(path, *getattr(error, "instance_path", ()))
            raise InvalidInput(_one_line(error), path=where) from None

    def validate(self, spec: str, path: str) -> None:
        """Raises InvalidInput for the first mistake in a spec, with a path below `path`."""
        value = json_objects.decode(spec)
        if found := schemas.unknown_key(self._keys, value):
            steps, known = found
            hint = schemas.suggestion(str(steps[-1]), known, "keys")
            raise InvalidInput(f"unknown key ({hint})", path=join(path, *steps))
        try:
            self._validator.validate(value)
        except library().ValidationError as error:
            raise _explained(error, path) from None


@lru_cache(maxsize=DEFINITIONS_MAX)
def validator(schema: str, kind: str) -> SpecValidator:
    """Returns the validator of a kind's schema, or raises InvalidInput if the schema is invalid."""
    return SpecValidator(schema, f"{kind}.schema")


def _compile(schema: schemas.Schema) -> Any:
    jsonschema = library()
    return jsonschema.Draft202012Validator(
        schema,
        validate_formats=True,
        ignore_unknown_formats=False,
        retriever=_refuse_retrieval,
        pattern_options=jsonschema.RegexOptions(size_limit=PATTERN_BYTES_MAX),
    )


def _refuse_retrieval(uri: str) -> NoReturn:
    raise ValueError(f"{uri} is not fetched")


def _check_pattern(pattern: str, path: str) -> None:
    try:
        _compile({"pattern": pattern})
    except ValueError:
        message = (
            f"{brief(pattern)} is not a supported regular expression: look-ahead, look-behind and "
            "backreferences are not supported, and long repetitions need maxLength instead"
        )
        raise InvalidInput(message, path=path) from None


def _explained(error: Any, path: str) -> InvalidInput:
    path, keyword = join(path, *error.instance_path), error.kind.name
    if keyword == "required":
        return InvalidInput("is required", path=join(path, error.kind.property))
    if keyword == "type":
        types = error.kind.types
        message = f"{brief(error.instance)} is not of type {' or '.join(types)}"
        return InvalidInput(message + _type_hint(error.instance, types), path=path)
    if keyword == "enum":
        options = error.kind.options
        listed = ", ".join(map(brief, options[:10])) + (", ..." if len(options) > 10 else "")
        return InvalidInput(f"{brief(error.instance)} is not one of {listed}", path=path)
    return InvalidInput(_one_line(error), path=path)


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
