"""Validates and plans the apply of a service before anything is stored, including for dry runs.

The API calls this on the leader. The plan comes from running the real controllers on the resulting
state, so their rules are not duplicated here.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from datetime import datetime
from typing import TypeVar

from warren.core.backups import settings as backup_settings
from warren.core.base import names
from warren.core.jobs import cron
from warren.core.plans import dependencies, discards
from warren.core.plans import rollouts as rollout_plans
from warren.core.plans.simulation import (
    Simulation,
    SimulationRound,
    TaskCreation,
    TaskStop,
    can_ignore_others,
)
from warren.core.specs import (
    autoscale_specs,
    dependency_specs,
    device_specs,
    export_specs,
    file_references,
    health_specs,
    job_specs,
    merging,
    mount_specs,
    one_off_specs,
    placement_specs,
    port_specs,
    registry_credentials,
    route_specs,
    security_specs,
    service_mesh_specs,
    sidecar_specs,
    stack_specs,
    stateful_specs,
    update_specs,
)
from warren.core.traffic import vips
from warren.core.volumes import slot_volumes
from warren.model import manifest, signals, units, update_overrides
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.records import replace_if_changed
from warren.model.rollouts import UpdateOrder, UpdatePolicy
from warren.model.services import (
    HIDDEN,
    Service,
    ServiceSpec,
    TaskTemplate,
)
from warren.model.tasks import Task, TaskState
from warren.model.views import Change, PlanMove, RolloutPlan
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import PutService, RemoveService, StartRollout

Template = TypeVar("Template", bound=TaskTemplate)
ServicePlan = tuple[tuple[str, ...], RolloutPlan | None]
"""The steps as lines, and also as a structured plan if the change is a rollout."""
PLAN_LINES_MAX = 200
TRUNCATED = "and so on"


def merge(before: ServiceSpec | None, spec: ServiceSpec, fields: Iterable[str]) -> ServiceSpec:
    """Returns the complete spec, taking the given `fields` from `spec` and the rest from `before`.

    A password of `(hidden)` came from an API response, and means the stored password. A
    `registry_secret` replaces a stored password.
    """
    given = {"name", *fields}
    merged = merging.merge(before, spec, given, path=spec.name or "service")
    if merged.is_global and "replicas" in given:
        message = "is only valid in replicated mode: a global service runs one task on each node"
        raise InvalidInput(message, path=f"{spec.name}.replicas")
    if merged.is_job and "mode" in given and not spec.is_job:
        message = f"cannot be changed to {spec.mode.value}: remove the service and create it again"
        raise InvalidInput(message, path=f"{spec.name}.mode")
    if merged.is_job and "replicas" in given:
        message = (
            "is only valid in replicated mode: for a job, use job.completions and job.parallelism"
        )
        raise InvalidInput(message, path=f"{spec.name}.replicas")
    merged = autoscale_specs.with_replicas(before, merged, given)
    merged = replace_if_changed(merged, stop_signal=_stop_signal(before, merged))
    merged = service_mesh_specs.normalized(_without_empty_update(before, merged))
    if merged.registry_secret and "registry_auth" not in given:
        merged = replace(merged, registry_auth=None)
    auth = merged.registry_auth
    if auth is None or auth.password != HIDDEN:
        return merged
    stored = before.registry_auth if before is not None else None
    if stored is None:
        path = f"{spec.name}.registry_auth.password"
        raise InvalidInput(f"{HIDDEN} refers to a stored password, but none is stored", path=path)
    return replace(merged, registry_auth=replace(auth, password=stored.password))


def split_override(
    before: ServiceSpec | None, spec: ServiceSpec, override: update_overrides.Override
) -> tuple[ServiceSpec, UpdatePolicy | None]:
    """Returns the spec to store, and the policy for this one rollout if there is an override."""
    if not override or spec.is_job:
        return spec, None
    policy = update_overrides.overridden(spec.policy, override, spec.name)
    if spec.stateful and policy.order is not UpdateOrder.STOP_FIRST:
        message = "must be stop_first: a slot of a stateful service never has two tasks"
        raise InvalidInput(message, path=f"{spec.name}.{update_overrides.KEY}.order")
    if spec.update is not None:
        spec = replace(spec, update=update_overrides.standalone(spec.update))
    return _without_empty_update(before, spec), policy


def _without_empty_update(before: ServiceSpec | None, spec: ServiceSpec) -> ServiceSpec:
    """Drops an `update` that has only defaults, so that it is no change to a service without
    one.
    """
    if spec.update == UpdatePolicy() and (before is None or before.update is None):
        return replace(spec, update=None)
    return spec


def _stop_signal(before: ServiceSpec | None, spec: ServiceSpec) -> str:
    """Returns the signal's canonical name, or the stored spelling so that no revision is
    created.
    """
    number = signals.number(spec.stop_signal)
    if number is None:
        return spec.stop_signal  # It is unset, or validation will reject it.
    if before is not None and signals.number(before.stop_signal) == number:
        return before.stop_signal
    return signals.name(number)


def changes(before: ServiceSpec | None, after: ServiceSpec) -> tuple[Change, ...]:
    """Returns the user-facing differences between two specs."""
    return merging.changes(before, after)


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput for an invalid spec, or FailedPrecondition if it conflicts with the
    state.
    """
    before = state.services.get(spec.name)
    if before is not None and before.spec.mode is not spec.mode:
        message = (
            f"cannot be changed from {before.spec.mode.value}: remove the service and create it "
            "again"
        )
        raise InvalidInput(message, path=f"{spec.name}.mode")
    _check_values(before.spec if before is not None else None, spec)
    autoscale_specs.check(spec)
    sidecar_specs.check(spec)
    device_specs.check(spec)
    port_specs.check(spec)
    for container in sidecar_specs.labeled(spec):
        _check_resources(container)
        health_specs.check(container)
        file_references.check(container, state)
        security_specs.check(container, state)
    service_mesh_specs.check(spec, state)
    stateful_specs.check(spec, state)
    mount_specs.check(spec, state)
    backup_settings.check_service(state, spec)
    placement_specs.check(spec, state)
    dependency_specs.check(spec, state)
    registry_credentials.check(spec, state)
    update_specs.check(spec, state)
    if spec.autoscale is not None:  # A rollout must also be possible with the fewest tasks.
        fewest = replace(spec, replicas=spec.autoscale.min)
        stateful_specs.check(fewest, state)
        update_specs.check(fewest, state)
    job_specs.check(spec, before.spec if before is not None else None)
    one_off_specs.check(spec, state)
    stack_specs.check(spec, state)
    if before is not None and before.removing:
        raise FailedPrecondition(f"service {spec.name} is being removed")
    export_specs.check(spec, state)
    vips.check_capacity(state, spec.name)
    port_specs.check_reserved(spec, state)
    route_specs.check_service(spec, state)
    port_specs.check_conflicts(spec, state)


