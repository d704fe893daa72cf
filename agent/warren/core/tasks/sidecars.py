"""Extends the task lifecycle to sidecars and init containers, as a pure state machine.

`lifecycle.py` decides for the service's own container, which alone determines the task's state.
`step` lets that decision pass, or first returns an action for a sidecar. Each container has its own
attempt numbers, and all of them are in one sandbox.

    own container       sidecar                        next action
    must stop           any                            Stop the own one, then the others, last first
    any                 older attempt, other sandbox   Stop or Remove; not a failure
    any                 init container, EXITED with 0  none: it stays as the proof that it has run
    any                 init container, other exit     InspectExit: a failed attempt of the task
    any                 init container, past timeout   Stop
    STARTING, of a job  EXITED                         InspectExit: a failed attempt of the task
    any                 EXITED                         InspectExit: it alone restarts, with backoff
    any                 unhealthy                      Stop
    STARTING, RUNNING   the first that is not ready    Start if it has no container, else Wait
    STARTING            all are ready                  Start the own container in their sandbox

A sidecar is ready when it runs and is healthy, and an init container when it has exited with 0.
An optional sidecar starts in its turn, but nothing waits for it, and its failures are only shown.
The task's proxy is a sidecar too (`proxy_sidecar.py`), but is killed at once if it is unhealthy.
`status_of` combines all containers into the status that the task reports.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.base import names
from warren.core.tasks import health, lifecycle, restart
from warren.core.tasks.lifecycle import (
    Action,
    AttemptChecked,
    AttemptEnded,
    InspectExit,
    Remove,
    SidecarProgress,
    Start,
    StartFailed,
    Stop,
    TaskContext,
    TaskProgress,
    TaskStep,
    Wait,
)
from warren.model import containers, proxies
from warren.model.instances import Instance, InstanceState
from warren.model.services import RestartPolicy
from warren.model.sidecars import Sidecar
from warren.model.tasks import Health, Task, TaskState, TaskStatus
from warren.model.units import format_duration

GRACE_MIN = timedelta(seconds=2)
"""The time that each container has to stop, even if the task's grace period has passed."""
_POLL_DELAY_MIN = timedelta(milliseconds=50)
_FREQUENT_POLLS_FOR = timedelta(seconds=2)
_RUNNING, _EXITED = InstanceState.RUNNING, InstanceState.EXITED


@dataclass(frozen=True, slots=True, kw_only=True)
class _Member:
    """A sidecar, with its progress and its containers in the task's sandbox."""

    spec: Sidecar
    progress: SidecarProgress
    current: Instance | None
    previous: Instance | None
    """The last ended attempt. It keeps the sandbox alive until the next one has started."""

    @property
    def is_running(self) -> bool:
        return self.current is not None and self.current.state is _RUNNING

    @property
    def is_ready(self) -> bool:
        if self.spec.once:
            return self.current is not None and _has_succeeded(self.spec, self.current)
        is_healthy = self.spec.health is None or self.progress.checks.health is Health.HEALTHY
        return self.is_running and is_healthy


def step(context: TaskContext) -> TaskStep:
    """Returns the next action for a task, with or without sidecars."""
    task = context.task
    others = tuple(each for each in context.instances if each.container)
    if not others and (task is None or not task.template.sidecars):
        return lifecycle.step(context)
    own = tuple(each for each in context.instances if not each.container)
    main = lifecycle.step(replace(context, instances=own))
    context = replace(context, progress=main.progress)
    is_draining = main.progress.status.state is TaskState.RUNNING and context.assigned
    if task is None or not (lifecycle.should_run(context) or is_draining):
        return _wind_down(context, main.action, others)
    return _run(context, task, main.action)


