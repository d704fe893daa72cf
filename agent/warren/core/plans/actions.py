"""Predicts what happens to tasks after a restart, a stopped task, a run or a change of a node.

Each function takes a copy of the state to which the action has been applied, and runs the real
controllers on it. A plan has at least one line, so that a client can tell it from the empty plan of
an older leader.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from datetime import datetime

from warren.core.base import names
from warren.core.cluster import floating_addresses
from warren.core.jobs import runs
from warren.core.placement import affinity_filters, eligibility, loads, scheduler
from warren.core.placement.headroom import Headroom
from warren.core.plans import dependencies, drain_status, services
from warren.core.plans.services import PLAN_LINES_MAX, TRUNCATED
from warren.core.services import orchestrator
from warren.core.volume_moves import drains
from warren.model.nodes import Node
from warren.model.tasks import Task
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, Batch, CreateTask

NewId = Callable[[], str]

NO_CHANGE = "no task starts or stops now"
RESTART_LINES_MAX = 25
"""The length of a restart's plan. Each line costs several rounds over all slots."""


def of_restarts(
    state: ClusterState, order: Sequence[str], now: datetime, new_id: NewId
) -> tuple[str, ...]:
    """Returns the replacements of each service in their order, and says which would not finish."""
    lines: tuple[str, ...] = ()
    for name in order:
        if len(lines) > RESTART_LINES_MAX:
            return lines if lines[-1] == TRUNCATED else (*lines, TRUNCATED)
        found, state = _restart(state, name, now, new_id, f" of {name}" if order[1:] else "")
        lines += found
    return lines or (NO_CHANGE,)


def _restart(
    state: ClusterState, name: str, now: datetime, new_id: NewId, of: str
) -> tuple[tuple[str, ...], ClusterState]:
    """Returns the lines for one service, and the state that they leave. `of` names it in them."""
    if (rollout := state.services[name].live_rollout) is not None:
        line = f"waits for rollout {rollout.id}{of}, and then replaces the tasks that it has left"
        return (line,), state
    lines, after = services.simulate(
        state, name, now, new_id, lines_max=RESTART_LINES_MAX, label=_task_name
    )
    left = [t for t in after.tasks_of(name) if t.restart_queued and t.wanted and t.node_id]
    if left and TRUNCATED not in lines:
        held = names.count(len(left), "task") + of
        lines += (f"blocked  {held} cannot be replaced yet: the restart waits for a ready task",)
    return lines, after


def of_service(state: ClusterState, name: str, now: datetime, new_id: NewId) -> tuple[str, ...]:
    """Returns the tasks of one service or job that start and stop."""
    return _settle(state, name, now, new_id)[0] or (NO_CHANGE,)


def of_services(
    state: ClusterState, order: Sequence[str], now: datetime, new_id: NewId
) -> tuple[str, ...]:
    """Returns the tasks that start and stop, for services in the order in which they change."""
    lines: tuple[str, ...] = ()
    for name in order:
        if len(lines) > PLAN_LINES_MAX:
            return (*lines[:PLAN_LINES_MAX], TRUNCATED)
        found, state = _settle(dependencies.assume_met(state, name), name, now, new_id)
        lines += found
    return lines or (NO_CHANGE,)


def of_task(state: ClusterState, task: str, now: datetime, new_id: NewId) -> tuple[str, ...]:
    """Returns the replacement of a stopped task, given by its ID or name."""
    service = state.tasks[task].service if task in state.tasks else task.partition(".")[0]
    return of_service(state, service, now, new_id)


def of_node(state: ClusterState, name: str, now: datetime, new_id: NewId) -> tuple[str, ...]:
    """Returns the tasks that start, stop or move because of the node's availability."""
    node = state.require_node(name)
    is_leaving = eligibility.is_leaving(node)
    lines, after = ((), state) if is_leaving else _place_pending(state, node, now)
    here = {task.service for task in state.tasks_on(node.id) if task.wanted}
    everywhere = {each.spec.name for each in state.services.values() if each.spec.is_global}
    moving = drains.planned_outcomes(state, node)  # The simulation does not move volumes.
    lines += tuple(f"{task}  {outcome}" for task, outcome in sorted(moving.items()))
    lines += tuple(_addresses(state, node)) if is_leaving else ()
    for service in _placement_order(state, here if is_leaving else everywhere, now, new_id):
        if len(lines) > PLAN_LINES_MAX:
            return (*lines[:PLAN_LINES_MAX], TRUNCATED)
        found, after = _settle(after, service, now, new_id)
        lines += tuple(line for line in found if line.partition("  ")[0] not in moving)
    if is_leaving:
        lines += tuple(_remaining(after, node, lines))[:PLAN_LINES_MAX]
    return lines or (NO_CHANGE,)


