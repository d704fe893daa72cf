"""Creates the tasks of job runs, and finishes the runs. `core/reconcile.py` calls this.

All tasks of an active run are retained. These rules apply to it:

    the service is being removed           -> CANCELLED
    a newer run replaces it                -> CANCELLED
    the rollout that started it rolls back -> CANCELLED
    each slot has a task that succeeded    -> SUCCEEDED
    a task was lost or stopped on a node,
      with `on_lost: fail`                 -> FAILED
    more failures than `backoff_limit`     -> FAILED
    the deadline has passed                -> FAILED
    no task was placed within
      `starting_deadline`                  -> FAILED, if it is a scheduled run
    otherwise                              -> create a task in each slot without a live or
                                              successful one, up to `parallelism`

The worker restarts a failed task with increasing backoff, and the failures of all tasks are added
up. A worker that cannot reach a manager continues on its own, applying the limit to each task.

A draining node keeps a running task until it finishes or the drain deadline passes. With `on_lost:
fail`, it also keeps a task that is about to run, because that task may already have started. When a
run finishes, all of its live tasks are stopped.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime

from warren.core.base import names
from warren.core.base.decisions import Decision, earliest, is_in_future, merge_decisions
from warren.core.base.index import TasksByService, all_services
from warren.core.placement import eligibility
from warren.core.traffic import drain
from warren.model.jobs import Concurrency, LostAction, RunState
from warren.model.rollouts import RolloutState
from warren.model.services import Run, Service
from warren.model.tasks import Task, TaskState
from warren.model.units import format_duration
from warren.state.cluster import ClusterState
from warren.state.commands import AddRunTasks, Command, EndRun

_NOT_RUNNING = (
    TaskState.ASSIGNED,
    TaskState.PREPARING,
    TaskState.STARTING,
    TaskState.RESTARTING,
)
_INTERRUPTED = (TaskState.LOST, TaskState.STOPPED)


@dataclass(frozen=True, slots=True, kw_only=True)
class RunProgress:
    """The progress of a run, computed from its tasks."""

    succeeded: frozenset[int] = frozenset()
    """The slots with a task that succeeded."""
    alive: frozenset[int] = frozenset()
    """The slots with a task that has not ended, including one that is being stopped."""
    failures: int = 0
    interrupted: Task | None = None
    """The first task that was lost or stopped after being assigned to a node."""
    oldest_status: datetime | None = None
    placed: bool = False
    """True if any task has or had a node."""
    unplaced: Task | None = None
    """The newest live task, if the scheduler has found no node for any of the live tasks."""
    failed: Task | None = None
    """The task that failed most recently, if any."""


def decide(
    state: ClusterState,
    now: datetime,
    new_id: Callable[[], str],
    among: TasksByService | None = None,
) -> Decision:
    """Finishes runs, and creates and stops tasks, for the jobs in `among` or for all jobs."""
    among = all_services(state) if among is None else among
    decisions = [
        decide_service(state, service, tasks.values(), now, new_id)
        for name, tasks in sorted(among.items())
        if (service := state.services.get(name)) is not None and service.spec.is_job
    ]
    return merge_decisions(decisions)


def decide_service(
    state: ClusterState,
    service: Service,
    tasks: Iterable[Task],
    now: datetime,
    new_id: Callable[[], str],
) -> Decision:
    """Returns the decision for the runs of one job."""
    by_run: defaultdict[int, list[Task]] = defaultdict(list)
    for task in tasks:
        by_run[task.run].append(task)
    commands: list[Command] = []
    wake_ups: list[datetime] = []
    active: dict[int, Run] = {}
    for run in service.live_runs:
        found = by_run[run.number]
        progress = progress_of(found)
        ended = _finish_if_done(state, service, run, progress, now)
        if ended is not None:
            commands.append(ended)
            continue
        active[run.number] = run
        commands += _create_tasks(service, run, progress, now, new_id)
        if (deadline := _deadline(run, progress, now)) is not None:
            wake_ups.append(deadline)
        if (start_by := _starting_deadline(run, progress)) is not None and start_by > now:
            wake_ups.append(start_by)
    for number, found in sorted(by_run.items()):
        wanted = (task for task in found if task.wanted)
        for task in sorted(wanted, key=lambda task: (task.slot, task.id)):
            deadline = eligibility.drain_deadline(state, task)
            is_overdue = deadline is not None and deadline <= now
            if number not in active or is_overdue or _must_stop(state, active[number], task):
                commands += drain.stop(service, task, now)
            elif deadline is not None:
                wake_ups.append(deadline)
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups))


def progress_of(tasks: Collection[Task]) -> RunProgress:
    """Returns the progress of an active run, given all of its tasks."""
    failed = [task for task in tasks if failures_of(task)]
    interrupted = (task for task in tasks if task.node_id and task.status.state in _INTERRUPTED)
    live = [task for task in tasks if not task.status.state.terminal]
    waiting = live if all(not task.node_id and task.status.message for task in live) else []
    return RunProgress(
        succeeded=frozenset(t.slot for t in tasks if t.status.state is TaskState.COMPLETE),
        alive=frozenset(task.slot for task in live),
        failures=sum(map(failures_of, tasks)),
        interrupted=min(interrupted, key=lambda task: (task.status.since, task.id), default=None),
        oldest_status=min((task.status.since for task in tasks), default=None),
        placed=any(task.node_id for task in tasks),
        unplaced=max(waiting, key=lambda task: (task.created_at, task.id), default=None),
        failed=max(failed, key=lambda task: (task.status.since, task.id), default=None),
    )


def failures_of(task: Task) -> int:
    """Returns how often the task failed. The worker also counts a final successful exit."""
    if task.status.state is TaskState.COMPLETE:
        return max(0, task.status.failures - 1)
    return max(task.status.failures, int(task.status.state is TaskState.FAILED))


def finish_run(
    service: Service, run: Run, progress: RunProgress, state: RunState, reason: str, now: datetime
) -> EndRun:
    """Returns the command that finishes the run and records its result."""
    failed = progress.failed.status if progress.failed is not None else None
    succeeded = state is RunState.SUCCEEDED
    return EndRun(
        service=service.spec.name,
        run=run.number,
        state=state,
        reason=reason,
        successes=len(progress.succeeded),
        failures=progress.failures,
        exit_code=0 if succeeded else failed.exit_code if failed is not None else None,
        last_log=failed.last_log if failed is not None and not succeeded else "",
        now=now,
    )


def _finish_if_done(
    state: ClusterState, service: Service, run: Run, progress: RunProgress, now: datetime
) -> EndRun | None:
    if len(progress.succeeded) >= run.policy.completions:
        return finish_run(service, run, progress, RunState.SUCCEEDED, "", now)
    if why := _cancel_reason(service, run) or _rollback_reason(state, run):
        return finish_run(service, run, progress, RunState.CANCELLED, why, now)
    if why := _failure_reason(state, run, progress, now):
        return finish_run(service, run, progress, RunState.FAILED, why, now)
    return None


def _cancel_reason(service: Service, run: Run) -> str:
    if service.removing:
        return "the job was removed"
    newest = service.live_runs[-1]
    replaces = newest.policy.concurrency is Concurrency.REPLACE
    return f"replaced by run {newest.number}" if replaces and newest.number != run.number else ""


def _rollback_reason(state: ClusterState, run: Run) -> str:
    """Returns a reason to cancel the run if the rollout that started it is rolling back, or "".

    The run of a superseded rollout is allowed to finish. See `rollouts/hooks.py`.
    """
    kind, _, rest = run.key.partition(":")
    wanted, _, when = rest.partition("/")
    if kind != "rollout":
        return ""
    newest = (service.rollout for service in state.services.values())
    found = next((each for each in newest if each is not None and each.id == wanted), None)
    if when.startswith("on_rollback/"):
        has_ended = found is not None and found.state is RolloutState.ROLLED_BACK
        return f"rollout {wanted} has stopped waiting for it" if has_ended else ""
    return f"rollout {wanted} is rolling back: {found.reason}" if found and found.backwards else ""


def _failure_reason(state: ClusterState, run: Run, progress: RunProgress, now: datetime) -> str:
    policy = run.policy
    if progress.interrupted is not None and policy.on_lost is LostAction.FAIL:
        what = _interruption(state, progress.interrupted)
        return f"{what}, and may already have done its work (job.on_lost)"
    if progress.failures > policy.backoff_limit:
        why = progress.failed.status.message if progress.failed is not None else ""
        count = names.count(progress.failures, "failure")
        return (
            f"{count}, more than job.backoff_limit of {policy.backoff_limit}: {why}"
        ).removesuffix(": ")
    if (deadline := _deadline(run, progress, now)) is not None and now >= deadline:
        return f"did not finish within {format_duration(policy.deadline)} (job.deadline)"
    start_by = _starting_deadline(run, progress)
    if start_by is not None and now >= start_by and progress.unplaced is not None:
        within, why = format_duration(policy.starting_deadline), progress.unplaced.status.message
        return f"could not be placed on a node within {within} (job.starting_deadline): {why}"
    return ""


def _interruption(state: ClusterState, task: Task) -> str:
    node = names.node_name(state, task)
    if task.status.state is TaskState.LOST:
        return f"{task.name} was lost on {node}"
    cause = "a user" if task.leaving else f"the drain of {node}"
    return f"{task.name} was stopped by {cause}"


def _deadline(run: Run, progress: RunProgress, now: datetime) -> datetime | None:
    """Returns the run's deadline, if it has one.

    A start time in the future came from a wrong clock, so the workers' reported times are used.
    """
    if not run.policy.deadline:
        return None
    started_at = run.started_at
    if is_in_future(started_at, now):
        started_at = min(started_at, progress.oldest_status or started_at)
    return started_at + run.policy.deadline


def _starting_deadline(run: Run, progress: RunProgress) -> datetime | None:
    """Returns the starting deadline of a scheduled run that has not had a node yet."""
    if run.scheduled_at is None or not run.policy.starting_deadline or progress.placed:
        return None
    return run.scheduled_at + run.policy.starting_deadline


def _create_tasks(
    service: Service, run: Run, progress: RunProgress, now: datetime, new_id: Callable[[], str]
) -> Iterator[Command]:
    room = run.policy.parallelism - len(progress.alive)
    if room <= 0:
        return
    taken = progress.alive | progress.succeeded
    free = [slot for slot in range(1, run.policy.completions + 1) if slot not in taken]
    if free:
        yield AddRunTasks(
            service=service.spec.name,
            run=run.number,
            round=run.rounds,
            slots=tuple(free[:room]),
            mark=new_id(),
            now=now,
        )


def _must_stop(state: ClusterState, run: Run, task: Task) -> bool:
    """Returns whether a user stopped the task, or its node is being vacated and it is not
    running.
    """
    if task.leaving:
        return True
    idle = task.status.state in _NOT_RUNNING and run.policy.on_lost is LostAction.RETRY
    return idle and eligibility.is_leaving(state.nodes.get(task.node_id))
