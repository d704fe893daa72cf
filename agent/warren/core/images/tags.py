"""Finds the digest that a stack already runs under an image's name."""

from collections.abc import Iterator

from warren.model import containers
from warren.model.image_names import full_name
from warren.model.services import Service, ServiceSpec
from warren.state import images
from warren.state.cluster import ClusterState

UNKNOWN = "unknown"
"""Stands for the digest of a sidecar that is not pinned, which its node does not report."""


def deployed_digests(state: ClusterState, stack: str, image: str) -> set[str]:
    """Returns the digests to which the stack's services pin the tag, or that their tasks run."""
    services = (each for each in state.services.values() if each.spec.stack == stack)
    return {
        digest
        for service in services
        if not service.removing
        for digest in _digests(state, service, full_name(image))
    }


def _digests(state: ClusterState, service: Service, tag: str) -> Iterator[str]:
    for name, view in containers.by_name(service.spec).items():
        if view.pushed or full_name(view.image.partition("@")[0]) != tag:
            continue
        if digest := images.digest_of(view.image):
            yield digest
        elif running := _running_digests(state, service):
            yield from running if name == containers.MAIN else (UNKNOWN,)


def _running_digests(state: ClusterState, service: Service) -> set[str]:
    """Returns the digests of the live tasks, or those of the last tasks if none is live."""
    name, image = service.spec.name, service.spec.image
    tasks = [t for t in state.tasks_of(name) if t.template.image == image and t.status.image_digest]
    live = [task for task in tasks if not task.status.state.terminal]
    return {task.status.image_digest for task in live or tasks}


def pins_running_image(state: ClusterState, spec: ServiceSpec) -> bool:
    """Returns whether the spec adds the digest that all tasks already run to the service's tag."""
    service = state.services.get(spec.name)
    tag, _, digest = spec.image.partition("@")
    if service is None or not digest or spec.pushed or service.spec.image != tag:
        return False
    live = (task for task in state.tasks_of(spec.name) if not task.status.state.terminal)
    is_known = all(task.status.image_digest == digest for task in live)
    return is_known and not service.live_rollout and _running_digests(state, service) == {digest}
