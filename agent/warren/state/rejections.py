"""Provides the exception and the checks with which `apply` rejects a command."""

from collections.abc import Mapping
from typing import Protocol, TypeVar

from warren.state import maps

T = TypeVar("T")


class HasVersion(Protocol):
    """An object in the state that has a version."""

    @property
    def version(self) -> int: ...


class Rejection(Exception):
    """Rejects a command; only `apply` catches it. `reason` names a class in `model.errors`."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason
        self.message = message


def existing(mapping: Mapping[str, T] | maps.Draft[T], key: str, noun: str) -> T:
    found = mapping.get(key)
    if found is None:
        raise Rejection("NotFound", f"{noun} {key} not found")
    return found


def expect_version(found: HasVersion | None, expected: int, what: str) -> None:
    """Rejects a command that expects another version. Version 0 means the object does not exist."""
    version = found.version if found is not None else 0
    if version != expected:
        raise Rejection(
            "Conflict",
            f"{what} was changed concurrently: expected version {expected}, found {version}",
        )
