"""Tests that the gateway forwards no request of which an older leader would ignore a part."""

from typing import Any

import pytest
from warren.state.versions import COMMANDS_VERSION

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
    site.manager.log.known_version = COMMANDS_VERSION - 1

    refused = [await site.ask("POST", path, body) for path, body in REQUESTS]
    plain = await site.ask("POST", "/declaration", {"configs": [{"name": "a", "content": "b"}]})

    assert [each.status for each in refused] == [412] * len(REQUESTS)
    assert refused[0].body["message"] == "admission policies require that all managers are upgraded"
    assert plain.status == 200
