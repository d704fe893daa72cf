"""Tests how a node counts its devices, and which ones a task gets."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.core.tasks import devices
from warren.core.tasks.devices import Identity, Inventory
from warren.model.cdi import CdiDevice, CdiSpecs, ContainerEdits
from warren.model.devices import GPU_KIND

from tests.unit.device_kit import an_entry, generated

KFD = 99
"""A device file that all GPUs of a node share."""


def offering(specs: CdiSpecs) -> Inventory:
    return devices.inventory(specs, [GPU_KIND], can_apply=True)


def a_variable(name: str, value: str) -> CdiDevice:
    return CdiDevice(kind=GPU_KIND, name=name, edits=ContainerEdits(env=(value,)))


def claim(*entries: CdiDevice) -> tuple[Identity, ...]:
    return tuple(map(devices.identity, entries))


def chosen(specs: CdiSpecs, amount: str, **claims: tuple[Identity, ...]) -> list[str] | str:
    found = devices.choose(offering(specs), [(GPU_KIND, amount)], claims, "own")
    return found if isinstance(found, str) else [each.name for each in found]


@pytest.mark.parametrize(
    ("entries", "names"),
    [
        (generated(0, 1).devices, ("0", "1")),
        (generated(0).devices[::-1], ("GPU-0",)),
        ((an_entry("all", 0),), ("all",)),
        ((an_entry("pair", 0, 1), an_entry("0", 0), an_entry("1", 1)), ("0", "1")),
        ((an_entry("0:0", 0, 7), an_entry("0:1", 0, 8), an_entry("MIG-a", 0, 7)), ("0:0", "0:1")),
        ((a_variable("a", "N=1"), a_variable("b", "N=2"), a_variable("c", "N=1")), ("a", "b")),
    ],
)
def test_each_device_counts_once(entries: tuple[CdiDevice, ...], names: tuple[str, ...]) -> None:
    (group,) = offering(CdiSpecs(devices=entries)).report.groups

    assert (group.names, group.withheld) == (names, "")


@pytest.mark.parametrize(
    ("allowed", "can_apply", "reason"),
    [
        (["amd.com/gpu"], True, "nvidia.com/gpu is not in allow_devices"),
        ([GPU_KIND], False, "nvidia.com/gpu needs containerd as the container runtime"),
    ],
)
def test_withheld_devices_are_reported_and_never_chosen(
    allowed: list[str], can_apply: bool, reason: str
) -> None:
    found = devices.inventory(generated(0), allowed, can_apply=can_apply)

    assert [group.withheld for group in found.report.groups] == [reason]
    assert found.report.offered(GPU_KIND) == 0
    assert devices.choose(found, [(GPU_KIND, "1")], {}, "own") == (
        f"waiting for nvidia.com/gpu devices: {reason}"
    )


def test_one_device_is_not_offered_under_two_kinds() -> None:
    other = "runtime.nvidia.com/gpu"
    specs = CdiSpecs(devices=(*generated(0, 1).devices, an_entry("all", 0, 1, kind=other)))

    found = devices.inventory(specs, [GPU_KIND, other], can_apply=True)

    assert [group.withheld for group in found.report.groups] == [
        "",
        f"{other} has the same devices as nvidia.com/gpu: allow only one of them",
    ]


def test_problems_are_few_short_lines_of_valid_text() -> None:
    found = offering(CdiSpecs(problems=("a\nb \udcff", *["x" * 999] * 9)))

    assert found.report.problems == ("a b ?", *["x" * 300] * 4)


def test_a_task_keeps_the_device_that_it_had() -> None:
    assert chosen(generated(0, 1), "1", own=claim(an_entry("1", 1))) == ["1"]


def test_a_claim_follows_the_device_when_the_spec_renames_it() -> None:
    assert chosen(generated(1, 0), "1", other=claim(an_entry("0", 0))) == ["0"]


def test_a_claim_holds_when_the_spec_adds_a_file_to_the_device() -> None:
    specs = CdiSpecs(devices=(an_entry("0", 0, 10), an_entry("1", 1, 11)))

    assert chosen(specs, "1", other=claim(an_entry("0", 0))) == ["1"]


def test_a_shared_file_does_not_block_the_other_devices() -> None:
    specs = CdiSpecs(devices=(an_entry("0", 0, KFD), an_entry("1", 1, KFD)))

    assert chosen(specs, "1", other=claim(specs.devices[0])) == ["1"]


def test_all_waits_for_every_device() -> None:
    assert chosen(generated(0, 1), "all") == ["0", "1"]
    assert chosen(generated(0, 1), "all", other=claim(an_entry("1", 1))) == (
        "waiting for nvidia.com/gpu devices: other tasks still have them"
    )


def test_a_shortage_names_the_broken_spec() -> None:
    assert chosen(CdiSpecs(problems=("CDI spec a.json: invalid JSON",)), "all") == (
        "waiting for nvidia.com/gpu devices: the node has 0 of 1; CDI spec a.json: invalid JSON"
    )


def test_the_edits_of_a_spec_apply_once() -> None:
    common = ContainerEdits(env=("A=1",))
    both = [replace(an_entry(str(n), n), common=common) for n in (0, 1)]

    assert devices.edits_of(both) == (common, both[0].edits, both[1].edits)


@given(
    st.lists(
        st.tuples(
            st.sampled_from("abcd"),
            st.sampled_from(["1", "2", "all", "release"]),
            st.lists(st.integers(0, 4), unique=True, min_size=1),
        ),
        max_size=20,
    )
)
def test_no_two_tasks_have_one_device_while_the_spec_changes(
    steps: list[tuple[str, str, list[int]]],
) -> None:
    claims: dict[str, tuple[Identity, ...]] = {}
    for task_id, amount, minors in steps:
        if amount == "release":
            claims.pop(task_id, None)
            continue
        found = devices.choose(offering(generated(*minors)), [(GPU_KIND, amount)], claims, task_id)
        if not isinstance(found, str):
            claims[task_id] = claim(*found)

        files = [file for held in claims.values() for each in held for file in each]
        assert len(files) == len(set(files))
