"""Implements the task lifecycle on a worker as a pure state machine.

`worker/tasks/runner.py` repeats three steps: call `step`, execute the action, and call `after` with
the result. The loop may be interrupted at any point, because the next `step` continues from the
instances that exist.

    desired      state       instance       next action
    yes          -           leftover       Remove (an older attempt, or a duplicate)
    yes, a job   any         interrupted    LOST, counted as one failure (`interruptions.py`)
    yes          any         RUNNING        RUNNING, Wait; a run beyond the window clears failures
    yes          unhealthy   RUNNING        Wait until drain_delay has elapsed, then Stop
    yes          any         EXITED         InspectExit -> AttemptEnded: RESTARTING/COMPLETE/FAILED
    yes          RUNNING     BROKEN, none   InspectExit -> AttemptEnded: its container is gone
    yes          not RUNNING BROKEN         Remove: the start was interrupted; not a failure
    yes          RESTARTING  none           Wait until retry_at, then PREPARING, EnsureImage
    yes          STARTING    none           Start -> an instance, or StartFailed (a failed attempt)
    yes          other       none           PREPARING, EnsureImage -> ImageReady: STARTING
    draining     any         RUNNING        RUNNING, Wait, even if unhealthy: the leader stops it
    draining     any         other, none    as for "no": an ended task is not restarted
    no           any         RUNNING        STOPPING, Stop
    no           any         EXITED         STOPPED (or its earlier terminal state), Remove
    no           any         other          STOPPING, Remove
    no           any         none           STOPPED (or its earlier terminal state), Wait
    unassigned   any         none           Purge: its logs and progress are deleted

An instance either has the attempt number of the progress or is a leftover. Every exit and every
interrupted start increments the number, so no attempt is counted twice or reused. The last EXITED
leftover is kept until the next attempt runs. That attempt reuses its sandbox if it is alive, so the
task keeps its address. AttemptChecked updates the attempt's health, and an unhealthy attempt ends
as a failure regardless of its exit code.

This module sees only the service's own container. `sidecars.py` adds the others.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import assert_never

from warren.core.tasks import health, interruptions, restart
from warren.model import containers
from warren.model.instances import Instance, InstanceState
from warren.model.services import RestartPolicy, TaskTemplate
from warren.model.tasks import DesiredState, Health, Task, TaskState, TaskStatus
from warren.model.units import format_bytes, format_duration

_KILLED = 128
_SIGNALS = 64
_EXEC_ERROR = re.compile(r"exec (\S+): (exec format error|no such file or directory)")
"""The line that the runtime logs when the kernel cannot execute a program that exists."""
_CRUN_EXEC_ERROR = re.compile(r'\{"msg":"exec container process [^`]*`(.+)`: ([^"]+)"')
_EXEC_ERROR_HINTS = {
    "exec format error": "it is built for another CPU architecture, or is a script without #!",
    "no such file or directory": (
        "the image lacks its interpreter or C library, or its #! line has a Windows line ending"
    ),
}
DEFAULT_GRACE = timedelta(seconds=10)


@dataclass(frozen=True, slots=True, kw_only=True)
class SidecarProgress:
    """The local progress of a sidecar. Only `sidecars.py` updates it."""

    attempt: int = 0
    """The number of the current or next attempt."""
    failures: int = 0
    """The number of consecutive exits or failed starts. An init container's count as the task's."""
    retry_at: datetime | None = None
    checks: health.HealthRecord = health.HealthRecord()
    message: str = ""
    """The reason why the last attempt ended, until the next one is ready."""
    last_log: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskProgress:
    """The local progress of a task. Only `step` and `after` update it."""

    status: TaskStatus
    attempt: int = 0
    """The number of the current or next attempt."""
    history: restart.RestartHistory = restart.RestartHistory()
    retry_at: datetime | None = None
    """The time at which RESTARTING ends."""
    checks: health.HealthRecord = health.HealthRecord()
    """The health check results of the current attempt."""
    refusal: str = ""
    """The reason why the last attempt could not start. It is reported until an attempt runs,
    because there is no process output to show.
    """
    started: bool = False
    """True if the task belongs to a job, and the process of this attempt has been seen running."""
    out_of_memory_at: datetime | None = None
    """The time at which an attempt last ran out of memory."""
    sidecars: Mapping[str, SidecarProgress] = field(default_factory=dict)
    stopping_since: datetime | None = None
    """The time at which a task with sidecars began to stop its containers."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskContext:
    """The inputs of the next step."""

    task: Task | None
    """The task as last assigned, or None if only its containers or logs are known."""
    assigned: bool
    instances: tuple[Instance, ...] = ()
    """The task's containers on this host."""
    progress: TaskProgress
    now: datetime
    receives: bool = False
    """True if the task's service has ports, so the task may have open connections."""


