"""Filters nodes by whether they can provide a task's volumes and bind mounts.

`filters.py` uses this. The volume invariants are in `state/mounts.py`, and `apply` rejects any
violation that these filters miss.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Protocol as TypingProtocol

from warren.core.placement.explanations import format_rejections
from warren.model import containers
from warren.model.image_volumes import is_within
from warren.model.nodes import Node
from warren.model.services import TaskTemplate
from warren.model.volumes import LOCAL, MountKind
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.state.mounts import VolumeBinding


class VolumeTarget(TypingProtocol):
    """The part of `filters.NodeUsage` that these filters read."""

    @property
    def node(self) -> Node: ...
    @property
    def writers(self) -> Mapping[str, int]: ...


@dataclass(frozen=True, slots=True)
class OnVolumeNode:
    """Requires the node that a volume is bound to."""

    tie: VolumeBinding

    def passes(self, usage: VolumeTarget) -> bool:
        return usage.node.id == self.tie.node_id

    def explain(self, count: int, total: int) -> str:
        lacks = f"volume {self.tie.volume}, which is on {self.tie.node_name}"
        part = (f"does not have {lacks}", f"do not have {lacks}")
        return format_rejections(count, total, f"no node has {lacks}", part)


@dataclass(frozen=True, slots=True)
class HasDriver:
    """Requires the node to have a volume's driver."""

    driver: str

    def passes(self, usage: VolumeTarget) -> bool:
        return self.driver in usage.node.description.volume_drivers

    def explain(self, count: int, total: int) -> str:
        lacks = f"volume driver {self.driver}"
        part = (f"does not have {lacks}", f"do not have {lacks}")
        return format_rejections(count, total, f"no node has {lacks}", part)


@dataclass(frozen=True, slots=True)
class AllowsBind:
    """Requires the node's owner to allow bind mounts of the path."""

    path: str

    def passes(self, usage: VolumeTarget) -> bool:
        return is_below(self.path, usage.node.description.bind_paths)

    def explain(self, count: int, total: int) -> str:
        what = f"let tasks mount {self.path}"
        part = (f"does not {what} (bind_paths)", f"do not {what} (bind_paths)")
        return format_rejections(
            count, total, f"no node lets tasks mount {self.path} (bind_paths)", part
        )


@dataclass(frozen=True, slots=True)
class HasNoWriter:
    """Requires that no task in the cluster writes to the unshared volume."""

    volume: str

    def passes(self, usage: VolumeTarget) -> bool:
        return not usage.writers.get(self.volume)

    def explain(self, count: int, total: int) -> str:
        part = f"cannot use volume {self.volume} while another task writes to it"
        return format_rejections(
            count, total, f"another task is writing to volume {self.volume}", (part, part)
        )


@dataclass(frozen=True, slots=True)
class NotMoving:
    """Rejects every node while a move needs the volume to be unused."""

    volume: str
    target: str

    def passes(self, usage: VolumeTarget) -> bool:  # noqa: ARG002 - the Protocol's parameter
        return False

    def explain(self, count: int, total: int) -> str:
        part = f"cannot use volume {self.volume} while it moves to {self.target}"
        return format_rejections(count, total, self.reason, (part, part))

    @property
    def reason(self) -> str:
        return f"volume {self.volume} is being moved to {self.target}"


@dataclass(frozen=True, slots=True)
class Unavailable:
    """Rejects every node while a volume is held, or its data is missing."""

    reason: str

    def passes(self, usage: VolumeTarget) -> bool:  # noqa: ARG002 - the Protocol's parameter
        return False

    def explain(self, count: int, total: int) -> str:
        part = f"must wait, because {self.reason}"
        return format_rejections(count, total, self.reason, (part, part))


def is_below(path: str, allowed: Iterable[str]) -> bool:
    """Returns whether the path is one of the allowed paths or is inside one."""
    return any(is_within(path, each) for each in allowed)


def node_filters(
    state: ClusterState, template: TaskTemplate
) -> tuple[OnVolumeNode | HasDriver | AllowsBind, ...]:
    """Returns the mount filters that do not depend on the node's other tasks."""
    if not containers.all_mounts(template):
        return ()
    names = dict.fromkeys([LOCAL])  # An agent without the local driver does not support mounts.
    for mount in mounts.volume_mounts(template):
        volume = state.volumes.get(mount.source)
        if volume is not None:
            names[volume.spec.driver] = None
    ties = dict.fromkeys(mounts.bindings(state, template))
    binds = (
        mount.source for mount in containers.all_mounts(template) if mount.type is MountKind.BIND
    )
    return (
        *(OnVolumeNode(tie) for tie in ties),
        *(HasDriver(name) for name in names),
        *(AllowsBind(path) for path in dict.fromkeys(binds)),
    )


def writer_filters(
    state: ClusterState, template: TaskTemplate
) -> tuple[HasNoWriter | NotMoving | Unavailable, ...]:
    """Returns the filters that limit each unshared volume to one writer, or to none in a move."""
    if not containers.all_mounts(template):
        return ()
    if (blocking := mounts.blocking_move(state, template)) is not None:
        return (NotMoving(blocking[0], blocking[1].target),)
    writers = tuple(
        HasNoWriter(name)
        for name in sorted(mounts.writable_volumes(template))
        if (volume := state.volumes.get(name)) is not None and not volume.spec.shared
    )
    reason = mounts.first_unavailable(state, template)
    return (Unavailable(reason), *writers) if reason else writers


def explain_volume_node(tied: OnVolumeNode, others: str | None) -> str:
    """Explains why a task that is bound to a volume's node cannot be placed.

    `others` says why that node fails the filters. It is None if the node has left the cluster.
    """
    tie = tied.tie
    help_ = f"if the node will not return, run warren volume release {tie.volume}"
    if tie.lost_writer:
        what = f"volume {tie.volume} was last written by {tie.lost_writer} on {tie.node_name}"
    else:
        what = f"volume {tie.volume} is on {tie.node_name}"
    if others is None:
        return f"{what}, which has left the cluster: {help_}"
    return f"{what}, which {others}" + (f": {help_}" if "is not ready" in others else "")
