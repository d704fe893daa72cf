"""Tests exported and imported secrets through the REST API."""

from tests.unit.manager.gateway.gateway_kit import a_site


async def test_a_secret_is_imported_and_then_taken_over() -> None:
    async with a_site() as site:
        created = await site.ask("PUT", "/secrets/db", {"from": "west", "delay": "10m"})
        read = await site.ask("GET", "/secrets/db")
        refused = await site.ask("PATCH", "/secrets/db", {"value": "one"})
        local = await site.ask("PATCH", "/secrets/db", {"from": None, "value": "one"})

    assert created.body["warnings"] == ["secret db: peering west not found"]
    assert (read.body["from"], read.body["import"]["state"]) == ("west", "unavailable")
    assert (refused.status, refused.body["path"]) == (400, "db.value")
    assert (local.body["number"], local.body["after"]["delay"]) == (1, "0s")
