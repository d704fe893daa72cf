"""Describes pushed images for users: lists, warnings, events and the progress of a drain."""

from collections.abc import Iterable, Iterator, Mapping
from itertools import islice

from warren.core.images import copies
from warren.model.errors import FailedPrecondition
from warren.model.events import EventKind
from warren.model.nodes import Availability, Node
from warren.model.pushed_images import COPIES, PushedImage, PushedImageView
from warren.state import images, maps
from warren.state.cluster import ClusterState

_WARNINGS_MAX = 5


def views(
    state: ClusterState, selected: Iterable[PushedImage], failures: Mapping[str, str]
) -> tuple[PushedImageView, ...]:
    """Returns the views by name. `failures` holds the last error of a copy, by digest."""
    ordered = sorted(selected, key=lambda image: (not image.names, image.names, image.digest))
    users, wanted = images.needs(state) if ordered else {}, wanted_copies(state)
    return tuple(
        PushedImageView(
            image=image,
            nodes=tuple(node.spec.name for node in copies.live_holders(state, image)),
            used_by=users.get(image.digest, ()),
            problem=problem(state, image, wanted, failures.get(image.digest, "")),
        )
        for image in ordered
    )


def stored(state: ClusterState) -> Iterator[PushedImage]:
    """Yields the images that have not been removed."""
    return (image for image in state.images.values() if not image.removing)


def wanted_copies(state: ClusterState) -> int:
    """Returns the number of copies that an image should have. A single node holds only one."""
    return len(list(islice(filter(copies.stores_images, state.nodes.values()), COPIES)))


def problem(state: ClusterState, image: PushedImage, wanted: int, failure: str = "") -> str:
    """Returns why the image has too few copies, or an empty string if it has enough."""
    live = copies.live_holders(state, image)
    if live and len(live) >= wanted:
        return ""
    down = sorted(node.spec.name for node in copies.holders(state, image) if node not in live)
    causes = [f"{name} is down" for name in down] + ([failure] if failure else [])
    because = f" ({'; '.join(causes)})" if causes else ""
    if live:
        return f"only {len(live)} of {wanted} copies is available{because}"
    return f"no copy is available{because}; push it again"


def warnings(state: ClusterState) -> tuple[str, ...]:
    """Returns a line for each of the first few images that have too few copies."""
    wanted = wanted_copies(state) if state.images else 0
    found = sorted(
        f"image {image.label}: {text}"
        for image in stored(state)
        if (text := problem(state, image, wanted))
    )
    if len(found) <= _WARNINGS_MAX:
        return tuple(found)
    more = f"{len(found) - _WARNINGS_MAX} more images have too few copies; see warren image ls"
    return *found[:_WARNINGS_MAX], more


def check_node_removal(state: ClusterState, node: Node) -> None:
    """Raises FailedPrecondition if the node has the last copy of an image that something needs."""
    own = [image for image in stored(state) if tuple(copies.holders(state, image)) == (node,)]
    users = images.needs(state) if own else {}
    if needed := sorted(image.label for image in own if image.digest in users):
        raise FailedPrecondition(
            f"{node.spec.name} has the last copy of {', '.join(needed)}: start the node and drain "
            "it, push again, or use force"
        )


def awaited_by_drain(state: ClusterState, node: Node) -> tuple[PushedImage, ...]:
    """Returns the images that another node has to copy before this node can be switched off."""
    own = [
        image
        for image in stored(state)
        if node.id in image.holders
        and node in (live := copies.live_holders(state, image))
        and all(each.spec.availability is Availability.DRAIN for each in live)
    ]
    return tuple(own) if own and any(map(copies.can_hold, state.nodes.values())) else ()


def events(before: ClusterState, after: ClusterState) -> Iterator[tuple[EventKind, str]]:
    """Yields the pushes, the removals, and the copies that were added or lost."""
    for digest in sorted(maps.changed_keys(before.images, after.images)):
        old, new = images.find(before, digest), images.find(after, digest)
        if new is None:
            if old is not None:
                yield EventKind.IMAGE_REMOVED, f"image {old.label} was removed"
            continue
        for name in new.names:
            if old is None or name not in old.names:
                yield EventKind.IMAGE_PUSHED, f"image {name} was pushed ({new.short_digest})"
        if old is None:
            continue
        for node in copies.holders(after, new):
            if node.id not in old.holders:
                yield EventKind.IMAGE_COPIED, f"image {new.label} has a copy on {node.spec.name}"
        for node in copies.holders(before, old):
            if node.id not in new.holders:
                message = f"image {new.label} has lost its copy on {node.spec.name}"
                yield EventKind.IMAGE_COPY_LOST, message
