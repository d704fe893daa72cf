"""Tests the `usage` option of warren_service_info and warren_node_info."""

from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task
from tests.modules.samples import some_samples


def test_the_last_hour_is_returned_on_request(call: Call, manager: InMemoryManager) -> None:
    manager.put(a_spec("web"))
    manager.hosts.samples = {
        ("m1", "service/web"): some_samples(cpus=[0.5, None, 0.25]),
        ("m1", "host"): some_samples(memory_bytes=[4096]),
    }

    plain, service, node = call(
        task("warren_service_info", {"name": "web"}),
        task("warren_service_info", {"name": "web", "usage": True}),
        task("warren_node_info", {"name": "m1", "usage": True}),
    ).results

    assert "usage" not in plain["services"][0]
    assert service["services"][0]["usage"]["series"]["cpus"][-3:] == [0.5, None, 0.25]
    assert node["nodes"][0]["usage"]["series"]["memory_bytes"][-2:] == [None, 4096]
