"""Defines the invariants that the simulation checks beyond those of a single state.

Each check compares the states before and after a decision, or examines the final state, and yields
a message for each violation. The comparisons apply only to decisions with no other command in
between.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import replace
from datetime import datetime

from warren.core import amounts
from warren.core.placement import constraint_filters, eligibility, filters, loads
from warren.core.placement.headroom import Headroom
from warren.core.placement.slots import has_ended_permanently
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.nodes import Availability, NodeState
from warren.model.rollouts import RolloutPhase, RolloutState, UpdateOrder, UpdatePolicy
from warren.model.services import Service, template_of
from warren.model.tasks import DesiredState, Task, TaskState, TaskStatus
from warren.state.cluster import ClusterState

SHARE_EXACT_TO = 0.01
"""The tolerance of a traffic share, in percent."""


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
        if policy(service).order is UpdateOrder.STOP_FIRST or _is_evicted(after, task):
            continue
        if not filters.exclusive_filters(task.service, service.spec, service.spec.ports, after):
            yield f"{task.id} was stopped while no other task was running in its slot"


def _is_evicted(state: ClusterState, task: Task) -> bool:
    """Returns true if the task's node is drained, and either has a deadline or is the only node
    that meets the task's constraints.
    """
    node = state.nodes.get(task.node_id)
    if node is None or node.spec.availability is not Availability.DRAIN:
        return False
    needs = [constraint_filters.parse_filter(text) for text in task.template.placement.constraints]
    usage = filters.node_infos(state, ())
    suited = [each.node for each in usage if filters.passes_all(needs, each)]
    return node.drain_deadline is not None or (bool(needs) and suited == [node])


def policy(service: Service) -> UpdatePolicy:
    """Returns the policy of the active rollout, or else that of the service's spec."""
    live = service.live_rollout
    return live.policy if live is not None else service.spec.policy


def _has_replacement(state: ClusterState, task: Task) -> bool:
    others = [t for t in state.tasks_of(task.service) if t.slot == task.slot and t.wanted]
    if task.ready:
        return any(other.ready for other in others)
    return any(other.status.state is TaskState.RUNNING for other in others)


def capacity(before: ClusterState, after: ClusterState) -> Iterator[str]:
    """Checks that no decision takes ready tasks from more slots than `min_healthy` allows."""
    for name, service in after.services.items():
        if service.removing or name not in before.services:
            continue
        within = slots_of(after, service)
        lost = {t.id for t in before.tasks_of(name) if _is_lost(after, t) or _is_evicted(after, t)}
        had = _served(before, name, within, lost)
        has = _served(after, name, within, lost)
        if has >= had:
            continue
        exclusive = filters.exclusive_filters(name, service.spec, service.spec.ports, after)
        stated = policy(service)
        if exclusive and service.spec.is_global:
            stated = replace(stated, order=UpdateOrder.STOP_FIRST)
        floor = amounts.min_healthy(stated, len(within), exclusive=bool(exclusive))
        first = exclusive or policy(service).order is UpdateOrder.STOP_FIRST
        if first and not policy(service).min_healthy and not service.spec.stateful:
            floor -= _without_place(after, name)
        if has < floor:
            yield f"{name} serves {has} slots instead of {had}, but the minimum is {floor}"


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


def _without_place(state: ClusterState, name: str) -> int:
    """Counts the slots whose tasks are all pending and may never be placed."""
    places: defaultdict[int, list[bool]] = defaultdict(list)
    for task in state.tasks_of(name):
        if task.wanted:
            places[task.slot].append(task.status.state is TaskState.PENDING)
    return sum(all(pending) for pending in places.values())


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


