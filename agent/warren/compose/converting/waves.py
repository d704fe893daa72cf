"""Computes the order in which a project's services are deployed. It performs no I/O."""

from collections.abc import Iterable, Mapping
from graphlib import CycleError, TopologicalSorter

from warren.model.dependencies import DependencyCondition
from warren.model.errors import InvalidInput

Conditions = Mapping[str, DependencyCondition]
"""The condition for each dependency, keyed by service name."""

_BY_STRENGTH = (
    DependencyCondition.SERVICE_STARTED,
    DependencyCondition.SERVICE_HEALTHY,
    DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY,
)


def waves(
    services: Iterable[str], dependencies: Mapping[str, Conditions]
) -> tuple[tuple[str, ...], ...]:
    """Groups services into waves, each as early as its dependencies allow.

    Raises InvalidInput if the dependencies form a cycle.
    """
    names = list(services)
    sorter = TopologicalSorter({name: dependencies.get(name, {}).keys() for name in names})
    try:
        sorter.prepare()
    except CycleError as error:
        cycle = " waits for ".join(reversed(error.args[1]))
        raise InvalidInput(f"depends_on has a cycle: {cycle}") from None
    found = []
    while sorter.is_active():
        ready = sorter.get_ready()
        sorter.done(*ready)
        found.append(tuple(name for name in names if name in ready))
    return tuple(found)


def required_conditions(dependencies: Mapping[str, Conditions]) -> Conditions:
    """Returns the strongest condition that any dependent requires of each service."""
    found: dict[str, DependencyCondition] = {}
    for conditions in dependencies.values():
        for name, condition in conditions.items():
            found[name] = max(condition, found.get(name, condition), key=_BY_STRENGTH.index)
    return found
