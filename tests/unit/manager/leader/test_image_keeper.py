"""Tests that the leader keeps two copies of each pushed image, against an in-memory manager."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.bootstrap import restore
from warren.client import Client, connect
from warren.core.images import copies
from warren.core.plans import drain_status
from warren.manager.leader import image_keeper
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition
from warren.model.nodes import Availability, NodeState, NodeStatus
from warren.model.pushed_images import ImagePush, PushedImage
from warren.model.services import ServiceSpec
from warren.testing.builders import NOON, a_node, a_state

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.images import an_image
from tests.harness.in_memory.manager import NODES, InMemoryManager

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]


@pytest.fixture
def client(endpoint: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[Client]:
    monkeypatch.setattr(image_keeper, "LIST_INTERVAL", timedelta())
    with connect(endpoints=[endpoint]) as connected:
        yield connected


@pytest.fixture
def pushed(client: Client, tmp_path: Path) -> ImagePush:
    return client.push_image(an_image(tmp_path), "shop:1")


def poll(manager: InMemoryManager) -> None:
    """Makes the leader look at its nodes, as it does every few seconds."""
    manager.state = manager.state


def change_node(manager: InMemoryManager, name: str, **values: Any) -> None:
    state = manager.state
    manager.state = replace(
        state, nodes={**state.nodes, name: replace(state.nodes[name], **values)}
    )


def take_down(manager: InMemoryManager, name: str, ago: timedelta = timedelta()) -> None:
    manager.crash(name)
    status = NodeStatus(state=NodeState.DOWN, since=datetime.now(UTC) - ago)
    change_node(manager, name, status=status)


def drain(manager: InMemoryManager, name: str) -> None:
    spec = replace(manager.state.nodes[name].spec, availability=Availability.DRAIN)
    change_node(manager, name, spec=spec)


def holders(manager: InMemoryManager, pushed: ImagePush) -> list[str]:
    """Returns the recorded holders, and checks that they really hold the image."""
    recorded = sorted(manager.state.images[pushed.digest].holders)
    assert set(recorded) <= set(manager.hosts.image_stores.holding(pushed.digest))
    return recorded


def test_a_holder_is_replaced_only_when_it_has_been_down_for_a_while(
    client: Client, manager: InMemoryManager, pushed: ImagePush
) -> None:
    down = pushed.nodes[0]

    take_down(manager, down)
    assert holders(manager, pushed) == list(pushed.nodes)
    assert client.get_cluster().image_warnings == (
        f"image shop:1: only 1 of 2 copies is available ({down} is down)",
    )

    take_down(manager, down, copies.DOWN_GRACE)
    assert holders(manager, pushed) == list(NODES)
    assert client.get_cluster().image_warnings == ()


def test_a_drained_holder_keeps_its_copy_and_another_node_gets_one(
    client: Client, manager: InMemoryManager, pushed: ImagePush
) -> None:
    client.apply_service(ServiceSpec(name="web", image="shop:1", replicas=3), ["image", "replicas"])

    drain(manager, pushed.nodes[0])

    assert holders(manager, pushed) == list(NODES)
    (source,) = manager.assignment_of(pushed.nodes[1]).images
    assert len(source.holders) == 3


def test_a_single_node_gets_its_second_copy_when_a_node_joins(
    client: Client, manager: InMemoryManager, tmp_path: Path
) -> None:
    take_down(manager, "m2")
    take_down(manager, "m3")
    pushed = client.push_image(an_image(tmp_path), "shop:1")

    manager.add_node(a_node("w4"))
    poll(manager)

    assert (pushed.nodes, holders(manager, pushed)) == (("m1",), ["m1", "w4"])


def test_a_holder_fetches_a_copy_that_it_has_lost(
    manager: InMemoryManager, pushed: ImagePush
) -> None:
    manager.hosts.image_stores.contents[pushed.nodes[0]].blobs.clear()

    poll(manager)

    assert holders(manager, pushed) == list(pushed.nodes)


def test_a_holder_that_cannot_fetch_a_lost_copy_is_replaced(
    manager: InMemoryManager, pushed: ImagePush
) -> None:
    broken = pushed.nodes[0]
    manager.hosts.image_stores.contents[broken].blobs.clear()
    manager.hosts.image_stores.fill(broken)

    poll(manager)

    assert holders(manager, pushed) == sorted(set(NODES) - {broken})


@pytest.mark.parametrize(
    ("connected", "step"), [(("w1",), copies.Copy("w1")), (("w1", "w2"), copies.Release("w1"))]
)
def test_a_dropped_copy_is_released_only_while_another_holder_is_connected(
    connected: tuple[str, ...], step: copies.CopyStep
) -> None:
    image = PushedImage(digest="sha256:a", holders=("w2",), leftovers=("w1",), pushed_at=NOON)
    state = a_state(nodes=[a_node("w1"), a_node("w2")])

    assert copies.next_step(state, image, copies.CopyReports(connected=connected), NOON) == step


def test_a_copy_that_fails_shows_its_cause(
    client: Client, manager: InMemoryManager, pushed: ImagePush
) -> None:
    (third,) = set(NODES) - set(pushed.nodes)
    manager.hosts.image_stores.fill(third)

    take_down(manager, pushed.nodes[0], copies.DOWN_GRACE)

    (view,) = client.list_pushed_images()
    assert f"is down; node {third}: not enough disk space" in view.problem


def test_an_image_without_copies_is_restored_by_pushing_it_again(
    client: Client, manager: InMemoryManager, pushed: ImagePush, tmp_path: Path
) -> None:
    for name in pushed.nodes:
        manager.hosts.image_stores.contents[name].blobs.clear()
    poll(manager)
    (view,) = client.list_pushed_images()

    again = client.push_image(an_image(tmp_path), "shop:1")

    assert view.problem.startswith("no copy is available")
    assert (again.changed, again.sent_bytes) == (True, pushed.size)
    assert holders(manager, pushed) == list(again.nodes)


def test_a_removed_image_waits_for_a_holder_that_is_down_until_it_is_removed_too(
    client: Client, manager: InMemoryManager, pushed: ImagePush
) -> None:
    down = pushed.nodes[0]
    take_down(manager, down)

    client.delete_pushed_image("shop:1")
    assert manager.state.images[pushed.digest].leftovers == (down,)
    assert client.list_pushed_images() == ()

    state = manager.state
    manager.state = replace(state, nodes={k: v for k, v in state.nodes.items() if k != down})
    assert manager.state.images == {}


def test_only_an_image_without_a_name_and_a_user_expires(
    client: Client, manager: InMemoryManager, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    used = client.push_image(an_image(tmp_path, 1), "shop")
    client.apply_service(ServiceSpec(name="web", image="shop"), ["image"])
    unused, named = (client.push_image(an_image(tmp_path, each), "shop") for each in (2, 3))
    poll(manager)
    assert unused.digest in manager.state.images

    monkeypatch.setattr(copies, "UNUSED_GRACE", timedelta())
    poll(manager)

    assert set(manager.state.images) == {used.digest, named.digest}
    assert manager.hosts.image_stores.holding(unused.digest) == []


def test_a_restored_cluster_finds_its_copies_and_deletes_none(
    client: Client, manager: InMemoryManager, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, named = (client.push_image(an_image(tmp_path, each), "shop") for each in (1, 2))
    backup = manager.state
    newer = client.push_image(an_image(tmp_path, 3), "other")

    manager.state = replace(backup, images=restore._restored_images(backup))
    monkeypatch.setattr(copies, "UNUSED_GRACE", timedelta())
    manager.disconnect(*NODES)
    for node in backup.nodes.values():
        manager.add_node(node)
    poll(manager)

    assert set(holders(manager, old)) >= set(old.nodes)
    assert set(holders(manager, named)) >= set(named.nodes)
    assert manager.hosts.image_stores.holding(newer.digest) == list(newer.nodes)

    client.push_image(an_image(tmp_path, 3), "other")
    client.delete_pushed_image("other")

    assert newer.digest not in manager.state.images
    assert manager.hosts.image_stores.holding(newer.digest) == []


def test_the_last_holder_of_a_needed_image_is_not_removed_by_accident(
    client: Client, manager: InMemoryManager, tmp_path: Path
) -> None:
    manager.add_node(a_node("w4"))
    for name in NODES:
        drain(manager, name)
    client.push_image(an_image(tmp_path), "shop:1")
    client.apply_service(ServiceSpec(name="web", image="shop:1"), ["image"])
    take_down(manager, "w4")

    with pytest.raises(FailedPrecondition, match="w4 has the last copy of shop:1"):
        client.delete_node("w4")

    (warning,) = client.last_copy_warnings("w4")
    assert warning.startswith(
        "w4 has the last copy of image shop:1, which is needed by service web"
    )
    assert client.last_copy_warnings("m1") == ()
    assert client.delete_node("w4", force=True)


@pytest.mark.parametrize(
    ("other", "held_by", "waits"),
    [
        (Availability.ACTIVE, ("w1",), True),
        (Availability.ACTIVE, ("w1", "w2"), False),
        (Availability.DRAIN, ("w1",), False),
    ],
)
def test_a_drain_waits_for_the_only_copy_if_another_node_can_take_it(
    other: Availability, held_by: tuple[str, ...], *, waits: bool
) -> None:
    node = a_node("w1", availability=Availability.DRAIN)
    image = PushedImage(digest="sha256:a", names=("shop:1",), holders=held_by, pushed_at=NOON)
    state = a_state(nodes=[node, a_node("w2", availability=other)])

    remaining = drain_status.remaining_tasks(replace(state, images={"sha256:a": image}), node)

    assert [each.reason for each in remaining] == ["image shop:1 has no other copy yet"] * waits


def test_an_image_gets_a_copy_outside_the_zone_that_has_all_others(
    manager: InMemoryManager, client: Client, pushed: ImagePush
) -> None:
    both = holders(manager, pushed)
    for name in NODES:
        labels = {"zone": "a" if name in both else "b"}
        change_node(manager, name, spec=replace(manager.state.nodes[name].spec, labels=labels))
    assert "pushed images" not in client.plan_outage(label="zone=a").outages[0].intact

    client.apply_cluster(ClusterSpec(survive_loss_of="zone"), ["survive_loss_of"])
    change_node(manager, "m1")

    assert holders(manager, pushed) == list(NODES)
    assert "pushed images" in client.plan_outage(label="zone=a").outages[0].intact
