"""Selects the pushed images that `warren image prune` removes.

An image goes with all its names or not at all. The log checks the removal of a last name against
the services, and an apply against the images, so it rejects whichever of the two comes second.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.core.images import views
from warren.model import containers, image_names
from warren.model.errors import InvalidInput
from warren.model.pushed_images import PushedImage, pushed_name, pushed_repository
from warren.state import images
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class PruneRule:
    """Says which of the images that nothing needs are removed."""

    repositories: Sequence[str] = ()
    """The names without a tag that are pruned, or empty for all."""
    keep: int
    """The number of most recently pushed images that stay in each repository."""
    older_than: timedelta


def check(rule: PruneRule) -> None:
    """Raises InvalidInput for a rule that would remove more than its author expects."""
    if rule.keep < 0:
        raise InvalidInput(f"must be 0 or more, but is {rule.keep}", path="keep")
    if rule.older_than < timedelta():
        raise InvalidInput("must not be negative", path="older_than")
    for name in rule.repositories:
        if not image_names.is_name(name) or ":" in name.rpartition("/")[2]:
            raise InvalidInput(f"{name!r} is not an image name without a tag, such as shop")


def select(state: ClusterState, rule: PruneRule, now: datetime) -> tuple[PushedImage, ...]:
    """Returns the images to remove, oldest first."""
    stored = sorted(views.stored(state), key=lambda image: (image.pushed_at, image.digest))
    selected = set(map(pushed_repository, rule.repositories))
    kept = set(images.needs(state))
    # The next apply of a service would pull a name that is gone from a registry.
    named = {
        pushed_name(name)
        for service in state.services.values()
        for name in containers.all_images(service.spec)
    }
    newer = defaultdict[str, int](int)
    for image in reversed(stored):
        repositories = set(map(pushed_repository, image.names))
        is_selected = not selected or (bool(repositories) and repositories <= selected)
        is_recent = now - image.pushed_at < rule.older_than
        is_newest = any(newer[each] < rule.keep for each in repositories)
        if not is_selected or is_recent or is_newest or named.intersection(image.names):
            kept.add(image.digest)
        for each in repositories:
            newer[each] += 1
    return tuple(image for image in stored if image.digest not in kept)
