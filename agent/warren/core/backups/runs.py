"""Starts the backups and restore tests that are due, and moves runs through their phases.

`decide` covers everything that follows from the state. `manager/leader/backup_runner.py` has the
data copied, and then asks `copied` or `ended` for the next command. Each command stands alone, so a
rejected one delays no other volume.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from datetime import datetime, timedelta

from warren.core.backups import settings
from warren.core.base.decisions import Decision, earliest
from warren.core.jobs import runs as job_runs
from warren.model.backups import (
    STATE,
    TEST_VARIABLE,
    BackupAction,
    BackupPhase,
    BackupPolicy,
    BackupRun,
    BackupSchedule,
    BackupStatus,
)
from warren.model.jobs import Concurrency, RunState
from warren.model.nodes import NodeState
from warren.model.services import Run
from warren.state import backups, mounts
from warren.state.apply.volumes import busy_message
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, BeginBackupRun, Command, SetBackupRun, StartRun

RUNS_PER_NODE = 2
NODE_TIMEOUT = timedelta(minutes=10)
"""The time for which a run waits for its node, so that it survives a reboot."""


def live(state: ClusterState) -> Mapping[str, BackupRun]:
    """Returns the live runs, by the name of their volume."""
    found = ((name, backups.status_of(state, name).live_run) for name in (STATE, *state.volumes))
    return {name: run for name, run in found if run is not None}


def decide(state: ClusterState, now: datetime, new_id: Callable[[], str]) -> Decision:
    """Returns the next command for each volume, and for the state."""
    schedules, running = backups.schedules(state), live(state)
    active = Counter(run.node_id for run in running.values() if run.phase is not BackupPhase.QUEUED)
    commands: list[Command | None] = []
    wake_ups: list[datetime | None] = []
    for name, run in sorted(running.items(), key=lambda each: (each[1].started_at, each[0])):
        own = schedules.get(name)
        deadlines = dict(_deadlines(state, run))
        wake_ups += deadlines
        late = next((why for at, why in deadlines.items() if at <= now), "")
        if stop := _stop_reason(state, name, run, own) or (late and (BackupPhase.FAILED, late)):
            commands.append(ended(state, name, run, *stop, now=now))
        elif run.phase is not BackupPhase.QUEUED:
            commands.append(_advance(state, name, run, now))
        elif own is not None and (name == STATE or active[run.node_id] < RUNS_PER_NODE):
            commands.append(_leave_queue(state, name, run, own, now))
            active[run.node_id] += 1
    for name in sorted(schedules.keys() - running.keys()):
        for action in (BackupAction.BACKUP, BackupAction.TEST):
            due = settings.due_at(state, name, schedules[name], action, now)
            wake_ups.append(due)
            if due and due <= now and not settings.blocker(state, name, schedules[name]):
                commands.append(begin(state, name, schedules[name], action, now, new_id()))
                break
    return Decision(
        commands=tuple(filter(None, commands)),
        wake_at=earliest([each for each in wake_ups if each is not None and each > now]),
    )


def begin(
    state: ClusterState,
    name: str,
    own: BackupSchedule,
    action: BackupAction,
    now: datetime,
    run_id: str,
) -> BeginBackupRun:
    """Returns the command that queues a backup or a restore test."""
    run = BackupRun(id=run_id, action=action, started_at=now)
    last = backups.status_of(state, name).backed_up
    if action is BackupAction.TEST and last is not None:
        run = replace(run, snapshot=last.snapshot, copy_id=run_id if name != STATE else "")
    if isinstance(own, BackupPolicy):
        volume = state.volumes[name]
        run = replace(run, target=own.target, source=name, volume_id=volume.id)
        if not isinstance(node := settings.node_for(state, volume), str):
            run = replace(run, node_id=node.id, node_name=node.spec.name)
    return BeginBackupRun(name=name, run=run)


def may_create(status: BackupStatus, run: BackupRun) -> bool:
    """Returns whether a missing repository is new, and not one that has been emptied."""
    return run.creates or status.backed_up is None or status.backed_up.repository != run.repository


def copied(
    state: ClusterState, name: str, run: BackupRun, warning: str, now: datetime
) -> Command | None:
    """Returns the command for a run whose step on its node is done, or None if it has to wait."""
    if run.phase is BackupPhase.COPYING and run.action is BackupAction.RESTORE:
        # A hold lets jobs finish, and the volume's services would be down for that long.
        jobs = (t.service for t in mounts.live_tasks(state, name) if t.run and t.node_id)
        if job := min(jobs, default=""):
            return waiting(state, name, run, f"job {job} is using the volume", now)
        return _enter(name, run, BackupPhase.STOPPING, now)
    policy = backups.policies(state).get(name) if run.action is BackupAction.TEST else None
    if policy is None or not policy.restore_test.job:
        return ended(state, name, run, BackupPhase.SUCCEEDED, warning, now=now)
    return _start_job(state, name, run, policy, now)


def waiting(
    state: ClusterState, name: str, run: BackupRun, message: str, now: datetime
) -> Command | None:
    """Returns the command that records a run's progress and message, unless they are stored."""
    run = replace(run, message=message)
    if run == backups.status_of(state, name).live_run:
        return None
    return SetBackupRun(name=name, run=run, expected=run.phase, now=now)


