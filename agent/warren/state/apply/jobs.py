"""Applies the commands that change job runs and schedules.

These invariants hold no matter who proposes the commands:
- A key starts at most one run.
- A finished run never resumes and gets no more tasks.
- A run never has more live tasks than its policy allows.
- A scheduled time is consumed in the same step that starts its run.
"""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime

from warren.model.jobs import Calendar, Concurrency, JobPolicy, RunState
from warren.model.services import (
    ENDLESS,
    RestartCondition,
    RestartPolicy,
    Run,
    Service,
    ServiceSpec,
    TaskTemplate,
    template_of,
)
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.state import commands as c
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing


def start(before: Service, command: c.StartRun) -> Service:
    """Returns the job with a new run. A scheduled run also advances the job's calendar."""
    name, policy = before.spec.name, _policy(before)
    if command.calendar is not None:
        before = _advance_calendar(before, command.expected, command.calendar)
    if any(run.key == command.key for run in before.runs):
        if command.calendar is not None:
            # After a clock was set back, a new schedule can reach a time that has already run.
            return before
        raise Rejection("AlreadyExists", f"{name} already has a run with key {command.key}")
    if before.live_runs and policy.concurrency is Concurrency.FORBID:
        raise Rejection("FailedPrecondition", still_running_message(before))
    run = Run(
        number=before.last_run + 1,
        key=command.key,
        revision=before.revision,
        policy=policy,
        template=run_template(before.spec, policy, command),
        env=command.env,
        args=command.args,
        scheduled_at=command.scheduled_at,
        started_at=command.now,
        started_by=command.started_by,
    )
    return replace(before, runs=_retained_runs((*before.runs, run), policy), last_run=run.number)


def still_running_message(service: Service) -> str:
    """Returns the message for a run that is rejected because the job forbids concurrent runs."""
    number = service.live_runs[0].number
    return f"run {number} of {service.spec.name} is still running, and job.concurrency is forbid"


def run_template(spec: ServiceSpec, policy: JobPolicy, command: c.StartRun) -> TaskTemplate:
    """Returns the template for a run's tasks.

    The worker restarts a failed task until that task alone would exceed the run's backoff limit. A
    task that succeeds is not restarted.
    """
    template = template_of(spec)
    if command.image:
        template = replace(
            template,
            image=command.image,
            architectures=command.architectures,
            pushed=command.pushed,
        )
    if command.node:
        constraints = (*template.placement.constraints, f"node.name == {command.node}")
        template = replace(template, placement=replace(template.placement, constraints=constraints))
    restart: RestartPolicy = replace(
        template.restart,
        condition=RestartCondition.ON_FAILURE if policy.backoff_limit else RestartCondition.NONE,
        max_attempts=policy.backoff_limit,
        window=ENDLESS,
    )
    return replace(
        template,
        restart=restart,
        env={**template.env, **command.env},
        args=command.args or template.args,
    )


def set_calendar(before: Service, command: c.SetCalendar) -> Service:
    """Returns the job with a new calendar, provided that the current one is the expected one."""
    _policy(before)
    return _advance_calendar(before, command.expected, command.calendar)


def reset_calendar(before: Service | None, after: Service, now: datetime) -> Service:
    """Returns the job with its calendar updated for a spec change.

    A schedule that was changed or resumed counts from `now`.
    """
    policy = after.spec.job
    if policy is None or not policy.schedule or policy.paused or after.stopped:
        return after if after.calendar is None else replace(after, calendar=None)
    known = before.spec.job if before is not None else None
    same = known is not None and (known.schedule, known.time_zone) == (
        policy.schedule,
        policy.time_zone,
    )
    if same and after.calendar is not None:
        return after
    return replace(after, calendar=Calendar(since=now))


def end(before: Service, command: c.EndRun) -> Service:
    """Returns the job with one of its runs marked as finished."""
    run = live_run(before, command.run)
    if command.state is RunState.RUNNING:
        raise Rejection(
            "InvalidInput", f"run {run.number} of {before.spec.name} cannot finish in state running"
        )
    ended = replace(
        run,
        template=None,
        state=command.state,
        ended_at=command.now,
        reason=command.reason,
        successes=command.successes,
        failures=command.failures,
        exit_code=command.exit_code,
        last_log=command.last_log,
    )
    return replace(before, runs=_retained_runs(_replace_run(before.runs, ended), _policy(before)))


def add_run_tasks(state: ClusterState, command: c.AddRunTasks) -> ClusterState:
    before = existing(state.services, command.service, "service")
    service, added = add_tasks(before, command, state.index)
    for task in added:
        if task.id in state.tasks:
            raise Rejection("AlreadyExists", f"task {task.id} already exists")
    tasks = maps.updated(state.tasks, {task.id: task for task in added})
    return replace(
        state, tasks=tasks, services=maps.put(state.services, service.spec.name, service)
    )


def add_tasks(
    before: Service, command: c.AddRunTasks, index: int
) -> tuple[Service, tuple[Task, ...]]:
    """Returns the updated job and the new tasks for one of its runs."""
    name, run = before.spec.name, live_run(before, command.run)
    if before.removing:
        raise Rejection("FailedPrecondition", f"service {name} is being removed")
    if run.rounds != command.round:
        raise Rejection("Conflict", f"tasks were added to run {run.number} of {name} concurrently")
    assert run.template is not None, "a live run has a template"
    status = TaskStatus(state=TaskState.PENDING, since=command.now)
    tasks = tuple(
        Task(
            id=f"{name}-{slot}-{command.mark}",
            service=name,
            slot=slot,
            revision=run.revision,
            run=run.number,
            template=run.template,
            created_at=command.now,
            version=index,
            status=status,
        )
        for slot in command.slots
    )
    return replace(
        before, runs=_replace_run(before.runs, replace(run, rounds=run.rounds + 1))
    ), tasks


def live_run(service: Service, number: int) -> Run:
    """Returns the run with this number. Rejects the command if the run is unknown or finished."""
    found = next((run for run in service.runs if run.number == number), None)
    if found is None:
        raise Rejection("NotFound", f"{service.spec.name} has no run {number}")
    if not found.live:
        raise Rejection(
            "Conflict",
            f"run {number} of {service.spec.name} has already finished ({found.state.value})",
        )
    return found


def _policy(service: Service) -> JobPolicy:
    if service.spec.job is None:
        raise Rejection(
            "FailedPrecondition", f"{service.spec.name} is not a job, so it has no runs"
        )
    return service.spec.job


def _advance_calendar(before: Service, expected: Calendar | None, calendar: Calendar) -> Service:
    if before.calendar is None or before.calendar != expected:
        raise Rejection("Conflict", f"the schedule of {before.spec.name} was changed concurrently")
    due, after = expected.next_at, calendar.next_at
    if due is not None and after is not None and after <= due:
        raise Rejection(
            "InvalidInput",
            f"the next scheduled time of {before.spec.name} must be later than the current one",
        )
    return replace(before, calendar=calendar)


def _replace_run(runs: Iterable[Run], changed: Run) -> tuple[Run, ...]:
    return tuple(changed if run.number == changed.number else run for run in runs)


def _retained_runs(runs: tuple[Run, ...], policy: JobPolicy) -> tuple[Run, ...]:
    """Returns the live runs and the most recent finished ones."""
    ended = [run.number for run in runs if not run.live][-policy.history :]
    return tuple(run for run in runs if run.live or run.number in ended)
