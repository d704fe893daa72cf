"""Derives user-facing events from the difference between two states.

`manager/event_log.py` calls this on every manager for each state that it observes. A state that is
replaced before it is observed produces no events. That is harmless, because no decision depends on
events.
"""

from collections.abc import Iterator
from datetime import datetime

from warren.core.autoscaling import events as autoscale_events
from warren.core.base import names, redaction
from warren.core.certificates import views as certificate_views
from warren.core.custom_resources import events as custom_resource_events
from warren.core.federation import events as federation_events
from warren.core.images import views as image_views
from warren.core.jobs import views as job_views
from warren.core.placement import rankings
from warren.core.plans import services
from warren.model import units
from warren.model.conditions import ConditionState, subsystems_in
from warren.model.events import Event, EventKind
from warren.model.nodes import Availability, Node, NodeState
from warren.model.redaction import is_sensitive
from warren.model.rollouts import Rollout
from warren.model.services import HIDDEN, Service
from warren.model.tasks import DesiredState, Health, Task, TaskState
from warren.model.views import Change
from warren.model.volume_moves import MovePhase
from warren.state import maps
from warren.state.cluster import ClusterState

_CHANGES_SHOWN = 3
_TERMINAL_EVENTS = {
    TaskState.STOPPED: (EventKind.TASK_STOPPED, "stopped"),
    TaskState.COMPLETE: (EventKind.TASK_COMPLETE, "completed"),
    TaskState.FAILED: (EventKind.TASK_FAILED, "failed"),
    TaskState.LOST: (EventKind.TASK_LOST, "was lost"),
}


def derive(before: ClusterState, after: ClusterState, now: datetime) -> tuple[Event, ...]:
    """Returns the events of services, rollouts, runs, nodes, certificates, routes and tasks."""
    if before.index == after.index:
        return ()
    return (
        *_service_events(before, after, now),
        *_rollout_events(before, after, now),
        *_run_events(before, after, now),
        *_node_events(before, after, now),
        *_certificate_events(before, after, now),
        *_edge_events(before, after, now),
        *_volume_events(before, after, now),
        *_image_events(before, after, now),
        *rankings.events(before, after, now),
        *_task_events(before, after, now),
        *federation_events.derive(before, after, now),
        *_webhook_events(before, after, now),
        *custom_resource_events.derive(before, after, now),
    )


def leader_changed(state: ClusterState, name: str, now: datetime) -> Event:
    """Returns the event for a leader change that this manager observed."""
    return Event(
        index=state.index,
        at=now,
        kind=EventKind.LEADER_CHANGED,
        message=f"{name} is now the leader",
        node=name,
    )


def _service_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    for name in sorted(maps.changed_keys(before.services, after.services)):
        old, new = before.services.get(name), after.services.get(name)
        steps = autoscale_events.derive(old, new) if old and new else ()
        for kind, message in filter(None, (_service_change(old, new), *steps)):
            yield Event(
                index=after.index, at=now, kind=kind, message=f"{name} {message}", service=name
            )


def _rollout_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    for name in sorted(maps.changed_keys(before.services, after.services)):
        old, new = before.services.get(name), after.services.get(name)
        known = {each.id: each for each in old.rollouts} if old is not None else {}
        for rollout in new.rollouts if new is not None else ():
            change = _rollout_change(known.get(rollout.id), rollout)
            if change is not None:
                kind, message = change
                text = f"{name}: rollout {rollout.id} {message}"
                yield Event(index=after.index, at=now, kind=kind, message=text, service=name)


def _run_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    for name in sorted(maps.changed_keys(before.services, after.services)):
        new = after.services.get(name)
        for kind, message in job_views.events(before.services.get(name), new) if new else ():
            text = f"{name}: {message}"
            yield Event(index=after.index, at=now, kind=kind, message=text, service=name)


