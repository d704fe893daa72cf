"""Checks a user's request to move a volume, and returns its plan and its command."""

from collections.abc import Callable
from datetime import datetime

from warren.core.base import amounts
from warren.core.volume_moves import groups
from warren.core.volume_moves.groups import MoveGroup
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.nodes import Node
from warren.model.units import format_bytes_short
from warren.model.volume_moves import VolumeMovePlan
from warren.model.volumes import Volume
from warren.state.apply.volumes import moving_message
from warren.state.cluster import ClusterState
from warren.state.commands import BeginVolumeMove, Command, ReleaseVolume


def plan(
    state: ClusterState, name: str, node: str, now: datetime, new_id: Callable[[], str]
) -> tuple[VolumeMovePlan, Command | None]:
    """Returns the plan, and no command if the volume is on the node or on its way there.

    Raises NotFound, InvalidInput or FailedPrecondition if the volume cannot move to the node.
    """
    volume, target = _find(state, name, node)
    if volume.move is not None and volume.move.live:
        if volume.move.target_id != target.id:
            raise FailedPrecondition(moving_message(volume))
        return _plan_of(groups.of_volume(state, volume), target, volume.move.id), None
    if volume.node_id == target.id:
        return VolumeMovePlan(source=node, target=node, volumes=(name,)), None
    group = groups.of_volume(state, volume)
    if volume.node_id and (problem := group.source_problem() or _shortage(group)):
        raise FailedPrecondition(problem)
    if busy := next((each for each in group.volumes if each.is_moving), None):
        raise FailedPrecondition(moving_message(busy))
    if problem := group.target_problem(target):
        raise FailedPrecondition(f"cannot move volume {name} to {node}: {problem}")
    if not volume.node_id:  # It has no data yet.
        bind = ReleaseVolume(
            name=name, id=volume.id, node=node, expected_version=volume.version, now=now
        )
        return VolumeMovePlan(target=node, volumes=(name,)), bind
    command = begin(group, target, now, new_id)
    return _plan_of(group, target, command.id), command


def begin(
    group: MoveGroup, target: Node, now: datetime, new_id: Callable[[], str]
) -> BeginVolumeMove:
    """Returns the command that starts to move the group."""
    return BeginVolumeMove(
        id=new_id(),
        name=group.names[0],
        copy_ids={name: new_id() for name in group.names},
        source_id=group.volumes[0].node_id,
        target_id=target.id,
        now=now,
    )


def check_space(found: VolumeMovePlan, available: int) -> None:
    """Raises FailedPrecondition if the volumes do not fit into the target's available bytes."""
    if found.size <= available and available:
        return
    room = f"has room for {format_bytes_short(available)}" if available else "is full"
    needs = f", and the move needs {format_bytes_short(found.size)}" if found.size else ""
    raise FailedPrecondition(
        f"cannot move volume {found.volumes[0]} to {found.target}: its disk {room}{needs}"
    )


def _find(state: ClusterState, name: str, node: str) -> tuple[Volume, Node]:
    volume = state.volumes.get(name)
    if volume is None:
        raise NotFound(f"volume {name} not found")
    if volume.removing:
        raise FailedPrecondition(f"volume {name} is being removed")
    if not volume.is_local:
        raise FailedPrecondition(
            f"volume {name} uses driver {volume.spec.driver}, so it is not on a node: only local "
            "volumes can be moved"
        )
    if not volume.is_directory:
        raise FailedPrecondition(groups.immovable_message(volume))
    if not node:
        raise InvalidInput("is required", path="node")
    target = state.node_named(node)
    if target is None:
        hint = f" (did you mean {node.lower()}?)" if state.node_named(node.lower()) else ""
        raise InvalidInput(f"node {node} not found{hint}", path="node")
    return volume, target


def _shortage(group: MoveGroup) -> str:
    """Returns why the move would wait forever for a service's `min_healthy`, or ""."""
    for service in group.services:
        spec = service.spec
        stopped = {t.slot for t in group.placed_tasks if t.service == spec.name and t.ready}
        least = amounts.min_healthy(spec.policy, spec.replicas) if spec.policy.min_healthy else 0
        if stopped and spec.replicas - len(stopped) < least:
            return (
                f"moving volume {group.names[0]} stops {len(stopped)} of the {spec.replicas} tasks "
                f"of service {spec.name}, whose min_healthy is {spec.policy.min_healthy}"
            )
    return ""


def _plan_of(group: MoveGroup, target: Node, move_id: str) -> VolumeMovePlan:
    return VolumeMovePlan(
        id=move_id,
        source=group.volumes[0].node_name,
        target=target.spec.name,
        volumes=group.names,
        tasks=tuple(task.name for task in group.placed_tasks if task.wanted and not task.run),
    )
