"""Moves the local volumes off a node whose drain asks for that.

A node copies one group of volumes at a time, and a service has one move at a time. The tasks keep
running on the node until their move stops them. After a failed move, they start there again, and
the move is retried a few times, on another target if there is one. Volumes stay on the node if
their tasks could not run anywhere else in any case.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.base.decisions import Decision, earliest, is_in_future
from warren.core.placement import filters, loads, pinning, ranking_filters, slot_filters, vacancies
from warren.core.volume_moves import groups, requests
from warren.core.volume_moves.groups import MoveGroup
from warren.model.nodes import Availability, Node, NodeRole
from warren.model.volume_moves import MovePhase, VolumeMove
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, Command

ATTEMPTS_MAX = 3
RETRY_AFTER = timedelta(seconds=30)


@dataclass(frozen=True, slots=True, kw_only=True)
class _Step:
    """What a drain does next with a group: it moves to `target`, or waits for `reason`."""

    target: Node | None = None
    reason: str = ""


def decide(state: ClusterState, node: Node, now: datetime, new_id: Callable[[], str]) -> Decision:
    """Starts the node's next move, and restarts the tasks that a failed move has stopped."""
    found = tuple(movable_groups(state, node))
    restarts = [each for group in found for each in _restart(group, node, now)]
    if restarts or any(_is_copying(group) for group in found):
        return Decision(commands=tuple(restarts))
    wake_ups = []
    for group in found:
        failed = _failed_move(group, node)
        retry_at = failed.ended_at + RETRY_AFTER if failed and failed.ended_at else now
        if retry_at > now and not is_in_future(retry_at, now):
            wake_ups.append(retry_at)
        elif (target := _next_step(group, node).target) is not None:
            begin = replace(
                requests.begin(group, target, now, new_id),
                drain_version=node.version,
                failed_targets=_failed_targets(failed),
            )
            return Decision(commands=(begin,))
    return Decision(wake_at=earliest(wake_ups))


def movable_groups(state: ClusterState, node: Node) -> Iterator[MoveGroup]:
    """Yields the groups of volumes that the node's drain has yet to move."""
    if not node.moves_volumes:
        return
    for group in groups.on_node(state, node.id):
        is_pinned = any(
            use.service.spec.is_global
            or pinning.for_template(state, use.service, use.template, node)
            for use in group.uses
        )
        if not is_pinned:
            yield group


def targets(group: MoveGroup, node: Node) -> Iterator[Node]:
    """Yields the nodes that can take the group, in the order in which a new drain tries them."""
    ranked = (each.node for each in _ranked_targets(group, node, ()))
    return (each for each in ranked if not group.target_problem(each))


def progress(group: MoveGroup, node: Node) -> str:
    """Describes the move of a group, or why it has not started."""
    volume = group.volumes[0]
    name = volume.spec.name
    if volume.move is not None and volume.move.live:
        return f"volume {name} {volume.move.summary}"
    step, failed = _next_step(group, node), _failed_move(group, node)
    if step.reason:
        return step.reason
    if failed is not None:
        return f"volume {name} {failed.summary}; the drain will try again"
    return f"volume {name} is waiting for its turn to move"


def planned_outcomes(state: ClusterState, node: Node) -> dict[str, str]:
    """Describes, by task name, what the drain does with the tasks whose volumes it moves."""
    outcomes = {}
    for group in movable_groups(state, node):
        here, reason = node.spec.name, _next_step(group, node).reason
        moves = f"stop on {here} once volume {group.names[0]} is copied, and start on its new node"
        outcome = f"stays on {here} for now: {reason}" if reason else moves
        outcomes.update({task.name: outcome for task in group.placed_tasks if task.wanted})
    return outcomes


def _is_copying(group: MoveGroup) -> bool:
    moves = (each.move for each in group.volumes if each.move is not None)
    return any(move.live and move.phase is not MovePhase.WAITING for move in moves)