def _certificate_events(
    before: ClusterState, after: ClusterState, now: datetime
) -> Iterator[Event]:
    for name in sorted(maps.changed_keys(before.certificates, after.certificates)):
        new = after.certificates.get(name)
        old = before.certificates.get(name)
        for kind, message in certificate_views.events(old, new, now) if new is not None else ():
            yield Event(index=after.index, at=now, kind=kind, message=message)


def _webhook_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    for name in sorted(maps.changed_keys(before.admission_policies, after.admission_policies)):
        old, new = before.admission_policies.get(name), after.admission_policies.get(name)
        if new is None or bool(new.webhook_problem) == bool(old and old.webhook_problem):
            continue
        kind, text = EventKind.WEBHOOK_RECOVERED, "the webhook no longer fails"
        if new.webhook_problem:
            kind, text = EventKind.WEBHOOK_FAILING, f"the webhook failed: {new.webhook_problem}"
        message = f"admission policy {name}: {text}"
        yield Event(index=after.index, at=now, kind=kind, message=message)


def _edge_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    for what, why in sorted(after.edge_problems.items()):
        if before.edge_problems.get(what) != why:
            kind = EventKind.ROUTE_PROBLEM
            yield Event(index=after.index, at=now, kind=kind, message=f"{what}: {why}")


def _volume_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    """Yields the start of a move, the stop of its tasks, each reason to wait, and its end."""
    for name in sorted(maps.changed_keys(before.volumes, after.volumes)):
        old, new = (state.volumes.get(name) for state in (before, after))
        was, move = old.move if old else None, new.move if new else None
        if move is None or (move.phase is MovePhase.WAITING and not move.message):
            continue
        if was is None or (was.id, was.phase, was.message) != (move.id, move.phase, move.message):
            ended = EventKind.VOLUME_MOVED if move.checksum else EventKind.VOLUME_MOVE_FAILED
            kind = EventKind.VOLUME_MOVING if move.live else ended
            message = f"volume {name} {move.summary}"
            yield Event(index=after.index, at=now, kind=kind, message=message, node=move.source)


def _image_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    for kind, message in image_views.events(before, after):
        yield Event(index=after.index, at=now, kind=kind, message=message)


def _rollout_change(old: Rollout | None, new: Rollout) -> tuple[EventKind, str] | None:
    """Returns the event for a change to a rollout. Batches appear as the events of their tasks."""
    if old is None and new.live:
        revisions = f"revision {new.from_revision} -> {new.to_revision}"
        begins = f"started ({new.policy.strategy.value}, {revisions})"
        return EventKind.ROLLOUT_STARTED, _with_reason(begins, new.started_because)
    if old is None or old == new:
        return None
    if old.live and not new.live:
        state = new.state.value.replace("_", " ")
        return EventKind.ROLLOUT_ENDED, _with_reason(f"is {state}", new.reason)
    if old.state is not new.state:
        state = new.state.value.replace("_", " ")
        return EventKind.ROLLOUT_CHANGED, _with_reason(f"is {state}", new.reason)
    if (old.phase, old.step) != (new.phase, new.step):
        step = f" {new.step}" if new.step else ""
        return EventKind.ROLLOUT_CHANGED, f"entered phase {new.phase.value}{step}"
    if old.weight != new.weight and new.weight is not None:
        return EventKind.ROLLOUT_CHANGED, f"sends {new.weight} % of the traffic to the new tasks"
    return None


def _service_change(old: Service | None, new: Service | None) -> tuple[EventKind, str] | None:
    if new is None:
        return EventKind.SERVICE_REMOVED, "was removed"
    if old is None:
        return EventKind.SERVICE_CREATED, f"was created with image {new.spec.image}"
    if new.removing and not old.removing:
        return EventKind.SERVICE_REMOVING, "is being removed"
    if new.stopped != old.stopped:
        return EventKind.SERVICE_CHANGED, "was stopped" if new.stopped else "was started"
    found = services.changes(redaction.redact(old.spec), redaction.redact(new.spec))
    if new.last_scaling not in (None, old.last_scaling):  # The step has an event of its own.
        found = tuple(each for each in found if each.path != "replicas")
    if not found:
        return None
    parts = [_format_change(each) for each in found]
    more = "" if len(parts) <= _CHANGES_SHOWN else f", and {len(parts) - _CHANGES_SHOWN} more"
    shown = ", ".join(parts[:_CHANGES_SHOWN])
    return EventKind.SERVICE_CHANGED, f"was updated: {shown}{more} (revision {new.revision})"