# ------------------------------------------------------------------ actions


@dataclass(frozen=True, slots=True, kw_only=True)
class EnsureImage:
    """Pulls the image if necessary. The result is ImageReady or StartFailed."""

    template: TaskTemplate


@dataclass(frozen=True, slots=True, kw_only=True)
class Start:
    """Starts the attempt. The result is an instance or StartFailed."""

    task: Task
    attempt: int
    sandbox_id: str = ""
    """The previous attempt's sandbox, which is reused if it is alive."""
    container: str = ""
    """The name of the sidecar, or empty for the service's own container."""


@dataclass(frozen=True, slots=True, kw_only=True)
class InspectExit:
    """Reads the last log line of an ended attempt. The result is AttemptEnded."""

    attempt: int
    instance: Instance | None
    """The attempt's container, or None if it is gone."""
    container: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Stop:
    """Sends the stop signal, and kills the instance after the grace period."""

    instance: Instance
    signal: str = ""
    grace: timedelta = DEFAULT_GRACE


@dataclass(frozen=True, slots=True, kw_only=True)
class Remove:
    """Removes the instance, but keeps its logs."""

    instance: Instance


@dataclass(frozen=True, slots=True, kw_only=True)
class Purge:
    """Deletes the task's logs and progress, which are its last traces on this node."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Wait:
    """Waits until something changes, or until the given time."""

    until: datetime | None = None
    then_poll: bool = False
    """True if the runtime should be polled afterward, because a container is about to exit."""


Action = EnsureImage | Start | InspectExit | Stop | Remove | Purge | Wait


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskStep:
    """The next action, and the task's progress while that action runs."""

    progress: TaskProgress
    action: Action


# ------------------------------------------------------------------ events


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageReady:
    """Reports that the image is on the host."""

    digest: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageOffered:
    """Reports that a pushed image that was unavailable has a new holder. This ends the backoff."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StartFailed:
    """Reports that the image is unavailable or the start failed. This counts as a failed
    attempt.
    """

    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class AttemptEnded:
    """Reports that the attempt's process has exited or its container is gone."""

    instance: Instance | None
    last_log: str = ""
    reason: str = ""
    """A cause that neither the runtime nor the process reported, if one is known."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ActionInterrupted:
    """Reports that the outcome is unknown because the runtime does not respond. It is not a
    failure.
    """

    reason: str
    keeps_attempt: bool = False
    """True if a process that started anyway should be adopted instead of replaced."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StartDeferred:
    """Reports that the start is waiting for a dependency. It is not a failure."""

    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class AttemptChecked:
    """Reports the result of one of the attempt's health checks."""

    attempt: int
    started_at: datetime
    outcome: health.HealthResult


Event = (
    ImageReady
    | ImageOffered
    | StartFailed
    | AttemptEnded
    | ActionInterrupted
    | StartDeferred
    | AttemptChecked
)


# ------------------------------------------------------------------ transitions


def initial_progress(task: Task | None, now: datetime) -> TaskProgress:
    """Returns the initial progress of a task without a local record. A terminal status is kept."""
    if task is None:
        return TaskProgress(status=TaskStatus(state=TaskState.STOPPED, since=now))
    if task.status.state.terminal:
        return TaskProgress(status=task.status)
    status = replace(
        task.status, state=TaskState.ASSIGNED, message="", address="", health=Health.NONE
    )
    history = restart.RestartHistory(failures=status.failures)
    started = bool(task.run) and task.status.state is TaskState.RUNNING
    return TaskProgress(status=status, history=history, started=started)


