"""Merges partial specs of any kind with the stored ones, and computes their differences.

The API calls this for every apply, including dry runs. `plans/services.py` adds the rules that are
specific to services. Values are serialized as in a manifest, so users recognize the paths and text.
"""

from collections.abc import Iterable, Iterator
from dataclasses import MISSING, dataclass
from typing import Any, Generic, TypeVar

from warren.model import manifest, records
from warren.model.errors import InvalidInput
from warren.model.records import replace
from warren.model.views import Change

S = TypeVar("S")
_MAPPINGS = ("env", "labels")
"""The fields in which an empty value differs from a missing entry."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SpecEdit(Generic[S]):
    """A spec before and after an apply."""

    before: S | None
    after: S
    version: int
    """The version of the stored object, or 0 if there is none."""

    @property
    def needed(self) -> bool:
        """Returns whether the spec changed and must be stored."""
        return self.after != self.before

    def changes(self) -> tuple[Change, ...]:
        """Returns the user-facing differences."""
        return changes(self.before, self.after)


def merge(before: S | None, spec: S, given: Iterable[str], *, path: str) -> S:
    """Takes the `given` fields from `spec`, and the others from `before` or the defaults."""
    known = records.fields_of(spec)
    names = set(given)
    for name in sorted(names - known.keys()):
        raise InvalidInput(
            f"unknown field; valid fields are {', '.join(known)}", path=f"{path}.{name}"
        )
    values = {name: getattr(spec, name) for name in names}
    if before is not None:
        return replace(before, **values)  # type: ignore[type-var]
    for name, field in known.items():
        if name not in names and field.default is field.default_factory is MISSING:
            raise InvalidInput("is required", path=f"{path}.{name}")
    return type(spec)(**values)


def changed_fields(before: S | None, after: S) -> tuple[str, ...]:
    """Returns the names of the fields that differ, or of all fields if `before` is None."""
    if before is None:
        return tuple(records.fields_of(after))
    return records.changed_fields(before, after)


def changes(before: S | None, after: S) -> tuple[Change, ...]:
    """Returns the differences in field order. For a new object, these are its non-default
    values.
    """
    only = changed_fields(before, after)
    briefly = tuple(name for name in only if None in (_value(before, name), _value(after, name)))
    actual, shown = (
        tuple(_serialize(spec, only, briefly, secrets=secrets) for spec in (before, after))
        for secrets in (True, False)
    )
    found = _differences((actual[0], actual[1]), (shown[0], shown[1]), ())
    return tuple(
        Change(path=manifest.format_path(path), before=_text(one), after=_text(other))
        for path, one, other in found
        if not _is_empty_element_field(path, one, other)
    )


def _value(spec: object | None, name: str) -> object:
    return getattr(spec, name) if spec is not None else None


def _serialize(
    spec: object | None, only: tuple[str, ...], briefly: tuple[str, ...], *, secrets: bool
) -> dict[str, Any]:
    """Returns the fields as plain data, omitting defaults within the fields in `briefly`."""
    if spec is None:
        return {}
    written = manifest.to_dict(spec, secrets=secrets, only=set(only) - set(briefly))
    if briefly:
        written |= manifest.to_dict(spec, secrets=secrets, omit_defaults=True, only=set(briefly))
    return {name: written[name] for name in map(manifest.key_of, only) if name in written}


def _is_empty_element_field(path: tuple[str | int, ...], one: Any, other: Any) -> bool:
    """Returns whether this is an empty field of an added or removed list element or stack, which
    is not shown.
    """
    is_element = path[0] == "stacks" or any(isinstance(step, int) for step in path)
    return is_element and not one and not other


def _differences(
    actual: tuple[Any, Any], shown: tuple[Any, Any], path: tuple[str | int, ...]
) -> Iterator[tuple[tuple[str | int, ...], Any, Any]]:
    """Yields the leaves at which `actual` differs, with their redacted values from `shown`."""
    keys = _keys(*actual)
    if keys is None:
        if actual[0] != actual[1]:
            is_entry = len(path) > 1 and path[-2] in _MAPPINGS
            one, other = ('""' if is_entry and each == "" else each for each in shown)
            yield path, one, other
        return
    if path and (path[0] == "spec" or str(path[-1]).endswith("_headers")):
        actual, shown = _with_nulls(*actual), _with_nulls(*shown)
    for key in keys:
        yield from _differences(
            (_entry(actual[0], key), _entry(actual[1], key)),
            (_entry(shown[0], key), _entry(shown[1], key)),
            (*path, key),
        )


def _with_nulls(old: Any, new: Any) -> tuple[Any, Any]:
    """Spells out the nulls of two mappings in which a null differs from a missing entry."""
    one, other = (
        {key: "null" if each is None else each for key, each in side.items()}
        if isinstance(side, dict)
        else side
        for side in (old, new)
    )
    return one, other


def _keys(old: Any, new: Any) -> list[str | int] | None:
    """Returns the keys of both sides in order, or None if the sides are leaves."""
    sides = [side for side in (old, new) if side is not None]
    if any(sides) and all(isinstance(side, dict) for side in sides):
        return list(dict.fromkeys(key for side in sides for key in side))
    objects = all(isinstance(side, list) for side in sides) and any(sides)
    if objects and all(isinstance(element, dict) for side in sides for element in side):
        return list(range(max(len(side) for side in sides)))
    return None


def _entry(side: Any, key: str | int) -> Any:
    if isinstance(side, dict):
        return side.get(key)
    if isinstance(side, list) and isinstance(key, int) and key < len(side):
        return side[key]
    return None


def _text(value: Any) -> str:
    """Formats a leaf on one line, as in a manifest."""
    match value:
        case None | []:
            return ""
        case dict():  # It has only default values.
            return "{}"
        case bool():
            return "true" if value else "false"
        case list():
            return f"[{', '.join(_text(element) for element in value)}]"
        case float():
            return f"{value:g}"
        case _:
            return str(value)
