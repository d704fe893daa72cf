"""Applies the commands that change the records of pushed images and of tags.

A name refers to one image. An image that something needs is never removed.
"""

from collections.abc import Collection, Iterable

from warren.model import image_tags
from warren.model.pushed_images import SOURCE_HASHES_MAX, PushedImage
from warren.model.records import replace
from warren.state import commands as c
from warren.state import images, maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing


def put(state: ClusterState, command: c.PutImage) -> ClusterState:
    """Records a push, and takes its names and source hashes from other images."""
    new = command.image
    for other in state.images.values():
        names = _without(other.names, new.names)
        hashes = _without(other.source_hashes, new.source_hashes)
        if (names, hashes) != (other.names, other.source_hashes):
            state = _with_image(state, replace(other, names=names, source_hashes=hashes))
    if (old := state.images.get(new.digest)) is not None:
        new = replace(
            old,
            removing=False,
            pushed_at=new.pushed_at,
            settings=new.settings or old.settings,
            names=tuple(sorted((*old.names, *new.names))),
            source_hashes=(*old.source_hashes, *new.source_hashes)[-SOURCE_HASHES_MAX:],
            holders=_union(old.holders, new.holders),
            leftovers=_without(old.leftovers, new.holders),
        )
    if not new.holders:
        raise Rejection("Conflict", f"no node holds image {new.digest} anymore; push it again")
    return _with_image(state, new)


def remove(state: ClusterState, command: c.RemoveImage) -> ClusterState:
    """Removes names. Without a name left, the image is removed and its copies become leftovers."""
    image = existing(state.images, command.digest, "image")
    if names := _without(image.names, command.names):
        return _with_image(state, replace(image, names=names))
    if users := images.users(state).get(image.digest):
        what = command.names[0] if command.names else image.digest
        raise Rejection("FailedPrecondition", f"image {what} is needed by {', '.join(users)}")
    leftovers = _union(image.leftovers, image.holders)
    return _with_image(
        state,
        replace(image, names=(), source_hashes=(), holders=(), leftovers=leftovers, removing=True),
    )


def set_copies(state: ClusterState, command: c.SetImageCopies) -> ClusterState:
    """Changes the holders and leftovers of an image."""
    image = existing(state.images, command.digest, "image")
    if image.removing and command.added:
        raise Rejection("FailedPrecondition", f"image {image.digest} was removed")
    holders = _without(_union(image.holders, command.added), command.dropped)
    leftovers = _without(_union(image.leftovers, command.dropped), (*holders, *command.released))
    return _with_image(state, replace(image, holders=holders, leftovers=leftovers))


def put_tag(state: ClusterState, command: c.PutImageTag) -> ClusterState:
    """Records a tag, and drops the oldest record if there are too many."""
    key, tags = image_tags.key(command.tag.stack, command.tag.image), state.image_tags
    if key not in tags and len(tags) >= image_tags.TAGS_MAX:
        tags = maps.without(tags, min((tag.resolved_at, name) for name, tag in tags.items())[1])
    return replace(state, image_tags=maps.put(tags, key, command.tag))


def require_present(state: ClusterState, command: c.Command) -> None:
    """Rejects a service whose image was removed after the service was validated.

    Only transactions check this, because a dry run plans with images that are not pushed yet.
    """
    if isinstance(command, c.PutService | c.StartRollout):
        for digest in images.digests_in(command.spec):
            if images.find(state, digest) is None:
                raise Rejection("Conflict", f"image {digest} was removed concurrently")


def _with_image(state: ClusterState, image: PushedImage) -> ClusterState:
    if image.removing and not image.leftovers:
        return replace(state, images=maps.without(state.images, image.digest))
    return replace(state, images=maps.put(state.images, image.digest, image))


def _without(values: Iterable[str], removed: Collection[str]) -> tuple[str, ...]:
    return tuple(each for each in values if each not in removed)


def _union(first: Iterable[str], second: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys((*first, *second)))
