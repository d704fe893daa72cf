"""Tests create-only writes, owners, `foresee` and manifests over REST, for each declared kind."""

from dataclasses import dataclass
from typing import Any

import pytest
from warren.core.declarations.owners import OWNED_KINDS
from warren.manager.rpc import call_results
from warren.model.errors import Unsupported
from warren.model.provenance import ObjectKind

from tests.unit.manager.gateway.gateway_kit import HttpResponse, Site

CREATE: dict[str, Any] = {"if_none_match": "*"}
WEB = {"image": "nginx:1", "ports": [{"target": 80, "name": "http"}]}
DATABASE = {"schema": {"type": "object", "properties": {"size": {"type": "integer"}}}}


@dataclass(frozen=True, slots=True)
class Example:
    """An object of one kind, with two manifests, and the objects that it needs."""

    path: str
    first: dict[str, Any]
    second: dict[str, Any]
    needs: tuple[tuple[str, dict[str, Any]], ...] = ()

    async def prepare(self, site: Site) -> None:
        for path, body in self.needs:
            assert (await site.ask("PUT", path, body)).status == 200

    async def put(self, site: Site, query: str = "", **headers: str) -> HttpResponse:
        return await site.ask("PUT", f"{self.path}?{query}", self.first, **headers)

    async def change(self, site: Site, query: str = "", **headers: str) -> HttpResponse:
        return await site.ask("PUT", f"{self.path}?{query}", self.second, **headers)

    async def get(self, site: Site) -> Any:
        return (await site.ask("GET", self.path)).body


EXAMPLES = {
    ObjectKind.SERVICE: Example(
        "/services/web",
        {**WEB, "secrets": [{"name": "key"}], "resources": {"limits": {"memory": "512M"}}},
        {**WEB, "replicas": 2},
        needs=(("/secrets/key", {"value": "one"}),),
    ),
    ObjectKind.SECRET: Example("/secrets/key", {"value": "one"}, {"value": "two"}),
    ObjectKind.CONFIG: Example("/configs/motd", {"content": "one"}, {"content": "two"}),
    ObjectKind.VOLUME: Example("/volumes/data", {"labels": {"a": "1"}}, {"labels": {"a": "2"}}),
    ObjectKind.ROUTE: Example(
        "/routes/www",
        {"host": "a.example.com", "service": "web", "port": "http"},
        {"host": "b.example.com", "service": "web"},
        needs=(("/services/web", WEB),),
    ),
    ObjectKind.IMPORT: Example("/imports/billing", {"from": "west"}, {"from": "south"}),
    ObjectKind.ADMISSION_POLICY: Example(
        "/admission-policies/few",
        {"kinds": ["service"], "require": "service.replicas < 5"},
        {"kinds": ["service"], "require": "service.replicas < 9"},
    ),
    ObjectKind.CUSTOM_RESOURCE_DEFINITION: Example(
        "/custom-resource-definitions/database", DATABASE, {**DATABASE, "controlled": True}
    ),
    ObjectKind.CUSTOM_RESOURCE: Example(
        "/custom-resources/database/orders",
        {"spec": {"size": 1}},
        {"spec": {"size": 2}},
        needs=(("/custom-resource-definitions/database", DATABASE),),
    ),
}
each_kind = pytest.mark.parametrize("example", EXAMPLES.values(), ids=[k.value for k in EXAMPLES])


def test_every_kind_that_can_have_an_owner_has_an_example() -> None:
    assert set(EXAMPLES) == set(OWNED_KINDS)


