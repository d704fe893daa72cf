"""Checks a cluster in which the faults have ended and the leader has nothing left to do.

Whatever has not finished by then must be waiting for a person, and say so.
"""

from collections.abc import Iterator, Mapping

from warren.core.autoscaling import loads as autoscale_loads
from warren.core.autoscaling.autoscaler import Evaluation
from warren.core.placement import affinity_filters, dependencies, filters, loads, reservations
from warren.core.plans import drain_status
from warren.core.rollouts import contexts, rollout
from warren.core.views import object_views
from warren.core.volume_moves import drains
from warren.model.backups import BackupPhase
from warren.model.nodes import NodeRole
from warren.model.rollouts import FailureAction, RolloutState
from warren.model.services import Service
from warren.model.tasks import Task, TaskState
from warren.state.cluster import ClusterState

from tests.simulation.leader import promises
from tests.simulation.leader.cluster import Cluster

_FOR_A_PERSON = (RolloutState.PAUSED, RolloutState.WAITING)


def nothing_waits_for_itself(state: ClusterState) -> Iterator[str]:
    """Checks that no chain of hooks and dependencies leads back to a rollout."""
    for name in state.rolling():
        chain = _chain(state, name)
        if chain[-1] == name and len(chain) > 1:
            yield " waits for ".join(chain)


def rollouts_end(cluster: Cluster) -> Iterator[str]:
    """Checks that each live rollout waits for a person or was given no deadline, and says why."""
    state, applied = cluster.state, dict.fromkeys(cluster.state.nodes, cluster.state.index)
    for name, service in state.rolling().items():
        context = contexts.build(state, service, state.tasks_of(name), cluster.now, (), applied)
        waits_for = rollout.next_step(context).waits_for
        chain = _chain(state, name)
        if not waits_for:
            yield f"{context.rollout.id} does not say what it waits for"
        elif context.rollout.backwards and not any(_has_no_deadline(state, n) for n in chain):
            if ";" not in waits_for:  # A blocker follows the summary.
                yield f"{context.rollout.id} does not say what blocks it: {waits_for}"
        elif (
            not any(_has_no_deadline(state, each) for each in chain) and chain[-1] not in chain[:-1]
        ):
            yield f"{context.rollout.id} waits without a deadline: {waits_for}"


def drains_end(state: ClusterState) -> Iterator[str]:
    """Checks that a drain waits only for what a person can change, and says what that is."""
    for node in state.nodes.values():
        for departure in drain_status.remaining_tasks(state, node):
            if not departure.reason:
                yield f"the drain of {node.id} does not say why {departure} remains"
        others = [
            n.id for n in state.nodes.values() if n != node and NodeRole.WORKER in n.spec.roles
        ]
        for group in drains.movable_groups(state, node):
            volume = group.volumes[0]
            if others and all(promises.is_full_of_siblings(state, volume, n) for n in others):
                yield f"the drain of {node.id} waits for {volume.spec.name}, which cannot move"


def failing_task_does_not_block_a_drain(state: ClusterState) -> Iterator[str]:
    """Checks that a drain does not keep a task that is down for a replacement that also is."""
    for node in state.nodes.values():
        for task in state.tasks_on(node.id) if drain_status.remaining_tasks(state, node) else ():
            if not _is_down(task) or task.run or task.node:
                continue
            for other in state.tasks_of(task.service):
                if other.slot == task.slot and other.node_id != node.id and _is_down(other):
                    yield f"{task.id} blocks the drain of {node.id}, although it is not running"


def moves_and_runs_end(state: ClusterState) -> Iterator[str]:
    """Checks that each live move and run says what it waits for."""
    for name, volume in state.volumes.items():
        if volume.move is not None and volume.move.live and not volume.move.message:
            yield f"volume {name} {volume.move.summary}"
        run = volume.backups.live_run if volume.backups is not None else None
        if (
            run is not None
            and not run.message
            and not run.deadline
            and run.phase is not BackupPhase.QUEUED
        ):
            yield f"volume {name}: {run.summary}"
        if volume.hold is not None:
            yield f"volume {name} is still held"
    for name, job in state.services.items():
        live = [task for task in state.tasks_of(name) if not task.status.state.terminal]
        for run in job.live_runs:
            own = [task for task in live if task.run == run.number]
            if not own or run.policy.deadline or not all(_waits(t) or _is_down(t) for t in own):
                yield f"run {run.number} of {name} is still running"


