"""Decides whether the services in `depends_on` are up, and starts the jobs among them.

A service waits for its dependencies before its first task is placed (`placement/scheduler.py`) and
before a rollout changes its first task (`rollouts/dependencies.py`). A job waits before each run.
Nothing else waits, so a failing dependency never keeps a lost or drained task from being replaced.
Tasks and rollouts wait at the same points for the first version of an imported secret or config.

    service_started                  a task of the dependency's current revision runs or has run
    service_healthy                  such a task is ready, and the dependency has no rollout
    service_completed_successfully   the last run of a job's current revision succeeded, or all
                                     tasks of another service have exited with 0

A service that is started after a stop waits as it did before its first task. Services that are
stopped together stop in the reverse order.

A dependency that is stopped or scaled to zero meets every condition. An import without a local
service counts as healthy, because nothing waits for another cluster. Messages leave out counts and
output, because each change of a message is written to the log for every pending task.
"""

from collections.abc import Collection, Iterable, Iterator
from datetime import datetime

from warren.core.base import imported_files
from warren.core.base.decisions import Decision
from warren.core.base.index import TasksByService
from warren.core.placement import eligibility, slots
from warren.model.dependencies import Dependency, DependencyCondition
from warren.model.jobs import RunState
from warren.model.rollouts import Rollout, RolloutState
from warren.model.services import RestartCondition, Run, Service, ServiceSpec
from warren.model.tasks import Task, TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import StartRun

_COMPLETED = DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY
_GOALS = {
    DependencyCondition.SERVICE_STARTED: "to start",
    DependencyCondition.SERVICE_HEALTHY: "to be healthy",
    _COMPLETED: "to complete",
}

_ROLLOUT_WAITS = {RolloutState.PAUSED: "is paused", RolloutState.WAITING: "waits for promotion"}


class StartGate:
    """Holds back pending tasks during one scheduling decision."""

    def __init__(self, state: ClusterState) -> None:
        self._state = state
        self._reasons: dict[tuple[str, int], str] = {}

    def reason(self, task: Task) -> str:
        """Returns why the task must not be placed yet, or ""."""
        if reason := imported_files.waiting_reason(self._state, task.template):
            return reason
        service = self._state.services[task.service]
        if not service.spec.depends_on:
            return ""
        key = task.service, task.run
        if key not in self._reasons:
            is_first = not _has_started(service, self._state.tasks_of(task.service), task.run)
            self._reasons[key] = waiting_reason(self._state, service.spec) if is_first else ""
        return self._reasons[key]


def waiting_reason(state: ClusterState, spec: ServiceSpec) -> str:
    """Returns a message about the first dependency that is not met, or ""."""
    found = unmet(state, spec)
    return f"waiting for {goal(found[0])}: {found[1]}" if found is not None else ""


def unmet(state: ClusterState, spec: ServiceSpec) -> tuple[Dependency, str] | None:
    """Returns the first dependency that is not met, with its blocker."""
    blockers = ((each, blocker(state, each, spec.name)) for each in spec.depends_on)
    return next((each for each in blockers if each[1]), None)


def goal(dependency: Dependency) -> str:
    """Returns a phrase such as `db to be healthy`."""
    return f"{dependency.service} {_GOALS[dependency.condition]}"


def mismatch(dependency: Dependency, other: ServiceSpec) -> str:
    """Returns why the other service can never meet the condition, or ""."""
    if dependency.condition is not _COMPLETED:
        return f"{other.name} is a job, so use {_COMPLETED.value}" if other.is_job else ""
    if not other.is_job and other.restart.condition is RestartCondition.ANY:
        return f"{other.name} never completes: make it a job, or change its restart.condition"
    return ""


def is_waiting(state: ClusterState, service: Service) -> bool:
    """Returns whether the service is at a point at which it needs its dependencies."""
    if not service.spec.depends_on or service.removing:
        return False
    tasks = state.tasks_of(service.spec.name)
    if service.spec.is_job:
        return any(not _has_started(service, tasks, run.number) for run in service.live_runs)
    if is_at_start(service.live_rollout, tasks) and not _is_paused(service):
        return True
    is_first = not _has_started(service, tasks, 0)
    return is_first and bool(eligibility.slot_numbers(state, service, tasks))


def is_at_start(rollout: Rollout | None, tasks: Iterable[Task]) -> bool:
    """Returns whether a rollout has not changed a task or run a hook yet. Rollbacks never wait."""
    if rollout is None or rollout.state not in (RolloutState.RUNNING, RolloutState.PAUSED):
        return False
    if rollout.rollback or rollout.from_revision == rollout.to_revision:
        return False
    if rollout.batches or rollout.batch or rollout.job_run or rollout.prepared or rollout.ending:
        return False
    return not any(t.node_id and t.wanted and t.revision == rollout.to_revision for t in tasks)


def holds_rollout(state: ClusterState, service: Service, tasks: Iterable[Task]) -> bool:
    """Returns whether the rollout's new revision must not start yet, not even in an empty slot.

    A paused rollout has yet to check its dependencies, whatever their state is.
    """
    spec, rollout = service.spec, service.live_rollout
    if rollout is not None and rollout.prepares:
        return True
    awaits_file = bool(imported_files.waiting_reason(state, spec))
    if not (awaits_file or spec.depends_on) or not is_at_start(rollout, tasks):
        return False
    return awaits_file or _is_paused(service) or unmet(state, spec) is not None


