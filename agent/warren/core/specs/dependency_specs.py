"""Validates `depends_on`. `plans/services.py` calls this at apply time.

A dependency need not exist yet, because it may be applied next.
"""

from collections import deque
from collections.abc import Iterator

from warren.core.placement import dependencies
from warren.model.dependencies import DEPENDENCIES_MAX
from warren.model.errors import InvalidInput
from warren.model.services import ServiceSpec
from warren.state.cluster import ClusterState


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput if a dependency is repeated, cannot be met, or is part of a cycle."""
    path = f"{spec.name}.depends_on"
    if len(spec.depends_on) > DEPENDENCIES_MAX:
        raise InvalidInput(f"has more than {DEPENDENCIES_MAX} services", path=path)
    seen: set[str] = set()
    for index, dependency in enumerate(spec.depends_on):
        if dependency.service in seen:
            raise InvalidInput(f"{dependency.service} is listed twice", path=f"{path}[{index}]")
        seen.add(dependency.service)
        other = state.services.get(dependency.service)
        if other is not None and (problem := dependencies.mismatch(dependency, other.spec)):
            raise InvalidInput(problem, path=f"{path}[{index}].condition")
    if cycle := _cycle(spec, state):
        key = "depends_on" if cycle[1] in seen else "placement.with"
        message = f"forms a cycle: {' waits for '.join(cycle)}"
        raise InvalidInput(message, path=f"{spec.name}.{key}")


def _cycle(spec: ServiceSpec, state: ClusterState) -> list[str]:
    """Returns the shortest chain of waits that leads back to the service, or an empty list."""
    reached_from: dict[str, str] = {}
    queue = deque([spec])
    while queue and spec.name not in reached_from:
        current = queue.popleft()
        for name in _awaited(current):
            if name not in reached_from:
                reached_from[name] = current.name
                if (other := state.services.get(name)) is not None and not other.removing:
                    queue.append(other.spec)
    if spec.name not in reached_from:
        return []
    chain = [spec.name, reached_from[spec.name]]
    while chain[-1] != spec.name:
        chain.append(reached_from[chain[-1]])
    return chain[::-1]


def _awaited(spec: ServiceSpec) -> Iterator[str]:
    """Yields the services that must be placed first. `placement.with` waits in the same way."""
    yield from (each.service for each in spec.depends_on)
    yield from spec.placement.with_
