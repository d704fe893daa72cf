"""Tests `GET /audit`."""

from warren.testing.builders import a_spec

from tests.unit.manager.gateway.gateway_kit import a_site


async def test_a_viewer_pages_through_the_trail_and_a_backup_user_may_not() -> None:
    async with a_site() as site:
        viewer, backup = await site.token(), await site.token("cron", "backup")
        for name in ("web", "mail", "shop"):
            await site.apply(a_spec(name))
        path = "/audit?object=service *&by=root&since=1h&limit=2"

        first = await site.ask("GET", path, authorization=viewer)
        second = await site.ask("GET", f"{path}&before={first.body['next']}", authorization=viewer)
        future = await site.ask("GET", "/audit?since=2999-01-01T00:00:00Z")
        refused = await site.ask("GET", "/audit", authorization=backup)

    entries = (*first.body["items"], *second.body["items"])
    assert [entry["changes"][0]["object"] for entry in entries] == [
        "service shop",
        "service mail",
        "service web",
    ]
    assert second.body["next"] is None
    assert future.body == {"items": [], "next": None, "manager": "m1", "problems": []}
    assert refused.status == 403


async def test_an_invalid_parameter_is_named() -> None:
    invalid = {"since": "soon", "until": "9999-12-31T23:00-05:00", "before": "0", "offset": "1"}
    async with a_site() as site:
        found = [await site.ask("GET", f"/audit?{key}={value}") for key, value in invalid.items()]

    assert [each.status for each in found] == [400] * len(invalid)
    assert [each.body["path"] for each in found[:3]] == ["since", "until", "before"]
    assert "offset" in found[3].body["message"]
