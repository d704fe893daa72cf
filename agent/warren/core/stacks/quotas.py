"""Compares what the specs of a stack ask for with its quota.

Only specs count, at their maximum number of tasks, so a dry run is exact and the cluster's own
actions need no check. A write is refused only if it raises a sum that then exceeds the quota, and a
rollback never is.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from operator import is_
from typing import NamedTuple

from warren.core.admission import permissions
from warren.core.placement import constraint_filters
from warren.model import containers
from warren.model.errors import FailedPrecondition
from warren.model.jobs import Concurrency
from warren.model.nodes import Node
from warren.model.services import ServiceSpec
from warren.model.stack_settings import (
    RESOURCES,
    StackQuota,
    StackSettings,
    StackUsage,
    format_amount,
    quota_refusal,
    stack_of,
)
from warren.model.units import Bytes
from warren.state import commands as c
from warren.state.cluster import ClusterState

_NOTHING = StackQuota()


class _Target(NamedTuple):
    node: Node


@dataclass(frozen=True, slots=True)
class _Usages:
    """The cached result of `usages`, which every request for the cluster's view needs."""

    inputs: tuple[object, ...] = ()
    result: tuple[StackUsage, ...] = ()


@dataclass(frozen=True, slots=True)
class _Change:
    """What one service asks for before and after a command."""

    name: str
    stored: ServiceSpec | None
    spec: ServiceSpec | None
    before: StackQuota
    after: StackQuota


def check(state: ClusterState, command: c.Command) -> None:
    """Raises FailedPrecondition if the command would take a stack beyond its quota."""
    for stack, (quota, changes) in _changes(state, command).items():
        for change in changes:
            _require_bounded(stack, quota, change)
        if not (raised := tuple(_raised(quota, changes))):
            continue
        used = _used(state, {stack})[stack]
        for resource in raised:
            needed = round(getattr(used, resource) + _growth(changes, resource), 6)
            if needed > (limit := getattr(quota, resource)):
                cause = max(changes, key=lambda each: _growth([each], resource)).name
                raise FailedPrecondition(
                    f"{cause}: {quota_refusal(stack, resource, needed, limit)}"
                )


def takes_quota(state: ClusterState, command: c.Command) -> bool:
    """Returns whether the command raises a sum that a quota limits."""
    return any(any(_raised(*each)) for each in _changes(state, command).values())


def usages(state: ClusterState, stacks: Mapping[str, StackSettings]) -> tuple[StackUsage, ...]:
    """Returns what each of these stacks asks for, sorted by name."""
    inputs, known = (stacks, state.services, state.nodes), state.cache.newest(_Usages)
    if known.inputs and all(map(is_, known.inputs, inputs)):
        return known.result
    return state.cache.keep(_Usages(inputs, _usages(state, stacks))).result


def usages_of_services(state: ClusterState, services: Iterable[str]) -> tuple[StackUsage, ...]:
    """Returns the usage of the stacks that have a quota and one of the named services."""
    stacks = state.cluster.spec.stacks if state.cluster is not None else {}
    names = {stack_of(name, stacks) for name in services} - {""}
    return _usages(state, {n: stacks[n] for n in names if stacks[n].quota != _NOTHING})


def warnings(found: Iterable[StackUsage]) -> Iterator[str]:
    """Yields a message for each quota that is exceeded, as after it was lowered."""
    for each in found:
        for resource, used, limit in each.exceeded():
            yield (
                f"the stack {each.stack} has {format_amount(used, resource)}, above its quota of "
                f"{format_amount(limit, resource)}; its tasks keep running, but it cannot grow"
            )


def _usages(state: ClusterState, stacks: Mapping[str, StackSettings]) -> tuple[StackUsage, ...]:
    used = _used(state, stacks) if stacks else {}
    return tuple(StackUsage(stack=n, used=used[n], quota=stacks[n].quota) for n in sorted(stacks))


