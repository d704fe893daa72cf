"""Decides whether nodes must pre-pull the new image before a rollout stops the first old task.

If the new task starts alongside the old one, a pull causes no downtime. If the old task must stop
first, because of `order` or because both cannot run on one node, the service would be down during
the pull, or until the rollback if the image does not exist. Nodes therefore pull in advance
(`manager/leader/prepuller.py`). Only the leader tracks their progress. A new leader requests the
pulls again, which is cheap.
"""

from dataclasses import dataclass

from warren.core.placement import desired_revisions
from warren.core.placement.headroom import Headroom
from warren.model import containers
from warren.model.image_names import full_name, repository_of
from warren.model.rollouts import RolloutPhase, RolloutState, UpdateOrder
from warren.model.services import PullPolicy, Service, TaskTemplate
from warren.model.views import NodeImages, RolloutPlan
from warren.state.cluster import ClusterState

WAITING_MESSAGE = "pulling the new image before stopping an old task"


@dataclass(frozen=True, slots=True)
class PrepullStatus:
    """The status of a rollout or a volume move whose images are not on its nodes yet."""

    failed: str = ""
    """The reason why the pull failed, or "" while it is in progress."""


def is_needed(state: ClusterState, service: Service) -> bool:
    """Returns whether the service's rollout changes the image and is about to stop its first
    task.
    """
    rollout = service.live_rollout
    if rollout is None or service.removing or rollout.state is not RolloutState.RUNNING:
        return False
    if rollout.phase is not RolloutPhase.REPLACE or rollout.batches:
        return False
    before = desired_revisions.template_for(service, rollout.from_revision)
    if before is None or containers.all_images(before) == containers.all_images(service.spec):
        return False
    stops_first = rollout.policy.order is UpdateOrder.STOP_FIRST
    return stops_first or Headroom(state=state, service=service).exclusive


def target_nodes(plan: RolloutPlan) -> frozenset[str]:
    """Returns the names of the nodes where a new task starts while its slot has no other.

    An empty slot counts, because a restart or a drain may just have stopped its task.
    """
    return frozenset(
        move.node
        for step in plan.steps
        for move in step.moves
        if move.action == "stop_first" or (move.action == "start" and not move.from_node)
    )


def forbids_pull(container: TaskTemplate) -> bool:
    """Returns whether the image must be on the node already. A pushed image is always fetched."""
    return container.pull is PullPolicy.NEVER and not container.pushed


def policy_problem(container: TaskTemplate, present: NodeImages) -> str:
    """Returns why the pull policy keeps a node with these images from running it, or ""."""
    if not forbids_pull(container) or is_listed(container.image, present):
        return ""
    return f"{present.node} does not have image {container.image}, and the pull policy is never"


def is_listed(image: str, present: NodeImages) -> bool:
    """Returns whether the node may have the image.

    A node does not list the digests of an image that has a tag, so any tag of the repository counts
    for a name with a digest.
    """
    names = {name for each in present.images for name in each.names}
    tagged = {repository_of(name) for name in names if "@" not in name}
    return full_name(image) in names or ("@" in image and repository_of(image) in tagged)
