"""Counts a service's available slots, and computes how many must stay available.

A rollout always leaves `min_healthy` slots with a ready task. If the user did not set it, slots
whose tasks cannot be placed are not counted, so a service that lost a node can still be updated.
That does not hold for a stateful service, whose members may need each other for a quorum.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace

from warren.core.base import amounts
from warren.core.placement.headroom import Headroom
from warren.core.placement.slots import Slot
from warren.model.rollouts import UpdateOrder, UpdatePolicy
from warren.model.tasks import TaskState


def available_slots(slots: Sequence[Slot], silent: Collection[str]) -> int:
    """Returns the number of slots with a ready task that is not on one of the `silent` nodes."""
    if not silent:  # This is the common case.
        return sum([slot.settled_revision != 0 or slot.served for slot in slots])
    return sum(any(t.ready and t.node_id not in silent for t in slot.wanted) for slot in slots)


def min_available(policy: UpdatePolicy, slots: Sequence[Slot], room: Headroom) -> int:
    """Returns the number of slots that must stay available."""
    # A global service's new task cannot use another node, so the old one must stop first.
    if room.exclusive and room.service.spec.is_global:
        policy = replace(policy, order=UpdateOrder.STOP_FIRST)
    least = amounts.min_healthy(policy, len(slots), exclusive=room.exclusive)
    may_empty = room.exclusive or policy.order is UpdateOrder.STOP_FIRST
    if policy.min_healthy or not may_empty or room.service.spec.stateful:
        return least
    unschedulable = sum(has_only_pending(slot) and not room.free_for(slot) for slot in slots)
    return max(0, least - unschedulable)


def has_only_pending(slot: Slot) -> bool:
    """Returns whether the slot has only pending tasks."""
    if slot.settled_revision or slot.leaving or not slot.wanted:
        return False
    return all(task.status.state is TaskState.PENDING for task in slot.wanted)
