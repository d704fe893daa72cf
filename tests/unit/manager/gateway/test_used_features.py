"""Tests which optional features count as used, and what it costs to find out."""

from dataclasses import replace
from typing import Any

import pytest
from warren.manager.gateway import used_features
from warren.manager.gateway.dashboard.views import VIEWS
from warren.manager.gateway.used_features import OptionalFeature
from warren.model.services import Service
from warren.testing.builders import a_service

from tests.unit.manager.gateway.gateway_kit import Site
from tests.unit.manager.manager_kit import a_cluster_state

WEB = {"image": "w:1", "replicas": 0, "ports": [{"target": 80}]}
ROUTE = {"host": "shop.example", "tls": "off"}
USES: list[tuple[str, dict[str, Any], list[str]]] = [
    ("/services/web", WEB, []),
    ("/services/web", {"image": "w:1", "mode": "job"}, ["jobs"]),
    ("/services/web", WEB | {"stack": "shop"}, ["stacks"]),
    ("/services/web", WEB | {"routes": [ROUTE]}, ["routes"]),
    ("/services/web", WEB | {"routes": [{"host": "shop.example"}]}, ["certificates", "routes"]),
    # Compose sets allow_from on every service, and the calls are measured only by proxies.
    ("/services/web", WEB | {"allow_from": ["api"]}, []),
    ("/services/web", {"image": "w:1", "proxy": True}, ["identities", "traffic"]),
    ("/services/web", WEB | {"placement": {"ranking": "cheap"}}, ["rankings"]),
    ("/routes/www", ROUTE | {"redirect": "https://a.example"}, ["routes"]),
    ("/volumes/data", {}, ["volumes"]),
    ("/secrets/db", {"value": "a"}, ["secrets"]),
    ("/configs/motd", {"content": "a"}, ["configs"]),
    ("/imports/billing", {"from": ["west"]}, ["federation"]),
    ("/rankings/cheap", {"scores": {"m1": 5}}, ["rankings"]),
    ("/admission-policies/a", {"kinds": ["service"], "require": "true"}, ["admission_policies"]),
    ("/custom-resource-definitions/bucket", {"schema": {"type": "object"}}, ["custom_resources"]),
]


@pytest.mark.parametrize(("path", "body", "features"), USES)
async def test_an_object_makes_its_features_used(
    site: Site, path: str, body: dict[str, Any], features: list[str]
) -> None:
    before = await site.ask("GET", "/used-features")

    applied = await site.ask("PUT", path, body)

    assert applied.status == 200, applied.body
    assert before.body == {"features": []}
    assert (await site.ask("GET", "/used-features")).body == {"features": features}


def test_every_feature_has_a_case_and_one_entry_in_the_menu() -> None:
    names = sorted(each.value for each in OptionalFeature)

    assert sorted({name for _, _, features in USES for name in features}) == names
    assert sorted(view.feature for view in VIEWS if view.feature) == names


def test_a_feature_is_used_until_its_last_user_is_gone_and_only_changes_are_read(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    services = [a_service(f"s{number}", stack="shop" * (number < 2)) for number in range(100)]
    state, read, of_service = a_cluster_state(services=services), [], used_features._of_service
    used_features.of(state)

    def reading(service: Service) -> Any:
        read.append(service.spec.name)
        return of_service(service)

    monkeypatch.setattr(used_features, "_of_service", reading)
    found = []
    for name in ("s0", "s1"):
        after = replace(state, services={k: v for k, v in state.services.items() if k != name})
        object.__setattr__(after, "cache", state.cache)
        found.append(used_features.of(state := after).features)

    assert found == [(OptionalFeature.STACKS,), ()]
    assert read == ["s0", "s1"]