def after(
    task: Task, progress: TaskProgress, container: str, event: lifecycle.Event, now: datetime
) -> TaskProgress:
    """Returns the progress after an event of the named container."""
    sidecar = next((each for each in task.template.sidecars if each.name == container), None)
    if sidecar is None:
        return lifecycle.after(task.template, progress, event, now)
    known = progress.sidecars.get(container, SidecarProgress())
    label = _label(task, sidecar)
    blocks_start = progress.status.state is TaskState.STARTING and not sidecar.optional
    match event:
        case AttemptChecked() if sidecar.health is not None and event.attempt == known.attempt:
            checks = health.record_result(
                sidecar.health, known.checks, event.outcome, event.started_at
            )
            return _with(progress, container, replace(known, checks=checks))
        case AttemptEnded() if sidecar.once or (blocks_start and task.run):
            # An exit with 0 has failed too, and must not be reported as the task's result.
            exit_code = (event.instance.exit_code or None) if event.instance else None
            status = replace(progress.status, exit_code=exit_code, last_log=event.last_log)
            reason = _explain_exit(task, sidecar, known, event)
            return _fail_task(task, replace(progress, status=status), container, reason, now)
        case AttemptEnded():
            reason = _explain_exit(task, sidecar, known, event)
            policy = task.template.restart
            if sidecar.optional:  # Without a delay, its restarts would keep the others waiting.
                policy = restart.for_failed_start(policy)
            known = _back_off(policy, known, f"{label}: {reason}", now)
            return _with(progress, container, replace(known, last_log=event.last_log))
        case StartFailed() if blocks_start:
            return _fail_task(task, progress, container, event.reason, now)
        case StartFailed():
            policy = restart.for_failed_start(task.template.restart)
            known = _back_off(policy, known, f"{label}: {event.reason}", now)
            return _with(progress, container, known)
        case lifecycle.ActionInterrupted() | lifecycle.StartDeferred():
            return _with(progress, container, replace(known, message=f"{label}: {event.reason}"))
        case _:
            return progress


def checks_of(progress: TaskProgress, container: str) -> health.HealthRecord:
    """Returns the health check results of the named container's current attempt."""
    if container == containers.MAIN:
        return progress.checks
    return progress.sidecars.get(container, SidecarProgress()).checks


def is_optional(task: Task, container: str) -> bool:
    """Returns whether the task stays ready without the named container."""
    return any(each.optional for each in task.template.sidecars if each.name == container)


def status_of(task: Task, progress: TaskProgress, instances: tuple[Instance, ...]) -> TaskStatus:
    """Returns the status to report, which takes the sidecars into account."""
    status = progress.status
    if not task.template.sidecars or task.status.state.terminal:
        return status
    running = next((each for each in instances if each.state is _RUNNING), None)
    if status.state.terminal:
        if running is None:
            return status
        # A sidecar may still write to a volume. The last exit is counted with the final state.
        failures = max(0, status.failures - (status.state is not TaskState.STOPPED))
        return replace(status, state=TaskState.STOPPING, failures=failures, address=running.address)
    if running is not None:  # Other nodes must know the address to admit its connections.
        status = replace(status, address=running.address)
    members = _members(task, progress, instances)
    required = [each for each in members if not each.spec.optional]
    if not task.run:  # Those that count toward a job's backoff_limit are failed attempts.
        failures = sum(each.progress.failures for each in required)
        status = replace(status, failures=status.failures + failures)
    status = _with_waiting_reason(task, status, required)
    return _with_optional_problems(task, status, [each for each in members if each.spec.optional])


def _with_waiting_reason(task: Task, status: TaskStatus, members: Iterable[_Member]) -> TaskStatus:
    is_running = status.state is TaskState.RUNNING
    member = next(_unready(members, status.state), None)
    if member is None or not (is_running or status.state is TaskState.STARTING):
        return status
    name, known = member.spec.name, member.progress
    if is_running:  # The own container's last line is from an earlier attempt.
        status = replace(status, last_log="")
    if known.checks.health is Health.UNHEALTHY:
        message = f"{task.name}/{name}: {_explain_health(member.spec, known)}"
    elif known.message and not member.is_running:
        message = known.message
        status = replace(status, last_log=known.last_log)
    else:
        cause = known.checks.output or status.message
        message = f"{task.name} waits for {name}" + (f" ({cause})" if cause else "")
    if is_running:
        return replace(status, message=f"not ready: {message}", health=Health.UNHEALTHY)
    return replace(status, message=message)


