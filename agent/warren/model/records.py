"""Copies and compares records on hot paths, faster than the functions of `dataclasses`.

A record is a frozen dataclass with slots, such as a model object, a command or the state.

`replace` is twice as fast as `dataclasses.replace`. It copies slots without calling `__init__`, so
do not use it on a dataclass with `__post_init__`. Slots that are not fields, such as the state's
cache, are copied too.
"""

import dataclasses
from collections.abc import Callable, Mapping
from functools import cache
from itertools import compress
from operator import attrgetter, ne
from typing import TYPE_CHECKING, Any, TypeVar

R = TypeVar("R")


def fields_of(record: object) -> Mapping[str, dataclasses.Field[Any]]:
    """Returns the fields of a record by name, in their order."""
    kind: type = type(record)
    return _fields(kind)


def changed_fields(before: R, after: R) -> tuple[str, ...]:
    """Returns the names of the fields whose values differ, in their order."""
    kind: type = type(after)
    values = _values_getter(kind)
    return tuple(compress(_fields(kind), map(ne, values(before), values(after))))


def replace_if_changed(record: R, /, **changes: Any) -> R:
    """Works like `dataclasses.replace`, but returns the record itself if it has these values."""
    if all(getattr(record, name) == value for name, value in changes.items()):
        return record
    return dataclasses.replace(record, **changes)  # type: ignore[type-var]


def tuple_getter(names: tuple[str, ...]) -> Callable[[Any], tuple[Any, ...]]:
    """Works like `attrgetter`, but its getter returns a tuple for any number of names."""
    if len(names) > 1:
        return attrgetter(*names)
    return lambda value: tuple(getattr(value, name) for name in names)


@cache
def _fields(kind: type) -> Mapping[str, dataclasses.Field[Any]]:
    return {field.name: field for field in dataclasses.fields(kind)}


@cache
def _values_getter(kind: type) -> Callable[[Any], tuple[Any, ...]]:
    return tuple_getter(tuple(_fields(kind)))


if TYPE_CHECKING:
    from dataclasses import replace as replace
else:

    def replace(record: Any, /, **changes: Any) -> Any:
        """Returns a copy with some fields changed, or raises AttributeError for an unknown
        field.
        """
        kind = type(record)
        setters, values = _slots(kind)
        result = object.__new__(kind)
        for put, value in zip(setters, values(record), strict=True):
            put(result, value)
        for name, value in changes.items():
            getattr(kind, name).__set__(result, value)
        return result

    @cache
    def _slots(kind: type) -> tuple[tuple[Callable[..., None], ...], Callable[[Any], tuple]]:
        """Returns the setters of a class's slots, and a getter that reads all of them at once."""
        names = [name for each in kind.__mro__ for name in getattr(each, "__slots__", ())]
        assert len(names) > 1, "attrgetter returns no tuple for a single name"
        return tuple(getattr(kind, name).__set__ for name in names), attrgetter(*names)
