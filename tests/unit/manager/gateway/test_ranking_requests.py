"""Tests rankings through the REST API."""

from datetime import timedelta

import pytest
from warren.manager.api import rankings

from tests.unit.manager.gateway.gateway_kit import a_site

PATH = "/rankings/power"


async def test_a_ranking_is_created_changed_renewed_replaced_and_removed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(rankings, "WRITE_INTERVAL", timedelta())
    async with a_site() as site:
        created = await site.ask("PUT", PATH, {"scores": {"m1": 1e-05}, "valid": "1h"})
        patched = await site.ask("PATCH", PATH, {"exclude": {"w1": "hot"}})
        renewed = await site.ask("PATCH", PATH, {})
        manifest = await site.ask("GET", f"{PATH}?manifest=true")
        replaced = await site.ask("PUT", PATH, {})
        listed = await site.ask("GET", "/rankings")
        refused = [await site.ask("PUT", PATH, {"scores": {"m1": v}}) for v in ("high", 10**400)]
        removed = await site.ask("DELETE", PATH)

    spec = {"name": "power", "scores": {"m1": 1e-05}, "exclude": {}, "valid": "1h"}
    assert created.body["after"] == spec
    assert patched.body["after"] == manifest.body == {**spec, "exclude": {"w1": "hot"}}
    assert (patched.body["changed"], renewed.body["changed"]) == (True, False)
    assert replaced.body["after"] == {**spec, "scores": {}, "valid": "10m"}
    assert [(each["name"], each["expired"]) for each in listed.body["items"]] == [("power", False)]
    assert [each.status for each in refused] == [400, 400]
    assert "power.scores.m1" in str(refused[0].body)
    assert removed.body["changed"] is True


async def test_a_service_with_a_ranking_is_not_forwarded_to_an_older_leader() -> None:
    web = {"name": "web", "image": "web:1", "placement": {"ranking": "power"}}
    async with a_site() as site:
        site.manager.log.known_version = 5
        put = await site.ask("PUT", "/services/web", web)
        declared = await site.ask("POST", "/declaration", {"services": [web]})

    assert (put.status, declared.status) == (412, 412)
    assert "web.placement.ranking: not all managers" in str(declared.body)