def _failed_move(group: MoveGroup, node: Node) -> VolumeMove | None:
    """Returns the group's last move if this drain started it, and it has ended without success."""
    move = group.volumes[0].move
    is_failed = move is not None and move.phase in (MovePhase.FAILED, MovePhase.CANCELED)
    return move if move and is_failed and move.drain_version == node.version else None


def _failed_targets(failed: VolumeMove | None) -> tuple[str, ...]:
    return (*failed.failed_targets, failed.target_id) if failed is not None else ()


def _next_step(group: MoveGroup, node: Node) -> _Step:
    name, failed = group.names[0], _failed_move(group, node)
    tried = _failed_targets(failed)
    if failed and (failed.phase is MovePhase.CANCELED or len(tried) >= ATTEMPTS_MAX):
        hint = f"run warren volume move {name} NODE"
        return _Step(reason=f"volume {name} {failed.summary}; {hint}")
    if problem := group.source_problem():
        return _Step(reason=problem)
    moving = [each for each in group.state.volumes.values() if each.is_moving]
    services = {each.spec.name for each in group.services}
    for other in moving:
        if other in group.volumes or services & set(mounts.users(group.state, other.spec.name)):
            return _Step(reason=f"volume {name} is waiting for the move of {other.spec.name}")
    problems = []
    for usage in _ranked_targets(group, node, tried):
        problems.append(group.target_problem(usage.node))
        if not problems[-1]:
            return _Step(target=usage.node)
    why = "; ".join(problems[:3]) + ("; ..." if len(problems) > 3 else "")
    return _Step(reason=f"no node can take volume {name}: {why or 'there is no other worker'}")


def _ranked_targets(group: MoveGroup, node: Node, tried: tuple[str, ...]) -> list[filters.NodeInfo]:
    """Returns the other workers, best first. Tasks and volumes count once they are on their way."""
    services = {each.spec.name for each in group.services}
    arriving = Counter(
        each.move.target_id for each in group.state.volumes.values() if each.move and each.move.live
    )
    own_arriving = Counter[str]()
    for task in loads.for_state(group.state).pending.values():  # Its volume may just have moved.
        node_ids = {tie.node_id for tie in mounts.bindings(group.state, task.template)}
        arriving.update(node_ids)
        own_arriving.update(node_ids if task.service in services else ())

    tied = Counter[str]()
    for use in group.uses:
        tied |= slot_filters.other_slots(group.state, use.service.spec, use.template)
    specs = [each.spec for each in group.services]

    def rank(usage: filters.NodeInfo) -> tuple[int, int, float, int, str]:
        own = sum(usage.live_by_service.get(each, 0) for each in services)
        load = usage.tasks + arriving[usage.node.id]
        return (
            tried.count(usage.node.id),
            max(own + own_arriving[usage.node.id], tied[usage.node.id]),
            -ranking_filters.total_score(group.state, specs, usage.node),
            load,
            usage.node.spec.name,
        )

    others = (each for each in group.nodes.values() if each.node.id != node.id)
    return sorted((e for e in others if NodeRole.WORKER in e.node.spec.roles), key=rank)


def _restart(group: MoveGroup, node: Node, now: datetime) -> tuple[Command, ...]:
    """Places a task that a failed move has stopped. The scheduler avoids the drained node."""
    move = group.volumes[0].move
    if move is None or move.blocks_tasks or move.phase is MovePhase.DONE:
        return ()
    is_overdue = node.drain_deadline is not None and node.drain_deadline <= now
    if is_overdue or not (move.stopped_at or move.failed_targets):
        return ()
    state, taken = group.state, {(task.service, task.slot) for task in group.placed_tasks}
    vacant = vacancies.for_state(state)
    for task in group.pending_tasks:
        if (task.service, task.slot) in taken or task.slot not in vacant.get(task.service, ()):
            continue
        ports = state.services[task.service].spec.ports
        needs = filters.filters_for(task.service, task.template, ports, state)
        needs = tuple(each for each in needs if each != filters.Available(Availability.DRAIN))
        if filters.passes_all(needs, group.nodes[node.id]):
            return (AssignTask(task_id=task.id, node_id=node.id, now=now),)
    return ()
