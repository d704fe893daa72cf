"""Advances live moves, in the same pass as the controllers for services.

    any phase   a node of the move is down or gone         -> FAILED
    before STOPPING, the drain that started it has ended   -> CANCELED
    before STOPPING, the target cannot get an image        -> FAILED
    WAITING     the target can no longer take the tasks    -> FAILED
                a rollout, a job, min_healthy or a pull is in the way -> wait, and say why
                otherwise                                  -> STOPPING, and stop the tasks
    STOPPING    no task has the volumes                    -> FINISHING

`manager/leader/volume_mover.py` ends COPYING and FINISHING, which depend on the workers. A stopped
task is replaced as usual, and its replacement stays pending until the move has ended.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from warren.core.base.decisions import Decision, merge_decisions
from warren.core.placement import disruptions, eligibility
from warren.core.rollouts.prepull import PrepullStatus
from warren.core.traffic import drain
from warren.core.volume_moves import drains, groups, images
from warren.core.volume_moves.groups import MoveGroup
from warren.model.nodes import Node, NodeState
from warren.model.services import Service
from warren.model.volume_moves import MovePhase, VolumeMove
from warren.model.volumes import Volume
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, Command, SetVolumeMove


def decide(
    state: ClusterState,
    now: datetime,
    new_id: Callable[[], str],
    unreported: Collection[str] = (),
    prepulls: Mapping[str, PrepullStatus] | None = None,
) -> Decision:
    """Advances the live moves, and starts those that drains need.

    `prepulls` holds the moves whose target does not have their images yet, by ID.
    """
    index = _index(state)
    decisions = []
    for move_id, volumes in index.moves.items():
        commands = _advance(state, volumes, now, unreported, (prepulls or {}).get(move_id))
        if commands:  # The next move must count the tasks that this one stops.
            state, _ = apply(state, Batch(commands=commands))
            decisions.append(Decision(commands=commands))
    for node_id in index.drained:
        decisions.append(drains.decide(state, state.nodes[node_id], now, new_id))
        if decisions[-1].commands:
            state, _ = apply(state, Batch(commands=decisions[-1].commands))
    return merge_decisions(decisions)


def live_moves(state: ClusterState) -> Mapping[str, Sequence[Volume]]:
    """Returns the volumes of each live move, by move ID."""
    return _index(state).moves


def completion(
    state: ClusterState, move_id: str, checksums: Mapping[str, str], now: datetime
) -> SetVolumeMove:
    """Returns the command that ends a move whose copies are verified."""
    volumes = live_moves(state)[move_id]
    problem = _lost_node(state, volumes[0]) or _problem(groups.of_volume(state, volumes[0]))
    if problem:
        return SetVolumeMove(id=move_id, phase=MovePhase.FAILED, message=problem, now=now)
    return SetVolumeMove(id=move_id, phase=MovePhase.DONE, checksums=checksums, now=now)


def move_of(volume: Volume) -> VolumeMove:
    """Returns the move of a volume that has one."""
    assert volume.move is not None
    return volume.move


@dataclass(frozen=True, slots=True)
class _Index:
    """What there is to decide. It is cached, because it is empty in almost every pass."""

    volumes: Mapping[str, Volume] | None = None
    nodes: Mapping[str, Node] | None = None
    moves: Mapping[str, Sequence[Volume]] = field(default_factory=dict)
    drained: Sequence[str] = ()
    """The IDs of the nodes whose drains move volumes."""


def _index(state: ClusterState) -> _Index:
    known = state.cache.newest(_Index)
    if known.volumes is state.volumes and known.nodes is state.nodes:
        return known
    moves: dict[str, list[Volume]] = {}
    moving = (each for each in state.volumes.values() if each.is_moving)
    for volume in sorted(moving, key=lambda each: each.spec.name):
        moves.setdefault(move_of(volume).id, []).append(volume)
    drained = sorted(n for n in eligibility.leaving_nodes(state) if state.nodes[n].moves_volumes)
    return state.cache.keep(_Index(state.volumes, state.nodes, moves, drained))


def _advance(
    state: ClusterState,
    volumes: Sequence[Volume],
    now: datetime,
    unreported: Collection[str],
    prepull: PrepullStatus | None,
) -> tuple[Command, ...]:
    move = move_of(volumes[0])

    def enter(phase: MovePhase, message: str = "") -> tuple[Command, ...]:
        if (phase, message) == (move.phase, move.message):
            return ()
        return (SetVolumeMove(id=move.id, phase=phase, message=message, now=now),)

    if problem := _lost_node(state, volumes[0]):
        return enter(MovePhase.FAILED, problem)
    is_drained = state.nodes[volumes[0].node_id].moves_volumes
    if move.drain_version and not is_drained and not move.blocks_tasks:
        return enter(MovePhase.CANCELED)
    if prepull is not None and prepull.failed:
        return enter(MovePhase.FAILED, prepull.failed)
    if move.phase not in (MovePhase.WAITING, MovePhase.STOPPING):
        return ()
    group = groups.of_volume(state, volumes[0])
    if move.phase is MovePhase.STOPPING:
        return _stops(group, now) if group.placed_tasks else enter(MovePhase.FINISHING)
    if reason := _wait_reason(group, now, unreported):
        return enter(MovePhase.WAITING, reason)
    if problem := _problem(group):
        return enter(MovePhase.FAILED, problem)
    if prepull is not None:  # The images have changed since COPYING, or the leader has.
        return enter(MovePhase.WAITING, images.WAITING_MESSAGE)
    return *enter(MovePhase.STOPPING), *_stops(group, now)


def _lost_node(state: ClusterState, volume: Volume) -> str:
    move = move_of(volume)
    for node_id, name in ((volume.node_id, move.source), (move.target_id, move.target)):
        node = state.nodes.get(node_id)
        if node is None:
            return f"{name} has left the cluster"
        if node.status.state is NodeState.DOWN:
            return f"{name} is down"
    return ""


def _problem(group: MoveGroup) -> str:
    """Repeats the checks of the request, because the cluster changes while the data is copied."""
    move = move_of(group.volumes[0])
    for volume in group.volumes:
        if volume.move is None or volume.move.id != move.id:
            return f"a service now also needs volume {volume.spec.name}, which is on {move.source}"
    return group.source_problem() or group.target_problem(group.state.nodes[move.target_id])


def _stops(group: MoveGroup, now: datetime) -> tuple[Command, ...]:
    """Stops the tasks of services. The task of a job ends by itself."""
    wanted = (task for task in group.placed_tasks if task.wanted and not task.run)
    services = group.state.services
    return tuple(each for task in wanted for each in drain.stop(services[task.service], task, now))


def _wait_reason(group: MoveGroup, now: datetime, unreported: Collection[str]) -> str:
    move = move_of(group.volumes[0])
    for node_id, name in ((group.volumes[0].node_id, move.source), (move.target_id, move.target)):
        if node_id in unreported:
            return f"waiting for {name} to report to the leader"
    for task in group.placed_tasks:
        if task.run:
            return f"waiting for run {task.run} of job {task.service} to finish"
    reasons = (_service_wait_reason(group, each, now, unreported) for each in group.services)
    return next(filter(None, reasons), "")


def _service_wait_reason(
    group: MoveGroup, service: Service, now: datetime, unreported: Collection[str]
) -> str:
    """Returns why the service cannot spare its tasks in the group now, or "" if it can."""
    name = service.spec.name
    own = [task for task in group.placed_tasks if task.service == name and task.wanted]
    is_requested = not move_of(group.volumes[0]).drain_version
    if service.live_rollout is not None and is_requested and any(task.ready for task in own):
        return f"waiting for the rollout of {name} to end"
    budget = disruptions.budget_of(group.state, service, now, unreported)
    refusal = budget.refusal(own, disruptions.Interruption())
    return f"waiting for {name}: {refusal}" if refusal else ""
