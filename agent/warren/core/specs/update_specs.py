"""Validates update policies. `core/plans/services.py` calls this at apply time.

The types already validate individual values, so these checks cover combinations of them. Each error
includes the field's path.
"""

from collections.abc import Sequence
from datetime import timedelta
from itertools import pairwise

from warren.core.base import amounts
from warren.core.placement import loads
from warren.core.rollouts import analyses
from warren.core.specs import health_specs
from warren.model.errors import InvalidInput
from warren.model.rollouts import Analysis, Strategy, UpdateOrder, UpdatePolicy
from warren.model.services import NetworkMode, Protocol, ServiceSpec
from warren.model.units import format_duration
from warren.state import routes
from warren.state.cluster import ClusterState

_DURATION_MAX = timedelta(days=7)
_INTERVAL_MIN = timedelta(seconds=1)
_TIMEOUT_MAX = timedelta(minutes=10)
_STEPS_MAX = 100
_ANALYSES_MAX = 20
_SOURCES_MAX = 64


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput if the service's update policy is invalid."""
    policy = spec.update
    if policy is None:
        return
    path = f"{spec.name}.update"
    for name in ("delay", "monitor", "progress_deadline", "promote_deadline", "grace_period"):
        _check_range(getattr(policy, name), timedelta(), _DURATION_MAX, f"{path}.{name}")
    _check_min_healthy(spec, policy, path)
    _check_strategy(policy, path)
    _check_two_tasks_per_node(spec, policy, path)
    _check_steps(policy, path)
    if policy.smoke is not None:
        _check_analysis(spec, policy.smoke, f"{path}.smoke")
    for number, analysis in enumerate(policy.analysis):
        _check_analysis(spec, analysis, f"{path}.analysis[{number}]")
    _check_names(policy.analysis, path)
    _check_pin(policy, f"{path}.pin", has_routes=routes.has_route(state, spec))


def _check_range(value: timedelta, low: timedelta, high: timedelta, path: str) -> None:
    if not low <= value <= high:
        bounds = f"{format_duration(low)} and {format_duration(high)}"
        raise InvalidInput(f"{format_duration(value)} is not between {bounds}", path=path)


def _check_min_healthy(spec: ServiceSpec, policy: UpdatePolicy, path: str) -> None:
    """Checks that `min_healthy` allows at least one task to stop when the order is stop-first."""
    stops_first = policy.order is UpdateOrder.STOP_FIRST and policy.strategy is Strategy.ROLLING
    if not stops_first or not policy.min_healthy or not spec.replicas:
        return
    if spec.is_global:
        if amounts.to_slots(policy.min_healthy, 100) >= 100 and policy.min_healthy.endswith("%"):
            message = f"{policy.min_healthy} allows no task to stop, but order is stop_first"
            raise InvalidInput(message, path=f"{path}.min_healthy")
    elif amounts.to_slots(policy.min_healthy, spec.replicas) >= spec.replicas:
        message = (
            f"{policy.min_healthy} of {spec.replicas} allows no task to stop, but order is "
            "stop_first"
        )
        raise InvalidInput(message, path=f"{path}.min_healthy")


def _check_strategy(policy: UpdatePolicy, path: str) -> None:
    """Rejects the options of other strategies, so that nobody relies on one that has no effect."""
    strategy = policy.strategy
    if strategy is Strategy.CANARY and not policy.steps:
        raise InvalidInput("are required for strategy canary", path=f"{path}.steps")
    if strategy is not Strategy.CANARY:
        for name in ("steps", "analysis"):
            if getattr(policy, name):
                message = f"is only valid for strategy canary, not {strategy.value}"
                raise InvalidInput(message, path=f"{path}.{name}")
    if strategy is not Strategy.BLUE_GREEN:
        if policy.smoke is not None:
            message = f"is only valid for strategy blue_green, not {strategy.value}"
            raise InvalidInput(message, path=f"{path}.smoke")
        if not policy.auto_promote:
            message = f"is only valid for strategy blue_green, not {strategy.value}"
            raise InvalidInput(message, path=f"{path}.auto_promote")


