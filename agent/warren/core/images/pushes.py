"""Validates a push or a removal, and chooses the nodes that receive an image."""

import re
from collections.abc import Mapping, Sequence
from datetime import datetime

from warren.core.images import copies, views
from warren.core.placement import architectures
from warren.model import containers, image_names, image_trees
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.nodes import Node, NodeRole
from warren.model.pushed_images import (
    BLOBS_MAX,
    COPIES,
    IMAGES_MAX,
    NAMES_MAX,
    UNBUILT_DIGEST,
    ImageContent,
    PushedImage,
    pushed_name,
    pushed_repository,
)
from warren.state import images
from warren.state.cluster import ClusterState
from warren.state.commands import RemoveImage

_NAME_LENGTH_MAX = 255
_METADATA_BYTES_MAX = 8192
"""The limit on the text in a record, which every manager keeps in memory."""
_IMBALANCE_MAX = 5
"""The lead over the emptiest node, in sizes of the pushed image, at which a node is crowded."""


def check_request(name: str, content: ImageContent, source_hash: str) -> None:
    """Raises InvalidInput unless the request describes an image that can be recorded."""
    if not image_names.is_name(name) and image_names.is_name(name.lower()):
        raise InvalidInput(f"{name!r} must be in lower case, except for its tag", path="name")
    is_valid = image_names.is_name(name) and len(name) <= _NAME_LENGTH_MAX
    if not is_valid or images.digest_of(name):
        message = f"{name!r} is not a name with an optional tag and no digest, such as shop:1.5"
        raise InvalidInput(message, path="name")
    if len(content.blobs) > BLOBS_MAX:
        raise InvalidInput(f"{name} has {len(content.blobs)} blobs, but the limit is {BLOBS_MAX}")
    digests = [blob.digest for blob in content.blobs]
    for digest in (content.digest, *digests):
        if not image_trees.DIGEST.fullmatch(digest) or digest == UNBUILT_DIGEST:
            raise InvalidInput(f"{digest!r} is not a SHA-256 digest", path="content")
    if digests and (content.digest not in digests or min(b.size for b in content.blobs) < 0):
        raise InvalidInput("must list every blob of the image with its size", path="content.blobs")
    texts = (*content.architectures, *content.volumes, content.user, source_hash)
    if sum(len(each) + 1 for each in texts) > _METADATA_BYTES_MAX:
        message = f"the volumes and user of {name} exceed {_METADATA_BYTES_MAX} characters"
        raise InvalidInput(message)


def check_architectures(state: ClusterState, name: str, built_for: Sequence[str]) -> None:
    """Raises FailedPrecondition if no node that runs tasks has one of these architectures."""
    workers = [node for node in state.nodes.values() if NodeRole.WORKER in node.spec.roles]
    known = [runs for node in workers if (runs := architectures.compatible_with(node))]
    if built_for and known and not any(set(runs).intersection(built_for) for runs in known):
        native = sorted({runs[0] for runs in known})
        raise FailedPrecondition(
            f"{name} is built for {' and '.join(built_for)}, but the nodes are "
            f"{' and '.join(native)}; build it with --platform linux/{native[0]}"
        )


def check_limits(state: ClusterState, name: str, digest: str) -> None:
    """Raises FailedPrecondition if the cluster has no room for another record or name."""
    image = state.images.get(digest)
    # A removed image has a record for as long as one of its holders is down.
    if image is None and len(list(views.stored(state))) >= IMAGES_MAX:
        raise FailedPrecondition(
            f"the cluster already has {IMAGES_MAX} images; remove old ones with warren image prune"
        )
    if image is not None and name not in image.names and len(image.names) >= NAMES_MAX:
        message = f"this image already has {NAMES_MAX} names; remove some with warren image rm"
        raise FailedPrecondition(message)


def receivers(state: ClusterState, name: str, digest: str, current: str) -> list[Node]:
    """Returns the nodes to offer the image to, in order.

    First come those that probably have most layers: `current`, which has received some in this
    push, and the holders of the latest image of the same repository, and of any repository.
    """
    usable = {node.id: node for node in copies.candidates(state, digest)}
    latest = sorted(state.images.values(), key=lambda image: image.pushed_at, reverse=True)
    repository = pushed_repository(name)
    related = [each for each in latest if repository in map(pushed_repository, each.names)]
    likely = [node.id for node in usable.values() if node.spec.name == current]
    for image in (*related[:1], *latest[:1]):
        likely += [each for each in image.holders if each in usable][:COPIES]
    return [usable[node_id] for node_id in dict.fromkeys((*likely, *usable))]


