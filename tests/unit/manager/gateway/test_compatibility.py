"""Tests that the gateway forwards no request of which an older leader would ignore a part."""

from typing import Any

import pytest
from warren.api import warren_pb2
from warren.model.errors import FailedPrecondition

from tests.contract.support.extension_objects import RANKED, SECTIONS
from tests.unit.manager.gateway.gateway_kit import Site

OVERRIDDEN = {"name": "web", "image": "nginx:1", "update_override": {"strategy": "recreate"}}
REQUESTS: list[tuple[str, dict[str, Any]]] = [
    *(("/declaration", {name: items}) for name, items in SECTIONS.items()),
    ("/declaration", {"imports": [{"name": "db", "from": "west"}]}),
    ("/declaration", {"owner": "shop", "prune_keys": True}),
    ("/declaration", {"services": [{"name": "plain", "image": "nginx:1"}, RANKED]}),
    ("/declaration", {"services": [OVERRIDDEN]}),
    ("/tokens", {"role": "deployer"}),
    ("/tokens", {"role": "operator", "controls": ["database"]}),
]


async def test_newer_requests_do_not_reach_an_older_leader(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def apply_nothing(*_: object) -> bytes:
        return b""

    monkeypatch.setattr("warren.manager.rpc.router.Router.handle", apply_nothing)
    site.manager.log.known_version = 5

    refused = [await site.ask("POST", path, body) for path, body in REQUESTS]
    plain = await site.ask("POST", "/declaration", {"configs": [{"name": "a", "content": "b"}]})

    assert [each.status for each in refused] == [412] * len(REQUESTS)
    assert refused[0].body["message"] == "admission policies require that all managers are upgraded"
    assert plain.status == 200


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

    async def record(_router, method, data, *_: object) -> bytes:
        request = getattr(warren_pb2, f"{method.name}Request").FromString(data)
        masks.append((newer in request.fields, older in request.fields))
        raise FailedPrecondition("recorded")

    monkeypatch.setattr("warren.manager.rpc.router.Router.handle", record)

    await site.ask("PUT", path, body)
    site.manager.log.known_version = 5
    await site.ask("PUT", path, body)

    assert masks == [(True, True), (False, True)]
