"""Tests the conversion of requests for GPUs and other counted devices."""

from typing import Any

import pytest

from tests.unit.compose.converting.shop import convert_web


def reserving(**keys: Any) -> dict[str, Any]:
    return {"deploy": {"resources": {"reservations": keys}}}


def requesting(**request: Any) -> dict[str, Any]:
    return reserving(devices=[{"capabilities": ["gpu"], **request}])


def generic(kind: str, value: object) -> dict[str, Any]:
    return reserving(generic_resources=[{"discrete_resource_spec": {"kind": kind, "value": value}}])


def listing(*names: str) -> dict[str, Any]:
    return {"devices": [{"source": name, "target": name, "permissions": "rwm"} for name in names]}


@pytest.mark.parametrize(
    ("compose", "reserved"),
    [
        ({"gpus": [{"count": -1}]}, {"gpus": "all"}),
        ({"gpus": [{"driver": "nvidia", "count": 2}]}, {"gpus": 2}),
        (requesting(count=1), {"gpus": 1}),
        (requesting(driver="nvidia", count="all"), {"gpus": "all"}),
        (requesting(capabilities=["compute", "video"], count=1), {"gpus": 1}),
        (requesting(driver="nvidia", device_ids=["0", "3"]), {"gpus": 2}),
        (requesting(driver="amd", count=1), {"devices": {"amd.com/gpu": 1}}),
        (requesting(driver="cdi", device_ids=["nvidia.com/gpu=all"]), {"gpus": "all"}),
        (generic("NVIDIA-GPU", 2), {"gpus": 2}),
        (generic("GPU", "GPU-45cbf7b3"), {"gpus": 1}),
        (generic("AMD_GPU", 1), {"devices": {"amd.com/gpu": 1}}),
        (generic("example.com/fpga", 3), {"devices": {"example.com/fpga": 3}}),
        (listing("nvidia.com/gpu=0", "nvidia.com/gpu=1"), {"gpus": 2}),
        (listing("intel.com/gpu=card0") | requesting(count=1), {
            "gpus": 1, "devices": {"intel.com/gpu": 1}
        }),
        (listing("nvidia.com/gpu=all") | requesting(count=1), {"gpus": "all"}),
    ],
)  # fmt: skip
def test_a_request_becomes_a_reservation(compose: dict[str, Any], reserved: dict[str, Any]) -> None:
    manifest, _ = convert_web(**compose)

    assert manifest == {"resources": {"reservations": reserved}}


def test_a_count_of_zero_reserves_nothing() -> None:
    assert convert_web(**requesting(count=0)) == ({}, [])


def test_notes_say_that_devices_are_exclusive_and_chosen_by_the_node() -> None:
    _, notes = convert_web(**listing("nvidia.com/gpu=1"))

    assert [note.removeprefix("compose.yaml:4: services.web.devices[0]: ") for note in notes] == [
        "only the number of devices is kept: the node chooses which ones a task gets",
        "reserves devices that no other task can use, on nodes whose inventory has "
        "warren_allow_devices: [nvidia.com/gpu] (docs/tasks/gpus.md)",
    ]


@pytest.mark.parametrize(
    ("compose", "problem"),
    [
        (generic("ssd", 2), "generic_resources[0]: 'ssd' is not a GPU or a CDI kind"),
        (requesting(capabilities=["tpu"]), "devices[0]: names no GPU driver or CDI device"),
        (requesting(driver="cdi", count=1), "devices[0]: names no GPU driver or CDI device"),
    ],
)
def test_a_request_without_a_known_kind_is_rejected(compose: dict[str, Any], problem: str) -> None:
    _, notes = convert_web(**compose)

    assert notes == [
        f"compose.yaml:4: services.web.deploy.resources.reservations.{problem}: set "
        "resources.reservations.devices in x-warren instead (docs/tasks/gpus.md)"
    ]
