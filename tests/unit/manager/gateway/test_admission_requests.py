"""Tests admission policies, their denials and their warnings over REST."""

from tests.unit.manager.gateway.gateway_kit import Site

POLICY = {"kinds": ["service"], "require": "service.replicas < 2", "message": "one is enough"}
PATH = "/admission-policies/small"


async def test_a_policy_denies_then_warns_and_lists_its_violations(site: Site) -> None:
    web = {"image": "web:1", "replicas": 2}

    invalid = await site.ask("PUT", PATH, {**POLICY, "require": "service.replicas"})
    await site.ask("PUT", PATH, POLICY)
    denied = await site.ask("PUT", "/services/web", web)
    await site.ask("PATCH", PATH, {"action": "warn"})
    warned = await site.ask("PUT", "/services/web", web)
    listed = await site.ask("GET", "/admission-policies?violations=true")

    assert (invalid.status, invalid.body["path"]) == (400, "admission_policies.small.require")
    assert denied.status == 412
    assert denied.body["message"] == "admission policy small denied service web: one is enough"
    assert warned.body["warnings"] == [
        "admission policy small warns about service web: one is enough"
    ]
    assert listed.body["items"][0]["violations"] == [
        {"kind": "service", "name": "web", "reason": "one is enough"}
    ]
