"""Validates a service's placement rules. `plans/services.py` calls this at apply time."""

from collections.abc import Mapping

from warren.core.placement import affinity_filters
from warren.model import node_constraints
from warren.model.errors import InvalidInput
from warren.model.services import Service, ServiceSpec
from warren.state.cluster import ClusterState


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput if a placement rule is malformed or contradictory.

    A constraint that no node meets is valid, because such a node may join later. Until then, the
    tasks stay pending with that reason.
    """
    path = f"{spec.name}.placement"
    for index, text in enumerate(spec.placement.constraints):
        try:
            node_constraints.parse(text)
        except ValueError as error:
            raise InvalidInput(str(error), path=f"{path}.constraints[{index}]") from error
    _check_preferences(spec, path)
    _check_affinity(spec, state.services, path)


def _check_preferences(spec: ServiceSpec, path: str) -> None:
    placement = spec.placement
    for index, name in enumerate(placement.spread):
        try:
            node_constraints.check_property(name)
        except ValueError as error:
            raise InvalidInput(str(error), path=f"{path}.spread[{index}]") from error
        if name in placement.spread[:index]:
            raise InvalidInput(f"{name} is listed twice", path=f"{path}.spread[{index}]")
    if placement.pack and placement.spread:
        raise InvalidInput("cannot be combined with spread", path=f"{path}.pack")
    if placement.ranking_required and not placement.ranking:
        raise InvalidInput("requires placement.ranking", path=f"{path}.ranking_required")


def _check_affinity(spec: ServiceSpec, services: Mapping[str, Service], path: str) -> None:
    """Checks `with` and `apart_from`. The other services need not exist, as they may be applied
    next.
    """
    placement = spec.placement
    for key, names in (("with", placement.with_), ("apart_from", placement.apart_from)):
        if names and spec.is_global:
            message = (
                "is only valid in replicated mode: use constraints to select a global service's "
                "nodes"
            )
            raise InvalidInput(message, path=f"{path}.{key}")
        if spec.name in names:
            hint = "" if key == "with" else ": for one task on each node, use max_per_node: 1"
            raise InvalidInput(f"{spec.name} cannot refer to itself{hint}", path=f"{path}.{key}")
    for name in placement.with_:
        other = services.get(name)
        if name in placement.apart_from:
            raise InvalidInput(f"{name} is also listed in apart_from", path=f"{path}.with")
        if other is not None and spec.name in other.spec.placement.apart_from:
            message = f"{name} lists {spec.name} in apart_from, so they cannot share a node"
            raise InvalidInput(message, path=f"{path}.with")
        if spec.name in affinity_filters.dependencies(services, [name]):
            message = f"{name} must be placed after {spec.name}, so the dependency is circular"
            raise InvalidInput(message, path=f"{path}.with")
    for name in placement.apart_from:
        other = services.get(name)
        if other is not None and spec.name in other.spec.placement.with_:
            message = f"{name} must be placed with {spec.name}, so it could not run on any node"
            raise InvalidInput(message, path=f"{path}.apart_from")
