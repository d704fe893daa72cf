"""Tests what the cluster decides for volumes whose driver is a program."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.plans import volumes
from warren.core.volume_moves import groups, requests
from warren.core.volumes import volume_drivers
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.nodes import Node
from warren.model.volume_drivers import DriverStatus, DriverTraits
from warren.model.volumes import VolumeSpec
from warren.state import mounts, versions
from warren.state.apply import apply
from warren.state.commands import PutVolume, RemoveVolume
from warren.testing.builders import NOON, a_mount, a_node, a_state, a_task, a_volume

LOOP = DriverTraits(local=True, resizable=True, options=("size",))
SPEC = VolumeSpec(name="data", driver="loop", options={"size": "1GiB"})
STORED = replace(a_volume(node="w1"), spec=SPEC, traits=LOOP)


def a_node_with(name: str = "w1", **status: Any) -> Node:
    node = a_node(name, volume_drivers=("local",) if "problem" in status else ("local", "loop"))
    custom = (DriverStatus(name="loop", **status),)
    return replace(node, description=replace(node.description, custom_volume_drivers=custom))


W1 = a_node_with(traits=LOOP)


@pytest.mark.parametrize(
    ("nodes", "spec", "message"),
    [
        ([W1], {"options": {}}, "data.options.size: is required by driver loop"),
        ([W1], {"options": {"sise": "1G"}}, "data.options.sise: is not an option of driver loop"),
        ([W1], {"options": {"size": "big"}}, "data.options.size: 'big' is not a size"),
        ([W1], {"options": {"size": "0"}}, "must be more than 0"),
        ([W1, a_node("w2")], {"node": "w2"}, "data.driver: node w2 does not have driver loop"),
        ([a_node_with(problem="no pool")], {}, "no node has driver loop: on w1, no pool"),
        ([a_node_with(pending=True)], {}, "w1 is still loading driver loop"),
        ([W1, a_node_with("w2", traits=DriverTraits())], {}, "differently on w1 and w2"),
        ([W1, a_node("w2", volume_drivers=("loop",))], {}, "differently on w1 and w2"),
        ([a_node_with(traits=DriverTraits())], {"node": "w1"}, "are not bound to a node"),
    ],
)
def test_a_bad_volume_is_rejected(nodes: list[Node], spec: dict[str, Any], message: str) -> None:
    with pytest.raises(WarrenError, match=message):
        volumes.check(a_state(nodes=nodes), replace(SPEC, **spec))


def test_a_volume_can_grow_even_if_no_node_has_its_driver_now() -> None:
    for size in ("1024MiB", "2GiB"):
        volumes.check(a_state(volumes=[STORED]), replace(SPEC, options={"size": size}))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"size": "512m"}, "cannot shrink from 1GiB to 512m"),
        ({"size": "2GiB", "other": "1"}, "cannot be changed"),
        ({}, "cannot be changed"),
    ],
)
def test_other_changes_of_the_options_are_rejected(options: dict[str, str], message: str) -> None:
    with pytest.raises(WarrenError, match=message):
        volumes.check(a_state(volumes=[STORED]), replace(SPEC, options=options))


def test_the_stored_traits_bind_tasks_to_the_node_whatever_it_reports_now() -> None:
    state = a_state(nodes=[a_node_with(traits=DriverTraits())], volumes=[STORED])
    template = replace(a_task().template, mounts=(a_mount(),))

    assert mounts.bindings(state, template) == (mounts.VolumeBinding("data", "w1", "w1"),)


def test_neither_a_user_nor_a_drain_moves_the_volume() -> None:
    """A move copies and then deletes a directory of the driver `local`."""
    state = a_state(nodes=[W1, a_node_with("w2", traits=LOOP)], volumes=[STORED])
    message = "volume data uses driver loop: only volumes of driver local can be moved"

    with pytest.raises(FailedPrecondition, match=message):
        requests.plan(state, "data", "w2", NOON, str)

    assert [group.source_problem() for group in groups.on_node(state, "w1")] == [message]


def test_a_network_volume_stays_until_a_node_with_its_driver_has_deleted_it() -> None:
    volume = replace(a_volume(driver="loop"), traits=DriverTraits())
    state, _ = apply(
        a_state(nodes=[a_node()], volumes=[volume]), RemoveVolume(name="data", now=NOON)
    )

    assert volumes.view(state, "data").trouble.startswith(
        "its data will be deleted when a ready node has driver loop"
    )
    assert volume_drivers.deleting_nodes(a_state(nodes=[a_node("w2"), W1]), volume) == ["w1"]


def test_older_managers_learn_of_neither_programs_nor_their_volumes() -> None:
    command = PutVolume(spec=SPEC, id="v1", expected_version=0, now=NOON, traits=LOOP)

    assert versions.version_of(command) == 6
    assert volume_drivers.without_programs(W1.description) == ("local",)


def test_an_exclusive_volume_cannot_be_shared() -> None:
    traits, shared = replace(LOOP, local=False, exclusive=True), replace(SPEC, shared=True)
    nodes = [a_node_with(traits=traits)]

    for stored in ([], [replace(STORED, traits=traits)]):
        with pytest.raises(WarrenError, match="shared: is not valid for driver loop, which mounts"):
            volumes.check(a_state(nodes=nodes, volumes=stored), shared)


def test_managers_of_release_0_3_never_get_the_trait_exclusive() -> None:
    traits = replace(LOOP, exclusive=True)
    command = PutVolume(spec=SPEC, id="v1", expected_version=0, now=NOON, traits=traits)

    older = volume_drivers.without_exclusive(a_node_with(traits=traits).description)

    assert versions.version_of(command) == 7
    assert older == W1.description.custom_volume_drivers
