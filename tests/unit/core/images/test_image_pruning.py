"""Tests which pushed images a prune selects, and what the log does with a concurrent change."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.images import copies, pruning, pushes
from warren.model.errors import FailedPrecondition
from warren.model.pushed_images import IMAGES_MAX, PushedImage
from warren.model.sidecars import Sidecar
from warren.model.tasks import TaskState
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import PutService, Rejected, RemoveImage, Transaction
from warren.testing.builders import NOON, a_service, a_spec, a_state, a_task

DAY = timedelta(days=1)


def an_image(days: int, *names: str) -> PushedImage:
    """Builds an image that was pushed this many days ago."""
    digest = f"sha256:{days:064x}"
    return PushedImage(digest=digest, names=names, holders=("w1",), pushed_at=NOON - days * DAY)


def with_images(*images: PushedImage, **objects: Any) -> ClusterState:
    return replace(a_state(**objects), images={image.digest: image for image in images})


def pruned(state: ClusterState, **rule: Any) -> list[int]:
    """Returns the ages of the selected images in days."""
    given = pruning.PruneRule(**{"keep": 0, "older_than": timedelta(), **rule})
    return [(NOON - image.pushed_at).days for image in pruning.select(state, given, NOON)]


OLD = an_image(9, "shop:old")
USES_OLD: dict[str, Any] = {"image": f"shop@{OLD.digest}", "pushed": True}


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ({}, [6, 5, 4, 3, 2, 1]),
        ({"keep": 1}, [6, 5, 3, 2]),
        ({"keep": 2}, [6, 3]),
        ({"older_than": 4 * DAY}, [6, 5, 4]),
        ({"keep": 1, "older_than": 3 * DAY}, [6, 5, 3]),
        ({"repositories": ["localhost/shop"]}, [3, 2, 1]),
        ({"repositories": ["shop", "team/tools"]}, [5, 4, 3, 2, 1]),
        ({"repositories": ["other"]}, []),
    ],
)
def test_each_part_of_a_rule_protects_images(rule: dict[str, Any], expected: list[int]) -> None:
    state = with_images(
        an_image(1, "shop:a", "shop:latest"),
        an_image(2, "shop:c"),
        an_image(3, "shop:b"),
        an_image(4, "shop:d", "team/tools:2"),
        an_image(5, "team/tools:1"),
        an_image(6),
    )

    assert pruned(state, **rule) == expected


@pytest.mark.parametrize(
    "objects",
    [
        {"services": [a_service(**USES_OLD)]},
        {"services": [a_service(removing=True, **USES_OLD)]},
        {"services": [a_service(sidecars=(Sidecar(name="logs", **USES_OLD),))]},
        {"services": [a_service(image=f"shop:old@sha256:{'f' * 64}", pushed=True)]},
        {"tasks": [a_task(1, "w1", spec=a_spec(**USES_OLD))]},
    ],
    ids=["service", "service that is being removed", "sidecar", "name", "live task"],
)
def test_a_needed_image_is_neither_pruned_nor_removed(objects: dict[str, Any]) -> None:
    state = with_images(OLD, an_image(1, "shop:1"), **objects)

    assert pruned(state) == [1]
    with pytest.raises(FailedPrecondition, match="is needed by"):
        pushes.removal(state, OLD.digest)


@pytest.mark.parametrize(("state", "is_unused"), [("stopping", False), ("stopped", True)])
def test_an_image_without_a_name_is_unused_once_its_last_task_has_ended(
    state: str, is_unused: bool
) -> None:
    task = a_task(1, "w1", spec=a_spec(**USES_OLD), state=TaskState(state))

    unused = copies.unused_since(with_images(replace(OLD, names=()), tasks=[task]), {}, NOON)

    assert unused == ({OLD.digest: NOON} if is_unused else {})


def test_a_prune_removes_nothing_if_an_apply_has_taken_one_of_its_images() -> None:
    state = with_images(an_image(10, "shop:older"), OLD)
    old = pruning.select(state, pruning.PruneRule(keep=0, older_than=DAY), NOON)
    commands = tuple(RemoveImage(digest=each.digest, names=each.names) for each in old)
    applied, _ = apply(state, PutService(spec=a_spec(**USES_OLD), expected_version=0, now=NOON))

    after, outcome = apply(applied, Transaction(commands=commands, now=NOON))

    assert isinstance(outcome, Rejected)
    assert after.images == state.images


def test_an_image_that_waits_for_its_release_leaves_room_for_a_push() -> None:
    first, *others = (an_image(days, f"shop:{days}") for days in range(IMAGES_MAX))
    full = with_images(first, *others)
    with pytest.raises(FailedPrecondition, match="warren image prune"):
        pushes.check_limits(full, "shop:new", "sha256:new")

    after, _ = apply(full, RemoveImage(digest=first.digest, names=first.names))

    pushes.check_limits(after, "shop:new", "sha256:new")
    assert after.images[first.digest].leftovers == ("w1",)
