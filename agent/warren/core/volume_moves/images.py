"""Determines which images the target of a move needs, and predicts whether it can get them.

`manager/leader/prepuller.py` pulls them while the volumes are copied, and `phases.py` stops no task
before that has succeeded. The prediction serves dry runs, which must not pull anything.
"""

from collections.abc import Collection, Container, Iterable

from warren.core.images import copies
from warren.core.placement import desired_revisions
from warren.core.rollouts import prepull
from warren.model import containers
from warren.model.services import PullPolicy, Service, TaskTemplate
from warren.model.tasks import TaskState
from warren.model.views import NodeImages
from warren.state import images, mounts
from warren.state.cluster import ClusterState

WAITING_MESSAGE = "pulling the images of its tasks"


def needed(state: ClusterState, node_id: str, volumes: Collection[str]) -> tuple[TaskTemplate, ...]:
    """Returns the containers that replace those which moving the node's volumes stops.

    Each is reduced to the fields that say how to get its image.
    """
    stopped = {
        task.service
        for task in state.tasks_on(node_id)
        if task.wanted and not task.run and not task.status.state.terminal
        if any(mount.source in volumes for mount in mounts.volume_mounts(task.template))
    }
    found: list[TaskTemplate] = []
    for name in sorted(stopped):
        for template in _successors(state.services[name]):
            for pull in map(_pull_settings, containers.containers_of(template)):
                if pull not in found:
                    found.append(pull)
    return tuple(found)


def needed_by_source(
    state: ClusterState, node_id: str, needed: Iterable[TaskTemplate]
) -> tuple[TaskTemplate, ...]:
    """Returns the containers that are new to the source, where the tasks start if a move fails."""
    running = (task for task in state.tasks_on(node_id) if task.status.state is TaskState.RUNNING)
    present = {image for task in running for image in containers.all_images(task.template)}
    return tuple(each for each in needed if each.image not in present)


def needs_registry(container: TaskTemplate, present: NodeImages) -> bool:
    """Returns whether a node with these images pulls the container's image from its registry."""
    if container.pushed or container.pull is PullPolicy.NEVER:
        return False
    return container.pull is PullPolicy.ALWAYS or not prepull.is_listed(container.image, present)


def problem(
    state: ClusterState, container: TaskTemplate, present: NodeImages, connected: Container[str]
) -> str:
    """Returns why a node cannot get an image that does not come from a registry, or "".

    `connected` has the IDs of the nodes that have a session with the leader.
    """
    if not container.pushed:
        return prepull.policy_problem(container, present)
    image = state.images.get(images.digest_of(container.image))
    holders = copies.live_holders(state, image) if image is not None else ()
    if any(each.id in connected for each in holders) or prepull.is_listed(container.image, present):
        return ""
    return f"no node that holds pushed image {container.image.partition('@')[0]} is connected"


def _successors(service: Service) -> list[TaskTemplate]:
    """Returns the templates that a new task may get. During a rollout, that depends on its slot."""
    rollout = service.live_rollout
    if rollout is None:
        return [service.spec]
    revisions = (rollout.from_revision, *(() if rollout.backwards else (rollout.to_revision,)))
    found = (desired_revisions.template_for(service, each) for each in revisions)
    return [each for each in found if each is not None]


def _pull_settings(container: TaskTemplate) -> TaskTemplate:
    return TaskTemplate(
        image=container.image,
        pull=container.pull,
        pushed=container.pushed,
        registry_auth=container.registry_auth,
        registry_secret=container.registry_secret,
    )