def _addresses(state: ClusterState, node: Node) -> Iterator[str]:
    name = node.spec.name
    for address, leaves in floating_addresses.handovers(node, state.nodes.values()):
        if leaves:
            yield f"{address}  leaves {name}, which ends its open connections"
        else:
            yield f"{address}  stays on {name}: no other ingress node can take it over"


def _placement_order(
    state: ClusterState, affected: Collection[str], now: datetime, new_id: NewId
) -> list[str]:
    """Sorts services as the scheduler will get to their tasks, which decides their nodes.

    The first decision places all replacements that can start while the old task runs. The others
    follow when their old tasks have ended, and so do those that must be placed `with` one of them.
    The tasks of global services leave a node last.
    """
    ranks = scheduler.service_ranks(state, affected)

    def must_wait(name: str) -> bool:
        own = {name: {task.id: task for task in state.tasks_of(name)}}
        first = orchestrator.decide(state, now, new_id, among=own)
        return first.reserves or not any(isinstance(c, CreateTask) for c in first.commands)

    waiting = set(filter(must_wait, affected))

    def is_delayed(name: str) -> bool:
        if waiting.isdisjoint(affinity_filters.dependencies(state.services, [name])):
            return False
        return name in waiting or not Headroom(state=state, service=state.services[name]).free

    def position(name: str) -> tuple[bool, bool, tuple[int, int], str]:
        return state.services[name].spec.is_global, is_delayed(name), ranks[name], name

    return sorted(affected, key=position)


def _place_pending(
    state: ClusterState, node: Node, now: datetime
) -> tuple[tuple[str, ...], ClusterState]:
    if not loads.for_state(state).pending:
        return (), state
    commands = scheduler.decide(state, now).commands
    lines = sorted(
        f"{state.tasks[each.task_id].name}  +task on {node.spec.name}"
        for each in commands
        if isinstance(each, AssignTask) and each.node_id == node.id
    )
    return tuple(lines), apply(state, Batch(commands=commands))[0]


def _remaining(state: ClusterState, node: Node, lines: tuple[str, ...]) -> Iterator[str]:
    """Yields the tasks that a drain would leave on the node, unless a line already has them."""
    mentioned = {line.partition("  ")[0] for line in lines}
    for task in sorted(state.tasks_on(node.id), key=lambda each: (each.service, each.slot)):
        if task.wanted and task.name not in mentioned:
            why = drain_status.reason(state, [task])
            yield f"{task.name}  stays on {node.spec.name} for now: {why}"


def _settle(
    state: ClusterState, name: str, now: datetime, new_id: NewId
) -> tuple[tuple[str, ...], ClusterState]:
    """Returns the lines for one service or job, and the state that they leave."""
    if not state.services[name].spec.is_job:
        return services.simulate(state, name, now, new_id, label=_task_name)
    after = state
    for _ in range(2):  # A task is replaced in the round after the one that stops it.
        decision = runs.decide_service(
            after, after.services[name], after.tasks_of(name), now, new_id
        )
        after = apply(after, Batch(commands=decision.commands))[0]
    pending = {task.id: task for task in after.tasks_of(name) if loads.is_pending(task)}
    after = apply(after, Batch(commands=scheduler.decide(after, now, {name: pending}).commands))[0]
    tasks = sorted(after.tasks_of(name), key=lambda task: (task.run, task.slot))
    lines = [line for task in tasks if (line := _job_line(state, after, task))]
    cut = (TRUNCATED,) if len(lines) > PLAN_LINES_MAX else ()
    return (*lines[:PLAN_LINES_MAX], *cut), after


def _task_name(task: Task) -> str:
    return task.name


def _job_line(before: ClusterState, after: ClusterState, task: Task) -> str:
    known, node = before.tasks.get(task.id), names.node_name(after, task)
    if known is None and task.node_id:
        return f"{task.name}  +task on {node}"
    if known is None:
        return f"{task.name}  stays pending: {task.status.message}"
    if known.wanted and not task.wanted:
        return f"{task.name}  -task on {node}" if task.node_id else f"{task.name}  -task"
    return ""
