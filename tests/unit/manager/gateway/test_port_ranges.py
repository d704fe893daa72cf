"""Tests that the REST API accepts port ranges as a manifest does."""

from tests.unit.manager.gateway.gateway_kit import a_site


async def test_a_range_is_accepted_as_text_and_returned_as_numbers() -> None:
    async with a_site() as site:
        port = {"target": "8000-8100", "published": "8000-8100", "address": "127.0.0.1"}
        await site.ask("PUT", "/services/media", {"image": "media:1", "ports": [port]})

        answer = await site.ask("GET", "/services/media")

    stored = {"target": 8000, "target_end": 8100, "published": 8000, "address": "127.0.0.1"}
    assert stored.items() <= answer.body["ports"][0].items()
