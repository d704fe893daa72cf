"""Tests `warren image` against an in-memory manager, whose workers store blobs as real ones do."""

import json
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from warren.client import connect
from warren.model.errors import InvalidInput, Unavailable

from tests.harness.in_memory.images import LAYER_BYTES, an_archive, an_image
from tests.harness.in_memory.manager import NODES, InMemoryManager
from tests.unit.cli.command import CliResult, Run

Push = Callable[..., dict[str, Any]]


@pytest.fixture
def push(warren: Run, tmp_path: Path) -> Push:
    def run(version: int = 1, name: str = "shop:1", *options: str) -> dict[str, Any]:
        archive = str(an_archive(tmp_path, version))
        done = warren("image", "push", archive, "--name", name, "-o", "json", *options)
        assert done.code == 0, done.err
        return {**json.loads(done.out), "err": done.err}

    return run


def test_an_image_is_pushed_listed_and_removed(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    stores, archive = manager.hosts.image_stores, str(an_archive(tmp_path))

    pushed = warren("image", "push", archive, "--name", "localhost/shop")
    (digest,) = manager.state.images
    nodes = stores.holding(digest)
    listed = warren("image", "ls")
    removed = warren("image", "rm", "shop")
    twice = warren("image", "rm", "shop")

    summary = f"shop:latest@{digest}: sent 1.15 MiB of 1.15 MiB; it is on {', '.join(nodes)}\n"
    assert (pushed, len(nodes)) == (CliResult(0, summary, ""), 2)
    assert listed.out.splitlines() == [
        "NAME         DIGEST        SIZE      ARCHITECTURES  PUSHED  COPIES  USED BY",
        f"shop:latest  {digest[7:19]}  1.15 MiB  amd64          1s      {','.join(nodes)}   -",
    ]
    assert removed == CliResult(0, "shop: removed\n", "")
    assert twice == CliResult(1, "", "warren: image shop not found\n")
    assert (manager.state.images, stores.holding(digest)) == ({}, [])


def test_only_missing_layers_travel_and_a_dry_run_predicts_them(
    push: Push, manager: InMemoryManager
) -> None:
    first = push(1)
    index = manager.state.index
    again, planned = push(1), push(2, "shop:1", "--dry-run")
    assert manager.state.index == index

    second = push(2)

    assert (again["changed"], again["sent_bytes"]) == (False, 0)
    assert LAYER_BYTES < second["sent_bytes"] < 1.05 * LAYER_BYTES
    assert (second["previous_digest"], second["nodes"]) == (first["digest"], first["nodes"])
    assert planned == second


def test_many_versions_spread_over_the_nodes_and_still_send_only_their_own_layer(
    push: Push,
) -> None:
    pushed = [push(version, f"shop:{version}") for version in range(1, 15)]

    copies = Counter(node for each in pushed for node in each["nodes"])
    assert sorted(copies) == sorted(NODES)
    assert max(copies.values()) - min(copies.values()) <= 5
    assert max(each["sent_bytes"] for each in pushed[1:]) < 1.05 * LAYER_BYTES


def test_another_name_sends_nothing_and_is_removed_alone(
    push: Push, warren: Run, manager: InMemoryManager
) -> None:
    digest = push()["digest"]

    named = push(1, "shop:stable")
    warren("image", "rm", "shop:1")

    assert (named["changed"], named["sent_bytes"]) == (True, 0)
    assert manager.state.images[digest].names == ("shop:stable",)
    assert warren("image", "rm", digest[7:19]).code == 0
    assert manager.state.images == {}


def test_a_node_with_a_full_disk_is_skipped(push: Push, manager: InMemoryManager) -> None:
    full, other = push(1)["nodes"]
    manager.hosts.image_stores.fill(full)

    pushed = push(2)

    assert pushed["nodes"] == sorted(set(NODES) - {full})
    assert pushed["sent_bytes"] < 2 * LAYER_BYTES, f"{other} has the base layer"
    assert pushed["err"].startswith(f"warning: node {full} was skipped: not enough disk space")


def test_a_node_that_fails_while_it_receives_is_replaced(
    manager: InMemoryManager, endpoint: str, tmp_path: Path
) -> None:
    stores, image = manager.hosts.image_stores, an_image(tmp_path)
    with connect(endpoints=[endpoint]) as client:
        planned = client.push_image(image, "shop:1", dry_run=True)

        def fill_receiver(*_: int) -> None:
            if all(content.disk_size for content in stores.contents.values()):
                stores.fill(*(node for node in NODES if stores.contents[node].blobs))

        pushed = client.push_image(image, "shop:1", progress=fill_receiver)

    (full,) = (node for node in NODES if not stores.contents[node].disk_size)
    assert full in planned.nodes
    assert stores.holding(pushed.digest) == sorted(set(NODES) - {full})


def test_a_push_without_room_for_two_copies_sends_nothing(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    manager.hosts.image_stores.fill("m1", "m2")

    done = warren("image", "push", str(an_archive(tmp_path)), "--name", "shop:1")

    (line,) = done.err.splitlines()
    assert line.startswith("warren: shop:1 was not pushed, as it needs 2 nodes that can store it;")
    assert "node m2: not enough disk space" in line
    assert (done.code, manager.state.images, "UploadBlob" in manager.calls) == (1, {}, False)


def test_an_image_that_no_node_can_run_sends_nothing(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    archive = an_archive(tmp_path, architecture="arm64")

    done = warren("image", "push", str(archive), "--name", "shop:1")

    assert done.err == (
        "warren: shop:1 is built for arm64, but the nodes are amd64; build it with --platform "
        "linux/amd64\n"
    )
    assert (done.code, manager.state.images, "UploadBlob" in manager.calls) == (1, {}, False)


def test_an_interrupted_push_records_nothing_and_the_next_one_continues(
    manager: InMemoryManager, endpoint: str, tmp_path: Path
) -> None:
    image = an_image(tmp_path)

    def interrupt(sent: int, total: int) -> None:
        if total - sent < LAYER_BYTES / 2:
            raise KeyboardInterrupt

    with connect(endpoints=[endpoint]) as client:
        with pytest.raises(KeyboardInterrupt):
            client.push_image(image, "shop:1", progress=interrupt)
        assert manager.state.images == {}
        assert manager.hosts.image_stores.holding(image.root.digest) == []

        assert client.push_image(image, "shop:1").sent_bytes < 2 * LAYER_BYTES


def test_a_push_gives_up_on_a_cluster_without_a_leader_as_other_calls_do(
    manager: InMemoryManager, endpoint: str, tmp_path: Path
) -> None:
    manager.faults.unavailable = 10**6

    with connect(endpoints=[endpoint], timeout=0.2) as client, pytest.raises(Unavailable):
        client.push_image(an_image(tmp_path), "shop:1")


@pytest.mark.parametrize(
    ("name", "cause"),
    [
        ("Shop:1", "must be in lower case"),
        ("shop 1", "is not a name"),
        (f"shop@sha256:{'a' * 64}", "no digest"),
    ],
)
def test_an_invalid_name_is_refused(endpoint: str, tmp_path: Path, name: str, cause: str) -> None:
    with connect(endpoints=[endpoint]) as client, pytest.raises(InvalidInput, match=cause):
        client.push_image(an_image(tmp_path), name)


def test_an_image_is_found_by_each_source_hash_and_can_be_named_again(
    endpoint: str, tmp_path: Path
) -> None:
    with connect(endpoints=[endpoint]) as client:
        first = client.push_image(an_image(tmp_path), "shop", source_hash="a")
        client.push_image(an_image(tmp_path), "shop", source_hash="b")
        client.push_image(an_image(tmp_path, 2), "shop", source_hash="c")

        found = [client.find_pushed_image(source_hash=each) for each in "abd"]
        named = client.tag_pushed_image(first.digest, "shop")

        assert [each and each.image.digest for each in found] == [first.digest, first.digest, None]
        assert (named.changed, named.size, named.nodes) == (True, first.size, first.nodes)
        assert [each.image.names for each in client.list_pushed_images()] == [("shop:latest",), ()]


def test_what_a_service_or_revision_needs_is_not_removed(push: Push, warren: Run) -> None:
    old = push(1)["digest"]
    warren("service", "create", "web", "shop:1")
    push(2, "shop:2")
    push(2, "shop:stable")
    warren("service", "update", "web", "--image", "shop:2", "--monitor", "0s")

    done = warren("image", "rm", "shop:1", old, "shop:2", "shop:stable")

    assert (done.code, done.out) == (1, "")
    assert done.err.splitlines() == [
        "warren: image shop:1 is needed by revision 1 of web",
        f"warren: image {old} is needed by revision 1 of web",
        "warren: image shop:2 is needed by service web",
        "warren: nothing was removed",
    ]


def test_pushes_and_removals_are_in_the_audit_trail_and_the_events(
    push: Push, warren: Run, manager: InMemoryManager
) -> None:
    digest = push()["digest"]
    assert manager.state.audit is not None
    pushed = json.loads(manager.state.audit.line)["changes"]

    warren("image", "rm", "shop:1")

    removed = json.loads(manager.state.audit.line)["changes"]
    assert pushed == [{"object": f"image shop:1@{digest}", "did": "pushed"}]
    assert removed == [{"object": f"image shop:1@{digest}", "did": "removed"}]
    events = warren("events").out
    assert f"image shop:1 was pushed ({digest[7:19]})" in events
    assert "image shop:1 was removed" in events