def ended(
    state: ClusterState,
    name: str,
    run: BackupRun,
    phase: BackupPhase,
    message: str,
    *,
    now: datetime,
) -> Command:
    """Returns the command that ends a run, and with it the run of its job."""
    end = _enter(name, run, phase, now, message)
    found = _job_run(state, run)
    if found is None or not found.live:
        return end
    progress = job_runs.progress_of([t for t in state.tasks_of(run.job) if t.run == found.number])
    reason = f"the {run.action.noun} of volume {name} has ended"
    job = state.services[run.job]
    cancel = job_runs.finish_run(job, found, progress, RunState.CANCELLED, reason, now)
    return Batch(commands=(cancel, end))


def _deadlines(state: ClusterState, run: BackupRun) -> Iterator[tuple[datetime, str]]:
    if run.deadline is not None:
        last = f", after: {run.message}" if run.message else ""
        yield run.deadline, f"it was still {run.phase.value} at its deadline{last}"
    node = state.nodes.get(run.node_id)
    if node is not None and node.status.state is not NodeState.READY:
        # The tasks of a restore's volume may be stopped.
        timeout = timedelta() if run.phase is BackupPhase.STOPPING else NODE_TIMEOUT
        yield node.status.since + timeout, f"node {run.node_name} is not ready"


def _stop_reason(
    state: ClusterState, name: str, run: BackupRun, own: BackupSchedule | None
) -> tuple[BackupPhase, str] | None:
    is_restore = run.action is BackupAction.RESTORE
    interrupted = BackupPhase.FAILED if is_restore else BackupPhase.POSTPONED
    if run.node_id and run.node_id not in state.nodes:
        return interrupted, f"node {run.node_name} has left the cluster"
    if is_restore:
        return None
    if own is None:
        return BackupPhase.CANCELED, "backups were turned off"
    if state.is_restored_copy:
        return interrupted, "the cluster was restored"
    if (volume := state.volumes.get(name)) is None:
        return None
    has_moved = volume.is_local and run.node_id not in ("", volume.node_id)
    if volume.id != run.volume_id or has_moved:
        return interrupted, "the volume was moved or released"
    reason = busy_message(volume) or mounts.unavailable_reason(state, volume)
    return (interrupted, reason) if reason else None


def _leave_queue(
    state: ClusterState, name: str, run: BackupRun, own: BackupSchedule, now: datetime
) -> Command | None:
    started = replace(run, deadline=run.deadline or now + own.deadline)
    if isinstance(own, BackupPolicy) and own.before and run.action is BackupAction.BACKUP:
        return _start_job(state, name, started, own, now)
    return _start_copy(state, name, started, now)


def _start_copy(state: ClusterState, name: str, run: BackupRun, now: datetime) -> Command:
    if name != STATE and not run.node_id:  # The job was the first to use the volume.
        node = settings.node_for(state, state.volumes[name])
        if isinstance(node, str):
            return ended(state, name, run, BackupPhase.FAILED, node, now=now)
        run = replace(run, node_id=node.id, node_name=node.spec.name)
    return _enter(name, run, BackupPhase.COPYING, now)


def _start_job(
    state: ClusterState, name: str, run: BackupRun, policy: BackupPolicy, now: datetime
) -> Command | None:
    if problem := next(settings.job_problems(state, name, policy), ""):
        return ended(state, name, run, BackupPhase.FAILED, problem, now=now)
    is_test, volume = run.action is BackupAction.TEST, state.volumes[name]
    job = state.services[
        policy.before.job if policy.before and not is_test else policy.restore_test.job
    ]
    assert job.spec.job is not None
    if job.live_runs and job.spec.job.concurrency is not Concurrency.ALLOW:
        return waiting(state, name, run, f"job {job.spec.name} is already running", now)
    start = StartRun(
        service=job.spec.name,
        key=_key(run),
        started_by=f"the {run.action.noun} of volume {name}",
        env={TEST_VARIABLE: replace(volume, id=run.copy_id).directory} if is_test else {},
        node=run.node_name if is_test and not volume.is_local else "",
        now=now,
    )
    phase = BackupPhase.CHECKING if is_test else BackupPhase.PREPARING
    return Batch(commands=(start, _enter(name, replace(run, job=job.spec.name), phase, now)))


def _advance(state: ClusterState, name: str, run: BackupRun, now: datetime) -> Command | None:
    if run.phase is BackupPhase.STOPPING:
        if any(task.node_id for task in mounts.live_tasks(state, name)):
            return None
        is_done = state.volumes[name].is_directory
        return _enter(name, run, BackupPhase.SUCCEEDED if is_done else BackupPhase.REPLACING, now)
    if run.phase not in (BackupPhase.PREPARING, BackupPhase.CHECKING):
        return None
    found = _job_run(state, run)
    if found is not None and found.live:
        return None
    if found is None or found.state is not RunState.SUCCEEDED:
        why = f"{found.state.value}: {found.reason}" if found else "was removed"
        return ended(state, name, run, BackupPhase.FAILED, f"job {run.job} {why}", now=now)
    if run.phase is BackupPhase.CHECKING:
        return _enter(name, run, BackupPhase.SUCCEEDED, now)
    return _start_copy(state, name, run, now)


def _enter(
    name: str, run: BackupRun, phase: BackupPhase, now: datetime, message: str = ""
) -> SetBackupRun:
    after = replace(run, phase=phase, message=message)
    return SetBackupRun(name=name, run=after, expected=run.phase, now=now)


def _job_run(state: ClusterState, run: BackupRun) -> Run | None:
    job = state.services.get(run.job)
    return next((each for each in job.runs if each.key == _key(run)), None) if job else None


def _key(run: BackupRun) -> str:
    return f"backup:{run.source}/{run.id}"
