"""Restarts a service by replacing its queued tasks one at a time. `orchestrator.py` calls this.

The next task is replaced when every other slot has either a queued task or a stable one. A
replacement that fails or stays pending therefore holds up the restart, and the remaining tasks keep
running. A restart also waits for a rollout, whose new tasks are not queued.
"""

from collections.abc import Collection, Sequence
from datetime import datetime

from warren.core.base.decisions import Decision, earliest
from warren.core.placement import slots
from warren.core.placement.slots import Slot
from warren.model.services import Service
from warren.model.tasks import DesiredState, TaskState
from warren.state.cluster import ClusterState
from warren.state.commands import Command, ReplaceTask, SetTaskDesired


def decide(
    service: Service, within: Sequence[Slot], now: datetime, unreported: Collection[str] = ()
) -> Decision:
    """Returns the replacement of the next queued task. Tasks that are not ready come first."""
    queued = [
        task for slot in within for task in slot.wanted if task.restart_queued and task.node_id
    ]
    if not queued or service.live_rollout is not None:
        return Decision()
    busy = [slot for slot in within if not _is_idle(service, slot, now, unreported)]
    if busy:
        stable = (slots.stable_at(task, unreported) for slot in busy for task in slot.wanted)
        return Decision(wake_at=earliest(at for at in stable if at is not None and at > now))
    task = min(queued, key=lambda each: (each.ready, each.slot))
    return Decision(commands=(ReplaceTask(task_id=task.id),))


def retry_exited(state: ClusterState, service: Service) -> tuple[Command, ...]:
    """Returns the commands that give a new task to each slot whose task has exited for good.

    Such a task keeps its slot empty for as long as it is desired to run. `ReplaceTask` records the
    user's request, for the audit trail and for permission checks.
    """
    within, _ = slots.group_by_slot(state, service, state.tasks_of(service.spec.name))
    return tuple(
        command
        for slot in within
        for task in slot.final
        if task.revision == service.revision
        for command in (
            ReplaceTask(task_id=task.id),
            SetTaskDesired(task_id=task.id, desired=DesiredState.STOPPED),
        )
    )


def _is_idle(service: Service, slot: Slot, now: datetime, unreported: Collection[str]) -> bool:
    if slot.leaving or len(slot.wanted) > 1:
        return False
    if not slot.wanted:
        return slot.ended(service.revision, TaskState.COMPLETE)
    (task,) = slot.wanted
    return not task.leaving and (task.restart_queued or slots.is_stable(task, now, unreported))
