"""Validates specs against a JSON Schema. Only this module imports `jsonschema_rs`.

The import is deferred, so that a cluster without definitions never loads the library. Small
patterns use its linear-time engine, and its retriever always fails, so nothing is fetched.
"""

import importlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import lru_cache, partial
from itertools import takewhile
from typing import Any, NoReturn

from warren.core.custom_resources import costs, patterns, schemas
from warren.core.custom_resources.costs import Use
from warren.model import json_objects
from warren.model.custom_resources import DEFINITIONS_MAX
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.json_objects import brief, join

_MESSAGE_MAX = 200
_CLASSES_MAX, _UNICODE_WEIGHT = 250, 7
"""The limit on the distinct classes in large patterns, and what each `\\p` in them counts for."""
_CLASS_KIB = 1024
_MATCH_CACHE_BYTES = 256 << 10
_ALTERNATIVES = {"anyOf": "any", "oneOf": "exactly one"}
_LARGE_PATTERN = "largePattern"


def library() -> Any:
    """Imports the library. The first call reads files, so the manager makes it in a thread."""
    try:
        return importlib.import_module("jsonschema_rs")
    except ImportError as error:
        message = f"custom resources need jsonschema-rs, which the leader cannot load: {error}"
        raise FailedPrecondition(message) from error


class SpecValidator:
    """A compiled schema."""

    def __init__(self, schema: str, path: str) -> None:
        """Compiles the schema, or raises InvalidInput with a path below `path`."""
        prepared = schemas.prepare(schema, path)
        self._keys = prepared.keys
        self._costly = prepared.costly
        self._patterns = _compile_patterns(prepared.costly)
        rewritten = _without_branch_errors(_with_large_patterns(self._patterns, prepared.schema))
        try:
            self._validator = _compile(
                rewritten, keywords={_LARGE_PATTERN: _large_pattern_keyword(self._patterns)}
            )
        except ValueError as error:
            raise InvalidInput(_one_line(error), path=_keyword_path(error, path)) from None

    def validate(self, spec: str, path: str) -> None:
        """Raises InvalidInput for the first mistake in a spec, with a path below `path`."""
        value = json_objects.decode(spec)
        if found := schemas.unknown_key(self._keys, value):
            steps, known = found
            hint = schemas.suggestion(str(steps[-1]), known, "keys")
            raise InvalidInput(f"unknown key ({hint})", path=join(path, *steps))
        if use := costs.over_budget(self._costly, self._patterns, value):
            advice = (
                "use fewer or shorter values" if use.keyword == "pattern" else "use fewer values"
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


def _compile(
    schema: schemas.Schema, pattern_kib: int = costs.PATTERN_SIZES_KIB[-1], **more: Any
) -> Any:
    jsonschema = library()
    return jsonschema.Draft202012Validator(
        schema,
        validate_formats=True,
        ignore_unknown_formats=False,
        retriever=_refuse_retrieval,
        pattern_options=jsonschema.RegexOptions(
            size_limit=pattern_kib << 10, dfa_size_limit=_MATCH_CACHE_BYTES
        ),
        **more,
    )


def _refuse_retrieval(uri: str) -> NoReturn:
    raise ValueError(f"{uri} is not fetched")


def _compile_patterns(uses: Sequence[Use]) -> dict[str, costs.Compiled]:
    """Returns each distinct pattern in its compiled form, or raises InvalidInput."""
    found: dict[str, costs.Compiled] = {}
    classes: dict[str, patterns.Contains] = {}
    for use in uses:
        if use.keyword == "pattern" and use.operand not in found:
            try:
                found[use.operand] = _small_size(use.operand) or patterns.parse(
                    use.operand, partial(_compile_class, classes)
                )
            except ValueError as error:
                raise InvalidInput(_one_line(error), path=use.path) from None
    return found


def _small_size(pattern: str) -> int:
    """Returns the compiled size in KiB, or 0 if the pattern is large or invalid."""
    for kib in costs.PATTERN_SIZES_KIB if not _unicode_classes(pattern) else ():
        with suppress(ValueError):
            _compile({"pattern": pattern}, kib)
            return kib
    return 0


def _compile_class(known: dict[str, patterns.Contains], token: str) -> patterns.Contains:
    if token not in known:
        if len(known) + _UNICODE_WEIGHT * _unicode_classes("".join(known) + token) >= _CLASSES_MAX:
            raise ValueError("the schema has too many different character classes; reuse some")
        try:
            known[token] = _compile({"pattern": token}, _CLASS_KIB).is_valid
        except ValueError:
            is_class = token.startswith("[")
            hint = "; a - that is not part of a range goes last" * (is_class and "-" in token)
            what = "class" if is_class else "escape"
            raise ValueError(f"has the invalid {what} {token}{hint}") from None
    return known[token]


def _unicode_classes(pattern: str) -> int:
    return pattern.lower().count("\\p")


def _large_pattern_keyword(compiled: Mapping[str, Any]) -> type:
    """Returns the keyword that replaces `pattern` for large patterns, in the library's form."""

    class LargePattern:
        def __init__(self, _schema: object, text: str, _path: object) -> None:
            self._text = text

        def validate(self, value: object) -> None:
            # The same search has stayed within the budget in `costs.over_budget`.
            if isinstance(value, str) and not patterns.Search(value).finds(compiled[self._text]):
                raise ValueError(f'{brief(value)} does not match "{self._text}"')

    return LargePattern


def _with_large_patterns(compiled: Mapping[str, costs.Compiled], schema: Any) -> Any:
    if isinstance(schema, bool):
        return schema
    result = schemas.map_subschemas(schema, partial(_with_large_patterns, compiled))
    if "pattern" in result and not isinstance(compiled[result["pattern"]], int):
        result[_LARGE_PATTERN] = result.pop("pattern")
    return result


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
