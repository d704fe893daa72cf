"""Tests that `?manifest=true` returns what a user would write, which PUT accepts unchanged."""

from typing import Any

import pytest

from tests.unit.manager.gateway.gateway_kit import Site

IMAGE = {"image": "nginx:1"}
SECRETS = {"secrets": [{"name": "key"}]}
AUTOSCALE = {"min": 2, "max": 5, "cpu_percent": 50}
MANIFESTS: dict[str, dict[str, Any]] = {
    "/secrets/imported": {"from": "west", "delay": "10m"},
    "/configs/imported": {"from": "west"},
    "/configs/text": {"content": "grüße {{ x }}\r\n", "export_to": ["west"]},
    "/configs/binary": {"content_base64": "/wA="},
    "/configs/nul": {"content_base64": "AA=="},
    "/rankings/cheap": {"scores": {"m1": 0.5}, "valid": "1h"},
    "/services/files": {**IMAGE, **SECRETS, "sidecars": [{"name": "log", **IMAGE, **SECRETS}]},
    "/services/everywhere": {**IMAGE, "mode": "global"},
    "/services/job": {**IMAGE, "mode": "job", "job": {"schedule": "0 3 * * *"}},
    "/services/stopped": {**IMAGE, "replicas": 0},
    "/services/scaled": {**IMAGE, "autoscale": AUTOSCALE, "resources": {"limits": {"cpus": 1}}},
    "/services/routed": {**IMAGE, "ports": [{"target": 80}], "routes": [{"host": "a.example.com"}]},
}


async def test_a_manifest_has_only_what_was_written_and_changes_nothing(site: Site) -> None:
    await site.ask("PUT", "/secrets/key", {"value": "one"})
    found, changes = {}, {}
    for path, written in MANIFESTS.items():
        created = await site.ask("PUT", path, written)
        assert created.status == 200, created.body

        found[path] = (await site.ask("GET", f"{path}?manifest=true")).body
        changes[path] = (await site.ask("PUT", path, found[path])).body.get("changed")

    expected = {path: {"name": path.split("/")[2], **each} for path, each in MANIFESTS.items()}
    assert found == expected
    assert changes == dict.fromkeys(MANIFESTS, False)


async def test_the_manifest_of_a_node_changes_nothing(site: Site) -> None:
    (node,) = (await site.ask("GET", "/nodes")).body["items"]
    path = f"/nodes/{node['name']}"

    manifest = (await site.ask("GET", f"{path}?manifest=true")).body
    put = await site.ask("PUT", f"{path}?expected_version={node['expected_version']}", manifest)

    assert put.body["changed"] is False


async def test_a_route_in_a_service_has_no_manifest(site: Site) -> None:
    await site.ask("PUT", "/services/web", MANIFESTS["/services/routed"])

    refused = await site.ask("GET", "/routes/web.routes[0]?manifest=true")

    assert (refused.status, refused.body["path"]) == (400, "manifest")


async def test_put_resets_the_sharing_of_a_secret_and_keeps_its_value(site: Site) -> None:
    await site.ask("PUT", "/secrets/key", {"value": "one", "export_to": ["west"]})
    await site.ask("PUT", "/secrets/db", {"from": "west"})

    patched = await site.ask("PATCH", "/secrets/key", {"value": "two"})
    put = await site.ask("PUT", "/secrets/key", {})
    without_value = await site.ask("PUT", "/secrets/db", {})
    local = await site.ask("PUT", "/secrets/db", {"value": "one"})

    assert patched.body["after"]["export_to"] == ["west"]
    assert (put.body["after"]["export_to"], put.body["number"]) == ([], 2)
    assert (without_value.status, local.body["after"]["from"]) == (400, "")


WEB = {"name": "web", "image": "a", "env": {"UMASK": "022"}}
DOUBLING = "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(17))


@pytest.mark.parametrize(
    ("collection", "text", "expected"),
    [
        ("services", "{image: a, env: {UMASK: 022}}", WEB),
        ("services", "service: {name: web, image: a, env: {UMASK: 022}}", WEB),
        ("services", "x-a: &a {UMASK: 022}\nservices: {web: {image: a, env: *a}}", WEB),
        ("services", "{name: web, replicas: 1}", {"name": "web", "replicas": 1}),
        ("routes", "{name: a, service: b}", {"name": "a", "service": "b"}),
        ("configs", "configs: [{name: a, content: 1.10}]", {"name": "a", "content": "1.10"}),
    ],
)
async def test_yaml_is_converted_as_the_cli_reads_it(
    site: Site, collection: str, text: str, expected: dict[str, Any]
) -> None:
    found = await site.ask("POST", f"/manifests/{collection}", {"yaml": text, "name": "web"})

    assert found.body == expected


@pytest.mark.parametrize(
    ("collection", "text", "message"),
    [
        ("services", "", "must declare one service and nothing else"),
        ("services", "services: {a: {}, b: {}}", "must declare one service and nothing else"),
        ("services", "{service: {}, configs: {a: {}}}", "must declare one service and nothing"),
        ("services", "image: [", "yaml:1: "),
        ("services", "{image: a, env: {A: }}", "web.env.A: "),
        ("services", f"a0: &a0 x\n{DOUBLING}", "has more than 100,000 values"),
        ("services", "&a [*a]", "has more than 100,000 values"),
        ("services", "[" * 100, "or 64 levels"),
        ("services", None, "must be an object with the string yaml"),
        ("configs", "src: motd.txt", "cannot refer to a file"),
        ("secrets", "value: x", "must not contain the secret's value"),
        ("admission-policies", "{}", "operator"),
        ("nodes", "{}", "no such collection"),
    ],
    ids=lambda value: str(value)[:20],
)
async def test_yaml_that_put_could_not_apply_is_refused(
    site: Site, collection: str, text: str | None, message: str
) -> None:
    deployer = await site.token("dora", "deployer")
    body = {"yaml": text, "name": "web"}

    found = await site.ask("POST", f"/manifests/{collection}", body, authorization=deployer)

    assert message in found.body["message"]
