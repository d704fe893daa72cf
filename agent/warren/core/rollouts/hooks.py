"""Runs a rollout's hook jobs for `rollout.py`: `update.before`, `after` and `on_rollback`.

The run's key contains the rollout ID, so a leader change never starts a second run. A run starts
only when the job has no other active run, so the run of a superseded rollout can finish. Only
success lets the rollout continue. A run that failed, was cancelled or was deleted is a failure. So
is one that waits for the rollout itself, or that has had no node for `progress_deadline`.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Literal

from warren.core.placement import desired_revisions, loads
from warren.core.rollouts import waits
from warren.core.rollouts.contexts import RolloutContext, RolloutStep
from warren.model import image_names
from warren.model.jobs import RunState
from warren.model.pushed_images import pushed_repository
from warren.model.rollouts import Rollout, UpdateJob, UpdatePolicy
from warren.model.services import Run, Service, ServiceSpec, TaskTemplate
from warren.model.units import format_duration
from warren.state.cluster import ClusterState
from warren.state.commands import StartRun

HookPoint = Literal["before", "after", "on_rollback"]
_HOOK_DESCRIPTIONS: Mapping[HookPoint, str] = {
    "before": "before any task changes",
    "after": "after all tasks have changed",
    "on_rollback": "after all tasks were rolled back",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class HookResult:
    """The result of a hook: the updated rollout, and the failure reason or "" on success."""

    rollout: Rollout
    failed: str = ""


def poll(context: RolloutContext, hook: UpdateJob, when: HookPoint) -> RolloutStep | HookResult:
    """Returns the hook's result, or the next rollout step while the hook has not finished."""
    rollout = context.rollout
    if context.simulated:
        return HookResult(rollout=replace(rollout, job_run=0))
    job = context.state.services.get(hook.job)
    if job is None or not _is_active_job(job):
        return _failed(rollout, f"update.{when}: job {hook.job} not found")
    key = _key(rollout, when)
    run = next((run for run in job.runs if run.key == key), None)
    if run is None and rollout.job_run:
        return _failed(rollout, f"run {rollout.job_run} of {hook.job} is no longer in the history")
    if run is None:
        return _start_run(context, job, key, when)
    if not rollout.job_run:
        return RolloutStep(rollout=context.mark_progress(replace(rollout, job_run=run.number)))
    match run.state:
        case RunState.RUNNING:
            message = f"run {run.number} of job {hook.job}, {_HOOK_DESCRIPTIONS[when]}"
            return _await_run(context, job, message)
        case RunState.SUCCEEDED:
            return HookResult(rollout=replace(rollout, job_run=0))
        case _:
            return _failed(rollout, _failure_message(hook.job, run))


def has_begun_preparing(context: RolloutContext) -> bool:
    """Returns whether the `before` job has a run whose result the rollout has yet to record."""
    rollout, hook = context.rollout, context.rollout.policy.before
    job = context.state.services.get(hook.job) if hook and rollout.prepares else None
    return job is not None and any(run.key == _key(rollout, "before") for run in job.runs)


def missing_jobs(state: ClusterState, policy: UpdatePolicy) -> Iterator[str]:
    """Yields a message for each hook job in the policy that does not exist."""
    for when in _HOOK_DESCRIPTIONS:
        hook: UpdateJob | None = getattr(policy, when)
        job = state.services.get(hook.job) if hook is not None else None
        if hook is not None and (job is None or not _is_active_job(job)):
            yield f"update.{when}: job {hook.job} not found"


def jobs(policy: UpdatePolicy) -> Iterator[str]:
    """Yields the names of the policy's hook jobs."""
    return (hook.job for when in _HOOK_DESCRIPTIONS if (hook := getattr(policy, when)))


def job_for(job: ServiceSpec, service: TaskTemplate) -> ServiceSpec:
    """Returns the job as it runs in a rollout of the service to this template."""
    if not _is_same_image(job, service):
        return job
    return replace(
        job, image=service.image, architectures=service.architectures, pushed=service.pushed
    )


