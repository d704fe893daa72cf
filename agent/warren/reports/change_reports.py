"""Converts events and the changes of a plan to plain data."""

from typing import Any

from warren.model import units
from warren.model.events import Event
from warren.model.views import (
    Change,
)


def event(value: Event) -> dict[str, Any]:
    """Returns an event, omitting the subjects that it does not have."""
    subjects = {
        "service": value.service,
        "task": value.task,
        "node": value.node,
        "resource_kind": value.resource_kind,
        "resource_name": value.resource_name,
    }
    return {
        "at": units.format_time(value.at),
        "kind": value.kind.value,
        "message": value.message,
        **{key: name for key, name in subjects.items() if name},
    }


def changes(values: tuple[Change, ...]) -> list[dict[str, str]]:
    """Returns each change as its path and its values before and after."""
    return [{"path": c.path, "before": c.before, "after": c.after} for c in values]
