"""The order in which services start and stop, and the message about a stopped service."""

from collections.abc import Iterable

from warren.model.services import ServiceSpec


def start_order(specs: Iterable[ServiceSpec]) -> tuple[str, ...]:
    """Returns the names with each service after its dependencies. Stops use the reverse order."""
    left = {each.name: {one.service for one in each.depends_on} for each in specs}
    found: list[str] = []
    while left:
        ready = [name for name, needed in left.items() if needed.isdisjoint(left)] or list(left)
        found += ready
        left = {name: needed for name, needed in left.items() if name not in ready}
    return tuple(found)


def message(name: str) -> str:
    """Returns the text for a write that leaves a service stopped."""
    return f"{name} is stopped: start it with warren service start {name}"