def to_persist(progress: TaskProgress) -> TaskProgress | None:
    """Returns the progress to persist across agent restarts, or None if the stored one is still
    valid.

    Terminal and RESTARTING states are stored as they are. For a running task, the container shows
    that it runs, but not that it is healthy. A job's task must be known to have started even if its
    container is gone. Sidecars have health and backoff of their own, in every state.
    """
    status = replace(progress.status, address="")
    if progress.sidecars:
        known = {
            name: replace(each, checks=health.verdict(each.checks))
            for name, each in progress.sidecars.items()
        }
        progress = replace(progress, sidecars=known)
    if status.state is TaskState.RESTARTING or status.state.terminal:
        return replace(progress, status=status)
    checks = health.verdict(progress.checks)
    is_known = progress.started or checks.health is not Health.STARTING
    if not progress.sidecars and (status.state is not TaskState.RUNNING or not is_known):
        return None
    status = replace(status, state=TaskState.ASSIGNED, message="", health=Health.NONE)
    return replace(progress, status=replace(status, health_output=checks.output), checks=checks)


def step(context: TaskContext) -> TaskStep:
    """Returns the next action for a task."""
    context = _lost_if_interrupted(_catch_up(context))
    current = _current(context)
    spare = _reusable_instance(context, current)
    keeps_running = should_run(context) or _is_draining(context, current)
    leftover = next((i for i in context.instances if i not in (current, spare)), None)
    if leftover is not None:
        progress = _progress_during_cleanup(context, current) if keeps_running else context.progress
        return TaskStep(progress=progress, action=_disposal_action(context, leftover))
    if not keeps_running:
        return _wind_down(context, current)
    assert context.task is not None
    return _run(context, context.task, current, spare)


def after(
    template: TaskTemplate, progress: TaskProgress, event: Event, now: datetime
) -> TaskProgress:
    """Returns the progress after the event that an action produced."""
    match event:
        case ImageReady():
            status = replace(progress.status, image_digest=event.digest)
            progress = replace(progress, status=status)
            return _enter_state(progress, TaskState.STARTING, now, progress.refusal)
        case ImageOffered():
            if progress.status.state is not TaskState.RESTARTING:
                return progress
            status, history = replace(progress.status, failures=0), restart.RestartHistory()
            return replace(progress, status=status, history=history, retry_at=None, refusal="")
        case StartFailed():
            result = restart.AttemptResult(at=now)
            progress = replace(progress, refusal=event.reason)
            return _end_attempt(
                restart.for_failed_start(template.restart), progress, result, event.reason, now
            )
        case AttemptEnded():
            status = _exit_status(progress, event)
            result = _attempt_result(progress, event.instance, now)
            reason = event.reason or explain_exit(event.instance, template, event.last_log)
            if progress.checks.health is Health.UNHEALTHY:
                reason = health.explain(progress.checks)
            progress = replace(progress, status=status, refusal="")
            if _is_out_of_memory(event.instance):
                progress = replace(progress, out_of_memory_at=result.at)
            return _end_attempt(template.restart, progress, result, reason, now)
        case ActionInterrupted():
            status = replace(progress.status, message=event.reason)
            started = progress.status.state is TaskState.STARTING and not event.keeps_attempt
            return _at_attempt(replace(progress, status=status), progress.attempt + started)
        case StartDeferred():
            status = replace(progress.status, message=event.reason)
            return replace(progress, status=status)
        case AttemptChecked():
            if template.health is None or event.attempt != progress.attempt:
                return progress
            checks = health.record_result(
                template.health, progress.checks, event.outcome, event.started_at
            )
            return replace(progress, checks=checks)
        case _:
            assert_never(event)


