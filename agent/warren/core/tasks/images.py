"""Decides which images a node may prune and in which order, and which ones the cluster needs.

`worker/tasks/pruner.py` requests one image at a time with fresh data, so nothing is decided in
advance. An image is removed with all of its names, so it is kept if any of them is needed.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from warren.model import containers
from warren.model.image_names import full_name, repository_of
from warren.model.images import DiskSpace, HostImage
from warren.model.nodes import ImagePruning
from warren.model.units import format_bytes_short
from warren.state.cluster import ClusterState

AGE_MIN = timedelta(minutes=2)
"""The minimum age for pruning. A newer image was probably pulled for a task that is about to
arrive.
"""
_SHOWN = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class KnownImage:
    """An image on this node, with its usage times."""

    image: HostImage
    first_seen: datetime
    last_used: datetime
    """The last time the image had a container, or the time it was first seen if it never had
    one.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageReferences:
    """The users of images, keyed by full image name."""

    tasks: Mapping[str, str] = field(default_factory=dict)
    """The name of one live task on this node for each image."""
    pulls: frozenset[str] = frozenset()
    """The images that are being pulled."""
    cluster: Mapping[str, str] | None = None
    """The images that a manager reports as needed. If None, no manager responded, and nothing is
    pruned.
    """
    task_names: Mapping[str, str] = field(default_factory=dict)
    """The task names by ID, for describing tasks that have containers."""


def retention_reason(known: KnownImage, needs: ImageReferences, now: datetime) -> str:
    """Returns a short reason why the image is kept, or "" if it may be pruned."""
    image = known.image
    names = (*image.tags, *image.digests)
    if image.used_by:
        return _format_names(needs.task_names.get(user, user) for user in image.used_by)
    for name in names:
        if name in needs.tasks:
            return needs.tasks[name]
    if needs.pulls.intersection(names):
        return "being pulled"
    if not _can_be_pulled(image):
        return "imported"
    if image.pinned:
        return "pinned"
    if needs.cluster is None:
        return "no manager has confirmed that it is unused"
    for name in names:
        if name in needs.cluster:
            return needs.cluster[name]
    return "new" if now - known.first_seen < AGE_MIN else ""


def removable(
    images: Iterable[KnownImage], needs: ImageReferences, now: datetime
) -> tuple[KnownImage, ...]:
    """Returns the images that may be pruned, least recently used first."""
    found = (known for known in images if not retention_reason(known, needs, now))
    return tuple(sorted(found, key=lambda k: (k.last_used, k.first_seen, k.image.id)))


def disk_full_error(
    images: Iterable[KnownImage], needs: ImageReferences, disk: DiskSpace, now: datetime
) -> str:
    """Returns the error for a full disk on which no image can be pruned.

    The result is empty if an image can be pruned now or soon, or if no manager has responded.
    """
    images = tuple(images)
    if needs.cluster is None or needs.pulls or removable(images, needs, now + AGE_MIN):
        return ""
    known = sorted(images, key=lambda k: (-k.image.size, k.image.id))
    largest = [
        f"{name_of(k.image)} ({format_bytes_short(k.image.size)}, "
        f"{retention_reason(k, needs, now)})"
        for k in known[:_SHOWN]
    ]
    total = format_bytes_short(sum(k.image.size for k in known))
    return (
        f"the image disk is {disk.used_percent} % full and no image can be pruned: images use "
        f"{total}{', the largest: ' if largest else ''}{', '.join(largest)}"
    )


def name_of(image: HostImage) -> str:
    """Returns the image's first tag or digest, or else its shortened ID."""
    return next(iter((*image.tags, *image.digests)), image.id[:19])


def should_record(before: ImagePruning | None, reported: ImagePruning) -> bool:
    """Returns whether to record the result: images were removed, or an error appeared or
    cleared.
    """
    had_error = before is not None and bool(before.trouble)
    return reported.removed > 0 or had_error != bool(reported.trouble)


def needed_by_cluster(state: ClusterState) -> Mapping[str, str]:
    """Returns the images that services may need on any node, by full name, with the reason.

    These are the current images, for new tasks, and those of retained revisions, so that a rollback
    needs no registry.
    """
    found: dict[str, str] = {}
    for name, service in sorted(state.services.items()):
        if service.removing:
            continue
        for revision in service.revisions:
            for image in containers.all_images(revision.template):
                found[full_name(image)] = f"revision {revision.number} of {name}"
        for image in containers.all_images(service.spec):
            found[full_name(image)] = f"service {name}"
    return found


def _can_be_pulled(image: HostImage) -> bool:
    """Returns whether every name of the image can be pulled again.

    A pull records a digest for its repository, and an import does not.
    """
    pulled = {repository_of(digest) for digest in image.digests}
    return bool(pulled) and pulled.issuperset(map(repository_of, image.tags))


def _format_names(names: Iterable[str]) -> str:
    first, *others = sorted(set(names))
    shown = [first, *others[: _SHOWN - 1]]
    more = len(others) + 1 - len(shown)
    return ", ".join(shown) + (f" and {more} more" if more else "")
