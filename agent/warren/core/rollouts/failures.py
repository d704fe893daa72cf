"""Detects a failed revision from its task failures, its analyses, or a lack of progress.

The messages include the last log line, because they are the only record after a rollback.
"""

from collections.abc import Callable, Collection, Container, Iterable
from operator import attrgetter

from warren.core.base import amounts, names
from warren.core.placement.slots import has_ended_permanently, is_server
from warren.core.rollouts.contexts import RolloutContext
from warren.model.rollouts import Analysis, CanaryStep, Rollout, RolloutPhase
from warren.model.tasks import Health, Task, TaskState
from warren.model.units import format_duration
from warren.state.cluster import ClusterState

SMOKE = "smoke check"
_STOPPED = (TaskState.LOST, TaskState.STOPPED, TaskState.STOPPING)
_RETRYING = (TaskState.PREPARING, TaskState.STARTING)
_TERMINATED = 143
"""The exit code after SIGTERM, which is the result of a failed health check and not its cause."""


def explain(state: ClusterState, task: Task) -> str:
    """Returns a message such as `web.7 on w1 failed 3 times: exit code 1; last log line:
    KeyError`.
    """
    status = task.status
    cause, is_next_attempt = status.message, status.state in _RETRYING
    if not cause and status.health_output:
        cause = f"not healthy yet: {status.health_output}"
        is_next_attempt = status.exit_code != _TERMINATED
    if not cause and status.exit_code is not None:
        cause = f"exit code {status.exit_code}"
    elif is_next_attempt and status.failures and status.exit_code:
        cause = f"exit code {status.exit_code}, then {cause}"
    line = status.last_log if status.last_log not in cause else ""
    details = "; last log line: ".join(part for part in (cause, line) if part)
    where = f"{task.name} on {names.node_name(state, task)}"
    if not status.failures and status.health is Health.UNHEALTHY:
        return f"{where} is {details}"
    times = {0: "", 1: " once"}.get(status.failures, f" {status.failures} times")
    return f"{where} failed{times}: {details}" if details else f"{where} failed{times}"


def is_failing(task: Task, ignored_states: Collection[TaskState] = _STOPPED) -> bool:
    """Returns whether the task failed or is unhealthy. Losing its node is not the task's
    failure.
    """
    status = task.status
    if not status.failures and status.health is not Health.UNHEALTHY:
        return status.state is TaskState.FAILED
    return not task.done and status.state not in ignored_states


def has_failed(task: Task) -> bool:
    """Returns whether the task failed or was unhealthy, even if it has been stopped since."""
    return is_failing(task, (TaskState.LOST,))


def failed_tasks(
    rollout: Rollout,
    tasks: Iterable[Task],
    slots: Container[int],
    *,
    predicate: Callable[[Task], bool] = is_failing,
) -> list[Task]:
    """Returns the rollout's new tasks in `slots` that failed since it was last resumed."""
    new, resumed_at = rollout.to_revision, rollout.resumed_at
    bad = [task for task in tasks if task.revision == new and predicate(task)]
    counted = (
        task
        for task in bad
        if task.slot in slots
        and task.created_at >= rollout.started_at
        and not (resumed_at and task.status.since <= resumed_at)
    )
    return sorted(counted, key=lambda task: (task.slot, task.id))


def or_exited(context: RolloutContext, predicate: Callable[[Task], bool]) -> Callable[[Task], bool]:
    """Extends a predicate for failed tasks to those of a server that exited with 0."""
    has_ended = any(map(attrgetter("final"), context.slots))
    if not has_ended or not is_server(context.state, context.service):
        return predicate
    return lambda task: predicate(task) or (task.done and has_ended_permanently(task))


def failure_reason(context: RolloutContext) -> str:
    """Returns why the new revision has failed, or "" if it has not so far."""
    rollout = context.rollout
    predicate = or_exited(context, is_failing)
    bad = failed_tasks(rollout, context.tasks, context.by_number, predicate=predicate)
    slots = {task.slot for task in bad}
    if slots and len(slots) > rollout.policy.max_failure_ratio * context.replicas:
        return f"task {explain(context.state, bad[-1])}{_others_suffix(len(slots), context)}"
    for name, analysis in active_analyses(rollout):
        record = next((each for each in rollout.analyses if each.name == name), None)
        if record is not None and record.bad >= analysis.retries:
            times = f" ({record.bad} times)" if record.bad > 1 else ""
            return f"{name}: {record.output}{times}"
    return ""


def _others_suffix(slots: int, context: RolloutContext) -> str:
    if slots < 2:
        return ""
    return f" (and {names.count(slots - 1, 'other')} of {context.replicas})"


def active_analyses(rollout: Rollout) -> tuple[tuple[str, Analysis], ...]:
    """Returns the analyses that run in the rollout's current phase, with their names."""
    if rollout.phase is RolloutPhase.TRIAL and rollout.policy.smoke is not None:
        return ((rollout.policy.smoke.name or SMOKE, rollout.policy.smoke),)
    if rollout.phase is RolloutPhase.STEP and has_step_weight(rollout):
        return tuple(with_names(rollout.policy.analysis))
    return ()


def with_names(found: Iterable[Analysis]) -> Iterable[tuple[str, Analysis]]:
    """Yields each analysis with its configured or generated name."""
    for number, analysis in enumerate(found, 1):
        yield analysis.name or f"analysis {number}", analysis


def current_step(rollout: Rollout) -> CanaryStep:
    """Returns the current canary step, which is a manual one while a user holds its weight."""
    if rollout.held_weight is not None:
        return CanaryStep(weight=rollout.held_weight, manual=True)
    return rollout.policy.steps[rollout.step - 1]


def step_weight(rollout: Rollout) -> int:
    """Returns the traffic weight of the current canary step."""
    return current_step(rollout).weight


def has_step_weight(rollout: Rollout) -> bool:
    """Returns whether the current canary step's weight is in effect, even if it is 0."""
    return rollout.weight_at is not None and rollout.weight == step_weight(rollout)


def canary_count(rollout: Rollout, replicas: int) -> int:
    """Returns the number of canary tasks for the current step. A weight of 0 still needs one."""
    return max(min(1, replicas), amounts.to_slots(f"{step_weight(rollout)}%", replicas))


def stall_reason(context: RolloutContext, waits_for: str) -> str:
    """Returns a failure reason if the progress deadline has passed, or ""."""
    deadline = context.deadline
    if deadline is None or deadline > context.now:
        return ""
    allowed = format_duration(context.rollout.policy.progress_deadline)
    return f"no progress for {allowed}: {waits_for}"
