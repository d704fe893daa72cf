"""Decides which volumes belong to a stack's backup, and where a restore puts them.

The modules warren_stack_backup and warren_stack_restore call this with what the API returns. It
works on views, so that it needs nothing from the managers that earlier releases lack.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from warren.model import containers, image_volumes
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.services import ServiceSpec
from warren.model.views import VolumeView
from warren.model.volumes import MountKind, Volume, VolumeSpec
from warren.state import mounts


@dataclass(frozen=True, slots=True, kw_only=True)
class Target:
    """The node on which a restore puts a volume."""

    node: str
    creates: bool = False
    assigns: bool = False
    """True if the volume exists, and must be assigned to `node` when its data is there."""


def members(
    stack: str, services: Sequence[ServiceSpec], volumes: Iterable[VolumeView]
) -> tuple[VolumeView, ...]:
    """Returns the volumes that the stack owns or its services mount, also in stopped slots."""
    if not stack:
        raise InvalidInput("must not be empty", path="stack")
    names = {spec.name for spec in services}
    mounted = [mount for spec in services for mount in containers.all_mounts(spec)]

    def belongs(view: VolumeView) -> bool:
        return (
            owning_stack(view.volume) == stack
            or not names.isdisjoint(view.services)
            or any(mounts.provides(mount, view.volume.spec.name) for mount in mounted)
        )

    return tuple(view for view in volumes if not view.volume.removing and belongs(view))


def owning_stack(volume: Volume) -> str:
    """Returns the stack that keeps the volume even without services, or an empty string."""
    owner = volume.provenance.owner if volume.provenance is not None else ""
    return owner or volume.spec.labels.get(image_volumes.STACK_LABEL, "")


def host_paths(services: Iterable[ServiceSpec]) -> Iterator[str]:
    """Yields a warning for each path on a node that a service can write to."""
    for spec in services:
        for mount in containers.all_mounts(spec):
            if mount.type is MountKind.BIND and not mount.read_only:
                yield f"the backup omits the host path {mount.source}, which {spec.name} mounts"


def other_users(services: Iterable[ServiceSpec], volumes: Iterable[VolumeView]) -> Iterator[str]:
    """Yields a warning for each service outside the stack that is stopped with it."""
    own = {spec.name for spec in services}
    for view in volumes:
        for name in sorted(set(view.services) - own):
            volume = view.volume.spec.name
            yield f"{name} is not in the stack, but stops too because it uses volume {volume}"


def targets(
    saved: Sequence[VolumeSpec],
    existing: Mapping[str, VolumeView],
    ready: Collection[str],
    fallback: str = "",
) -> dict[str, Target]:
    """Returns the target of each saved volume, whose `node` is where it was at the backup.

    A volume stays on its node if that is among the `ready` ones. Any other joins the volumes that
    it shared a node with, because a task may mount both. Raises FailedPrecondition if the user must
    choose a `fallback` node.
    """
    if fallback and fallback not in ready:
        raise FailedPrecondition(f"node {fallback} is not a ready node of the cluster")
    found: dict[str, Target] = {}
    for spec in saved:
        view = existing.get(spec.name)
        if view is not None and view.volume.node_name in ready:
            found[spec.name] = Target(node=view.volume.node_name, assigns=view.node_left)
    for spec in (each for each in saved if each.name not in found):
        view = existing.get(spec.name)
        if view is not None and view.volume.node_name and not view.node_left and not fallback:
            raise FailedPrecondition(
                f"volume {spec.name} is on {view.volume.node_name}, which is not ready: wait for "
                "it, or abandon the data there and choose another node with -e stack_node=NODE"
            )
        neighbors = [each.name for each in saved if each.node == spec.node and each.name in found]
        neighbors.sort(key=lambda name: not _share_a_service(view, existing.get(name)))
        choices = (*(found[name].node for name in neighbors), fallback, spec.node)
        only = next(iter(ready)) if len(ready) == 1 else ""
        node = next((each for each in choices if each in ready), only)
        if not node:
            raise FailedPrecondition(
                f"volume {spec.name} was on {spec.node}, which is not a ready node of the cluster: "
                "choose a node with -e stack_node=NODE"
            )
        found[spec.name] = Target(node=node, creates=view is None, assigns=view is not None)
    return found


def _share_a_service(one: VolumeView | None, other: VolumeView | None) -> bool:
    return bool(one and other and set(one.services) & set(other.services))
