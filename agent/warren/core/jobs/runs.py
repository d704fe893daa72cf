"""What runs of jobs need: tasks, and an end. Pure; asked by `core/reconcile.py`.

The law, for a run that goes on, whose tasks are all kept:

    the service is removed                -> CANCELLED
    a newer run replaces it               -> CANCELLED
    the rollout that it is for goes back  -> CANCELLED
    each slot has a task that succeeded   -> SUCCEEDED
    a task was lost or stopped on a node,
      and `on_lost: fail`                 -> FAILED
    more failures than `backoff_limit`    -> FAILED
    the deadline is over                  -> FAILED
    no task has found a node within
      `starting_deadline`                 -> FAILED, if it is a scheduled run
    else                                  -> a task in each slot that has neither one that lives nor
                                             one that succeeded, up to `parallelism`

What fails is started again by its worker, which waits longer each time; the failures of all tasks
count together. A worker that hears no manager goes on alone, up to the limit for each of its tasks.
A node that is drained keeps a task that runs until that ends, or the deadline of the drain is over.
With `on_lost: fail` it also keeps a task that is about to run, which may have started by now.
Of a run that has ended, every task that lives is stopped.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime

from warren.core import names
from warren.core.decisions import Decision, earliest, is_in_future, joined
from warren.core.index import Services, every_service
from warren.core.placement import eligible
from warren.core.traffic import drain
from warren.model.jobs import Concurrency, LostAction, RunState
from warren.model.services import Run, Service
from warren.model.tasks import Task, TaskState
from warren.model.units import format_duration
from warren.state.cluster import ClusterState
from warren.state.commands import AddRunTasks, Command, EndRun

_NOT_AT_WORK = (
    TaskState.ASSIGNED,
    TaskState.PREPARING,
    TaskState.STARTING,
    TaskState.RESTARTING,
)
_INTERRUPTED = (TaskState.LOST, TaskState.STOPPED)


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """How far a run is, by its tasks."""

    succeeded: frozenset[int] = frozenset()
    """Slots."""
    alive: frozenset[int] = frozenset()
    """Slots with a task that has not ended, also one that is being stopped."""
    failures: int = 0
    interrupted: Task | None = None
    """The first task that was lost or stopped after it had been given to a node."""
    oldest_status: datetime | None = None
    placed: bool = False
    """A task has or had a node."""
    unplaced: Task | None = None
    """The newest live task, if the scheduler has found no node for any of the live tasks."""
    failed: Task | None = None
    """The one that failed last, if any did."""


def decide(
    state: ClusterState, now: datetime, new_id: Callable[[], str], among: Services | None = None
) -> Decision:
    """Runs to end, and tasks to create and to stop, for every job or for those `among` which to
    look."""
    among = every_service(state) if among is None else among
    decisions = [
        decide_service(state, service, tasks.values(), now, new_id)
        for name, tasks in sorted(among.items())
        if (service := state.services.get(name)) is not None and service.spec.is_job
    ]
    return joined(decisions)


def decide_service(
    state: ClusterState,
    service: Service,
    tasks: Iterable[Task],
    now: datetime,
    new_id: Callable[[], str],
) -> Decision:
    """What the runs of one job call for."""
    of_run: defaultdict[int, list[Task]] = defaultdict(list)
    for task in tasks:
        of_run[task.run].append(task)
    commands: list[Command] = []
    wake_ups: list[datetime] = []
    going_on: dict[int, Run] = {}
    for run in service.live_runs:
        found = of_run[run.number]
        progress = progress_of(found)
        ended = _end(state, service, run, progress, now)
        if ended is not None:
            commands.append(ended)
            continue
        going_on[run.number] = run
        commands += _wanted(service, run, progress, now, new_id)
        if (deadline := _deadline(run, progress, now)) is not None:
            wake_ups.append(deadline)
        if (start_by := _start_by(run, progress)) is not None and start_by > now:
            wake_ups.append(start_by)
    for number, found in sorted(of_run.items()):
        wanted = (task for task in found if task.wanted)
        for task in sorted(wanted, key=lambda task: (task.slot, task.id)):
            deadline = eligible.drain_deadline(state, task)
            is_overdue = deadline is not None and deadline <= now
            if number not in going_on or is_overdue or _must_go(state, going_on[number], task):
                commands += drain.stop(service, task, now)
            elif deadline is not None:
                wake_ups.append(deadline)
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups))


def progress_of(tasks: Collection[Task]) -> Progress:
    """Of a run that goes on, all of whose tasks these are."""
    failed = [task for task in tasks if failures_of(task)]
    interrupted = (task for task in tasks if task.node_id and task.status.state in _INTERRUPTED)
    live = [task for task in tasks if not task.status.state.terminal]
    waiting = live if all(not task.node_id and task.status.message for task in live) else []
    return Progress(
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
    """How often it failed. A worker counts every end, also the last one, which was good."""
    if task.status.state is TaskState.COMPLETE:
        return max(0, task.status.failures - 1)
    return max(task.status.failures, int(task.status.state is TaskState.FAILED))


def ending(
    service: Service, run: Run, progress: Progress, state: RunState, reason: str, now: datetime
) -> EndRun:
    """The command that ends the run, with all that is known of it by then."""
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


def _end(
    state: ClusterState, service: Service, run: Run, progress: Progress, now: datetime
) -> EndRun | None:
    if len(progress.succeeded) >= run.policy.completions:
        return ending(service, run, progress, RunState.SUCCEEDED, "", now)
    if why := _cancelled(service, run) or _of_no_use(state, run):
        return ending(service, run, progress, RunState.CANCELLED, why, now)
    if why := _failed(state, run, progress, now):
        return ending(service, run, progress, RunState.FAILED, why, now)
    return None


def _cancelled(service: Service, run: Run) -> str:
    if service.removing:
        return "the job was removed"
    newest = service.live_runs[-1]
    replaces = newest.policy.concurrency is Concurrency.REPLACE
    return f"replaced by run {newest.number}" if replaces and newest.number != run.number else ""


def _of_no_use(state: ClusterState, run: Run) -> str:
    """Of one that a rollout has begun (`rollouts/jobs.py`). One that another has superseded lets it
    come to its end."""
    kind, _, rest = run.key.partition(":")
    wanted, _, when = rest.partition("/")
    if kind != "rollout" or when.startswith("on_rollback/"):
        return ""
    newest = (service.rollout for service in state.services.values())
    found = next((each for each in newest if each is not None and each.id == wanted), None)
    return f"rollout {wanted} goes back: {found.reason}" if found and found.backwards else ""


def _failed(state: ClusterState, run: Run, progress: Progress, now: datetime) -> str:
    policy = run.policy
    if progress.interrupted is not None and policy.on_lost is LostAction.FAIL:
        what = _interruption(state, progress.interrupted)
        return f"{what}, and may have done its work (job.on_lost)"
    if progress.failures > policy.backoff_limit:
        why = progress.failed.status.message if progress.failed is not None else ""
        count = names.count(progress.failures, "failure")
        return f"{count}, and job.backoff_limit is {policy.backoff_limit}: {why}".removesuffix(": ")
    if (deadline := _deadline(run, progress, now)) is not None and now >= deadline:
        return f"not done within {format_duration(policy.deadline)} (job.deadline)"
    start_by = _start_by(run, progress)
    if start_by is not None and now >= start_by and progress.unplaced is not None:
        within, why = format_duration(policy.starting_deadline), progress.unplaced.status.message
        return f"it found no node within {within} (job.starting_deadline): {why}"
    return ""


def _interruption(state: ClusterState, task: Task) -> str:
    node = names.node_name(state, task)
    if task.status.state is TaskState.LOST:
        return f"{task.name} was lost with {node}"
    cause = "a user" if task.leaving else f"the drain of {node}"
    return f"{task.name} was stopped by {cause}"


def _deadline(run: Run, progress: Progress, now: datetime) -> datetime | None:
    """A start in the future came from a wrong clock. The times that workers report count then."""
    if not run.policy.deadline:
        return None
    started_at = run.started_at
    if is_in_future(started_at, now):
        started_at = min(started_at, progress.oldest_status or started_at)
    return started_at + run.policy.deadline


def _start_by(run: Run, progress: Progress) -> datetime | None:
    """Returns the starting deadline of a scheduled run that has not had a node yet."""
    if run.scheduled_at is None or not run.policy.starting_deadline or progress.placed:
        return None
    return run.scheduled_at + run.policy.starting_deadline


def _wanted(
    service: Service, run: Run, progress: Progress, now: datetime, new_id: Callable[[], str]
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


def _must_go(state: ClusterState, run: Run, task: Task) -> bool:
    """A user stops it, or its node shall run no tasks any more and it is not at work."""
    if task.leaving:
        return True
    idle = task.status.state in _NOT_AT_WORK and run.policy.on_lost is LostAction.RETRY
    return idle and eligible.is_leaving(state.nodes.get(task.node_id))
