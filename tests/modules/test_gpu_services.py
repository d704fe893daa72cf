"""Tests services with counted devices as playbooks use them."""

import json
from typing import Any

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task
from tests.unit.device_kit import a_gpu_node


def web(**reservations: Any) -> dict[str, Any]:
    return {"name": "web", "image": "web:1", "resources": {"reservations": reservations}}


def test_a_reservation_is_idempotent_and_shown(call: Call, manager: InMemoryManager) -> None:
    manager.add_node(a_gpu_node("w4", 2))
    service = task("warren_service", web(gpus=1))

    first, second, info = call(service, service, task("warren_node_info", {"name": "w4"})).results

    assert (first["changed"], second["changed"]) == (True, False)
    assert info["nodes"][0]["reserved"]["devices"] == {"nvidia.com/gpu": 1}


def test_check_mode_says_that_no_node_has_enough(call: Call, manager: InMemoryManager) -> None:
    manager.add_node(a_gpu_node("w4", 2))
    service = task("warren_service", web(devices={"nvidia.com/gpu": 8}), check_mode=True, diff=True)

    (planned,) = call(service).results

    assert "no node offers 8 nvidia.com/gpu devices (4 of 4): the most is 2, on w4" in json.dumps(
        planned
    )
    assert "web" not in manager.state.services


def test_a_sidecar_cannot_reserve_devices(call: Call) -> None:
    sidecar = {**web(gpus=1), "name": "helper"}
    service = task("warren_service", {**web(), "sidecars": [sidecar]})

    (failed,) = call(service).results

    assert failed["msg"] == (
        "web.sidecars[0].resources.reservations.gpus: only the service's own container can reserve "
        "devices"
    )