def _changes(
    state: ClusterState, command: c.Command
) -> dict[str, tuple[StackQuota, list[_Change]]]:
    """Returns the quota of each stack that has one, with the services that the command changes."""
    stacks = state.cluster.spec.stacks if state.cluster is not None else {}
    specs: dict[str, ServiceSpec | None] = {}
    new_runs: set[str] = set()
    for member in permissions.flatten(command):
        match member:
            case c.PutClusterSpec():
                stacks = member.spec.stacks
            case c.PutService() | c.StartRollout() if not getattr(member, "rollback", False):
                specs[member.spec.name] = member.spec
            case c.RemoveService():
                specs[member.name] = None
            case c.StartRun() if member.service in state.services:
                specs[member.service] = state.services[member.service].spec
                new_runs.add(member.service)
    found: dict[str, tuple[StackQuota, list[_Change]]] = {}
    for name, spec in specs.items() if stacks else ():
        if not (stack := stack_of(name, stacks)) or stacks[stack].quota == _NOTHING:
            continue
        service = state.services.get(name)
        stored = service.spec if service is not None and not service.removing else None
        runs = len(service.live_runs) if service is not None else 0
        adds_run = name in new_runs and spec is not None and _overlaps(spec)
        before, after = _demand(state, stored, runs), _demand(state, spec, runs + adds_run)
        change = _Change(name, stored, spec, before, after)
        found.setdefault(stack, (stacks[stack].quota, []))[1].append(change)
    return found


def _require_bounded(stack: str, quota: StackQuota, change: _Change) -> None:
    """Refuses a service that could use any amount, unless it did so before and does not grow."""
    if change.spec is None:
        return
    has_grown = change.stored is None or change.after.tasks > change.before.tasks
    known = () if has_grown or change.stored is None else tuple(_unbounded(quota, change.stored))
    for demand in _unbounded(quota, change.spec):
        if demand not in known:
            raise FailedPrecondition(f"{demand}, because the stack {stack} has a quota")


def _unbounded(quota: StackQuota, spec: ServiceSpec) -> Iterator[str]:
    for path, container in containers.by_path(spec, spec.name).items():
        for resource in ("cpus", "memory"):
            if getattr(quota, resource) and not getattr(container.resources.limits, resource):
                yield f"{path}.resources.limits.{resource}: is required"
    if spec.job is not None and spec.job.schedule and _overlaps(spec):
        yield f"{spec.name}.job.concurrency: must be forbid or replace for a scheduled job"


def _overlaps(spec: ServiceSpec) -> bool:
    return spec.job is not None and spec.job.concurrency is Concurrency.ALLOW


def _raised(quota: StackQuota, changes: list[_Change]) -> Iterator[str]:
    return (each for each in RESOURCES if getattr(quota, each) and _growth(changes, each) > 0)


def _growth(changes: list[_Change], resource: str) -> float:
    growth = sum(getattr(e.after, resource) - getattr(e.before, resource) for e in changes)
    return round(float(growth), 6)


def _used(state: ClusterState, stacks: Collection[str]) -> dict[str, StackQuota]:
    found: dict[str, list[StackQuota]] = {name: [] for name in stacks}
    for name, service in state.services.items():
        if (stack := stack_of(name, stacks)) and not service.removing:
            found[stack].append(_demand(state, service.spec, len(service.live_runs)))
    return {
        stack: StackQuota(
            cpus=round(sum((each.cpus for each in demands), 0.0), 6),
            memory=Bytes(sum(each.memory for each in demands)),
            tasks=sum(each.tasks for each in demands),
        )
        for stack, demands in found.items()
    }


def _demand(state: ClusterState, spec: ServiceSpec | None, runs: int) -> StackQuota:
    """Returns the limits of all tasks that the service can have without another request."""
    if spec is None:
        return _NOTHING
    tasks = spec.max_replicas
    if spec.is_global:
        filters = [constraint_filters.parse_filter(each) for each in spec.placement.constraints]
        tasks = sum(all(f.passes(_Target(node)) for f in filters) for node in state.nodes.values())
    elif spec.job is not None:
        tasks = min(spec.job.parallelism, spec.job.completions)
    tasks *= max(runs, 1)
    cpus, memory = containers.peak_limits(spec)
    return StackQuota(cpus=cpus * tasks, memory=Bytes(memory * tasks), tasks=tasks)
