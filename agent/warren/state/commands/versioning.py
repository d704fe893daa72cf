"""Provides the `since` decorator, with which a command declares its command set version."""

from collections.abc import Callable
from typing import TypeVar

from warren.state.versions import FIELDS_SINCE, SINCE

C = TypeVar("C", bound=type)


def since(version: int, /, **fields: int) -> Callable[[C], C]:
    """Records the version that introduced a command, and the version of each field added later.

    A command without this decorator has version 1. The decorator must be above `@dataclass`,
    because `slots=True` replaces the class with a new one.
    """

    def register(command: C) -> C:
        assert "__dataclass_fields__" in vars(command), "@since must be above @dataclass"
        if version > 1:
            SINCE[command] = version
        FIELDS_SINCE.update({(command, name): added for name, added in fields.items()})
        return command

    return register