def normalize_exec_error(last_log: str) -> str:
    """Converts crun's JSON message about a program that could not be executed to runc's format."""
    found = _CRUN_EXEC_ERROR.match(last_log)
    return f"exec {found[1]}: {found[2].lower()}" if found else last_log


def explain_exit(instance: Instance | None, template: TaskTemplate, last_log: str = "") -> str:
    """Returns a user-facing reason why the process ended."""
    if instance is None or instance.exit_code is None:
        return "its container is gone"
    if _is_out_of_memory(instance):
        limit = template.resources.limits.memory
        return f"out of memory (limit {format_bytes(limit)})" if limit else "out of memory"
    if _KILLED < instance.exit_code <= _KILLED + _SIGNALS:
        return f"killed by signal {instance.exit_code - _KILLED}"
    exec_error = _EXEC_ERROR.fullmatch(last_log)
    if exec_error and instance.exit_code:
        return f"{exec_error[1]} cannot run: {_EXEC_ERROR_HINTS[exec_error[2]]}"
    return f"exit code {instance.exit_code}"


def _is_out_of_memory(instance: Instance | None) -> bool:
    return instance is not None and "oom" in instance.message.lower()


def _lost_if_interrupted(context: TaskContext) -> TaskContext:
    task, progress = context.task, context.progress
    if task is None or not task.run or not should_run(context):
        return context
    if not interruptions.is_interrupted(_current(context), started=progress.started):
        return context
    # It counts as a failure, so that backoff_limit ends a job that crashes its hosts.
    history = replace(progress.history, failures=progress.history.failures + 1)
    status = replace(progress.status, failures=history.failures)
    progress = replace(progress, status=status, history=history, started=True)
    lost = _enter_state(progress, TaskState.LOST, context.now, interruptions.MESSAGE)
    return replace(context, progress=lost)


def _catch_up(context: TaskContext) -> TaskContext:
    """Updates the progress from the instances and the assignment, if they are ahead of it."""
    progress, task = context.progress, context.task
    newest = max((i.attempt for i in context.instances), default=progress.attempt)
    if newest > progress.attempt:
        progress = _at_attempt(progress, newest)
    if task is not None and task.status.state.terminal and not progress.status.state.terminal:
        progress = replace(progress, status=task.status)
    return replace(context, progress=progress)


def _at_attempt(progress: TaskProgress, attempt: int) -> TaskProgress:
    """Returns the progress for this attempt number, resetting the per-attempt fields if it
    changed.
    """
    if attempt == progress.attempt:
        return progress
    return replace(progress, attempt=attempt, checks=health.HealthRecord(), started=False)


def _current(context: TaskContext) -> Instance | None:
    """Returns the instance of the current attempt."""
    ours = [i for i in context.instances if i.attempt == context.progress.attempt]
    return min(ours, key=lambda i: i.state is not InstanceState.RUNNING, default=None)


def _reusable_instance(context: TaskContext, current: Instance | None) -> Instance | None:
    """Returns the exited instance whose sandbox the next start will reuse."""
    if not should_run(context):
        return None
    if current is not None and current.state in (InstanceState.RUNNING, InstanceState.EXITED):
        return None
    ended = (i for i in context.instances if i is not current and i.state is InstanceState.EXITED)
    return max(ended, key=lambda instance: instance.attempt, default=None)


def should_run(context: TaskContext) -> bool:
    """Returns whether the task is wanted here, so that ended containers are started again."""
    task = context.task
    return (
        context.assigned
        and task is not None
        and task.desired is DesiredState.RUNNING
        and not context.progress.status.state.terminal
    )


def _is_draining(context: TaskContext, current: Instance | None) -> bool:
    """Returns whether the task is draining, and keeps running until the leader sets STOPPED."""
    task = context.task
    return (
        context.assigned
        and task is not None
        and task.desired is DesiredState.DRAINING
        and not context.progress.status.state.terminal
        and current is not None
        and current.state is InstanceState.RUNNING
    )


