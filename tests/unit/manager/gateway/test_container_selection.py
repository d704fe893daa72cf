"""Tests that REST requests for logs and commands select a sidecar."""

from warren.model.sidecars import Sidecar
from warren.testing.builders import a_spec

from tests.unit.manager.gateway.gateway_kit import a_site


async def test_the_container_of_a_request_reaches_the_leader() -> None:
    async with a_site() as site:
        spec = a_spec("web", sidecars=(Sidecar(name="tunnel", image="tunnel:1"),))
        await site.apply(spec, "sidecars")
        command = {"command": ["true"], "container": "other"}

        logs = await site.ask("GET", "/services/web/logs?container=other")
        executed = await site.ask("POST", "/tasks/web/exec", command)

    assert "web has no sidecar other: its sidecars are tunnel" in str(logs.body)
    assert "no container of web is running" in str(executed.body)