def _with_optional_problems(
    task: Task, status: TaskStatus, members: Iterable[_Member]
) -> TaskStatus:
    """Returns the status with the failing optional sidecars, unless the task is not ready."""
    failing = [each for each in members if _problem(task, each)]
    is_healthy = status.health in (Health.NONE, Health.HEALTHY)
    if not failing or status.state is not TaskState.RUNNING or not is_healthy:
        return status
    message = "; ".join(_problem(task, each) for each in failing)
    return replace(status, message=message, last_log=failing[-1].progress.last_log)


def _problem(task: Task, member: _Member) -> str:
    """Returns what is or recently was wrong with an optional sidecar, or ""."""
    known, label = member.progress, _label(task, member.spec)
    if known.checks.health is Health.UNHEALTHY:
        return f"{label}: {health.explain(known.checks)}"
    if not member.is_ready and known.checks.output:
        return f"{label}: not healthy yet: {known.checks.output}"
    if known.failures and not known.message:
        return f"{label}: restarted after {names.count(known.failures, 'failure')}"
    return known.message


def _label(task: Task, spec: Sidecar) -> str:
    return f"optional sidecar {spec.name}" if spec.optional else f"{task.name}/{spec.name}"


def _unready(members: Iterable[_Member], state: TaskState) -> Iterator[_Member]:
    """Yields the members that are not ready, up to the first that the later ones wait for."""
    for member in members:
        if not member.is_ready and not (member.spec.once and state is TaskState.RUNNING):
            yield member
            if not member.spec.optional:
                return


# ------------------------------------------------------------------ running


def _run(context: TaskContext, task: Task, action: Action) -> TaskStep:
    """Returns the step for a task that keeps running. `action` is for its own container."""
    members = [
        _settled(m, task, context.now) for m in _members(task, context.progress, context.instances)
    ]
    progress = replace(context.progress, sidecars={m.spec.name: m.progress for m in members})
    context = replace(context, progress=progress)
    if not isinstance(action, Start | Wait):
        return TaskStep(progress=progress, action=action)
    kept = {each for member in members for each in (member.current, member.previous)}
    leftover = next((i for i in context.instances if i.container and i not in kept), None)
    if leftover is not None:
        return TaskStep(progress=progress, action=_disposal_action(task, leftover, GRACE_MIN))
    wanted = [_supervise(context, task, member) for member in members]
    wanted += [_start(context, task, member) for member in _unready(members, progress.status.state)]
    sandbox_id = _sandbox_of(context.instances)
    if isinstance(action, Wait):
        wanted.append(action)
    elif all(member.is_ready or member.spec.optional for member in members):
        wanted.append(replace(action, sandbox_id=sandbox_id))
    wanted += [_poll_soon(member, context.now) for member in members]
    return TaskStep(progress=progress, action=_most_urgent(wanted))


def _most_urgent(actions: Sequence[Action]) -> Action:
    """Returns the first action that is not a wait, or else the wait that ends first."""
    timed = {a.until: a for a in actions if isinstance(a, Wait) and a.until is not None}
    wait = timed[min(timed)] if timed else Wait()
    return next((each for each in actions if not isinstance(each, Wait)), wait)


def _poll_soon(member: _Member, now: datetime) -> Wait:
    """Polls often while an init container is new, because most of them exit at once.

    A busy runtime announces an exit before it has recorded it, and the next regular poll would
    delay the task by up to a second.
    """
    if not (member.spec.once and member.is_running and member.current):
        return Wait()
    ran_for = abs(now - (member.current.started_at or now))
    if ran_for > _FREQUENT_POLLS_FOR:
        return Wait()
    return Wait(until=now + max(ran_for / 2, _POLL_DELAY_MIN), then_poll=True)