def _check_values(before: ServiceSpec | None, spec: ServiceSpec) -> None:
    """Validates each changed field with the manifest parser. Stored values were validated
    earlier.
    """
    only = merging.changed_fields(before, spec)
    data = manifest.to_dict(spec, secrets=True, omit_defaults=before is None, only=only)
    manifest.parse_service({"name": spec.name, **data}, partial=True)


def _check_resources(spec: ServiceSpec) -> None:
    limits, reserved = spec.resources.limits, spec.resources.reservations
    if limits.memory and reserved.memory > limits.memory:
        raise InvalidInput(
            f"{units.format_bytes(limits.memory)} is less than the reservation of "
            f"{units.format_bytes(reserved.memory)}",
            path=f"{spec.name}.resources.limits.memory",
        )
    if limits.cpus and reserved.cpus > limits.cpus:
        raise InvalidInput(
            f"{limits.cpus:g} is less than the reservation of {reserved.cpus:g}",
            path=f"{spec.name}.resources.limits.cpus",
        )


def plan(
    state: ClusterState, change: PutService | StartRollout, now: datetime, new_id: Callable[[], str]
) -> ServicePlan:
    """Predicts what happens to the tasks if the change is stored now and all new tasks start."""
    return plan_applied(state, apply(state, change)[0], change, now, new_id)[0]


def plan_applied(
    state: ClusterState,
    after: ClusterState,
    change: PutService | StartRollout,
    now: datetime,
    new_id: Callable[[], str],
) -> tuple[ServicePlan, ClusterState]:
    """Returns the plan of a change that `after` includes, and the state in which the plan ends."""
    name = change.spec.name
    if change.spec.is_job:
        return (_job_lines(after, after.services[name], now), None), after
    after = dependencies.assume_met(after, name)
    before = state.services.get(name)
    volumes = slot_volumes.plan_lines(state, before.spec if before else None, change.spec)
    if isinstance(change, PutService):
        lines, after = simulate(after, name, now, new_id)
        return ((*volumes, *lines), None), after
    rollout_plan, after = rollout_plans.simulate(after, name, now)
    return ((*volumes, *rollout_plans.lines(rollout_plan)), rollout_plan), after