def is_stuck(state: ClusterState, service: Service) -> bool:
    """Returns true if no pending task can be placed, each reports why, and the rest are ready."""
    live = service.live_rollout
    begins = live is not None and live.phase is RolloutPhase.SURGE and not live.batch
    pending = [
        task
        for task in state.tasks_of(service.spec.name)
        if task.wanted and task.status.state is TaskState.PENDING
    ]
    replaces = live is not None and live.phase is RolloutPhase.REPLACE
    if live is not None and replaces and _may_not_stop(state, live.policy, service):
        return _is_settled(state, service)
    if not pending and not begins:
        return False
    if begins and not Headroom(state=state, service=service).missing(len(slots_of(state, service))):
        return False
    needs = filters.filters_for(service.spec.name, service.spec, service.spec.ports, state)
    usage = filters.node_infos(state, (service.spec.name,))
    own = {task.node for task in pending} if service.spec.is_global else set(_names(state))
    places = [each for each in usage if each.node.spec.name in own]
    return (
        (begins or not any(filters.passes_all(needs, each) for each in places))
        and all(task.status.message for task in pending)
        and _is_settled(state, service)
    )


def _names(state: ClusterState) -> Iterator[str]:
    return (node.spec.name for node in state.nodes.values())


def one_on_each_node(state: ClusterState) -> Iterator[str]:
    """Checks that a settled global service has one task on each eligible node and no others. A task
    that cannot be placed waits for its node.
    """
    for name, service in state.services.items():
        if not service.spec.is_global or service.removing:
            continue
        needs = filters.static_filters(template_of(service.spec))
        usage = filters.node_infos(state, ())
        expected = [u.node.spec.name for u in usage if filters.passes_all(needs, u)]
        live = [task for task in state.tasks_of(name) if not task.status.state.terminal]
        actual = sorted(task.node for task in live if not _waits_for_others(state, task))
        spared = _given_up(state, service)
        if actual != expected and not is_stuck(state, service):
            yield f"{name} has tasks on {actual}, not on {expected}"
        elif not {*expected} - spared <= {*actual} <= {*expected}:
            yield f"{name} has tasks on {sorted({*actual})}, not on {expected}"
        for task in live:
            node = state.nodes.get(task.node_id)
            if node is not None and node.spec.name != task.node:
                yield f"{task.id} for {task.node} is on {node.spec.name}"


def _waits_for_others(state: ClusterState, task: Task) -> bool:
    """Returns true if the task's node is drained and still has tasks of non-global services. Those
    leave first, if they can be placed at all.
    """
    node = state.nodes.get(task.node_id)
    return (
        node is not None
        and node.spec.availability is Availability.DRAIN
        and any(
            other.node_id == node.id and not other.status.state.terminal
            for other in state.tasks.values()
            if not state.services[other.service].spec.is_global
        )
    )


def _given_up(state: ClusterState, service: Service) -> frozenset[str]:
    """Returns the nodes whose old task ended permanently and which the rollout has not reached yet.
    While the new revision is being evaluated, only the rollout places it, so these nodes stay empty
    until a user unblocks the rollout.
    """
    live = service.live_rollout
    if live is None or live.phase is RolloutPhase.REPLACE:
        return frozenset()
    return frozenset(
        task.node
        for task in state.tasks_of(service.spec.name)
        if has_ended_permanently(task) and task.revision == live.from_revision
        if task.slot not in live.batch
    )


def _is_settled(state: ClusterState, service: Service) -> bool:
    """Returns true if every live task is ready or pending."""
    return all(
        (task.ready or task.status.state is TaskState.PENDING)
        and task.desired is DesiredState.RUNNING
        for task in state.tasks_of(service.spec.name)
        if not task.status.state.terminal
    )


def _may_not_stop(state: ClusterState, policy: UpdatePolicy, service: Service) -> bool:
    """Returns true if the policy requires tasks to stop first but allows none to stop."""
    replicas = len(slots_of(state, service))
    spec = service.spec
    first = policy.order is UpdateOrder.STOP_FIRST
    first |= bool(filters.exclusive_filters(spec.name, spec, spec.ports, state))
    return first and bool(policy.min_healthy) and amounts.min_healthy(policy, replicas) >= replicas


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
