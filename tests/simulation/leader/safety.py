"""Defines the invariants that the simulation checks beyond those of a single state.

Each check compares the states before and after a decision, or examines the final state, and yields
a message for each violation. The comparisons apply only to decisions with no other command in
between.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Container, Iterator
from dataclasses import replace
from datetime import datetime

from warren.core.base import amounts
from warren.core.placement import dependencies, eligibility, filters, loads, pinning
from warren.core.placement.slots import has_ended_permanently
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.nodes import Availability, NodeState
from warren.model.rollouts import RolloutPhase, RolloutState, UpdateOrder, UpdatePolicy
from warren.model.services import Service, template_of
from warren.model.tasks import DesiredState, Task, TaskState, TaskStatus
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.testing import invariants

SHARE_EXACT_TO = 0.01
"""The tolerance of a traffic share, in percent."""


def valid_state(state: ClusterState) -> Iterator[str]:
    """Checks what `apply` guarantees for any commands."""
    yield from invariants.check(state)


def reconciled_state(state: ClusterState) -> Iterator[str]:
    """Checks what holds once the leader has nothing left to decide."""
    yield from invariants.check_reconciled(state)


def one_task_in_stateful_slots(state: ClusterState) -> Iterator[str]:
    """Checks that a stateful slot never has two placed tasks, or the volume of another slot."""
    placed = [t for t in state.tasks.values() if t.template.stateful and loads.is_placed(t)]
    for name, count in Counter(task.name for task in placed).items():
        if count > 1:
            yield f"{name} has {count} tasks"
    for task in placed:
        if mounts.writable_volumes(task.template) - {f"{task.service}-{task.slot}"}:
            yield f"{task.id} has the volume of another slot"


def needless_stops(before: ClusterState, after: ClusterState) -> Iterator[str]:
    """Checks that a running task of a desired slot is stopped only when another task of the slot is
    running. A ready task may be the last endpoint, so its replacement must be ready too.

    A service may stop first if its tasks exclude each other from a node, or if its policy says so.
    Another invariant limits how many tasks stop.
    """
    for task in before.tasks.values():
        service = after.services.get(task.service)
        if service is None or task.slot not in slots_of(after, service):
            continue
        known = after.tasks.get(task.id)
        stopped = known is not None and known.desired is not DesiredState.RUNNING
        ran = task.wanted and task.status.state is TaskState.RUNNING
        if not stopped or not ran or _has_replacement(after, task):
            continue
        if is_forced(after, task) or is_evicted(after, task) or is_moved(after, task):
            continue
        if policy(service).order is not UpdateOrder.STOP_FIRST and not _is_exclusive(
            after, service
        ):
            yield f"{task.id} was stopped while no other task was running in its slot"


def is_forced(state: ClusterState, task: Task) -> bool:
    """Returns true if a user has asked for the task to stop: by a drain deadline or a backup."""
    node = state.nodes.get(task.node_id)
    has_deadline = node is not None and node.drain_deadline is not None
    return has_deadline or bool(mounts.first_unavailable(state, task.template))


def is_preempted(state: ClusterState, task: Task) -> bool:
    """Returns true if the task gives its room to one with a higher priority."""
    preemptions = (each.preemption for each in state.tasks.values() if each.preemption)
    return any(task.id in each.victims for each in preemptions)


def is_evicted(state: ClusterState, task: Task) -> bool:
    """Returns true if the task stops without a successor by design: it is preempted, or a drain
    has no other node for it. Only an explicit `min_healthy` prevents that.
    """
    if is_preempted(state, task):
        return True
    node = state.nodes.get(task.node_id)
    if node is None or node.spec.availability is not Availability.DRAIN:
        return False
    return pinning.for_task(state, state.services[task.service], task) is not None


def is_moved(state: ClusterState, task: Task) -> bool:
    """Returns true if a move of its volume stops the task."""
    return mounts.blocking_move(state, task.template) is not None


def _is_exclusive(state: ClusterState, service: Service) -> bool:
    """Returns true if the tasks of one of the service's revisions exclude each other."""
    spec = service.spec
    templates = (spec, *(each.template for each in service.revisions))
    return any(filters.exclusive_filters(spec.name, t, spec.ports, state) for t in templates)


