"""Defines, copies and compares records, faster than the functions of `dataclasses`.

A record is a frozen dataclass with slots, such as a model object, a command or the state.

`dataclass` makes the same classes as the standard decorator, but has it generate each method on
first use. A command imports hundreds of records and uses few, and generating the methods of all
would be a third of its time.

`builder` and `replace` are several times as fast as `__init__` and `dataclasses.replace`, which set
each field through `object.__setattr__`. They fill the slots of an object that is not frozen yet.
`replace` also copies the slots that are not fields, such as the state's cache.
"""

import copy
import dataclasses
from collections.abc import Callable, Iterable, Mapping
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
    """Works like `replace`, but returns the record itself if it has these values."""
    if all(getattr(record, name) == value for name, value in changes.items()):
        return record
    return replace(record, **changes)  # type: ignore[type-var]


def tuple_getter(names: tuple[str, ...]) -> Callable[[Any], tuple[Any, ...]]:
    """Works like `attrgetter`, but its getter returns a tuple for any number of names."""
    if len(names) > 1:
        return attrgetter(*names)
    return lambda value: tuple(getattr(value, name) for name in names)


@cache
def builder(kind: type) -> Callable[[Iterable[Any]], Any]:
    """Returns a function that makes a record from the values of all its fields, in their order."""
    targets = "".join(f"new.{name}, " for name in _fields(kind))
    return _compile(kind, "values", ["new = thawed.__new__(thawed)", f"({targets}) = values"])


@cache
def _copier(kind: type[R]) -> Callable[[R, Mapping[str, Any]], R]:
    assert not kind.__dictoffset__, "a record keeps all its values in slots"
    slots = (name for each in kind.__mro__ for name in vars(each).get("__slots__", ()))
    lines = (
        "new = object.__new__(thawed)",
        *(f"new.{name} = old.{name}" for name in slots),
        "for name in changes: setattr(new, name, changes[name])",
    )
    return _compile(kind, "old, changes", lines)


def _compile(kind: type[R], parameters: str, lines: Iterable[str]) -> Callable[..., R]:
    """Returns a function that runs `lines` and then freezes their object `new` as a `kind`."""
    plain = {"__setattr__": object.__setattr__, "__delattr__": object.__delattr__}
    names: dict[str, Any] = {
        "kind": kind,
        "thawed": type(kind.__name__, (kind,), {"__slots__": (), **plain}),
    }
    finish = ["new.__post_init__()"] if hasattr(kind, "__post_init__") else []
    body = "\n ".join((*lines, "new.__class__ = kind", *finish, "return new"))
    exec(f"def make({parameters}):\n {body}", names)
    return names["make"]  # type: ignore[no-any-return]


@cache
def _fields(kind: type) -> Mapping[str, dataclasses.Field[Any]]:
    return {field.name: field for field in dataclasses.fields(kind)}


@cache
def _values_getter(kind: type) -> Callable[[Any], tuple[Any, ...]]:
    return tuple_getter(tuple(_fields(kind)))


_NO_METHODS = {"init": False, "repr": False, "eq": False, "slots": True}
_METHODS = {
    "__init__": {"init": True, "frozen": True},
    "__repr__": {"repr": True},
    "__eq__": {"eq": True},
    "__hash__": {"unsafe_hash": True},
    "__getstate__": {"frozen": True},
    "__setstate__": {"frozen": True},
}
"""The options with which the standard decorator generates each method of a record."""


def _define(plain: type, options: Mapping[str, bool]) -> type:
    """Returns the dataclass. Only a record that inherits and overrides nothing has lazy methods."""
    if (
        {**options, "kw_only": True} != {"frozen": True, "slots": True, "kw_only": True}
        or plain.__bases__ != (object,)
        or not _METHODS.keys().isdisjoint(vars(plain))
    ):
        return dataclasses.dataclass(plain, **options)
    plain.__doc__ = plain.__doc__ or plain.__name__  # The default would need `__init__`.
    kind: Any = dataclasses.dataclass(plain, kw_only=options.get("kw_only", False), **_NO_METHODS)
    for option in ("init", "repr", "eq", "frozen"):
        setattr(kind.__dataclass_params__, option, True)
    for name in _METHODS:
        setattr(kind, name, _LazyMethod(kind, name))
    kind.__setattr__, kind.__delattr__ = _refuse_assignment, _refuse_deletion
    return kind  # type: ignore[no-any-return]


class _LazyMethod:
    """Replaces itself with the method that the standard decorator generates for the same fields."""

    __slots__ = ("_kind", "_name")

    def __init__(self, kind: Any, name: str) -> None:
        self._kind, self._name = kind, name

    def __get__(self, record: object, owner: type | None = None) -> Any:
        kind, fields = self._kind, self._kind.__dataclass_fields__
        members = {name: copy.copy(field) for name, field in fields.items()}
        members["__annotations__"] = {name: field.type for name, field in fields.items()}
        for name in ("__module__", "__qualname__", "__doc__", "__post_init__"):
            if hasattr(kind, name):
                members[name] = getattr(kind, name)
        options = _NO_METHODS | _METHODS[self._name]
        twin: type = dataclasses.dataclass(type(kind.__name__, (), members), **options)
        method = vars(twin)[self._name]
        setattr(kind, self._name, method)
        return method.__get__(record, owner)


def _refuse_assignment(_record: object, name: str, _value: object) -> None:
    raise dataclasses.FrozenInstanceError(f"cannot assign to field {name!r}")


def _refuse_deletion(_record: object, name: str) -> None:
    raise dataclasses.FrozenInstanceError(f"cannot delete field {name!r}")


if TYPE_CHECKING:
    from dataclasses import dataclass as dataclass
    from dataclasses import replace as replace
else:

    def dataclass(**options: bool) -> Callable[[type], type]:
        """Works like `dataclasses.dataclass`."""
        return lambda plain: _define(plain, options)

    def replace(record: Any, /, **changes: Any) -> Any:
        """Returns a copy with some fields changed, or raises AttributeError for an unknown
        field.
        """
        return _copier(type(record))(record, changes)
