"""Describes the images that a node must pull before a task stops for its successor there.

`disruptions.py` asks for a pull, and `manager/leader/prepuller.py` performs it. Only the leader
remembers the result. A new leader asks again, which is cheap if the node has the image.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from warren.model import containers
from warren.model.nodes import Node
from warren.model.services import PullPolicy, TaskTemplate
from warren.model.tasks import Task, TaskState

PullResults = Mapping[str, str]
"""The error of each pull that has ended recently, or "" after a success, by `ImagePull.key`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ImagePull:
    """The images of one successor."""

    key: str
    """A description that is the same for all successors that need the same pull."""
    service: str
    node_id: str
    containers: tuple[TaskTemplate, ...]


def pull_for(old: Task, successor: Task, node: Node) -> ImagePull | None:
    """Returns what the node must pull, or None if the old task shows that it has every image.

    A task that is not running has nothing to lose by a failed pull.
    """
    if old.status.state is not TaskState.RUNNING:
        return None
    present = containers.all_images(old.template) if old.node_id == node.id else ()
    needed = tuple(containers.containers_of(successor.template))
    if all(each.image in present and not _is_pulled_again(each) for each in needed):
        return None
    images = ", ".join(each.image for each in needed)
    key = f"{images} for {successor.service} on {node.spec.name}"
    return ImagePull(key=key, service=successor.service, node_id=node.id, containers=needed)


def _is_pulled_again(container: TaskTemplate) -> bool:
    return container.pull is PullPolicy.ALWAYS and not container.pushed
