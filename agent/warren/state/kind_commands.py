"""Finds the log commands of each kind in `model/kinds.py`, by their names."""

from collections.abc import Mapping
from dataclasses import fields
from datetime import datetime
from typing import Any

from warren.model import kinds
from warren.model.kinds import Kind
from warren.model.provenance import ObjectKey
from warren.state import commands

PUTS: Mapping[type, Kind] = {getattr(commands, each.named("Put")): each for each in kinds.OWNED}
_REMOVALS: Mapping[type, Kind] = {
    getattr(commands, each.named("Remove")): each for each in kinds.OWNED
}


def removal(kind: Kind, name: str, now: datetime, expected_version: int = 0) -> commands.Command:
    """Returns the command that removes the object."""
    values = {"name": name, "key": name, "now": now, "expected_version": expected_version}
    command: Any = getattr(commands, kind.named("Remove"))
    made: commands.Command = command(
        **{each.name: values[each.name] for each in fields(command) if each.name in values}
    )
    return made


def removed_key(command: Any) -> ObjectKey | None:
    """Returns the object that the command removes, if a declaration can own it."""
    if (kind := _REMOVALS.get(type(command))) is None:
        return None
    return ObjectKey(kind=kind.key, name=command.key if hasattr(command, "key") else command.name)