def _is_paused(service: Service) -> bool:
    return service.rollout is not None and service.rollout.state is RolloutState.PAUSED


def decide(state: ClusterState, now: datetime, among: TasksByService) -> Decision:
    """Starts the jobs that the services in `among` wait for."""
    services = (state.services[name] for name in sorted(among) if name in state.services)
    return Decision(
        commands=tuple(
            StartRun(
                service=job.spec.name,
                key=f"dependency:{job.revision}",
                started_by=f"service {service.spec.name}",
                now=now,
            )
            for service in services
            for job in jobs_to_run(state, service)
        )
    )


def jobs_to_run(state: ClusterState, service: Service) -> Iterator[Service]:
    """Yields the jobs that the service waits for and whose current revision has never run."""
    if not is_waiting(state, service):
        return
    for dependency in service.spec.depends_on:
        job = state.services.get(dependency.service)
        if job is None or job.removing or dependency.condition is not _COMPLETED:
            continue
        if job.spec.is_job and not job.live_runs and _current_run(job) is None:
            yield job


def _has_started(service: Service, tasks: Iterable[Task], run: int) -> bool:
    return any(task.node_id and task.run == run for task in _since_start(service, tasks))


def _since_start(service: Service, tasks: Iterable[Task]) -> Iterable[Task]:
    """Leaves out the tasks that a stop of the service has ended."""
    if (since := service.started_at) is None:
        return tasks
    return (task for task in tasks if task.wanted or task.created_at >= since)


def stopping_dependents(state: ClusterState, service: Service) -> tuple[str, ...]:
    """Returns the stopped services whose tasks must end before those of this stopped service."""
    if not service.stopped or service.removing:
        return ()
    name = service.spec.name
    stopped = [each.spec for each in state.services.values() if each.stopped]
    found, last = set[str](), {name}
    while last:
        last = {s.name for s in stopped if any(d.service in last for d in s.depends_on)} - found
        found |= last
    if name in found:  # The services of a cycle would wait for each other.
        return ()
    live = (n for n in found if not all(t.status.state.terminal for t in state.tasks_of(n)))
    return tuple(sorted(live))


def blocker(state: ClusterState, dependency: Dependency, dependent: str) -> str:
    """Returns what keeps the dependency of the named service from being met, or ""."""
    other = state.services.get(dependency.service)
    if other is None or other.removing:
        if dependency.service not in state.imports:
            return "there is no such service"
        return (
            "it is an import, which never completes" if dependency.condition is _COMPLETED else ""
        )
    if problem := mismatch(dependency, other.spec):
        return problem
    if other.spec.is_job:
        return _job_blocker(other)
    if _runs_as_hook(other, dependent):
        return ""
    tasks = state.tasks_of(dependency.service)
    within = eligibility.slot_numbers(state, other, tasks)
    done = slots.completed_tasks(other, tasks, within)
    if len(done) == len(within):
        return ""
    current = [task for task in _since_start(other, tasks) if task.revision == other.revision]
    wanted = [task for task in current if task.wanted]
    match dependency.condition:
        case DependencyCondition.SERVICE_STARTED:
            is_met = any(map(_has_run, current))
        case DependencyCondition.SERVICE_HEALTHY:
            is_met = any(task.ready for task in wanted)
            if is_met and other.rollout is not None and not other.rollout.decided:
                return f"its rollout {_ROLLOUT_WAITS.get(other.rollout.state, 'has not finished')}"
        case _:
            is_met = False
    return "" if is_met else _task_blocker(wanted or [t for t in current if t not in done])


def _has_run(task: Task) -> bool:
    return task.status.state is TaskState.RUNNING or task.status.exit_code is not None


def _runs_as_hook(service: Service, job: str) -> bool:
    """Returns whether the service's rollout waits for the job, which then must not wait for it."""
    if service.live_rollout is None:
        return False
    policy = service.live_rollout.policy
    hooks = policy.before, policy.after, policy.on_rollback
    return any(hook is not None and hook.job == job for hook in hooks)


def _task_blocker(tasks: Collection[Task]) -> str:
    if not tasks:
        return "its current revision has no task yet"
    task = min(tasks, key=lambda each: (each.slot, each.id))
    status = task.status
    if status.state is TaskState.PENDING:
        # A chain of dependencies must not make the message grow.
        is_plain = status.message and not status.message.startswith("waiting for ")
        return (
            f"{task.name} is pending: {status.message}" if is_plain else f"{task.name} is pending"
        )
    if status.health_output and not task.ready:
        return f"{task.name} fails its health check"
    if status.failures or status.state is TaskState.FAILED:
        return f"{task.name} has failed"
    return f"{task.name} is {'running' if task.ready else 'starting'}"


def _job_blocker(job: Service) -> str:
    if job.live_runs:
        return f"run {job.live_runs[-1].number} is in progress"
    run = _current_run(job)
    if run is None:
        return "its current revision has not run yet"
    if run.state is RunState.SUCCEEDED:
        return ""
    return f"run {run.number} did not succeed ({run.reason}); fix the job or run it again"


def _current_run(job: Service) -> Run | None:
    """Returns the last run of the job's current revision."""
    return next((run for run in reversed(job.runs) if run.revision == job.revision), None)
