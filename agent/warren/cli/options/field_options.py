"""Options that are generated from the documented fields of a spec (`model/field_docs.py`).

For example, `security.read_only` becomes `--security-read-only`. Values are passed as text to the
manifest parser, so invalid values produce the same errors as in a file.
"""

import argparse
from dataclasses import is_dataclass
from datetime import timedelta
from enum import Enum
from typing import Any, get_args, get_origin, get_type_hints

from warren.cli import common
from warren.cli.common import Options
from warren.model.errors import InvalidInput
from warren.model.field_docs import (
    DescribedField,
    bare_type,
    described,
    is_mapping,
    is_switch,
    plain,
)
from warren.model.services import ServiceSpec
from warren.model.units import Bytes

_METAVARS = {int: "N", float: "N", Bytes: "SIZE", timedelta: "DURATION"}
_OPTION_NAMES = {"timeout": "idle_timeout"}
"""The fields whose option has another name. Every command already has a `--timeout`."""


def add_options(
    parser: argparse.ArgumentParser, kind: type = ServiceSpec, title: str = "other task options"
) -> None:
    """Adds an option for each documented field, including the fields of nested objects."""
    group = parser.add_argument_group(title)
    for field in described(kind):
        _add(group, field, _OPTION_NAMES.get(field.name, field.name))


def manifest(options: Options, kind: type = ServiceSpec) -> dict[str, Any]:
    """Returns the options in manifest form, with empty values for those that were not given."""
    return {
        field.name: _value(options, field, _OPTION_NAMES.get(field.name, field.name))
        for field in described(kind)
    }


def given_only(values: dict[str, Any], kind: type) -> dict[str, Any]:
    """Returns the result of `manifest` without the options that were not given."""
    found = dict(values)
    for field in described(kind):
        if field.is_object:
            found[field.name] = given_only(values[field.name], field.kind)
    return {key: value for key, value in found.items() if value not in (None, [], {})}


def _add(group: argparse._ArgumentGroup, field: DescribedField, name: str) -> None:
    if is_switch(field.kind):
        about = field.meaning.text.partition(";")[0]  # The rest describes the manifest's forms.
        group.add_argument(_flag(name), action=argparse.BooleanOptionalAction, help=about)
    if field.is_object:
        for inner in field.inner:
            _add(group, inner, f"{name}_{inner.name}")
        return
    default = f" (default: {field.default})" if field.default else ""
    about = f"{field.meaning.text}{default}".replace("%", "%%")
    if field.kind is bool:
        group.add_argument(_flag(name), action=argparse.BooleanOptionalAction, help=about)
    elif is_mapping(field.kind) or get_origin(field.kind) is tuple:
        group.add_argument(
            _flag(name), action="append", default=[], metavar=_metavar(field), help=about
        )
    else:
        group.add_argument(_flag(name), metavar=_metavar(field), help=about)


def _value(options: Options, field: DescribedField, name: str) -> Any:
    if field.is_object:
        found = {each.name: _value(options, each, f"{name}_{each.name}") for each in field.inner}
        return _switched(found, getattr(options, name), name) if is_switch(field.kind) else found
    given = getattr(options, name)
    if is_mapping(field.kind):
        return _with_nulls(common.parse_pairs(given, _flag(name)), field)
    if field.inner:
        return [_parse_object(text, field, _flag(name)) for text in given]
    return given


def _switched(settings: dict[str, Any], is_on: bool | None, name: str) -> Any:
    """Returns the value of a switch such as `--proxy`. Any of its settings also turns it on."""
    given = next((key for key, value in settings.items() if value is not None), None)
    if given is not None and is_on is False:
        raise InvalidInput(f"cannot be combined with --no-{name}", path=_flag(f"{name}_{given}"))
    return settings if given is not None or is_on is None else is_on


def _parse_object(text: str, field: DescribedField, flag: str) -> dict[str, Any]:
    """Parses an object from comma-separated `KEY=VALUE` pairs.

    An example is `host=a.example,allow=10.0.0.0/8,allow=192.0.2.7,rate_limit.requests=100`.
    The key of the object's first field may be omitted.
    """
    fields = {each.name: each for each in field.inner}
    found: dict[str, Any] = {}
    first, *rest = text.split(",")
    if first and "=" not in first:
        first = f"{field.inner[0].name}={first}"
    for part in (first, *rest):
        ((key, value),) = common.parse_pairs([part], flag).items()
        _put(found, bare_type(get_args(field.kind)[0]), key, value)
    for key, each in fields.items():
        if is_mapping(each.kind) and key in found:
            found[key] = _with_nulls(found[key], each)
    return found


def _put(found: dict[str, Any], kind: Any, key: str, value: str) -> None:
    """Stores a value under its dotted key in an object of type `kind`. A list is appended to."""
    name, _, rest = key.partition(".")
    hint = bare_type(get_type_hints(kind).get(name))
    if name in found and isinstance(found[name], dict) != bool(rest):
        raise InvalidInput("is given both with and without nested keys", path=name)
    if rest and is_dataclass(hint):
        _put(found.setdefault(name, {}), hint, rest, value)
    elif rest:
        found.setdefault(name, {})[rest] = value
    elif get_origin(hint) is tuple:
        found.setdefault(name, []).append(value)
    else:
        found[name] = value


def _with_nulls(texts: dict[str, str], field: DescribedField) -> dict[str, Any]:
    """Converts empty values (`KEY=`) to None if the field accepts null values."""
    takes_null = type(None) in get_args(plain(get_args(field.kind)[1]))
    return {key: text or None for key, text in texts.items()} if takes_null else texts


def _metavar(field: DescribedField) -> str:
    kind = field.kind
    if is_mapping(kind):
        return "KEY=VALUE"
    if field.inner:
        names = [f"{each.name}=…" for each in field.inner]
        return ",".join(names if len(names) < 5 else (*names[:2], "…"))
    if get_origin(kind) is tuple:
        kind = bare_type(get_args(kind)[0])
    if isinstance(kind, type) and issubclass(kind, Enum):
        return "|".join(member.value for member in kind)
    return _METAVARS.get(kind, "TEXT")


def _flag(name: str) -> str:
    return f"--{name.replace('_', '-')}"
