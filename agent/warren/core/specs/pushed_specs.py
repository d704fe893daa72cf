"""Pins the images of a service that name a pushed image to their digests.

The API calls this for every apply, before `image_metadata.py`. A pushed image takes precedence over
a registry's image of the same name, and its metadata comes from its record, so no registry is
asked. An image that the request does not mention stays as it is, even if its name has moved.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from warren.core.images import copies
from warren.core.specs import image_metadata
from warren.core.specs.image_metadata import ImageInspection
from warren.model import containers
from warren.model.errors import FailedPrecondition
from warren.model.images import ImageFindings
from warren.model.pushed_images import UNBUILT_DIGEST, pushed_name
from warren.model.services import ServiceSpec
from warren.state import images
from warren.state.cluster import ClusterState


def pin(state: ClusterState, spec: ServiceSpec, given: Collection[str]) -> ServiceSpec:
    """Returns the spec with the digest and `pushed` set for every container that has such an image.

    `pushed` also remains set if the request requires an image that is missing; see `check`.
    """

    def pinned(name: str, view: ServiceSpec) -> ServiceSpec:
        is_main = name == containers.MAIN
        is_required = view.pushed and ("pushed" if is_main else "sidecars") in given
        if not is_required and ("image" if is_main else "sidecars") not in given:
            stored = state.services.get(spec.name)
            was_pushed = stored.spec.pushed if stored and is_main else view.pushed
            return _with_image(view, view.image, pushed=was_pushed)
        digest, image = images.digest_of(view.image), images.find(state, view.image)
        if image is None:
            return _with_image(view, view.image, pushed=is_required or digest == UNBUILT_DIGEST)
        reference = view.image if digest else f"{view.image}@{image.digest}"
        return _with_image(view, reference, pushed=True)

    return containers.map_containers(spec, pinned)


def _with_image(view: ServiceSpec, image: str, *, pushed: bool) -> ServiceSpec:
    is_same = (view.image, view.pushed) == (image, pushed)
    return view if is_same else replace(view, image=image, pushed=pushed)


def check(state: ClusterState, spec: ServiceSpec, *, dry_run: bool, foresee: bool) -> None:
    """Raises FailedPrecondition if a required image is missing.

    A dry run accepts an image that is yet to be built, and with `foresee` any that an earlier task
    of the playbook may push.
    """
    for path, view in containers.by_path(spec, spec.name).items():
        if not view.pushed or images.find(state, view.image) is not None:
            continue
        if not foresee and not (dry_run and images.digest_of(view.image) == UNBUILT_DIGEST):
            raise FailedPrecondition(
                f"{path}.image: {view.image} has not been pushed to the cluster; "
                "push it with warren image push, or remove pushed: true"
            )


def inspections(
    state: ClusterState, spec: ServiceSpec, before: ServiceSpec | None
) -> Mapping[str, ImageInspection]:
    """Returns the metadata of each container's pushed image, by name, if the change needs it."""
    stored = containers.by_name(before) if before is not None else {}
    found = {}
    for name, view in containers.by_name(spec).items():
        old = stored.get(name)
        if not view.pushed or not image_metadata.affects_warnings(old, view):
            continue
        if (image := images.find(state, view.image)) is None:
            # The image is yet to be pushed, and probably keeps its architectures.
            assumed = old.architectures if old is not None else ()
            findings = ImageFindings(digest="", architectures=assumed, user="unknown")
        else:
            findings = ImageFindings(
                digest=image.digest,
                architectures=image.architectures,
                volumes=image.volumes,
                user=image.user,
            )
        found[name] = ImageInspection(image=view.image, findings=findings)
    return found


def warnings(state: ClusterState, spec: ServiceSpec, before: ServiceSpec | None) -> Iterator[str]:
    """Yields a warning for an image that is missing, has no copy, or replaces a registry's."""
    stored = containers.by_name(before) if before is not None else {}
    for name, view in containers.by_name(spec).items():
        if not view.pushed or images.digest_of(view.image) == UNBUILT_DIGEST:
            continue
        image, old = images.find(state, view.image), stored.get(name)
        subject = f"{containers.path_of(spec, name)}: image {view.image.partition('@')[0]}"
        if image is None:
            yield f"{subject} has not been pushed yet"
        elif not copies.live_holders(state, image):
            yield f"{subject} has no available copy, so new tasks may not start; push it again"
        elif old and not old.pushed and pushed_name(old.image) == pushed_name(view.image):
            yield f"{subject} is now the pushed image, and no longer the registry's"
