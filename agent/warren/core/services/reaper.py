"""Garbage-collects ended tasks, removed services and expired tokens, so the state stays bounded.

Each slot retains its newest `task_history` ended tasks. It also always retains the tasks that
explain why it is empty: the last FAILED or COMPLETE task of each desired revision. Without them,
the orchestrator would recreate the task forever. A vacant slot retains its last task, which
`placement/reservations.py` needs. The history of a removed slot stays available for an hour,
and that of a stopped service until it starts. `jobs/history.py` handles jobs.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable
from datetime import datetime, timedelta

from warren.core.base import index
from warren.core.base.decisions import Decision, earliest, merge_decisions
from warren.core.base.index import TasksByService
from warren.core.jobs import history
from warren.core.placement import eligibility, vacancies
from warren.model.services import Service
from warren.model.tasks import DesiredState, Task, TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import (
    Command,
    ForgetService,
    ForgetUsedToken,
    RemoveAccess,
    RemoveJoinToken,
    RemoveTask,
)

REMOVED_SLOT_RETENTION = timedelta(hours=1)
EXPIRED_TOKEN_RETENTION = timedelta(days=7)
"""The retention time of an expired token, during which its user sees "expired" and not
"unknown".
"""


def decide(state: ClusterState, now: datetime, among: TasksByService | None = None) -> Decision:
    """Deletes obsolete tasks, services, join tokens and credentials.

    Only the services in `among` are processed, or all services if it is None.
    """
    if state.cluster is None:
        return Decision()
    among = index.all_services(state) if among is None else among
    expired = (_expired_tokens(state, now), _expired_credentials(state, now))
    return merge_decisions((decide_services(state, now, among), *expired))


def decide_services(state: ClusterState, now: datetime, among: TasksByService) -> Decision:
    """Deletes the obsolete tasks of the services in `among`, and those that have been removed."""
    return merge_decisions(
        decide_service(state, service, tasks.values(), now)
        for name, tasks in sorted(among.items())
        if (service := state.services.get(name)) is not None
    )


def decide_service(
    state: ClusterState, service: Service, tasks: Collection[Task], now: datetime
) -> Decision:
    """Deletes one service's obsolete tasks, or the service itself once its removal is complete."""
    assert state.cluster is not None, "a service exists only in an initialized cluster"
    kept_of_slot = state.cluster.spec.task_history
    if service.removing and all(task.status.state.terminal for task in tasks):
        return Decision(commands=(ForgetService(name=service.spec.name),))
    if service.spec.is_job:
        return history.decide_service(service, tasks, now)
    ended: defaultdict[int, list[Task]] = defaultdict(list)
    for task in tasks:
        if task.status.state.terminal:
            ended[task.slot].append(task)
    within = eligibility.slot_numbers(state, service, tasks) if ended else ()
    vacant = vacancies.of_tasks(tasks) if ended else {}
    commands: list[Command] = []
    wake_ups: list[datetime] = []
    for slot in sorted(ended):
        kept = _retained(service, ended[slot], kept_of_slot)
        if slot in within and (last := vacant.get(slot)) is not None:
            kept.append(last)
        if slot not in within and not service.stopped:
            wake_ups += (
                t.status.since + REMOVED_SLOT_RETENTION for t in kept if not _is_expired(t, now)
            )
            kept = [task for task in kept if not _is_expired(task, now)]
        kept_ids = {task.id for task in kept}
        commands += (
            RemoveTask(task_id=task.id)
            for task in sorted(ended[slot], key=lambda task: task.id)
            if task.id not in kept_ids
        )
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups))


def _retained(service: Service, ended: Iterable[Task], history: int) -> list[Task]:
    """Returns the ended tasks to retain in a slot, out of those that ever had a node.

    These are the newest `history` tasks, and the newest permanently ended task of each revision.
    """
    placed = sorted(
        (task for task in ended if task.node_id),
        key=lambda task: (task.created_at, task.id),
        reverse=True,
    )
    reasons = {
        task.revision: task for task in reversed(placed) if _explains_empty_slot(service, task)
    }
    return placed[:history] + [task for task in placed[history:] if task in reasons.values()]


def _explains_empty_slot(service: Service, task: Task) -> bool:
    """Returns whether the orchestrator leaves the slot empty because of this task."""
    return (
        task.revision in _revisions(service)
        and task.desired is DesiredState.RUNNING
        and task.status.state in (TaskState.FAILED, TaskState.COMPLETE)
    )


def _revisions(service: Service) -> tuple[int, ...]:
    """Returns the revisions that a slot may have now."""
    live = service.live_rollout
    if live is None:
        return (service.revision,)
    return (live.from_revision, live.to_revision)


def _is_expired(task: Task, now: datetime) -> bool:
    return task.status.since + REMOVED_SLOT_RETENTION <= now


def _expired_credentials(state: ClusterState, now: datetime) -> Decision:
    """Deletes expired credentials. They grant no access, with or without a record."""
    expired: list[Command] = []
    wake_ups = []
    for access in sorted(state.accesses.values(), key=lambda access: access.id):
        if access.kept_until <= now:
            expired.append(RemoveAccess(access_id=access.id))
        else:
            wake_ups.append(access.kept_until)
    for digest, token in sorted(state.used_tokens.items()):
        if token.kept_until <= now:
            expired.append(ForgetUsedToken(digest=digest))
        else:
            wake_ups.append(token.kept_until)
    return Decision(commands=tuple(expired), wake_at=earliest(wake_ups))


def _expired_tokens(state: ClusterState, now: datetime) -> Decision:
    commands: list[Command] = []
    wake_ups: list[datetime] = []
    for token in sorted(state.tokens.values(), key=lambda token: token.id):
        end = token.expires_at + EXPIRED_TOKEN_RETENTION
        if end <= now:
            commands.append(RemoveJoinToken(token_id=token.id))
        else:
            wake_ups.append(end)
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups))