@each_kind
async def test_an_object_is_planned_created_read_taken_over_and_removed(
    site: Site, example: Example, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The steps share a manager, which takes most of the time."""
    await is_planned_before_its_dependencies_exist(site, example)
    await example.prepare(site)
    await is_created_only_once(site, example, monkeypatch)
    await has_a_manifest_that_changes_nothing(site, example)
    await is_protected_from_another_owner(site, example)
    await is_taken_over_without_a_new_version(site, example)
    await keeps_its_owner_when_changed_without_one(site, example)

    removed = await site.ask("DELETE", f"{example.path}?owner=tofu&take_over=true")

    assert (removed.status, removed.body["changed"]) == (200, True)


async def is_planned_before_its_dependencies_exist(site: Site, example: Example) -> None:
    foreseen = await example.put(site, "dry_run=true&foresee=true&owner=tofu", **CREATE)

    assert (foreseen.status, foreseen.body.get("changed")) == (200, True), foreseen.body
    assert (await site.ask("GET", example.path)).status == 404
    if example.needs:
        assert "yet" in foreseen.body["warnings"][0]
        assert (await example.put(site, "dry_run=true")).status in (400, 404, 412)


async def is_created_only_once(
    site: Site, example: Example, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(call_results, "RESULTS_MAX", 0)  # A new leader has no stored results.

    async def create(key: str) -> HttpResponse:
        return await example.put(site, "owner=tofu", idempotency_key=key, **CREATE)

    created, retried = await create("first"), await create("first")
    site.manager.context.store._replica.recent.clear()
    retried_much_later = await create("first")
    refused = [
        await create("second"),
        await example.change(site, **CREATE),
        await example.change(site, "create_only=true&dry_run=true"),
        await site.ask("PATCH", example.path, example.second, **CREATE),
    ]

    version = (await example.get(site))["expected_version"]
    for each in (created, retried, retried_much_later):
        assert (each.status, each.body["changed"], each.body["version"]) == (200, True, version)
    assert [(each.status, each.body["error"]) for each in refused] == [(409, "AlreadyExists")] * 4


async def has_a_manifest_that_changes_nothing(site: Site, example: Example) -> None:
    manifest = (await site.ask("GET", f"{example.path}?manifest=true")).body
    version = (await example.get(site))["expected_version"]

    put = await site.ask("PUT", f"{example.path}?owner=tofu&expected_version={version}", manifest)

    assert (put.status, put.body.get("changed")) == (200, False), put.body


async def is_protected_from_another_owner(site: Site, example: Example) -> None:
    before = await example.get(site)

    refused = [
        await example.change(site, "owner=site"),
        await example.put(site, "owner=site&dry_run=true"),
        await site.ask("PATCH", f"{example.path}?owner=site", example.second),
        await site.ask("DELETE", f"{example.path}?owner=site"),
    ]

    after = await example.get(site)
    assert [each.status for each in refused] == [412] * 4
    assert all("is owned by tofu, not by site" in each.body["message"] for each in refused)
    assert (after["owner"], after["expected_version"]) == ("tofu", before["expected_version"])


async def is_taken_over_without_a_new_version(site: Site, example: Example) -> None:
    query, version = "owner=site&take_over=true", (await example.get(site))["expected_version"]

    outdated = await example.put(site, f"{query}&expected_version=1", idempotency_key="old")
    planned = await example.put(site, f"{query}&dry_run=true")
    taken = await example.put(site, query)
    again = await example.put(site, query)

    change = {"path": "owner", "before": "tofu", "after": "site"}
    assert outdated.status == 409
    for each in (planned.body, taken.body):
        assert (each["changed"], each["changes"], each["version"]) == (True, [change], version)
    assert (again.body["changed"], again.body["changes"]) == (False, [])


async def keeps_its_owner_when_changed_without_one(site: Site, example: Example) -> None:
    changed = await example.change(site)
    site.manager.context.store._replica.recent.clear()
    refused_before = await example.put(site, "owner=tofu", idempotency_key="second", **CREATE)

    found = await example.get(site)
    assert (found["owner"], found["expected_version"]) == ("site", changed.body["version"])
    assert refused_before.status == 409


async def test_a_declaration_respects_the_owner_of_a_put(site: Site) -> None:
    await site.ask("PUT", "/configs/motd", {"content": "one"})
    adopted = await site.ask("PATCH", "/configs/motd?owner=tofu", {})

    declared = {"owner": "site", "configs": [{"name": "motd", "content": "two"}]}
    refused = await site.ask("POST", "/declaration", declared)

    assert adopted.body["changes"] == [{"path": "owner", "before": "", "after": "tofu"}]
    assert refused.status == 412


async def test_a_route_is_planned_before_its_port_and_secret_exist(site: Site) -> None:
    await site.ask("PUT", "/services/web", WEB)
    route = {"host": "a.example.com", "service": "web", "port": "81", "users_secret": "users"}

    planned = await site.ask("PUT", "/routes/www?dry_run=true&foresee=true", route)

    assert planned.body["warnings"][:2] == [
        "www: secret users does not exist yet",
        "www: port 81 of service web does not exist yet",
    ]


async def test_a_leader_that_lacks_the_conditions_changes_nothing(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    def older_leader(*_: object) -> None:
        raise Unsupported("the manager runs an older release")

    api = "warren.manager.api.conditional_writes.ConditionalWritesApi"
    monkeypatch.setattr(f"{api}._guard", older_leader)

    refused = await site.ask("PUT", "/configs/motd", {"content": "one"}, **CREATE)
    plain = await site.ask("PUT", "/configs/motd", {"content": "one"})

    message = "If-None-Match: not all managers have been upgraded yet; run upgrade.yml"
    assert (refused.status, refused.body["message"]) == (412, message)
    assert plain.body["before"] is None


async def test_conditions_that_cannot_be_met_are_rejected(site: Site) -> None:
    config = "/configs/motd"
    cases: list[tuple[str, str, dict[str, Any], str]] = [
        ("PUT", config, {"if_none_match": '"7"'}, "If-None-Match"),
        ("DELETE", config, CREATE, "If-None-Match"),
        ("PATCH", "/cluster", CREATE, "If-None-Match"),
        ("POST", "/declaration", CREATE, "If-None-Match"),
        ("PUT", f"{config}?expected_version=3", CREATE, "expected_version"),
        ("PUT", f"{config}?take_over=true", {}, "owner"),
        ("PUT", f"{config}?owner=", {}, "owner"),
        ("PUT", f"{config}?owner=a&owner=b", {}, "owner"),
        ("PUT", f"{config}?owner=a%0Ab", {}, "owner"),
        ("PUT", f"{config}?owner={'a' * 101}", {}, "owner"),
        ("PUT", f"{config}?owner=a&take_over=yes", {}, "take_over"),
        ("PUT", f"{config}?foresee=true", {}, "foresee"),
        ("PUT", f"{config}?manifest=true", {}, "manifest"),
        ("GET", f"{config}?manifest=yes", {}, "manifest"),
        ("DELETE", "/nodes/m1?owner=a", {}, "owner"),
    ]

    found = [await site.ask(verb, path, {}, **headers) for verb, path, headers, _ in cases]

    assert [(each.status, each.body.get("path")) for each in found] == [(400, c[3]) for c in cases]
