"""Tests which volumes a stack's backup has, and where a restore puts them."""

from dataclasses import replace

import pytest
from warren.core.volumes import stack_volumes
from warren.core.volumes.stack_volumes import Target
from warren.model.errors import FailedPrecondition
from warren.model.image_volumes import STACK_LABEL
from warren.model.provenance import Provenance
from warren.model.services import MountSpec, ServiceSpec
from warren.model.views import VolumeView
from warren.model.volumes import VolumeSpec
from warren.testing.builders import a_volume

SAVED = (VolumeSpec(name="db", node="w1"), VolumeSpec(name="files", node="w1"))


def on(name: str, node: str, *, left: bool = False) -> dict[str, VolumeView]:
    return {name: VolumeView(volume=replace(a_volume(name), node_name=node), node_left=left)}


def test_a_stack_has_the_volumes_that_it_owns_or_mounts() -> None:
    mounts = (
        MountSpec(source="db", target="/a", per_slot=True),
        MountSpec(source="x", target="/b"),
    )
    stopped = ServiceSpec(name="db", image="db:1", replicas=0, stateful=True, mounts=mounts)
    labeled = VolumeSpec(name="of-image", labels={STACK_LABEL: "shop"})
    volumes = (
        *(a_volume(name) for name in ("db-3", "db-old", "x", "shop-foreign")),
        replace(a_volume("owned"), provenance=Provenance(owner="shop")),
        replace(a_volume("removed"), provenance=Provenance(owner="shop"), removing=True),
        replace(a_volume(), spec=labeled),
    )

    found = stack_volumes.members("shop", [stopped], (VolumeView(volume=each) for each in volumes))

    assert [view.volume.spec.name for view in found] == ["db-3", "x", "owned", "of-image"]


@pytest.mark.parametrize(
    ("existing", "ready", "fallback", "db", "files"),
    [
        ({}, {"w1", "w2"}, "", Target(node="w1", creates=True), Target(node="w1", creates=True)),
        ({}, {"new"}, "", Target(node="new", creates=True), Target(node="new", creates=True)),
        (on("files", "w2"), {"w1", "w2"}, "w1", Target(node="w2", creates=True), Target(node="w2")),
        (
            on("db", "w1", left=True) | on("files", ""),
            {"w1", "w2"},
            "",
            Target(node="w1", assigns=True),
            Target(node="w1", assigns=True),
        ),
        (
            on("db", "w1"),
            {"w2"},
            "w2",
            Target(node="w2", assigns=True),
            Target(node="w2", creates=True),
        ),
    ],
    ids=["removed", "new cluster", "one has moved", "reinstalled", "lost node"],
)
def test_volumes_stay_on_their_nodes_and_together(
    existing: dict[str, VolumeView], ready: set[str], fallback: str, db: Target, files: Target
) -> None:
    assert stack_volumes.targets(SAVED, existing, ready, fallback) == {"db": db, "files": files}


@pytest.mark.parametrize(
    ("existing", "ready", "fallback", "message"),
    [
        (on("db", "w1"), {"w2"}, "", "volume db is on w1, which is not ready"),
        ({}, {"w2", "w3"}, "", "choose a node with -e stack_node=NODE"),
        ({}, {"w1"}, "w9", "node w9 is not a ready node"),
    ],
)
def test_a_restore_neither_guesses_a_node_nor_abandons_one(
    existing: dict[str, VolumeView], ready: set[str], fallback: str, message: str
) -> None:
    with pytest.raises(FailedPrecondition, match=message):
        stack_volumes.targets(SAVED, existing, ready, fallback)
