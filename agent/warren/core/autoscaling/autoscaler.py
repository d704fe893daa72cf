"""Decides the replica count of one autoscaled service. The leader calls this every few seconds.

Each metric recommends its total load divided by its target, and the highest recommendation wins.
The count rises to the lowest recommendation in the scale-up window, and falls to the highest one in
the scale-down window. It never falls while a metric is incomplete or a rollout is in progress.

`Tracking` exists only in the leader's memory. Without it, both windows start again, so losing it
can delay a step but never cause one.
"""

import math
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from warren.core.autoscaling import loads, rates, windows
from warren.core.autoscaling.loads import Load, Readings, Samples
from warren.core.autoscaling.windows import History
from warren.core.placement import eligibility
from warren.model.autoscaling import AutoscaleMetric, AutoscalePolicy, AutoscaleStatus, ScalingStep
from warren.model.services import Service
from warren.model.units import format_duration
from warren.state.cluster import ClusterState
from warren.state.commands import ScaleService, SetAutoscaleProblem

MISSING_AFTER = timedelta(seconds=15)
"""The time after which an incomplete metric is reported, and restarts the scale-down window.

Shorter gaps are normal. They follow each new task, and each reload of the ingress.
"""
GAP_MAX = timedelta(seconds=30)
"""The longest time between two evaluations after which the earlier ones still count."""
SUSPENDED = "suspended, because the service was scaled to 0"
_SLACK_MAX = 0.25
"""The largest fraction of one task's load that a step up leaves to the other tasks."""
_ROUNDING = 1e-9


@dataclass(frozen=True, slots=True, kw_only=True)
class Tracking:
    """What one evaluation of a service passes to the next."""

    at: datetime
    subject: tuple[datetime, AutoscalePolicy | None, int]
    """The creation time, policy and replica count of the service that this is valid for."""
    history: History
    complete_at: datetime
    """The last time at which all metrics were complete."""
    reported_at: datetime
    """The last time at which the stored problem was up to date."""
    samples: Samples = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class Evaluation:
    """The result of evaluating a service."""

    tracking: Tracking
    status: AutoscaleStatus
    commands: tuple[ScaleService | SetAutoscaleProblem, ...] = ()


def evaluate(
    state: ClusterState,
    service: Service,
    before: Tracking | None,
    readings: Readings,
    now: datetime,
) -> Evaluation:
    """Returns the commands for an autoscaled service, and the reason for its replica count."""
    spec, policy = service.spec, service.spec.autoscale
    assert policy is not None
    tracking = _continued(before, service, now)
    if not spec.replicas:
        suspended = Evaluation(tracking=tracking, status=AutoscaleStatus(message=SUSPENDED))
        return _with_problem(suspended, service, "", now)
    measured = loads.measure(state, spec, readings, tracking.samples, now)
    demand = _Demand(service=service, policy=policy, loads=measured)
    tracking = _recorded(tracking, demand, now)
    replicas, message = _next_count(state, demand, tracking.history, now)
    status = AutoscaleStatus(
        metrics=tuple(_metric(load, spec.replicas) for load in measured),
        recommended=demand.recommended,
        message=message,
    )
    evaluation = Evaluation(tracking=tracking, status=status)
    if replicas != spec.replicas:
        step = ScalingStep(
            at=now, from_replicas=spec.replicas, to_replicas=replicas, reason=message
        )
        evaluation = _with_step(evaluation, demand, step)
    return _with_problem(evaluation, service, demand.problem, now)


@dataclass(frozen=True, slots=True, kw_only=True)
class _Demand:
    """The loads of a service, and the replica count that they call for."""

    service: Service
    policy: AutoscalePolicy
    loads: tuple[Load, ...]

    @property
    def current(self) -> int:
        return self.service.spec.replicas

    @property
    def is_complete(self) -> bool:
        return all(load.is_complete for load in self.loads)

    @property
    def problem(self) -> str:
        return next((f"{each.metric}: {each.problem}" for each in self.loads if each.problem), "")

    @property
    def highest(self) -> Load:
        """Returns the load that needs the most tasks."""
        return max(self.loads, key=lambda load: -1 if load.total is None else _tasks(load))

    @property
    def needed(self) -> int:
        """Returns the count for the highest load, before the bounds apply."""
        tasks = _tasks(self.highest)
        if abs(tasks / self.current - 1) <= self.policy.tolerance + _ROUNDING:
            return self.current
        if tasks > self.current:
            # If both directions rounded at the same load, noise could add a task and remove it.
            tasks -= min(_SLACK_MAX, tasks * self.policy.tolerance / 2)
        return math.ceil(min(tasks, self.policy.max + 1) - _ROUNDING)

    @property
    def recommended(self) -> int:
        bounded = self.policy.bounded(self.needed)
        return bounded if self.is_complete else max(bounded, self.current)

    @property
    def summary(self) -> str:
        load = self.highest
        value = _number((load.total or 0) / self.current)
        return f"{load.metric} is {value} for each task, and the target is {_number(load.target)}"

    @property
    def longest_window(self) -> timedelta:
        return max(self.policy.scale_up_window, self.policy.scale_down_window)


def _tasks(load: Load) -> float:
    return (load.total or 0) / load.target


def _number(value: float) -> str:
    return f"{value:.0f}" if value >= 100 else f"{value:.3g}"