def policy(service: Service) -> UpdatePolicy:
    """Returns the policy of the active rollout, or else that of the service's spec."""
    live = service.live_rollout
    return live.policy if live is not None else service.spec.policy


def _has_replacement(state: ClusterState, task: Task) -> bool:
    others = [t for t in state.tasks_of(task.service) if t.slot == task.slot and t.wanted]
    if task.ready:
        return any(other.ready for other in others)
    return any(other.status.state is TaskState.RUNNING for other in others)


def capacity(
    before: ClusterState, after: ClusterState, emptied: Container[tuple[str, int]] = ()
) -> Iterator[str]:
    """Checks that no decision takes ready tasks from more slots than `min_healthy` allows.

    Unless the user has set it, it is lower for each slot that is pending after a fault. `emptied`
    has the service and number of each slot that the cluster itself has left without a task.
    """
    for name, service in after.services.items():
        if service.removing or name not in before.services:
            continue
        within, stated = slots_of(after, service), policy(service)
        gone = [t for t in before.tasks_of(name) if t.wanted and not _is_wanted(after, t)]
        excused = {t.id for t in gone if _is_lost(after, t) or is_forced(after, t)}
        if not stated.min_healthy:
            excused |= {t.id for t in gone if is_evicted(after, t)}
        had, has = _served(before, name, within, excused), _served(after, name, within, excused)
        if has >= had:
            continue
        moved = {task.slot for task in gone if is_moved(after, task)}
        exclusive = bool(moved) or _is_exclusive(after, service)
        if exclusive and service.spec.is_global:
            stated = replace(stated, order=UpdateOrder.STOP_FIRST)
        floor = amounts.min_healthy(stated, len(within), exclusive=exclusive)
        first = exclusive or stated.order is UpdateOrder.STOP_FIRST
        if first and not stated.min_healthy:
            floor = min(floor, len(within) - len(moved))
            if not service.spec.stateful:
                floor -= sum((name, slot) not in emptied for slot in _without_place(after, name))
        if has < floor:
            yield f"{name} serves {has} slots instead of {had}, but the minimum is {floor}"


def _is_wanted(state: ClusterState, task: Task) -> bool:
    return task.id in state.tasks and state.tasks[task.id].wanted


def _is_lost(state: ClusterState, task: Task) -> bool:
    known = state.tasks.get(task.id)
    return known is None or known.status.state is TaskState.LOST


def slots_of(state: ClusterState, service: Service) -> Collection[int]:
    """Returns the slots that the service should have."""
    return eligibility.slot_numbers(state, service, tuple(state.tasks_of(service.spec.name)))


def _served(state: ClusterState, name: str, within: Collection[int], lost: Collection[str]) -> int:
    slots = {
        task.slot
        for task in state.tasks_of(name)
        if task.wanted and task.ready and task.slot in within and task.id not in lost
    }
    return len(slots)


def _without_place(state: ClusterState, name: str) -> list[int]:
    """Returns the slots whose tasks are all pending and may never be placed."""
    places: defaultdict[int, list[bool]] = defaultdict(list)
    for task in state.tasks_of(name):
        if task.wanted:
            places[task.slot].append(task.status.state is TaskState.PENDING)
    return [slot for slot, pending in places.items() if all(pending)]


def parallelism(before: ClusterState, after: ClusterState) -> Iterator[str]:
    """Checks that a rollout starts replacing no more slots at a time than its policy allows."""
    for name, service in after.services.items():
        live = service.live_rollout
        if live is None or live.phase is not RolloutPhase.REPLACE or service.removing:
            continue
        within = slots_of(after, service)
        most = amounts.parallelism(live.policy, len(within))
        known = before.services[name].live_rollout if name in before.services else None
        begun = known is None or known.batches != live.batches
        batch = [slot for slot in live.batch if slot in within]
        is_down = service.spec.stateful and not _served(
            before, name, within, _on_silent_nodes(after)
        )
        if begun and len(batch) > most and not is_down:
            yield f"{name} replaces slots {batch}, more than {most}"


