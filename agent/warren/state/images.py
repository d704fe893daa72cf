"""Finds pushed images by reference, and the services that need them."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from warren.model.pushed_images import UNBUILT_DIGEST, PushedImage, pushed_name
from warren.model.services import Service, TaskTemplate
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True)
class _Users:
    """The cached result of `users`. A prune asks for it once for each image that it removes."""

    services: Mapping[str, Service] | None = None
    by_digest: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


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
    own = (template.image,) if template.pushed else ()
    return tuple(map(digest_of, (*own, *(each.image for each in template.sidecars if each.pushed))))


def needs(state: ClusterState) -> Mapping[str, tuple[str, ...]]:
    """Returns `users`, and a task for each image that only live tasks still need.

    A task can outlive its revision or run. Only such a template creates tasks, so checking `users`
    again when the log applies a removal is enough.
    """
    found = dict(users(state))
    for task in state.tasks.values():
        for digest in () if task.status.state.terminal else digests_in(task.template):
            found.setdefault(digest, (f"task {task.name}",))
    return found


def users(state: ClusterState) -> Mapping[str, tuple[str, ...]]:
    """Returns the services, revisions and runs that need each pushed image, by digest."""
    if (known := state.cache.newest(_Users)).services is state.services:
        return known.by_digest
    found: dict[str, dict[str, None]] = {}
    for name in sorted(state.services):
        current = digests_in(state.services[name].spec)
        for user, template in _templates(state.services[name]):
            for digest in digests_in(template):
                text = f"service {name}" if digest in current else user
                found.setdefault(digest, {})[text] = None
    by_digest = {digest: tuple(each) for digest, each in found.items()}
    return state.cache.keep(_Users(state.services, by_digest)).by_digest


def _templates(service: Service) -> Iterator[tuple[str, TaskTemplate]]:
    """Yields every template from which the service can still create a task."""
    name = service.spec.name
    yield f"service {name}", service.spec
    for revision in service.revisions:
        yield f"revision {revision.number} of {name}", revision.template
    for run in service.runs:
        if run.template is not None:
            yield f"run {run.number} of {name}", run.template
