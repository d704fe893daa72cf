"""Validates `autoscale`, and decides the replica count that an apply stores with it.

The API calls this for every apply, including dry runs.
"""

import math
from collections.abc import Collection
from dataclasses import replace
from datetime import timedelta

from warren.core.autoscaling import loads
from warren.model.autoscaling import AutoscalePolicy
from warren.model.errors import InvalidInput
from warren.model.services import ServiceMode, ServiceSpec
from warren.model.units import format_duration
from warren.state import routes
from warren.state.cluster import ClusterState

_WINDOW_MAX = timedelta(hours=1)


def with_replicas(
    before: ServiceSpec | None, spec: ServiceSpec, given: Collection[str]
) -> ServiceSpec:
    """Returns the merged spec with its replica count, which an apply does not otherwise change.

    `replicas` applies only when the service is created or has 0 replicas. The count 0 suspends
    autoscaling, until an apply gives `autoscale` or another count.
    """
    policy = spec.autoscale
    if policy is None or spec.mode is not ServiceMode.REPLICATED:
        return spec
    if not spec.replicas and ("replicas" in given or "autoscale" not in given):
        return spec
    if before is None or not before.replicas:
        return replace(spec, replicas=policy.bounded(spec.replicas))
    if "replicas" in given and "autoscale" not in given:
        message = (
            f"is set by autoscaling, between {policy.min} and {policy.max}: change autoscale.min "
            "and autoscale.max, or remove autoscale"
        )
        raise InvalidInput(message, path=f"{spec.name}.replicas")
    return replace(spec, replicas=policy.bounded(before.replicas))


def check(spec: ServiceSpec) -> None:
    """Raises InvalidInput if the service cannot be autoscaled as its policy says."""
    policy, path = spec.autoscale, f"{spec.name}.autoscale"
    if policy is None:
        return
    if spec.mode is not ServiceMode.REPLICATED:
        message = f"is only valid in replicated mode, but the mode is {spec.mode.value}"
        raise InvalidInput(message, path=path)
    if policy.min > policy.max:
        raise InvalidInput(f"{policy.min} is above max, which is {policy.max}", path=f"{path}.min")
    targets = (policy.cpu_percent, policy.memory_percent, policy.requests_per_second)
    if not any(targets) and policy.prometheus is None:
        message = (
            "has no target: set cpu_percent, memory_percent, requests_per_second or prometheus"
        )
        raise InvalidInput(message, path=path)
    for name in ("scale_up_window", "scale_down_window"):
        if (window := getattr(policy, name)) > _WINDOW_MAX:
            message = f"{format_duration(window)} is longer than {format_duration(_WINDOW_MAX)}"
            raise InvalidInput(message, path=f"{path}.{name}")
    if policy.prometheus is not None and not policy.prometheus.target > 0:
        message = f"{policy.prometheus.target:g} is not above 0"
        raise InvalidInput(message, path=f"{path}.prometheus.target")
    _check_percentages(spec, policy, path)


def check_route(spec: ServiceSpec, state: ClusterState, routed: Collection[str]) -> None:
    """Raises InvalidInput if the change leaves a request target without a route.

    `routed` holds the services to which the same declaration adds a standalone route afterward.
    Other changes remain possible after a standalone route has been removed.
    """
    if spec.autoscale is None or not spec.autoscale.requests_per_second:
        return
    stored = state.services.get(spec.name)
    if stored and (stored.spec.autoscale, stored.spec.routes) == (spec.autoscale, spec.routes):
        return
    if spec.name not in routed and not routes.has_route(state, spec):
        message = "counts requests at the ingress, but the service has no route: add one to routes"
        raise InvalidInput(message, path=f"{spec.name}.autoscale.{loads.REQUESTS}")


def _check_percentages(spec: ServiceSpec, policy: AutoscalePolicy, path: str) -> None:
    """Checks that each percentage refers to an amount, and that a task can exceed it."""
    for name, percent, key, basis in (
        (loads.CPU, policy.cpu_percent, "cpus", loads.cpu_basis(spec)),
        (loads.MEMORY, policy.memory_percent, "memory", loads.memory_basis(spec)),
    ):
        if percent and not basis:
            message = f"needs resources.reservations.{key} or resources.limits.{key} to refer to"
            raise InvalidInput(message, path=f"{path}.{name}")
        limits = [getattr(each.limits, key) for each in loads.running_resources(spec)]
        highest = 100 * sum(limits) / basis if all(limits) else math.inf
        if percent * (1 + policy.tolerance) >= highest:
            message = (
                f"{percent} would never add a task: resources.limits.{key} holds the usage at "
                f"{highest:.0f} percent, which must exceed the target by more than the tolerance"
            )
            raise InvalidInput(message, path=f"{path}.{name}")
