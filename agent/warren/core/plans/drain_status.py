"""Reports which tasks remain on a draining node, and what they are waiting for.

`orchestrator.py` moves the tasks, and `disruptions.py` decides when they may stop. This module only
reports the progress to clients that wait for the drain.
"""

from collections.abc import Sequence
from dataclasses import replace

from warren.core.base import amounts, names
from warren.core.base.image_pulls import PullResults
from warren.core.cluster import floating_addresses
from warren.core.images import views as image_views
from warren.core.placement import capacity, disruptions, eligibility, pinning, slots
from warren.core.placement.headroom import Headroom
from warren.core.volume_moves import drains
from warren.model.nodes import Node, PinnedService
from warren.model.services import Service
from warren.model.tasks import Task, TaskState
from warren.model.views import Departure
from warren.state.cluster import ClusterState


def remaining_tasks(
    state: ClusterState, node: Node, pulled: PullResults | None = None
) -> tuple[Departure, ...]:
    """Returns the tasks per service, volumes, images and addresses that have yet to leave."""
    if not eligibility.is_leaving(node):
        return ()
    by_service: dict[str, list[Task]] = {}
    for task in state.tasks_on(node.id):
        if not task.status.state.terminal:
            by_service.setdefault(task.service, []).append(task)
    services = (
        Departure(service=name, tasks=len(tasks), reason=reason(state, tasks, pulled))
        for name, tasks in sorted(by_service.items())
    )
    volumes = (
        Departure(service="", tasks=0, volume=group.names[0], reason=drains.progress(group, node))
        for group in drains.movable_groups(state, node)
    )
    copies = (
        Departure(service="", tasks=0, reason=f"image {image.label} has no other copy yet")
        for image in image_views.awaited_by_drain(state, node)
    )
    addresses = (
        Departure(service="", tasks=0, reason=f"address {address} has not moved yet")
        for address, leaves in floating_addresses.handovers(node, state.nodes.values())
        if leaves
    )
    return *services, *volumes, *copies, *addresses


def moving_volumes(state: ClusterState, node: Node) -> tuple[str, ...]:
    """Returns the names of the volumes that the node's drain has yet to move."""
    return tuple(name for group in drains.movable_groups(state, node) for name in group.names)


def pinned_services(state: ClusterState, node: Node) -> tuple[PinnedService, ...]:
    """Returns the services whose tasks a drain of the node stops without a replacement."""
    found = []
    for name in sorted({task.service for task in state.tasks_on(node.id) if task.wanted}):
        service = state.services[name]
        if service.spec.is_global or service.spec.is_job:
            continue
        tasks = [task for task in state.tasks_of(name) if task.wanted and task.node_id == node.id]
        pin = pinning.for_task(state, service, tasks[0])
        if pin is not None and not _is_kept_by_min_healthy(service):
            found.append(PinnedService(service=name, tasks=len(tasks), reason=pin.reason))
    return tuple(found)


def _is_kept_by_min_healthy(service: Service) -> bool:
    least = service.spec.policy.min_healthy
    return bool(least) and amounts.to_slots(least, service.spec.replicas) >= service.spec.replicas


def reason(state: ClusterState, tasks: Sequence[Task], pulled: PullResults | None = None) -> str:
    """Returns what the first task that is not stopping yet waits for, or how many are stopping."""
    wanted = [task for task in tasks if task.wanted]
    if not wanted:
        return f"waiting for {names.count(len(tasks), 'task')} to stop"
    task = min(wanted, key=lambda task: task.slot)
    service = state.services.get(task.service)
    if service is None:
        return ""
    if service.spec.is_global:
        return "stops after the tasks of other services"
    if service.spec.is_job:
        return f"waiting for run {task.run} to finish"
    if volume := pinning.awaited_volume(state, service, task):
        return f"waiting for volume {volume} to move"
    replacements = [
        each for each in state.tasks_of(task.service) if _is_replacement(state, each, task)
    ]
    if not replacements:
        return _obstacle(state, service, task, pulled) or _availability_message(state, service)
    replacement = max(replacements, key=lambda each: each.created_at)
    if not replacement.node_id and (pin := pinning.for_task(state, service, task)):
        return f"{pin.reason}, and {_availability_message(state, service)}"
    is_in_the_way = not replacement.node_id and Headroom(
        state=state, service=service
    ).must_stop_first(task)
    return (is_in_the_way and _obstacle(state, service, task, pulled)) or _progress(
        state, replacement
    )


def _obstacle(state: ClusterState, service: Service, task: Task, pulled: PullResults | None) -> str:
    """Returns why no successor could follow a task that must stop first, or ""."""
    if disruptions.drain_disruption(state, service, task) is not None:
        return ""
    budget = replace(disruptions.budget_of(state, service, task.status.since), pulled=pulled or {})
    refusal = budget.refusal([task], disruptions.Replacement(service.revision))
    if isinstance(refusal, disruptions.NoNode):
        return f"its replacement could not be placed: {refusal}"
    return str(refusal) if isinstance(refusal, disruptions.NoImage) else ""


def _is_replacement(state: ClusterState, other: Task, task: Task) -> bool:
    leaving = other.leaving or eligibility.is_leaving(state.nodes.get(other.node_id))
    return other.slot == task.slot and other.wanted and not leaving


def _progress(state: ClusterState, replacement: Task) -> str:
    status = replacement.status
    why = f": {status.message}" if status.message else ""
    if status.state is TaskState.PENDING:
        return f"its replacement is pending{why}"
    doing = status.state.value
    if status.state is TaskState.RUNNING:
        doing = "ready" if replacement.ready else "not healthy yet"
    return f"its replacement on {names.node_name(state, replacement)} is {doing}{why}"


def _availability_message(state: ClusterState, service: Service) -> str:
    all_slots, _ = slots.group_by_slot(state, service, state.tasks_of(service.spec.name))
    served = capacity.available_slots(all_slots, eligibility.silent_nodes(state))
    policy = service.live_rollout.policy if service.live_rollout else service.spec.policy
    default = amounts.min_healthy(policy, len(all_slots)) if service.spec.stateful else ""
    least = (
        f" (min_healthy is {policy.min_healthy or default})"
        if policy.min_healthy or default
        else ""
    )
    return f"{served} of {len(all_slots)} tasks are ready{least}"