def _wind_down(context: TaskContext, current: Instance | None) -> TaskStep:
    progress = context.progress
    if current is None:
        if not context.assigned:
            return TaskStep(progress=progress, action=Purge())
        return TaskStep(
            progress=_enter_state(progress, TaskState.STOPPED, context.now), action=Wait()
        )
    error = progress.status.message if progress.status.state is TaskState.STOPPING else ""
    progress = _enter_state(progress, TaskState.STOPPING, context.now, error)
    if current.state is InstanceState.EXITED and progress.status.state is TaskState.STOPPING:
        progress = replace(
            progress, status=replace(progress.status, exit_code=current.exit_code, address="")
        )
        # The removal may be queued behind other tasks' starts, and must not delay the replacement.
        progress = _enter_state(progress, TaskState.STOPPED, context.now)
    return TaskStep(progress=progress, action=_disposal_action(context, current))


def _progress_during_cleanup(context: TaskContext, current: Instance | None) -> TaskProgress:
    """Returns the progress while leftovers are removed, reporting a running instance as RUNNING.

    Otherwise a restarted agent would take the task out of the load balancer during the cleanup.
    """
    if context.task is None or current is None or current.state is not InstanceState.RUNNING:
        return context.progress
    return _step_running(context, context.task, current).progress


def _disposal_action(context: TaskContext, instance: Instance) -> Stop | Remove:
    """Returns the action that disposes of an instance: a graceful Stop if it runs, else Remove."""
    if instance.state is not InstanceState.RUNNING:
        return Remove(instance=instance)
    if context.task is None:
        return Stop(instance=instance)
    template = context.task.template
    return Stop(instance=instance, signal=template.stop_signal, grace=template.stop_grace_period)


def _run(
    context: TaskContext, task: Task, current: Instance | None, spare: Instance | None
) -> TaskStep:
    progress = context.progress
    state = progress.status.state
    match current.state if current else None:
        case InstanceState.RUNNING:
            assert current is not None
            return _step_running(context, task, current)
        case InstanceState.EXITED:
            return TaskStep(
                progress=progress, action=InspectExit(attempt=progress.attempt, instance=current)
            )
        case InstanceState.CREATED | InstanceState.BROKEN if state is not TaskState.RUNNING:
            assert current is not None
            progress = _at_attempt(progress, progress.attempt + 1)
            return TaskStep(progress=progress, action=Remove(instance=current))
        case _ if state is TaskState.RUNNING:
            return TaskStep(
                progress=progress, action=InspectExit(attempt=progress.attempt, instance=current)
            )
        case _:
            return _start(context, task, spare)


def _start(context: TaskContext, task: Task, spare: Instance | None) -> TaskStep:
    """Returns the step for a task without an instance: wait, pull the image, or start."""
    progress, now = context.progress, context.now
    match progress.status.state:
        case TaskState.RESTARTING if (until := _retry_at(task, progress, now)) is not None:
            return TaskStep(progress=progress, action=Wait(until=until))
        case TaskState.STARTING:
            sandbox_id = spare.sandbox_id if spare is not None else ""
            start = Start(task=task, attempt=progress.attempt, sandbox_id=sandbox_id)
            return TaskStep(progress=progress, action=start)
        case _:
            refusal = f"{progress.refusal}; " if progress.refusal else ""
            images = containers.all_images(task.template)
            message = f"{refusal}getting image{'s' if len(images) > 1 else ''} {', '.join(images)}"
            progress = _enter_state(progress, TaskState.PREPARING, now, message)
            progress = replace(progress, retry_at=None)
            return TaskStep(progress=progress, action=EnsureImage(template=task.template))


def _retry_at(task: Task, progress: TaskProgress, now: datetime) -> datetime | None:
    """Returns the time of the next start, or None if it is due.

    A wait longer than the policy's maximum means that the host's clock was set back.
    """
    at = progress.retry_at
    if at is None or at <= now or at - now > task.template.restart.max_delay:
        return None
    return at


