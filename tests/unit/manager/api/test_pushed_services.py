"""Tests how services are pinned to pushed images, against an in-memory manager."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from warren.client import Client, connect
from warren.model import manifest
from warren.model.errors import FailedPrecondition
from warren.model.images import ImageFindings
from warren.model.pushed_images import UNBUILT_DIGEST, ImageSource, PushedImage
from warren.model.services import ServiceSpec
from warren.model.views import ServiceApplied
from warren.state.apply import apply as apply_command
from warren.state.commands import PutImage, PutService, Rejected, RemoveImage, Transaction
from warren.testing.builders import NOON, a_state

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.images import an_image
from tests.harness.in_memory.manager import NODES, InMemoryManager

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]


@pytest.fixture
def client(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint]) as connected:
        yield connected


def apply(client: Client, options: dict[str, Any] | None = None, **keys: Any) -> ServiceApplied:
    spec, fields = manifest.parse_service({"name": "web", "image": "unused", **keys})
    given = [each for each in fields if each in keys]
    return client.apply_service(spec, given, **options or {})


@pytest.mark.parametrize("name", ["shop:1", "localhost/shop:1", "docker.io/library/shop:1"])
def test_a_pushed_image_is_pinned_with_the_metadata_of_its_record(
    client: Client, manager: InMemoryManager, tmp_path: Path, name: str
) -> None:
    manager.hosts.image_findings[name] = ImageFindings(digest="sha256:1", architectures=("arm64",))
    image = an_image(tmp_path, config={"Volumes": {"/data": {}}})
    digest = client.push_image(image, "shop:1").digest

    planned = apply(client, {"dry_run": True}, image=name, resolve=True)
    first, second = (apply(client, image=name, resolve=True) for _ in range(2))

    after = first.after
    assert (after.image, after.pushed, after.architectures) == (
        f"{name}@{digest}",
        True,
        ("amd64",),
    )
    assert f"image {name} declares a volume at /data" in first.warnings[0]
    assert planned.changes == first.changes
    assert (second.changed, second.warnings) == (False, ())


def test_a_moved_name_is_followed_only_by_a_request_that_names_the_image(
    client: Client, tmp_path: Path
) -> None:
    first = client.push_image(an_image(tmp_path), "shop:1")
    apply(client, image="shop:1", update={"monitor": "0s"})
    planned = client.push_image(an_image(tmp_path, 2), "shop:1", dry_run=True)
    second = client.push_image(an_image(tmp_path, 2), "shop:1")

    scaled = apply(client, replicas=2, env={"A": "b"})
    applied = apply(client, image="shop:1")

    assert (scaled.after.image, scaled.after.pushed) == (first.reference, True)
    assert (applied.after.image, bool(applied.rollout)) == (second.reference, True)
    assert planned.warnings == (
        "after this push, the next apply of service web rolls out the new shop:1",
    )


def test_a_registry_image_is_replaced_visibly_and_comes_back_by_another_name(
    client: Client, tmp_path: Path
) -> None:
    apply(client, image="nginx:1")
    pushed = client.push_image(an_image(tmp_path), "nginx:1")

    scaled = apply(client, replicas=2)
    applied = apply(client, image="nginx:1")
    left = apply(client, image="nginx:2")

    assert pushed.warnings == (
        "the pushed image nginx:1 replaces the registry's at the next apply of service web",
    )
    assert (scaled.after.image, scaled.after.pushed) == ("nginx:1", False)
    assert applied.warnings == (
        "web: image nginx:1 is now the pushed image, and no longer the registry's",
    )
    assert (left.after.image, left.after.pushed, left.after.architectures) == ("nginx:2", False, ())


def test_a_sidecar_is_pinned_and_its_nodes_learn_the_holders(
    client: Client, manager: InMemoryManager, tmp_path: Path
) -> None:
    pushed = client.push_image(an_image(tmp_path), "agent:1")
    keys = {"image": "web:1", "sidecars": [{"name": "agent", "image": "agent:1"}]}

    first, second = apply(client, **keys), apply(client, **keys)

    (sidecar,), (task,) = first.after.sidecars, manager.state.tasks_of("web")
    assert (first.after.pushed, sidecar.pushed, sidecar.image) == (False, True, pushed.reference)
    assert not second.changed
    state = manager.state
    holders = tuple(state.nodes[each].mesh.address for each in state.images[pushed.digest].holders)
    source = ImageSource(digest=pushed.digest, size=pushed.size, holders=holders)
    assert {name: manager.assignment_of(name).images for name in NODES} == {
        name: (source,) if name == task.node_id else () for name in NODES
    }


def test_a_hook_runs_the_pushed_image_of_the_rollout(
    client: Client, manager: InMemoryManager, tmp_path: Path
) -> None:
    client.push_image(an_image(tmp_path), "stays:1")
    new = client.push_image(an_image(tmp_path, 2), "stays:2")
    apply(client, name="migrate", image="localhost/stays:1", mode="job")
    apply(client, image="stays:1", update={"before": {"job": "migrate"}})

    apply(client, image="stays:2")

    template = manager.state.services["migrate"].runs[-1].template
    assert template is not None
    assert (template.image, template.pushed) == (new.reference, True)


def test_only_a_dry_run_accepts_an_image_that_is_yet_to_be_pushed(client: Client) -> None:
    unbuilt = f"shop:1@{UNBUILT_DIGEST}"

    foreseen = apply(client, {"dry_run": True, "foresee": True}, image="shop:1", pushed=True)
    planned = apply(client, {"dry_run": True}, image=unbuilt)

    assert foreseen.warnings == ("web: image shop:1 has not been pushed yet",)
    assert (planned.after.pushed, planned.warnings) == (True, ())
    for keys in ({"image": "shop:1", "pushed": True}, {"image": unbuilt}):
        with pytest.raises(FailedPrecondition, match=r"web\.image: shop:1.* has not been pushed"):
            apply(client, **keys)


def test_the_log_rejects_whichever_of_a_removal_and_a_new_service_comes_second() -> None:
    digest = f"sha256:{'a' * 64}"
    image = PushedImage(digest=digest, holders=("w1",), pushed_at=NOON)
    state, _ = apply_command(a_state(), PutImage(image=image))
    spec = ServiceSpec(name="web", image=f"shop@{digest}", pushed=True)
    put = Transaction(commands=(PutService(spec=spec, expected_version=0, now=NOON),), now=NOON)
    remove = RemoveImage(digest=digest)

    for first, second in ((put, remove), (remove, put)):
        after, outcome = apply_command(state, first)
        assert not isinstance(outcome, Rejected)
        assert isinstance(apply_command(after, second)[1], Rejected)
