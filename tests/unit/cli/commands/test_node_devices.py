"""Tests how the CLI requests and shows counted devices."""

import json
import re

import pytest

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run
from tests.unit.device_kit import a_gpu_node

WITHHELD = "nvidia.com/gpu is not in allow_devices"


def test_the_list_shows_reserved_and_offered_devices(warren: Run, manager: InMemoryManager) -> None:
    manager.add_node(a_gpu_node("w4", 4))
    manager.add_node(a_gpu_node("w5", 1, withheld=WITHHELD, problems=("CDI spec a: bad",)))
    assert warren("service", "create", "web", "web:1", "--gpus", "all").code == 0

    rows = [re.split(r"  +", line) for line in warren("node", "ls").out.splitlines()]
    node = json.loads(warren("node", "inspect", "w4", "-o", "json").out)

    assert [(row[7], row[-1]) for row in rows] == [
        ("DEVICES", "MESSAGE"),
        *[("-", "-")] * 3,
        ("nvidia.com/gpu 4/4", "-"),
        ("nvidia.com/gpu 0/0", f"{WITHHELD}; CDI spec a: bad"),
    ]
    assert node["reserved"]["devices"] == {"nvidia.com/gpu": 4}
    assert node["description"]["devices"]["groups"][0]["names"] == ["0", "1", "2", "3"]


@pytest.mark.parametrize(("devices", "order", "least"), [(2, "stop", 1), (3, "start", 2)])
def test_a_dry_run_shows_whether_tasks_stop_first(
    warren: Run, manager: InMemoryManager, devices: int, order: str, least: int
) -> None:
    manager.add_node(a_gpu_node("w4", devices))
    warren("service", "create", "web", "web:1", "--gpus", "1", "--replicas", "2")

    plan = warren("service", "update", "web", "--image", "web:2", "--dry-run").out

    assert plan.count(f"replace on w4 ({order} first)") == 2, plan
    assert f"lowest capacity {least}/2" in plan


@pytest.mark.parametrize(
    ("options", "error"),
    [
        (("--gpus", "0.5"), "gpus: '0.5' is not a whole number from 0 to 999, or all"),
        (("--reserve-device", "gpu=1"), "'gpu' is not a CDI device kind, such as nvidia.com/gpu"),
        (
            ("--gpus", "1", "--reserve-device", "nvidia.com/gpu=2"),
            "web.resources.reservations.gpus: is short for nvidia.com/gpu in devices: set only one",
        ),
    ],
)
def test_an_invalid_request_is_rejected(warren: Run, options: tuple[str, ...], error: str) -> None:
    ran = warren("service", "create", "web", "web:1", *options)

    assert ran.code != 0
    assert ran.err.rstrip().endswith(error)