def _members(task: Task, progress: TaskProgress, instances: tuple[Instance, ...]) -> list[_Member]:
    sandbox_id = _sandbox_of(instances)
    found = []
    for spec in task.template.sidecars:
        known = progress.sidecars.get(spec.name, SidecarProgress())
        own = [each for each in instances if each.container == spec.name]
        usable = [i for i in own if i.sandbox_id == sandbox_id and i.state in (_RUNNING, _EXITED)]
        # An unusable container has spent its attempt number, as after a reboot.
        attempt = max((each.attempt + (each not in usable) for each in own), default=0)
        if attempt > known.attempt:
            known = replace(known, attempt=attempt, checks=health.HealthRecord())
        current = next((each for each in usable if each.attempt == known.attempt), None)
        ended = [each for each in usable if each.state is _EXITED and current is None]
        previous = max(ended, key=lambda each: each.attempt, default=None)
        found.append(_Member(spec=spec, progress=known, current=current, previous=previous))
    return found


def _sandbox_of(instances: Iterable[Instance]) -> str:
    """Returns the ID of the task's live sandbox, or "". A dead sandbox has no address."""
    alive = (each for each in instances if each.address and each.state in (_RUNNING, _EXITED))
    best = min(alive, key=lambda i: (i.state is not _RUNNING, i.container), default=None)
    return best.sandbox_id if best is not None else ""


def _settled(member: _Member, task: Task, now: datetime) -> _Member:
    """Returns the member without the parts of its progress that no longer apply."""
    known = member.progress
    if member.current is None:
        known = replace(known, checks=health.HealthRecord())
    elif member.is_running:
        is_stable = now > (member.current.started_at or now) + task.template.restart.window
        failures = 0 if is_stable else known.failures
        known = replace(known, failures=failures, retry_at=None, message="", last_log="")
    return replace(member, progress=known)


def _supervise(context: TaskContext, task: Task, member: _Member) -> Action:
    """Returns the action for a sidecar's current container."""
    spec, known, current, now = member.spec, member.progress, member.current, context.now
    if current is None or (spec.once and member.is_ready):
        return Wait()
    if current.state is _EXITED:
        return InspectExit(attempt=current.attempt, instance=current, container=spec.name)
    started_at = current.started_at or now
    if spec.timeout:
        stop_at = started_at + spec.timeout
    elif known.checks.health is Health.UNHEALTHY:
        if spec.name == proxies.CONTAINER:  # It is frozen, and the task's calls hang meanwhile.
            return Stop(instance=current, grace=timedelta())
        if spec.optional:  # The task stays ready, and nothing else is supervised during a stop.
            return _disposal_action(task, current, GRACE_MIN)
        has_traffic = context.receives and context.progress.status.state is TaskState.RUNNING
        since = min(known.checks.since or now, now)
        stop_at = since + task.template.drain_delay if has_traffic else now
    else:
        stable_at = started_at + task.template.restart.window + timedelta(milliseconds=1)
        return Wait(until=stable_at if known.failures else None)
    if stop_at > now:
        return Wait(until=stop_at)
    return _disposal_action(task, current, task.template.stop_grace_period)


def _start(context: TaskContext, task: Task, member: _Member) -> Action:
    """Returns the action that starts a sidecar, if it has no container and is due."""
    state, now = context.progress.status.state, context.now
    if member.current is not None:
        return Wait()
    # A job's sidecar waits for the next attempt, so that each of its failed starts counts.
    is_restart = member.previous is not None and not (member.spec.once or task.run)
    if not (is_restart or state in (TaskState.STARTING, TaskState.RUNNING)):
        return Wait()  # The images may be missing, or the task is backing off.
    at = member.progress.retry_at
    longest = restart.for_failed_start(task.template.restart).max_delay
    if at is not None and now < at <= now + longest:  # A later time means a clock was set back.
        return Wait(until=at)
    return Start(
        task=task,
        attempt=member.progress.attempt,
        sandbox_id=_sandbox_of(context.instances),
        container=member.spec.name,
    )


# ------------------------------------------------------------------ ended attempts


def _has_succeeded(spec: Sidecar, instance: Instance) -> bool:
    return instance.state is _EXITED and instance.exit_code == 0 and not _timed_out(spec, instance)