def _format_change(change: Change) -> str:
    if is_sensitive(change):
        return f"{change.path} {HIDDEN}"
    return f"{change.path} {change.before or 'none'} -> {change.after or 'none'}"


def _node_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    changed = sorted(maps.changed_keys(before.nodes, after.nodes))
    for node_id in changed:
        old, new = before.nodes.get(node_id), after.nodes.get(node_id)
        node = new or old
        assert node is not None
        for kind, message in (
            *_node_changes(old, new),
            *_condition_changes(old, new),
            *_image_changes(old, new),
        ):
            yield _node_event(after, now, node, kind, message)
    touched = {
        after.tasks[key].node_id
        for key in maps.changed_keys(before.tasks, after.tasks)
        if key in after.tasks
    }
    for node_id in sorted(touched | set(changed)):
        node = after.nodes.get(node_id)
        if node is not None and _is_drained(after, node_id) and not _is_drained(before, node_id):
            yield _node_event(after, now, node, EventKind.NODE_DRAINED, "is drained")


def _node_changes(old: Node | None, new: Node | None) -> Iterator[tuple[EventKind, str]]:
    if new is None:
        yield EventKind.NODE_REMOVED, "was removed from the cluster"
        return
    if old is None:
        roles = " and ".join(role.value for role in new.spec.roles)
        yield EventKind.NODE_JOINED, f"joined as {roles}"
    known = old.status.state if old is not None else None
    state = new.status.state
    if state is NodeState.READY and known is not NodeState.READY:
        yield EventKind.NODE_READY, "is ready"
    if state is NodeState.DOWN and known is not NodeState.DOWN:
        yield EventKind.NODE_DOWN, _with_reason("is down", new.status.message)
    was_silent = old is not None and old.status.silent_since is not None
    if new.status.silent_since is not None and not was_silent:
        yield EventKind.NODE_SILENT, _with_reason("is silent", new.status.message)
    if was_silent and new.status.silent_since is None and state is NodeState.READY:
        yield EventKind.NODE_READY, "is no longer silent"


def _condition_changes(old: Node | None, new: Node | None) -> Iterator[tuple[EventKind, str]]:
    """Yields the start and the end of a failure. A new message during one is not an event."""
    before = old.conditions if old is not None else ()
    failed = subsystems_in(ConditionState.FAILING, before)
    for condition in new.conditions if new is not None else ():
        name, has_failed = condition.subsystem.value, condition.subsystem in failed
        if condition.state is ConditionState.FAILING and not has_failed:
            yield EventKind.NODE_CONDITION_FAILING, f"reports that its {condition.summary}"
        elif condition.state is ConditionState.OK and has_failed:
            yield EventKind.NODE_CONDITION_RECOVERED, f"reports that its {name} has recovered"


def _image_changes(old: Node | None, new: Node | None) -> Iterator[tuple[EventKind, str]]:
    """Yields image pruning events. A full disk is reported only when the condition begins."""
    before = old.image_pruning if old is not None else None
    after = new.image_pruning if new is not None else None
    if after is None or after == before:
        return
    if after.removed:
        images = "1 unused image" if after.removed == 1 else f"{after.removed} unused images"
        room = f"{units.format_bytes_short(after.freed)} freed, {after.used_percent} %"
        message = f"pruned {images}: {room} of the disk is used"
        yield EventKind.IMAGES_PRUNED, message
    if after.trouble and not (before is not None and before.trouble):
        yield EventKind.DISK_FULL, f"has a full disk: {after.trouble}"


def _is_drained(state: ClusterState, node_id: str) -> bool:
    node = state.nodes.get(node_id)
    if node is None or node.spec.availability is not Availability.DRAIN:
        return False
    return all(task.status.state.terminal for task in state.tasks_on(node_id))