def holder_order(
    state: ClusterState, content: ImageContent, missing: Mapping[str, Sequence[str]]
) -> list[str]:
    """Sorts the candidates that have reported their `missing` blobs. The first two get a copy.

    The client uploads to the node that lacks the least. The second copy travels over the mesh, so
    it gives up shared layers to avoid a crowded node. Later versions then follow it there.
    """
    ranked = copies.candidates(state, content.digest)
    sizes, held = {blob.digest: blob.size for blob in content.blobs}, copies.held_bytes(state)
    limit = held[ranked[0].id] + _IMBALANCE_MAX * sum(sizes.values())

    def lacking(node: Node) -> tuple[int, int]:
        return sum(sizes.get(each, 0) for each in missing[node.id]), len(missing[node.id])

    first, *others = sorted((node for node in ranked if node.id in missing), key=lacking)
    others.sort(key=lambda node: (NodeRole.WORKER not in node.spec.roles, held[node.id] >= limit))
    return [node.id for node in (first, *others)]


def record(
    name: str, content: ImageContent, source_hash: str, holders: Sequence[Node], now: datetime
) -> PushedImage:
    """Returns the record of one push."""
    return PushedImage(
        digest=content.digest,
        names=(name,),
        size=sum(blob.size for blob in content.blobs),
        architectures=content.architectures,
        volumes=content.volumes,
        user=content.user,
        settings=content.settings if content.settings and content.settings.fits else None,
        source_hashes=(source_hash,) if source_hash else (),
        holders=tuple(node.id for node in holders),
        pushed_at=now,
    )


def is_recorded(state: ClusterState, pushed: PushedImage) -> bool:
    """Returns whether the state already has everything that a push would record."""
    stored = images.find(state, pushed.digest)
    return (
        stored is not None
        and pushed.settings in (None, stored.settings)
        and set(pushed.names) <= set(stored.names)
        and set(pushed.source_hashes) <= set(stored.source_hashes)
        and set(pushed.holders) <= set(stored.holders)
    )


def shadow_warnings(state: ClusterState, name: str) -> tuple[str, ...]:
    """Returns a warning if services pull an image of this name from a registry."""
    services = services_naming(state, name, pushed=False)
    if not services:
        return ()
    return (
        f"the pushed image {name} replaces the registry's at the next apply of "
        f"{', '.join(services)}",
    )


def rollout_warnings(state: ClusterState, name: str, digest: str) -> tuple[str, ...]:
    """Returns a warning for a dry run that would move a name that services use.

    A later dry run of such a service still resolves the name to the old image.
    """
    previous = images.find(state, name)
    is_moving = previous is not None and previous.digest != digest
    services = services_naming(state, name, pushed=True) if is_moving else ()
    if not services:
        return ()
    return (f"after this push, the next apply of {', '.join(services)} rolls out the new {name}",)


def services_naming(state: ClusterState, name: str, *, pushed: bool) -> list[str]:
    """Returns the services whose current spec has a pushed, or another, image of this name."""
    # Comparing the last component first avoids parsing the image of every service.
    component = pushed_repository(name).rpartition("/")[2]
    return sorted(
        f"service {service.spec.name}"
        for service in state.services.values()
        if any(component in image for image in containers.all_images(service.spec))
        and any(
            view.pushed is pushed and pushed_name(view.image) == name
            for view in containers.containers_of(service.spec)
        )
    )


def removal(state: ClusterState, reference: str) -> RemoveImage | None:
    """Returns the command that removes a name or an image, or None if there is no such image.

    Raises FailedPrecondition if something needs it. A service also needs the name that it was
    applied with, because its next apply would otherwise pull that name from a registry.
    """
    image = lookup(state, reference)
    if image is None:
        return None
    is_name = not images.digest_of(reference) and pushed_name(reference) in image.names
    names = (pushed_name(reference),) if is_name else image.names
    users = [user for name in names for user in services_naming(state, name, pushed=True)]
    if names == image.names:
        users += images.needs(state).get(image.digest, ())
    if users:
        needed_by = ", ".join(dict.fromkeys(users))
        raise FailedPrecondition(f"image {reference} is needed by {needed_by}")
    return RemoveImage(digest=image.digest, names=names)


def lookup(state: ClusterState, reference: str) -> PushedImage | None:
    """Returns the image with this name or digest, or with the short digest that lists show."""
    if (image := images.find(state, reference)) is not None:
        return image
    start = reference.removeprefix("sha256:")
    if not re.fullmatch(r"[0-9a-f]{12,64}", start):
        return None
    live = (each for each in state.images.values() if not each.removing)
    found = [each for each in live if each.digest.startswith(f"sha256:{start}")]
    if len(found) > 1:
        raise InvalidInput(f"{len(found)} images start with {start}; use the whole digest")
    return found[0] if found else None
