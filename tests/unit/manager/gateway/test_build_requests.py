"""Tests that the REST API rejects a service that has to be built."""

from tests.unit.manager.gateway.gateway_kit import a_site


async def test_a_build_is_rejected_with_the_alternatives() -> None:
    service = {"name": "web", "build": "."}
    async with a_site() as site:
        single = await site.ask("PUT", "/services/web", service)
        declared = await site.ask("POST", "/declaration", {"services": [service]})

    for response in (single, declared):
        assert response.status == 400
        assert "web.build: the cluster's API cannot build images; deploy with" in str(response.body)