def _key(rollout: Rollout, when: HookPoint) -> str:
    return f"rollout:{rollout.id}/{when}/{rollout.job_failures}"


def _is_active_job(job: Service) -> bool:
    return job.spec.is_job and not job.removing


def _await_run(context: RolloutContext, job: Service, message: str) -> RolloutStep | HookResult:
    """Waits for the job's live run. If it cannot start, a resumed rollout waits for it again."""
    state, rollout = context.state, context.rollout
    awaited = waits.chain(state, job.spec.name)
    if cycle := waits.cycle_reason(context.service.spec.name, awaited):
        return HookResult(rollout=rollout, failed=cycle)
    pending = [task for task in state.tasks_of(job.spec.name) if loads.is_pending(task)]
    if pending and pending[0].status.message:
        message = f"{message}; {pending[0].name} is pending: {pending[0].status.message}"
    allowed = rollout.policy.progress_deadline
    if not allowed or not pending or waits.is_in_progress(state, awaited):
        return RolloutStep(rollout=rollout, waits_for=message)
    since = max(context.progress_at, *(task.created_at for task in pending), *_ends(state, job))
    if since + allowed > context.now:
        return RolloutStep(rollout=rollout, waits_for=message, wake_at=since + allowed)
    return HookResult(
        rollout=rollout, failed=f"no progress for {format_duration(allowed)}: {message}"
    )


def _ends(state: ClusterState, job: Service) -> Iterator[datetime]:
    """Yields when the rollouts and runs that the job may have waited for have succeeded."""
    for dependency in job.spec.depends_on:
        if (other := state.services.get(dependency.service)) is not None:
            succeeded = (run for run in other.runs if run.state is RunState.SUCCEEDED)
            yield from (run.ended_at for run in succeeded if run.ended_at is not None)
            yield from (each.progress_at for each in other.rollouts[-1:])


def _start_run(
    context: RolloutContext, job: Service, key: str, when: HookPoint
) -> RolloutStep | HookResult:
    name = job.spec.name
    which = f"job {name} {'before' if when == 'before' else 'after'} the rollout"
    if job.live_runs:
        message = f"{which}: waiting for run {job.live_runs[0].number} to finish"
        return _await_run(context, job, message)
    new = _hook_template(context, when)
    run = StartRun(
        service=name, key=key, started_by=f"rollout {context.rollout.id}", now=context.now
    )
    # Admission policies have evaluated the result of `job_for`, so nothing else may run.
    if new is not None and (spec := job_for(job.spec, new)) is not job.spec:
        run = replace(run, image=spec.image, architectures=spec.architectures, pushed=spec.pushed)
    return RolloutStep(rollout=context.rollout, start_run=run, waits_for=f"{which} is starting")


def _hook_template(context: RolloutContext, when: HookPoint) -> TaskTemplate | None:
    """Returns the template whose image the job uses: the new one, or the one being rolled back."""
    rollout = context.rollout
    is_left = rollout.from_revision if rollout.rollback else rollout.to_revision
    is_rollback = rollout.rollback or when == "on_rollback"
    number = is_left if is_rollback else rollout.to_revision
    return desired_revisions.template_for(context.service, number)


def _is_same_image(job: ServiceSpec, service: TaskTemplate) -> bool:
    """Returns whether the job and the service use the same image repository."""
    if job.pushed or service.pushed:
        return pushed_repository(job.image) == pushed_repository(service.image)
    return image_names.repository_of(job.image) == image_names.repository_of(service.image)


def _failed(rollout: Rollout, why: str) -> HookResult:
    after = replace(rollout, job_run=0, job_failures=rollout.job_failures + 1)
    return HookResult(rollout=after, failed=why)


def _failure_message(name: str, run: Run) -> str:
    did = "was cancelled" if run.state is RunState.CANCELLED else "failed"
    line = f"; last log line: {run.last_log}" if run.last_log not in run.reason else ""
    return f"run {run.number} of job {name} {did}: {run.reason}{line}"