def _check_two_tasks_per_node(spec: ServiceSpec, policy: UpdatePolicy, path: str) -> None:
    """Checks that a global service can run two tasks per node, as canary and blue-green require."""
    if not spec.is_global or policy.strategy is Strategy.ROLLING:
        return
    taken = loads.host_ports(spec, spec.ports)
    if spec.placement.max_per_node == 1:
        why = "placement.max_per_node allows"
    elif spec.network_mode is NetworkMode.HOST and (taken or not spec.placement.max_per_node):
        why = "network_mode host allows"
    elif taken:
        why = f"port {taken[0]} in mode host allows"
    else:
        return
    message = (
        f"{policy.strategy.value} runs two tasks of a global service per node, but {why} only one"
    )
    raise InvalidInput(message, path=f"{path}.strategy")


def _check_steps(policy: UpdatePolicy, path: str) -> None:
    if len(policy.steps) > _STEPS_MAX:
        raise InvalidInput(f"must have at most {_STEPS_MAX} entries", path=f"{path}.steps")
    for number, step in enumerate(policy.steps):
        _check_range(step.duration, timedelta(), _DURATION_MAX, f"{path}.steps[{number}].duration")
        if step.manual and step.duration:
            message = "cannot be set on a manual step"
            raise InvalidInput(message, path=f"{path}.steps[{number}].duration")
    if policy.steps and not policy.steps[0].weight and policy.pin is None:
        message = "can be 0 only with a pin: otherwise no client would reach the canary"
        raise InvalidInput(message, path=f"{path}.steps[0].weight")
    for number, (one, other) in enumerate(pairwise(policy.steps), 1):
        if other.weight <= one.weight:
            message = (
                f"{other.weight} must be greater than the previous step's weight of {one.weight}"
            )
            raise InvalidInput(message, path=f"{path}.steps[{number}].weight")


def _check_pin(policy: UpdatePolicy, path: str, *, has_routes: bool) -> None:
    pin = policy.pin
    if pin is None:
        return
    if not (pin.sources or pin.headers or pin.cookies):
        raise InvalidInput("requires sources, headers or cookies", path=path)
    if not has_routes:
        for name in ("headers", "cookies"):
            if getattr(pin, name):
                message = (
                    "apply only to requests through a route, but the service has none: use sources"
                )
                raise InvalidInput(message, path=f"{path}.{name}")
    if policy.strategy is Strategy.ROLLING:
        raise InvalidInput(
            "is only valid for strategies canary and blue_green, not rolling", path=path
        )
    for name in ("sources", "headers", "cookies"):
        if len(getattr(pin, name)) > _SOURCES_MAX:
            raise InvalidInput(f"must have at most {_SOURCES_MAX} entries", path=f"{path}.{name}")


def _check_analysis(spec: ServiceSpec, analysis: Analysis, path: str) -> None:
    kinds = ("http", "prometheus", "exec")
    given = [name for name in kinds if getattr(analysis, name) is not None]
    if not given:
        raise InvalidInput("requires one of http, prometheus, exec", path=path)
    if len(given) > 1:
        message = f"accepts only one of http, prometheus, exec, but has {' and '.join(given)}"
        raise InvalidInput(message, path=path)
    _check_range(analysis.interval, _INTERVAL_MIN, _DURATION_MAX, f"{path}.interval")
    _check_range(analysis.timeout, timedelta(milliseconds=10), _TIMEOUT_MAX, f"{path}.timeout")
    has_tcp = any(port.protocol is Protocol.TCP for port in spec.ports)
    if analysis.http is not None and not analysis.http.port and not has_tcp:
        message = "is required, because the service has no TCP port to use as the default"
        raise InvalidInput(message, path=f"{path}.http.port")
    if analysis.http is not None:
        health_specs.check_headers(analysis.http, f"{path}.http.headers")
    if analysis.exec is not None and not (analysis.exec.command and analysis.exec.command[0]):
        raise InvalidInput("must not be empty", path=f"{path}.exec.command")
    query = analysis.prometheus
    if query is None:
        return
    if query.min is None and query.max is None:
        raise InvalidInput("requires min or max", path=f"{path}.prometheus")
    if query.min is not None and query.max is not None and query.min > query.max:
        message = f"{query.min:g} is greater than max ({query.max:g})"
        raise InvalidInput(message, path=f"{path}.prometheus.min")


def _check_names(found: Sequence[Analysis], path: str) -> None:
    if len(found) > _ANALYSES_MAX:
        raise InvalidInput(f"must have at most {_ANALYSES_MAX} entries", path=f"{path}.analysis")
    known = analyses.names_of(found)
    for number, name in enumerate(known):
        if name in known[:number]:
            message = f"the name {name} is already used by analysis[{known.index(name)}]"
            raise InvalidInput(message, path=f"{path}.analysis[{number}].name")
