"""Tests `warren image prune` against an in-memory manager."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest
from warren.core.images import pushes

from tests.harness.in_memory.images import an_archive
from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

ANY_AGE = ("--older-than", "0s")
Push = Callable[[int], CliResult]


@pytest.fixture
def push(warren: Run, tmp_path: Path) -> Push:
    return lambda n: warren("image", "push", str(an_archive(tmp_path, n)), "--name", f"shop:{n}")


def names(manager: InMemoryManager) -> list[str]:
    return sorted(name for image in manager.state.images.values() for name in image.names)


def test_old_versions_leave_the_state_and_the_nodes_as_the_dry_run_said(
    warren: Run, push: Push, manager: InMemoryManager
) -> None:
    digests = [push(n).out.split("@")[1].split(": ")[0] for n in range(1, 6)]
    warren("service", "create", "web", "shop:1")
    warren("service", "update", "web", "--image", "shop:5", "--monitor", "0s")
    prune = ("image", "prune", "--keep", "2", *ANY_AGE)

    planned, done, again = warren(*prune, "--dry-run"), warren(*prune), warren(*prune)

    assert planned == CliResult(0, "shop:2: would be removed\nshop:3: would be removed\n", "")
    assert done == CliResult(0, "shop:2: removed\nshop:3: removed\n", "")
    assert again == CliResult(0, "no images to remove\n", "")
    assert names(manager) == ["shop:1", "shop:4", "shop:5"]
    assert [len(manager.hosts.image_stores.holding(each)) for each in digests] == [2, 0, 0, 2, 2]


def test_an_image_that_was_just_pushed_is_kept_by_default(warren: Run, push: Push) -> None:
    push(1)

    recent = warren("image", "prune", "--keep", "0", "-o", "json")
    newest = warren("image", "prune", *ANY_AGE, "-o", "json")
    neither = warren("image", "prune", "--keep", "0", *ANY_AGE, "-o", "json")

    assert (json.loads(recent.out), json.loads(newest.out)) == ([], [])
    assert [each["name"] for each in json.loads(neither.out)] == ["shop:1"]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("shop:1",), "'shop:1' is not an image name without a tag"),
        (("Shop",), "'Shop' is not an image name without a tag"),
        (("--keep", "-1"), "keep: must be 0 or more, but is -1"),
    ],
)
def test_an_invalid_selection_removes_nothing(
    warren: Run, push: Push, manager: InMemoryManager, arguments: tuple[str, ...], message: str
) -> None:
    push(1)

    refused = warren("image", "prune", "--keep", "0", *ANY_AGE, *arguments)

    assert message in refused.err
    assert names(manager) == ["shop:1"]


def test_the_limit_names_the_command_that_makes_room(
    warren: Run, push: Push, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pushes, "IMAGES_MAX", 1)
    push(1)

    refused = push(2)
    warren("image", "prune", "--keep", "0", *ANY_AGE)

    assert "already has 1 images; remove old ones with warren image prune" in refused.err
    assert push(2).code == 0