def _on_silent_nodes(state: ClusterState) -> set[str]:
    """Returns the IDs of the tasks that are on silent nodes or were just lost."""
    silent = eligibility.silent_nodes(state)
    return {t.id for t in state.tasks.values() if t.node_id in silent or _is_lost(state, t)}


def ends(state: ClusterState) -> Iterator[str]:
    """Checks that a rollout that just ended leaves one revision: the old one after a rollback."""
    for name, service in state.services.items():
        newest = service.rollout
        if newest is None or newest.version != state.index or service.removing:
            continue
        if newest.state not in (RolloutState.COMPLETE, RolloutState.ROLLED_BACK):
            continue
        if service.revision != newest.target:
            yield f"{name} is at {service.revision} after {newest.id} to {newest.target}"
        kept = {each.number: each.template for each in service.revisions}
        if kept[newest.target] != template_of(service.spec):
            yield f"{name} does not have the template of revision {newest.target}"
        for task in state.tasks_of(name):
            within = task.slot in slots_of(state, service)
            if task.wanted and within and task.revision != newest.target:
                yield f"{task.id} is at revision {task.revision} after the end of {newest.id}"


def traffic_split(state: ClusterState, traffic: ServiceTraffic) -> Iterator[str]:
    """Checks that the new revision has exactly the traffic share that its rollout specifies."""
    live = state.services[traffic.name].live_rollout
    if live is None or live.weight is None or live.phase is RolloutPhase.REPLACE:
        return
    new = old = 0
    for endpoint in traffic.endpoints:
        if state.tasks[endpoint.task_id].revision == live.to_revision:
            new += endpoint.weight
        else:
            old += endpoint.weight
    sides = {state.tasks[e.task_id].revision == live.to_revision for e in traffic.endpoints}
    share = 100 * new / max(1, new + old)
    if len(sides) > 1 and abs(share - live.weight) > SHARE_EXACT_TO:
        yield f"{traffic.name} sends {share:.2f} % to {live.id}, not {live.weight}"


def pinned_traffic(state: ClusterState, traffic: ServiceTraffic) -> Iterator[str]:
    """Checks that pinned sources go to exactly the new revision's tasks, only during a split."""
    live = state.services[traffic.name].live_rollout
    on_trial = live is not None and live.pin is not None
    if on_trial is not (traffic.pin is not None):
        yield f"{traffic.name} pins {traffic.pin} in {live and live.phase}"
    for each in traffic.endpoints:
        is_new = live is not None and state.tasks[each.task_id].revision == live.to_revision
        if each.pinned is not (on_trial and is_new):
            yield f"{each.task_id} is {'' if each.pinned else 'not '}pinned"


def overbooked(state: ClusterState) -> Iterator[str]:
    """Checks that reservations and host ports fit on their nodes and are counted correctly."""
    known, counted = loads.for_state(state), loads.build(state)
    if (known.live, known.wanted) != (counted.live, counted.wanted):
        yield f"cached loads are {known.live}, not {counted.live}"
    if known.spread != counted.spread:
        yield f"the cached spread is {known.spread}, not {counted.spread}"
    if known.pending != counted.pending:
        yield f"cached pending tasks are {sorted(known.pending)}, not {sorted(counted.pending)}"
    for usage in filters.node_infos(state, ()):
        name = usage.node.spec.name
        if usage.memory > usage.node.description.memory:
            yield f"node {name} has {usage.memory} bytes of memory reserved"
        yield from (
            f"node {name} has port {port} taken {count} times"
            for port, count in usage.host_ports.items()
            if count > 1
        )