def tasks_are_placed(state: ClusterState) -> Iterator[str]:
    """Checks that each pending task says why, and that it has no node or waits for a dependency."""
    gate = dependencies.StartGate(state)
    for task in loads.for_state(state).pending.values():
        ports = state.services[task.service].spec.ports
        needs = filters.filters_for(task.service, task.template, ports, state)
        related = affinity_filters.related_services(state, task.service, task.template)
        usage = reservations.node_infos(state, set(related), without=[reservations.slot_key(task)])
        nodes = (u for u in usage if task.node in ("", u.node.id))
        if not task.status.message:
            yield f"{task.id} is pending without a reason"
        elif not gate.reason(task) and any(filters.passes_all(needs, each) for each in nodes):
            yield f"{task.id} would fit, but is pending: {task.status.message}"


def services_converge(state: ClusterState) -> Iterator[str]:
    """Checks that only a pending or failing task, or a rollout, keeps a service from converging."""
    for name, service in state.services.items():
        tasks = tuple(state.tasks_of(name))
        status = object_views.service_status(state, service, tasks)
        if status.converged or service.live_rollout or service.spec.is_job:
            continue
        has_failed = status.failing or any(_waits(task) or _is_down(task) for task in tasks)
        is_drained = any(
            drain_status.remaining_tasks(state, state.nodes[task.node_id]) or task.leaving
            for task in tasks
            if task.wanted and task.node_id
        )
        if service.removing or not (has_failed or is_drained):
            yield f"{name}: {status.reason}"


def autoscaler_settles(state: ClusterState, evaluations: Mapping[str, Evaluation]) -> Iterator[str]:
    """Checks that no service keeps more ready tasks than its load needs."""
    for name, found in evaluations.items():
        service, needed = state.services[name], found.status.recommended
        ready = {task.slot for task in autoscale_loads.ready_tasks(state, service.spec)}
        is_due = service.live_rollout is None and "stay low" not in found.status.message
        if is_due and needed < len(ready):
            yield f"{name} has {len(ready)} ready tasks and needs {needed}: {found.status.message}"


def _waits(task: Task) -> bool:
    return loads.is_pending(task) and bool(task.status.message)


def _is_down(task: Task) -> bool:
    return task.wanted and task.status.state is not TaskState.PENDING and not task.ready


def _has_no_deadline(state: ClusterState, name: str) -> bool:
    """Returns true if the service's rollout waits for a person, or its user has set no deadline."""
    live = state.services[name].live_rollout
    if live is None:
        return False
    ignores = live.policy.on_failure is FailureAction.CONTINUE or not live.policy.progress_deadline
    return live.state in _FOR_A_PERSON or ignores or (live.backwards and live.job_run == 0)


def _chain(state: ClusterState, name: str) -> list[str]:
    """Returns the service, the one that it waits for, and so on, up to the first repetition."""
    chain = [name]
    while chain[-1] not in chain[:-1] and (awaited := _awaited(state, state.services[chain[-1]])):
        chain.append(awaited)
    return chain


def _awaited(state: ClusterState, service: Service) -> str:
    live = service.live_rollout
    if live is not None and live.state in _FOR_A_PERSON:
        return ""
    if dependencies.is_waiting(state, service):
        for each in service.spec.depends_on:
            if dependencies.blocker(state, each, service.spec.name):
                return each.service if each.service in state.services else ""
    if live is None:
        return ""
    hook = live.policy.after if live.ending or live.job_run else None
    if live.prepares or live.backwards:
        hook = live.policy.before if live.prepares else hook and live.policy.on_rollback
    job = state.services.get(hook.job) if hook is not None else None
    return job.spec.name if job is not None and job.live_runs else ""
