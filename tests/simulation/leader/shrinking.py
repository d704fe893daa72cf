"""Shrinks a failing scenario, by removing parts of it for as long as it keeps failing."""

from collections.abc import Callable, Iterator
from dataclasses import asdict, fields
from typing import Any

from tests.simulation.leader.cluster import InvariantError
from tests.simulation.leader.scenarios import Scenario
from tests.simulation.leader.simulation import Simulation

_REQUIRED = ("do", "name", "node", "service", "image", "action", "availability")
_Path = tuple[str | int, ...]


def violation(scenario: Scenario) -> str:
    """Returns the name of the first invariant that the scenario violates, or ""."""
    try:
        Simulation(scenario).run()
    except InvariantError as error:
        return error.invariant
    return ""


def shrink(scenario: Scenario, run: Callable[[Scenario], str] = violation) -> Scenario:
    """Returns a scenario with the same violation, from which no step or field can be removed."""
    data, before, expected = asdict(scenario), None, run(scenario)
    while expected and data != before:
        before = data
        for depth in range(1, 6):
            for path in reversed(list(_paths(data, depth))):
                smaller = _without(data, path)
                if run(Scenario(**smaller)) == expected:
                    data = smaller
    return Scenario(**data)


def _paths(data: dict[str, Any], depth: int) -> Iterator[_Path]:
    """Yields the removable parts at one depth. At depth 1, these are the steps and the options."""
    for key in ("steps", "dry_runs"):
        for index, step in enumerate(data[key]):
            yield from _keys(step, (key, index), depth - 1)
    if depth == 1:
        yield from ((each.name,) for each in fields(Scenario) if data.get(each.name) is True)


def _keys(value: object, path: _Path, depth: int) -> Iterator[_Path]:
    if not depth:
        if path[-1] not in _REQUIRED:
            yield path
    elif isinstance(value, dict):
        for key, each in value.items():
            yield from _keys(each, (*path, key), depth - 1)


def _without(value: Any, path: _Path) -> Any:
    copy = value.copy()
    if len(path) == 1:
        del copy[path[0]]
    else:
        copy[path[0]] = _without(value[path[0]], path[1:])
    return copy
