"""Builds the API views of rollouts and revisions: progress, blockers and failures.

The next step comes from the real state machine (`rollout.next_step`), so the view is accurate.
"""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime

from warren.core.base import names, redaction
from warren.core.base.image_pulls import PullResults
from warren.core.rollouts import contexts, failures, rollout
from warren.core.rollouts.contexts import RolloutContext, RolloutStep
from warren.core.traffic import shares
from warren.model.rollouts import Rollout, RolloutState
from warren.model.services import Revision, Service, template_of
from warren.model.tasks import Task
from warren.model.views import FailingTask, RevisionView, RolloutView, ServiceHistory
from warren.state.cluster import ClusterState


def view(
    state: ClusterState,
    service: Service,
    tasks: Iterable[Task],
    now: datetime,
    of: Rollout,
    pulled: PullResults | None = None,
) -> RolloutView:
    """Returns the view of one of the service's rollouts, given all of the service's tasks."""
    context = replace(contexts.build(state, service, tasks, now, pulled=pulled), rollout=of)
    wanted = [task for slot in context.slots for task in slot.wanted]
    new = [task for task in wanted if task.revision == of.to_revision]
    complete = sum(context.has_completed(slot) for slot in context.slots)
    old = [task for task in wanted if task.revision != of.to_revision]
    step = _waiting_step(context) if of.live else RolloutStep(rollout=of)
    return RolloutView(
        service=service.spec.name,
        rollout=of,
        image_before=_image(service, of.from_revision),
        image_after=_image(service, of.to_revision),
        replicas=context.replicas,
        tasks_new=len(new) + complete,
        ready_new=sum(task.ready for task in new) + complete,
        tasks_old=len(old),
        ready_old=sum(task.ready for task in old),
        served=context.served,
        min_healthy=context.min_available,
        weight=shares.effective_share(of, wanted) if of.live else None,
        waiting_for=step.waits_for,
        until=None if step.stalls else step.wake_at,
        deadline=context.deadline if step.stalls else None,
        failing=tuple(_failing(state, task) for task in _failed_tasks(context)),
    )


def _waiting_step(context: RolloutContext) -> RolloutStep:
    """Returns the last step that is possible now, which says what the rollout waits for."""
    step = rollout.next_step(context)
    if step.rollout == context.rollout:
        return step
    if step.rollout.live and not step.rollout.backwards:
        step = rollout.advance(context)
    return replace(step, wake_at=None) if not step.waits_for else step


def _failed_tasks(context: RolloutContext) -> list[Task]:
    """Returns the failing tasks. After a rollback, this includes the stopped tasks that caused
    it.
    """
    rollout = context.rollout
    if rollout.state in (RolloutState.COMPLETE, RolloutState.SUPERSEDED):
        return []
    own = failures.has_failed if rollout.backwards and rollout.failed else failures.is_failing
    predicate = failures.or_exited(context, own)
    return failures.failed_tasks(rollout, context.tasks, context.by_number, predicate=predicate)


def _failing(state: ClusterState, task: Task) -> FailingTask:
    status = task.status
    message = status.message or status.health_output
    if not message and status.exit_code is not None:
        message = f"exit code {status.exit_code}"
    times = f" ({status.failures} times)" if status.failures > 1 else ""
    return FailingTask(
        name=task.name,
        task_id=task.id,
        node=names.node_name(state, task),
        message=f"{message}{times}",
        last_log=status.last_log,
    )


def _image(service: Service, number: int) -> str:
    if number == service.revision:
        return service.spec.image
    images = (each.template.image for each in service.revisions if each.number == number)
    return next(images, "")


def history(service: Service, tasks: Iterable[Task]) -> ServiceHistory:
    """Returns the retained revisions and rollouts, newest first."""
    wanted = [task.revision for task in tasks if task.wanted]
    kept = service.revisions or (
        Revision(
            number=service.revision,
            template=template_of(service.spec),
            created_at=service.created_at,
        ),
    )
    return ServiceHistory(
        service=service.spec.name,
        revisions=tuple(
            RevisionView(
                revision=redaction.redact_revision(each),
                current=each.number == service.revision,
                tasks=wanted.count(each.number),
            )
            for each in reversed(kept)
        ),
        rollouts=service.rollouts[::-1],
    )
