"""Tests that the gateway forwards no request of which an older leader would ignore a part."""

from typing import Any

import pytest
from warren.manager.rpc import router
from warren.model.errors import FailedPrecondition

from tests.contract.support.extension_objects import RANKED, SECTIONS
from tests.unit.manager.gateway.gateway_kit import Site

OVERRIDDEN = {"name": "web", "image": "nginx:1", "update_override": {"strategy": "recreate"}}
REQUESTS: list[tuple[str, dict[str, Any]]] = [
    *(("/declaration", {name: items}) for name, items in SECTIONS.items()),
    ("/declaration", {"imports": [{"name": "db", "from": "west"}]}),
    ("/declaration", {"cluster": {"stacks": {"shop": {}}}}),
    ("/tokens", {"role": "viewer", "stacks": ["shop"]}),
    ("/tokens", {"role": "planner"}),
    ("/declaration", {"owner": "shop", "prune_keys": True}),
    ("/declaration", {"services": [{"name": "plain", "image": "nginx:1"}, RANKED]}),
    ("/declaration", {"services": [OVERRIDDEN]}),
    ("/tokens", {"role": "deployer"}),
    ("/tokens", {"role": "operator", "controls": ["database"]}),
]


async def test_newer_requests_do_not_reach_an_older_leader(site: Site) -> None:
    site.manager.log.known_version = 5

    refused = [await site.ask("POST", path, body) for path, body in REQUESTS]
    plain = await site.ask("POST", "/declaration", {"configs": [{"name": "a", "content": "b"}]})

    assert [each.status for each in refused] == [412] * len(REQUESTS)
    assert [each.body["message"].partition(":")[0] for each in refused[-5:]] == [
        "prune_keys",
        "ranked.placement.ranking",
        "services[0].update_override",
        "role",
        "controls",
    ]
    assert plain.status == 200


@pytest.mark.parametrize("query", ["", "?dry_run=true", "?owner=shop"])
async def test_a_nested_key_is_refused_by_its_path(site: Site, query: str) -> None:
    site.manager.log.known_version = 5
    body = {"image": "db:1", "ports": [{"target": 1, "published": 1, "address": "127.0.0.1"}]}

    refused = await site.ask("PUT", f"/services/db{query}", body)

    assert (refused.status, refused.body["message"]) == (
        412,
        "db.ports[0].address: not all managers have been upgraded yet; run upgrade.yml",
    )


@pytest.mark.parametrize(
    ("path", "body", "newer", "older"),
    [
        ("/services/web", {"image": "nginx:1"}, "sidecars", "env"),
        ("/configs/site", {"content": "a"}, "export_to", "labels"),
        ("/secrets/key", {"value": "a"}, "from_", "labels"),
        ("/routes/shop", {"host": "shop.example", "service": "web"}, "hsts", "path"),
    ],
)
async def test_a_put_resets_only_the_fields_that_an_older_leader_has(
    site: Site, monkeypatch: pytest.MonkeyPatch, path, body, newer, older
) -> None:
    masks = []

    handle = router.Router._handle

    async def record(self, handler, data, caller) -> bytes:
        if not handler.method.changes:
            return await handle(self, handler, data, caller)
        request = handler.request.FromString(data)
        masks.append((newer in request.fields, older in request.fields))
        raise FailedPrecondition("recorded")

    monkeypatch.setattr(router.Router, "_handle", record)

    await site.ask("PUT", path, body)
    site.manager.log.known_version = 5
    await site.ask("PUT", path, body)

    assert masks == [(True, True), (False, True)]