def one_on_each_node(state: ClusterState) -> Iterator[str]:
    """Checks that a settled global service has one task on each eligible node and no others. A task
    that cannot be placed waits for its node.
    """
    for name, service in state.services.items():
        if not service.spec.is_global or not service.has_slots:
            continue
        needs = filters.static_filters(template_of(service.spec))
        usage = filters.node_infos(state, ())
        expected = [u.node.spec.name for u in usage if filters.passes_all(needs, u)]
        live = [task for task in state.tasks_of(name) if not task.status.state.terminal]
        counted = [task for task in live if not _stays_for_now(state, service, task)]
        actual = sorted({task.node for task in counted})
        if not {*expected} - _spared(state, service) <= {*actual} <= {*expected}:
            yield f"{name} has tasks on {actual}, not on {expected}"
        staying = Counter(
            t.node for t in counted if t.revision == service.revision and not t.leaving
        )
        yield from (f"{name} has {n} tasks on {node}" for node, n in staying.items() if n > 1)
        for task in live:
            node = state.nodes.get(task.node_id)
            if node is not None and node.spec.name != task.node:
                yield f"{task.id} for {task.node} is on {node.spec.name}"


def _stays_for_now(state: ClusterState, service: Service, task: Task) -> bool:
    """Returns true if the task's node is paused, is not eligible for the revision of a live
    rollout, or is drained and still has tasks of non-global services, which leave first.
    """
    node = state.nodes.get(task.node_id)
    if node is None:
        return False
    if node.spec.availability is Availability.DRAIN:
        others = (t for t in state.tasks_on(node.id) if not t.status.state.terminal)
        return any(not state.services[other.service].spec.is_global for other in others)
    if node.spec.availability is Availability.PAUSE:
        return True
    return service.live_rollout is not None and not eligibility.is_eligible(
        state, service.spec, node
    )


def _spared(state: ClusterState, service: Service) -> frozenset[str]:
    """Returns the nodes that may be empty: their task has ended permanently, or they can run only a
    revision that the rollout has not given them yet.
    """
    live, tasks = service.live_rollout, state.tasks_of(service.spec.name)
    ended = [task for task in tasks if has_ended_permanently(task)]
    spared = {task.node for task in ended if task.revision == service.revision}
    if live is None:
        return frozenset(spared)
    if (
        live.phase is not RolloutPhase.REPLACE
        or live.state is RolloutState.PAUSED
        or dependencies.holds_rollout(state, service, tasks)
    ):
        spared |= {task.node for task in ended if task.slot not in live.batch}
    (old,) = (each.template for each in service.revisions if each.number == live.from_revision)
    nodes = state.nodes.values()
    return frozenset(
        spared | {n.spec.name for n in nodes if not eligibility.is_eligible(state, old, n)}
    )


def stray_endpoints(state: ClusterState, told: Assignment) -> Iterator[str]:
    """Checks that traffic goes to exactly the ready, desired tasks on available nodes, and that
    ready tasks that are no longer desired keep their open connections.
    """
    for name, traffic in told.services.items():
        if state.services[name].spec.is_job:
            continue  # A job receives no traffic.
        ready = [
            task
            for task in state.tasks_of(name)
            if task.ready and state.nodes[task.node_id].status.state is not NodeState.DOWN
        ]
        expected = {task.id for task in ready if task.desired is DesiredState.RUNNING}
        silent = {task.id for task in ready if state.nodes[task.node_id].status.silent_since}
        expected = expected - silent or expected
        yield from traffic_split(state, traffic)
        yield from pinned_traffic(state, traffic)
        actual = {endpoint.task_id for endpoint in traffic.endpoints}
        if actual != expected:
            yield f"{name} has endpoints {sorted(actual)}, not {sorted(expected)}"
        cut = {task.id for task in ready} - actual - {e.task_id for e in traffic.draining}
        if cut:
            yield f"{name} drops the open connections to {sorted(cut)}"


def early_stop_signal(task: Task, status: TaskStatus, now: datetime) -> Iterator[str]:
    """Checks that a draining task gets its stop signal only after its drain delay."""
    if task.draining_since is None or status.state is not TaskState.RUNNING:
        return
    if task.withdrawn_at is None:
        yield f"{task.id} is stopped before it was withdrawn"
    elif now < task.withdrawn_at + task.template.drain_delay:
        yield f"{task.id} is stopped before its drain delay is over"