def _job_lines(state: ClusterState, service: Service, now: datetime) -> tuple[str, ...]:
    """Returns a job's plan, which points out that applying a job does not start a run."""
    name, decision = service.spec.name, cron.decide_service(state, service, now)
    active_runs = [
        f"run {run.number} continues with its original spec" for run in service.live_runs
    ]
    if decision.wake_at is None:
        return (*active_runs, f"{dependencies.NO_RUN}: {name} runs on request")
    at = decision.wake_at.isoformat(sep=" ", timespec="minutes")
    return (*active_runs, f"{dependencies.NO_RUN}: the next run of {name} is due at {at}")


def removal_plan(
    state: ClusterState, name: str, now: datetime, new_id: Callable[[], str]
) -> tuple[str, ...]:
    """Predicts what happens to the tasks if the service is removed now."""
    service = state.require_service(name)
    remove = RemoveService(name=name, expected_version=0, now=now)
    if service.spec.is_job:
        return tuple(f"run {run.number}  stop" for run in service.live_runs)
    volumes = slot_volumes.plan_lines(state, service.spec, None)
    lines = (*volumes, *simulate(apply(state, remove)[0], name, now, new_id)[0])
    lost = discards.warning(service, state.tasks_of(name))
    return (*lines, f"warning  {lost}") if lost else lines


def simulate(
    state: ClusterState,
    name: str,
    now: datetime,
    new_id: Callable[[], str],
    *,
    lines_max: int = PLAN_LINES_MAX,
    label: Callable[[Task], str] = names.slot,
) -> tuple[tuple[str, ...], ClusterState]:
    """Returns one line per changed slot for each round of a simulation, and its last state."""
    moves: list[tuple[Task, PlanMove]] = []
    simulation = Simulation(
        state, name, now, new_id, ignore_other_services=can_ignore_others(state)
    )
    listed: set[str] = set()
    simulation.start_all()
    while len(moves) < lines_max:
        found = simulation.step()
        if found is not None:
            moves += sorted(_moves(simulation.state, found, listed), key=lambda each: each[0].slot)
        has_started = (found is None or not found.leaves_pending) and simulation.start_all()
        if found is None and not has_started:
            break
    mode = simulation.service.spec.mode
    lines = tuple(
        f"{label(task)}  {rollout_plans.describe_move(each, mode)}"
        for task, move in moves[:lines_max]
        for each in _final_moves(simulation, task, move)
    )
    return (*lines, TRUNCATED) if len(moves) >= lines_max else lines, simulation.state


def _final_moves(simulation: Simulation, task: Task, move: PlanMove) -> tuple[PlanMove, ...]:
    """Corrects the move of a pending replacement if a later round stopped the old task."""
    new = simulation.state.tasks.get(task.id)
    if move.action != "wait" or not move.from_node or new is None:
        return (move,)
    if any(t.slot == task.slot and t.id != task.id and t.wanted for t in simulation.tasks):
        return (move,)
    if new.node_id:
        where = names.node_name(simulation.state, new)
        message = rollout_plans.move_message(simulation.state, new)
        return (replace(move, action="stop_first", node=where, message=message),)
    return replace(move, action="stop"), replace(move, from_node="", message=new.status.message)


def _moves(
    state: ClusterState, found: SimulationRound, listed: set[str]
) -> Iterator[tuple[Task, PlanMove]]:
    """Yields the stops and starts of the tasks that are not `listed`, and lists the new tasks.

    The move of a new task includes the stop of the one that it replaces.
    """
    stops = [move.task for move in found.moves if isinstance(move, TaskStop)]
    created = [move for move in found.moves if isinstance(move, TaskCreation)]
    listed.update(task.id for move in created for task in (move.task, *move.old[:1]))
    for task in (each for each in stops if each.id not in listed):
        yield task, PlanMove(slot=task.slot, from_node=names.node_name(state, task), action="stop")
    unblocked = found.placed if found.ended else ()  # Others would be placed without the change.
    for task in (each for each in unblocked if each.id not in listed):
        yield task, _creation_move(state, TaskCreation(task, ()), stop_first=False)
    stopped = {task.id for task in stops}
    for move in created:
        stop_first = any(task.id in stopped for task in move.old[:1])
        yield move.task, _creation_move(state, move, stop_first=stop_first)


def _creation_move(state: ClusterState, move: TaskCreation, *, stop_first: bool) -> PlanMove:
    task = move.task
    old = names.node_name(state, move.old[0]) if move.old else ""
    if task.status.state is TaskState.PENDING:
        action = "wait"
    elif not old:
        action = "start"
    else:
        action = "stop_first" if stop_first else "replace"
    where, message = names.node_name(state, task), rollout_plans.move_message(state, task)
    return PlanMove(slot=task.slot, node=where, from_node=old, action=action, message=message)
