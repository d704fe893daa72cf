"""Decides which slots may start and stop, for a service with `slot_order: ordered`.

    a slot starts    when all lower slots are ready
    a slot stops     when the tasks of all higher slots have ended

The order applies to scaling only. A slot whose task is being replaced does not wait, because a
lower slot on a dead node would otherwise keep all others from recovering.
"""

from collections.abc import Collection, Sequence

from warren.core.placement import vacancies
from warren.core.placement.slots import Slot
from warren.model.services import Service, SlotOrder
from warren.model.tasks import Task, TaskState
from warren.state.cluster import ClusterState


def waiting_slots(
    state: ClusterState,
    service: Service,
    within: Sequence[Slot],
    unreported: Collection[str] = (),
) -> frozenset[int]:
    """Returns the numbers of the empty slots that must wait for a lower one."""
    if service.spec.slot_order is not SlotOrder.ORDERED:
        return frozenset()
    first = next((slot for slot in within if not _is_up(slot, unreported)), None)
    if first is None:
        return frozenset()
    vacant = vacancies.for_state(state).get(service.spec.name, {})
    replaced = {slot for slot, last in vacant.items() if vacancies.is_being_replaced(service, last)}
    empty = (slot.number for slot in within if slot.number > first.number and not slot.wanted)
    return frozenset(empty) - replaced


def stoppable(service: Service, beyond: Sequence[Task]) -> Sequence[Task]:
    """Returns those of the tasks outside the service's slots that may stop now.

    A rollout ignores such tasks, and a removal needs no order, so both stop all of them at once.
    """
    is_ordered = service.spec.slot_order is SlotOrder.ORDERED
    if not is_ordered or service.removing or service.live_rollout is not None:
        return beyond
    live = (task.slot for task in beyond if not task.status.state.terminal)
    highest = max(live, default=0)
    return [task for task in beyond if task.slot >= highest]


def _is_up(slot: Slot, unreported: Collection[str]) -> bool:
    """Returns whether the slot has a ready task, or one that has done its work."""
    if any(task.ready and task.node_id not in unreported for task in slot.wanted):
        return True
    return not slot.wanted and any(t.status.state is TaskState.COMPLETE for t in slot.final)
