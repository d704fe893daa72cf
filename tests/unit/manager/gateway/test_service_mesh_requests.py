"""Tests that the REST API accepts the service mesh's settings as a manifest does."""

from tests.unit.manager.gateway.gateway_kit import a_site

PORT = {"target": 8080, "published": 8000, "protocol": "grpc"}
API = {"image": "api:1", "ports": [PORT], "allow_from": ["web"], "proxy": True, "mtls": "strict"}


async def test_a_dry_run_has_the_pairs_and_warnings_and_a_result_can_be_sent_back() -> None:
    async with a_site() as site:
        await site.ask("PUT", "/services/web", {"image": "web:1", "proxy": True})

        planned = await site.ask("PUT", "/services/api?dry_run=true", API)
        created = await site.ask("PUT", "/services/api", API)
        again = await site.ask("PUT", "/services/api", created.body["after"])

    assert planned.body["plan"][-1] == "mTLS        web -> api"
    assert "Warren-Caller can be forged" in planned.body["warnings"][0]
    assert created.body["after"]["ports"][0]["protocol"] == "grpc"
    assert (created.body["changed"], again.body["changed"]) == (True, False)
