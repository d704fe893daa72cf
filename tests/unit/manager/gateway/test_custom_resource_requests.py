"""Tests custom resources through the REST API."""

import json
from typing import Any

from tests.unit.manager.gateway.gateway_kit import a_site

DEFINITION = "/custom-resource-definitions/database"
ORDERS = "/custom-resources/database/orders"
SPEC = {"large": 2**63 - 1, "fraction": 0.1, "whole": 1.0, "nothing": None}


async def test_an_object_is_created_read_and_removed() -> None:
    async with a_site() as site:
        undefined = await site.ask("PUT", ORDERS, {"spec": SPEC})
        await site.ask("PUT", DEFINITION, {"controlled": True})
        created = await site.ask("PUT", f"{ORDERS}?owner=ci", {"spec": SPEC})
        patched = await site.ask("PATCH", ORDERS, {})
        other_kind = await site.ask("PUT", ORDERS, {"kind": "disk"})
        got = await site.ask("GET", ORDERS)
        declared = await site.ask("GET", f"{ORDERS}?manifest=true")
        listed = await site.ask("GET", "/custom-resources/database?ready=false")
        everything = await site.ask("GET", "/custom-resources")
        in_use = await site.ask("DELETE", DEFINITION)
        status = {"ready": True, "observed_version": created.body["version"]}
        not_controller = await site.ask("PUT", f"{ORDERS}/status", status)
        started = await site.ask("DELETE", ORDERS)
        forced = await site.ask("DELETE", f"{ORDERS}?force=true")

    assert (undefined.status, other_kind.status) == (404, 400)
    assert (in_use.status, not_controller.status) == (412, 403)
    assert repr(got.body["spec"]) == repr(dict(sorted(SPEC.items())))
    assert (got.body["owner"], got.body["controlled"], patched.body["changed"]) == (
        "ci",
        True,
        False,
    )
    assert declared.body == {"kind": "database", "name": "orders", "spec": SPEC}
    assert listed.body == everything.body == {"items": [got.body], "total": 1}
    assert started.body == {"changed": True, "removing": True}
    assert forced.body == {"changed": True, "removing": False}


async def test_a_controller_watches_reports_and_finishes_a_deletion() -> None:
    async with a_site() as site:
        await site.ask("PUT", DEFINITION, {"controlled": True})
        version = (await site.ask("PUT", ORDERS, {"spec": SPEC})).body["version"]
        wanted = {"name": "dba", "role": "deployer", "controls": ["database"]}
        token = f"Bearer {(await site.ask('POST', '/tokens', wanted)).body['text']}"
        reader, writer = await site.connect()
        writer.write(site.head("GET", "/watch/custom-resources/database"))

        async def next_update() -> Any:
            while not (line := await reader.readline()).startswith(b"{"):
                assert line
            return json.loads(line)

        first = await next_update()
        status = {"ready": True, "message": "", "observed_version": version, "data": {"port": 5432}}
        reported = await site.ask("PUT", f"{ORDERS}/status", status, authorization=token)
        second = await next_update()
        await site.ask("DELETE", ORDERS)
        third = await next_update()
        await site.ask("POST", f"{ORDERS}/finish-deletion", authorization=token)
        last = await next_update()
        writer.close()

    assert (first["reset"], first["resources"][0]["spec"]) == (True, SPEC)
    assert reported.body["after"] == second["resources"][0]["status"] == status
    assert third["resources"][0]["removing"]
    assert (last["reset"], last["removed"], last["resources"]) == (False, ["orders"], [])