def _node_event(
    state: ClusterState, now: datetime, node: Node, kind: EventKind, message: str
) -> Event:
    name = node.spec.name
    return Event(index=state.index, at=now, kind=kind, message=f"{name} {message}", node=name)


def _task_events(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    for task_id in sorted(maps.changed_keys(before.tasks, after.tasks)):
        new = after.tasks.get(task_id)
        if new is None:
            continue  # The task was dropped from the history, and its end was already reported.
        node = after.nodes.get(new.node_id)
        where = node.spec.name if node is not None else new.node_id
        subject = f"{new.name} on {where}" if where else new.name
        for kind, message, at in _task_changes(before.tasks.get(task_id), new, now):
            yield Event(
                index=after.index,
                at=at,
                kind=kind,
                message=" ".join(f"{subject} {message}".split()),
                service=new.service,
                task=new.name,
                node=where,
            )
        yield from _preemption_events(before.tasks.get(task_id), new, after, now)


def _preemption_events(
    old: Task | None, new: Task, after: ClusterState, now: datetime
) -> Iterator[Event]:
    """Yields an event for each preempted task. The preempting task's status shows that it waits."""
    if new.preemption is None or (old is not None and old.preemption == new.preemption):
        return
    for victim in (after.tasks[each] for each in new.preemption.victims if each in after.tasks):
        where = names.node_name(after, victim)
        yield Event(
            index=after.index,
            at=now,
            kind=EventKind.TASK_PREEMPTED,
            message=f"{victim.name} on {where} was preempted by {new.name}, which has a higher "
            "priority",
            service=victim.service,
            task=victim.name,
            node=where,
        )


def _task_changes(
    old: Task | None, new: Task, now: datetime
) -> Iterator[tuple[EventKind, str, datetime]]:
    """Yields the events for a change to a task, in lifecycle order."""
    was, status = old.status if old is not None else None, new.status
    if new.node_id and (old is None or not old.node_id):
        yield EventKind.TASK_ASSIGNED, "was assigned", now
    entered = was is None or was.state is not status.state
    change = status.message and (entered or (was is not None and was.message != status.message))
    is_repeat = was is not None and rankings.is_same_reason(was.message, status.message)
    if status.state is TaskState.PENDING and change and not is_repeat:
        yield EventKind.TASK_PENDING, f"is pending: {status.message}", now
    if status.state is TaskState.RUNNING and entered:
        yield EventKind.TASK_RUNNING, _running_message(status.address), status.since
    if was is None or was.health is not status.health:
        yield from _health_changes(new, now)
    if new.desired is DesiredState.DRAINING and (old is None or old.desired is not new.desired):
        yield EventKind.TASK_DRAINING, "is draining", new.draining_since or now
    if status.state is TaskState.RESTARTING and change:
        yield EventKind.TASK_RESTARTING, f"is restarting: {_failure_details(new)}", now
    if status.state in _TERMINAL_EVENTS and entered:
        kind, message = _TERMINAL_EVENTS[status.state]
        why = _failure_details(new) if kind is EventKind.TASK_FAILED else status.message
        yield kind, _with_reason(message, why), status.since


def _running_message(address: str) -> str:
    return f"is running at {address}" if address else "is running"


def _health_changes(task: Task, now: datetime) -> Iterator[tuple[EventKind, str, datetime]]:
    match task.status.health:
        case Health.HEALTHY:
            yield EventKind.TASK_HEALTHY, "is healthy", now
        case Health.UNHEALTHY:
            why = task.status.message or f"unhealthy: {task.status.health_output}"
            yield EventKind.TASK_UNHEALTHY, f"is {why}", now


def _failure_details(task: Task) -> str:
    status = task.status
    line = status.last_log if status.last_log not in status.message else ""
    return "; last log line: ".join(part for part in (status.message, line) if part)


def _with_reason(message: str, reason: str) -> str:
    return f"{message}: {reason}" if reason else message