def _timed_out(spec: Sidecar, instance: Instance | None) -> bool:
    """Returns whether an init container ran too long. It may exit with 0 when it is stopped."""
    if not spec.timeout or instance is None or not instance.started_at or not instance.finished_at:
        return False
    return instance.finished_at - instance.started_at >= spec.timeout


def _explain_exit(task: Task, spec: Sidecar, known: SidecarProgress, event: AttemptEnded) -> str:
    if _timed_out(spec, event.instance):
        return f"did not finish within {format_duration(spec.timeout)}"
    if known.checks.health is Health.UNHEALTHY:
        return _explain_health(spec, known)
    has_succeeded = event.instance is not None and event.instance.exit_code == 0
    if has_succeeded and spec.name != proxies.CONTAINER:
        return "exit code 0 (set once: true if it is meant to exit)"
    view = containers.view_of(task.template, spec)
    return event.reason or lifecycle.explain_exit(event.instance, view, event.last_log)


def _explain_health(spec: Sidecar, known: SidecarProgress) -> str:
    return known.checks.output if spec.name == proxies.CONTAINER else health.explain(known.checks)


def _fail_task(
    task: Task, progress: TaskProgress, name: str, reason: str, now: datetime
) -> TaskProgress:
    """Returns the progress after a sidecar has made the task's attempt fail."""
    known = progress.sidecars.get(name, SidecarProgress())
    progress = _with(progress, name, replace(known, attempt=known.attempt + 1, message=""))
    if progress.status.state is TaskState.RUNNING:
        return progress  # Only a container of the service's own may end a running attempt.
    failure = StartFailed(reason=f"{task.name}/{name}: {reason}")
    return lifecycle.after(task.template, progress, failure, now)


def _back_off(
    policy: RestartPolicy, known: SidecarProgress, reason: str, now: datetime
) -> SidecarProgress:
    """Returns a sidecar's progress after an exit. Only the delays of the restart policy apply."""
    delay = restart.delay_after(policy, known.failures + 1)
    return SidecarProgress(
        attempt=known.attempt + 1,
        failures=known.failures + 1,
        retry_at=now + delay,
        message=f"{reason}; restarting in {format_duration(delay)}",
    )


def _with(progress: TaskProgress, name: str, sidecar: SidecarProgress) -> TaskProgress:
    return replace(progress, sidecars={**progress.sidecars, name: sidecar})


# ------------------------------------------------------------------ stopping


def _wind_down(context: TaskContext, action: Action, others: tuple[Instance, ...]) -> TaskStep:
    """Stops all containers in reverse order within one grace period, and then removes them."""
    task, now = context.task, context.now
    since = min(context.progress.stopping_since or now, now)
    progress = replace(context.progress, stopping_since=since)
    if isinstance(action, Stop):
        return TaskStep(
            progress=progress, action=replace(action, grace=max(action.grace, GRACE_MIN))
        )
    order = [each.name for each in task.template.sidecars] if task is not None else []

    def position(instance: Instance) -> tuple[bool, int, float]:
        index = order.index(instance.container) if instance.container in order else len(order)
        started_at = instance.started_at.timestamp() if instance.started_at else 0
        return instance.state is _RUNNING, index, started_at

    last = max(others, key=position, default=None)
    if last is None or (last.state is not _RUNNING and isinstance(action, Remove)):
        return TaskStep(progress=progress, action=action)
    grace = task.template.stop_grace_period if task is not None else lifecycle.DEFAULT_GRACE
    return TaskStep(progress=progress, action=_disposal_action(task, last, since + grace - now))


def _disposal_action(task: Task | None, instance: Instance, grace: timedelta) -> Stop | Remove:
    if instance.state is not _RUNNING:
        return Remove(instance=instance)
    specs = task.template.sidecars if task is not None else ()
    signal = next((each.stop_signal for each in specs if each.name == instance.container), "")
    return Stop(instance=instance, signal=signal, grace=max(grace, GRACE_MIN))
