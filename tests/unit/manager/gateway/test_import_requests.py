"""Tests imports through the REST API."""

from tests.unit.manager.gateway.gateway_kit import a_site


async def test_an_import_is_created_changed_replaced_and_removed() -> None:
    web = {"name": "web", "from": "west"}
    async with a_site() as site:
        created = await site.ask("PUT", "/imports/billing", {"from": "west", "service": "pay"})
        patched = await site.ask("PATCH", "/imports/billing", {"allow_from": ["shop"]})
        replaced = await site.ask("PUT", "/imports/billing", {"from": ["south"]})
        listed = await site.ask("GET", "/imports")
        refused = await site.ask("PATCH", "/imports/billing", {"share": 101})
        declared = await site.ask("POST", "/declaration", {"imports": [web]})
        removed = await site.ask("DELETE", "/imports/billing")

    spec = {"name": "billing", "from": ["west"], "service": "pay", "allow_from": [], "share": 0}
    spec |= {"stack": "", "aliases": []}
    assert created.body["after"] == spec
    assert patched.body["after"] == {**spec, "allow_from": ["shop"]}
    assert replaced.body["after"]["from"] == ["south"]
    assert [each["served_by"] for each in listed.body["items"]] == ["nobody"]
    assert "imports.billing.share" in str(refused.body)
    assert declared.body["imports"][0]["plan"] == ["web: peering west not found"]
    assert removed.body["changed"] is True