def _continued(before: Tracking | None, service: Service, now: datetime) -> Tracking:
    """Returns the earlier tracking, or a new one if that says nothing about the service as it is.

    A long gap means that the leader was stalled or that its clock has jumped.
    """
    subject = (service.created_at, service.spec.autoscale, service.spec.replicas)
    if before is not None and before.subject == subject and before.at <= now <= before.at + GAP_MAX:
        return replace(before, at=now)
    history = windows.start(service.spec.replicas)
    return Tracking(at=now, subject=subject, history=history, complete_at=now, reported_at=now)


def _recorded(tracking: Tracking, demand: _Demand, now: datetime) -> Tracking:
    """Returns the tracking with the current samples and recommendation."""
    complete_at = now if demand.is_complete else tracking.complete_at
    replicas = demand.recommended
    if demand.service.live_rollout is not None:
        replicas = max(replicas, demand.current)
    elif not demand.is_complete and replicas == demand.current:
        is_brief = now - complete_at < MISSING_AFTER
        replicas = min(replicas, tracking.history[-1].replicas) if is_brief else replicas
    return replace(
        tracking,
        history=windows.record(tracking.history, replicas, now, demand.longest_window),
        complete_at=complete_at,
        samples={load.metric: load.samples for load in demand.loads},
    )


def _next_count(
    state: ClusterState, demand: _Demand, history: History, now: datetime
) -> tuple[int, str]:
    """Returns the replica count, and the reason for changing or keeping it."""
    policy, current = demand.policy, demand.current
    if demand.recommended > current:
        lowest = min(each.replicas for each in windows.within(history, now, policy.scale_up_window))
        if lowest > current:
            # Saturated tasks hide load. The earlier values are lower only because there were fewer.
            replicas = demand.recommended if demand.highest.is_saturated else lowest
            return replicas, _with_bound(demand, replicas)
        window = format_duration(policy.scale_up_window)
        return current, f"waiting for the load to stay high for {window}: {demand.summary}"
    if demand.needed > current:
        return current, _with_bound(demand, current)
    if not demand.is_complete:
        return current, f"holding: {demand.problem or 'waiting for measurements'}"
    if demand.recommended == current:
        return current, _with_bound(demand, current)
    highest = max(each.replicas for each in windows.within(history, now, policy.scale_down_window))
    if hold := _scale_down_hold(demand, highest, now):
        return current, f"{hold}: {demand.summary}"
    replicas, unready = _smaller_count(state, demand.service, highest)
    if unready:
        name = f"{demand.service.spec.name}.{unready}"
        return current, f"not scaling down while {name} is not ready: {demand.summary}"
    return replicas, _with_bound(demand, replicas)


def _smaller_count(state: ClusterState, service: Service, needed: int) -> tuple[int, int]:
    """Returns the lowest count that leaves enough ready tasks, or a slot that prevents any step.

    The highest slots are removed. A lower one that has found no node does not prevent that, because
    it may be waiting for their room.
    """
    silent = eligibility.silent_nodes(state)
    wanted = [task for task in state.tasks_of(service.spec.name) if task.wanted]
    ready = sorted({task.slot for task in wanted if task.ready and task.node_id not in silent})
    count = ready[needed - 1] if len(ready) >= needed else service.spec.replicas
    unready = set(range(1, count + 1)).difference(ready)
    if count < service.spec.replicas:
        unready.intersection_update(t.slot for t in wanted if t.node_id or not t.status.message)
    return count, min(unready, default=0)


def _with_bound(demand: _Demand, replicas: int) -> str:
    if demand.needed > replicas == demand.policy.max:
        return f"{demand.summary}; limited by max"
    if demand.needed < replicas == demand.policy.min:
        return f"{demand.summary}; limited by min"
    return demand.summary


def _scale_down_hold(demand: _Demand, replicas: int, now: datetime) -> str:
    """Returns why the count must not fall to `replicas` yet, or an empty string."""
    service, last = demand.service, demand.service.last_scaling
    if service.live_rollout is not None:
        return "not scaling down during a rollout"
    # An average follows a drop gradually. Without a pause, each evaluation would be a small step.
    is_too_soon = last is not None and last.at <= now < last.at + rates.PERIOD
    if replicas >= demand.current or is_too_soon:
        window = format_duration(demand.policy.scale_down_window)
        return f"waiting for the load to stay low for {window}"
    return ""


def _metric(load: Load, replicas: int) -> AutoscaleMetric:
    value = None if load.total is None else float(f"{load.total / replicas:.4g}")
    return AutoscaleMetric(name=load.metric, target=load.target, value=value, problem=load.problem)


def _with_step(evaluation: Evaluation, demand: _Demand, step: ScalingStep) -> Evaluation:
    """Adds the step. After a step up, the load must stay above the new count for a whole window."""
    service, tracking = demand.service, evaluation.tracking
    history = tracking.history
    if step.to_replicas > step.from_replicas:
        history = windows.record(history, step.to_replicas, step.at, demand.longest_window)
    subject = (service.created_at, demand.policy, step.to_replicas)
    command = ScaleService(name=service.spec.name, expected_version=service.version, step=step)
    tracking = replace(tracking, history=history, subject=subject)
    return replace(evaluation, tracking=tracking, commands=(command,))


def _with_problem(
    evaluation: Evaluation, service: Service, problem: str, now: datetime
) -> Evaluation:
    """Adds the command that stores a lasting problem, or that clears one which has ended."""
    commands = evaluation.commands
    if problem != service.autoscale_problem:
        if problem and now - evaluation.tracking.reported_at < MISSING_AFTER:
            return evaluation
        commands = (*commands, SetAutoscaleProblem(name=service.spec.name, problem=problem))
    tracking = replace(evaluation.tracking, reported_at=now)
    return replace(evaluation, tracking=tracking, commands=commands)