def _step_running(context: TaskContext, task: Task, instance: Instance) -> TaskStep:
    progress, now = context.progress, context.now
    since = instance.started_at or now
    stable_at = since + task.template.restart.window
    if progress.history.failures and now > stable_at:
        progress = replace(progress, history=restart.RestartHistory())
    before, checks = progress.status, progress.checks
    unhealthy = checks.health is Health.UNHEALTHY
    status = replace(
        before,
        state=TaskState.RUNNING,
        since=since if before.state is not TaskState.RUNNING else before.since,
        message=health.explain(checks) if unhealthy else "",
        failures=progress.history.failures,
        address=instance.address,
        image_digest=instance.image_digest or before.image_digest,
        health=checks.health if task.template.health is not None else Health.NONE,
        health_output=checks.output if checks != health.HealthRecord() else before.health_output,
    )
    progress = replace(progress, status=status, retry_at=None, refusal="", started=bool(task.run))
    if unhealthy and task.desired is DesiredState.RUNNING:
        stop_at = _stop_at(context, task)
        action = Wait(until=stop_at) if stop_at > now else _disposal_action(context, instance)
        return TaskStep(progress=progress, action=action)
    wait = Wait(until=stable_at + timedelta(milliseconds=1) if status.failures else None)
    return TaskStep(progress=progress, action=wait)


def _stop_at(context: TaskContext, task: Task) -> datetime:
    """Returns when to stop an unhealthy task. Open requests get the same delay as in any other
    stop.

    A verdict in the future means that the host's clock was set back, so the task stops now.
    """
    verdict_at = context.progress.checks.since
    if not context.receives or verdict_at is None or verdict_at > context.now:
        return context.now
    return verdict_at + task.template.drain_delay


def _attempt_result(
    progress: TaskProgress, instance: Instance | None, now: datetime
) -> restart.AttemptResult:
    if instance is None or instance.finished_at is None:
        return restart.AttemptResult(at=now, ran_for=now - progress.status.since)
    at = min(instance.finished_at, now)
    ran_for = at - (instance.started_at or at)
    return restart.AttemptResult(at=at, ran_for=ran_for, succeeded=_succeeded(progress, instance))


def _succeeded(progress: TaskProgress, instance: Instance | None) -> bool:
    """Returns whether the process exited successfully on its own. An unhealthy one was stopped."""
    healthy = progress.checks.health is not Health.UNHEALTHY
    return healthy and instance is not None and instance.exit_code == 0


def _exit_status(progress: TaskProgress, event: AttemptEnded) -> TaskStatus:
    status = progress.status
    exit_code = event.instance.exit_code if event.instance else None
    last_log = status.last_log if _succeeded(progress, event.instance) else event.last_log
    return replace(status, exit_code=exit_code, last_log=last_log)


def _end_attempt(
    policy: RestartPolicy,
    progress: TaskProgress,
    result: restart.AttemptResult,
    reason: str,
    now: datetime,
) -> TaskProgress:
    """Returns the progress after an attempt has ended: RESTARTING or a terminal state."""
    decision = restart.decide(policy, progress.history, result)
    status = replace(progress.status, failures=decision.history.failures)
    progress = replace(progress, status=status, history=decision.history)
    progress = _at_attempt(progress, progress.attempt + 1)
    match decision:
        case restart.RestartAt():
            message = f"{reason}; restarting in {format_duration(decision.at - result.at)}"
            progress = _enter_state(progress, TaskState.RESTARTING, now, message)
            return replace(progress, retry_at=decision.at)
        case restart.GiveUp():
            succeeded = result.succeeded and not decision.reason
            state = TaskState.COMPLETE if succeeded else TaskState.FAILED
            message = f"{reason}; {decision.reason}" if decision.reason else reason
            return _enter_state(progress, state, now, message)


def _enter_state(
    progress: TaskProgress, state: TaskState, now: datetime, message: str = ""
) -> TaskProgress:
    """Moves the progress to `state`. A terminal state is final, and `since` changes only on
    entry.
    """
    status = progress.status
    if status.state.terminal or (status.state is state and status.message == message):
        return progress
    since = status.since if status.state is state else now
    address = status.address if state is TaskState.STOPPING else ""
    status = replace(
        status, state=state, since=since, message=message, address=address, health=Health.NONE
    )
    return replace(progress, status=status)
