"""Finds pushed images by reference, and the services that need them."""

from collections.abc import Iterator, Mapping

from warren.model import containers
from warren.model.pushed_images import UNBUILT_DIGEST, PushedImage, pushed_name
from warren.model.services import Service, TaskTemplate
from warren.state.cluster import ClusterState


def find(state: ClusterState, reference: str) -> PushedImage | None:
    """Returns the image with this name or digest. In `name@digest`, only the digest counts."""
    if not state.images:
        return None
    if digest := digest_of(reference):
        image = state.images.get(digest)
        return image if image is not None and not image.removing else None
    name = pushed_name(reference)
    return next((each for each in state.images.values() if name in each.names), None)


def digest_of(reference: str) -> str:
    """Returns the digest in a reference, or an empty string if it has none."""
    is_bare = reference.startswith("sha256:") and len(reference) == len(UNBUILT_DIGEST)
    return reference if is_bare else reference.partition("@")[2]


def digests_in(template: TaskTemplate) -> tuple[str, ...]:
    """Returns the digests of the pushed images of all containers of a template."""
    if not template.pushed and not template.sidecars:
        return ()
    views = containers.containers_of(template)
    return tuple(digest_of(view.image) for view in views if view.pushed)


def users(state: ClusterState) -> Mapping[str, tuple[str, ...]]:
    """Returns what needs each pushed image, by digest. Images that nothing needs are omitted."""
    found: dict[str, dict[str, None]] = {}
    for name in sorted(state.services):
        current = digests_in(state.services[name].spec)
        for user, template in _templates(state.services[name]):
            for digest in digests_in(template):
                text = f"service {name}" if digest in current else user
                found.setdefault(digest, {})[text] = None
    return {digest: tuple(each) for digest, each in found.items()}


def _templates(service: Service) -> Iterator[tuple[str, TaskTemplate]]:
    """Yields every template from which the service can still create a task."""
    name = service.spec.name
    yield f"service {name}", service.spec
    for revision in service.revisions:
        yield f"revision {revision.number} of {name}", revision.template
    for run in service.runs:
        if run.template is not None:
            yield f"run {run.number} of {name}", run.template
