"""Defines `FieldDoc`, the annotation that holds a field's user documentation.

A new field needs only `Annotated[int, Range(-1000, 1000), FieldDoc("…", since="0.3.0")]`. The flags
of `warren service create` are derived from it at run time (`cli/options/field_options.py`).
`tools/generate` derives the wire schema, the module's options and the row in
docs/deploy/services.md. Older fields are documented by hand, and
`tests/unit/plugins/test_service_options.py` checks them.
"""

import types
from collections.abc import Mapping
from dataclasses import MISSING, fields, is_dataclass
from datetime import timedelta
from enum import Enum
from functools import cache
from typing import Annotated, Any, Union, get_args, get_origin, get_type_hints

from warren.model import units
from warren.model.constraints import Range
from warren.model.records import dataclass


@dataclass(frozen=True, slots=True)
class FieldDoc:
    """The user documentation of a field. `text` starts in lower case and has no period or
    markup.
    """

    text: str
    since: str = ""
    """The release that added the field. If empty, a nested field inherits it from its parent."""


class Switch:
    """The base class of settings that turn a feature on by being present.

    A manifest may write `true` for the default settings, and `false` for none.
    """

    __slots__ = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class DescribedField:
    """A documented field, with everything needed to generate an option for it."""

    name: str
    kind: Any
    """The field's type, without constraints and without None."""
    meaning: FieldDoc
    default: str
    """The default in manifest syntax, or empty if there is none."""
    limits: Range | None
    inner: "tuple[DescribedField, ...]"
    """The nested fields of an object, or of each object in a list."""

    @property
    def is_object(self) -> bool:
        """True if the field has nested fields, each of which is an option."""
        return is_dataclass(self.kind)


@cache
def described(kind: type) -> tuple[DescribedField, ...]:
    """Returns the fields of a dataclass that have a `FieldDoc`."""
    hints = get_type_hints(kind, include_extras=True)
    found = []
    for field in fields(kind):
        notes = _annotations(hints[field.name])
        for meaning in (note for note in notes if isinstance(note, FieldDoc)):
            bare = bare_type(hints[field.name])
            element = bare_type(get_args(bare)[0]) if get_origin(bare) is tuple else bare
            described_field = DescribedField(
                name=field.name,
                kind=bare,
                meaning=meaning,
                default="" if field.default is MISSING else _format_default(field.default, bare),
                limits=next((note for note in notes if isinstance(note, Range)), None),
                inner=described(element) if is_dataclass(element) else (),  # type: ignore[arg-type]
            )
            found.append(described_field)
    return tuple(found)


def bare_type(hint: Any) -> Any:
    """Returns the type in a hint, without constraints and without None."""
    if get_origin(hint) is Annotated:
        return bare_type(get_args(hint)[0])
    if get_origin(hint) in (Union, types.UnionType):
        (inner,) = (each for each in get_args(hint) if each is not type(None))
        return bare_type(inner)
    return hint


def plain(hint: Any) -> Any:
    """Returns the type in a hint, without constraints."""
    return get_args(hint)[0] if get_origin(hint) is Annotated else hint


def _annotations(hint: Any) -> tuple[Any, ...]:
    return get_args(hint)[1:] if get_origin(hint) is Annotated else ()


def _format_default(default: object, kind: Any) -> str:
    match default:
        case bool():
            return str(default).lower()
        case Enum():
            return str(default.value)
        case timedelta():
            return units.format_duration(default)
        case int() if kind is units.Bytes:
            return units.format_bytes(default)
        case int() | float() | str():
            return str(default)
        case _:  # None, an empty list, or an object whose fields have their own defaults.
            return ""


def is_switch(kind: Any) -> bool:
    """Returns True if a manifest may write the type as a boolean."""
    return is_dataclass(kind) and isinstance(kind, type) and issubclass(kind, Switch)


def is_mapping(kind: Any) -> bool:
    """Returns True if the type is a mapping with arbitrary keys."""
    return get_origin(kind) is Mapping


# These names were released and remain as aliases.
Meaning = FieldDoc
