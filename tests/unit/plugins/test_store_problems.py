"""Tests the validation of an inventory's storage settings."""

from typing import Any

import pytest
from ansible_collections.warren.core.plugins.filter.store_problems import store_problems

MANAGERS = {"warren_managers": ["m1", "m2"]}
WITH_GROUP = {**MANAGERS, "warren_etcd": ["m1"]}
ENDPOINTS = {"warren_etcd_endpoints": "https://a.example:2379, https://192.0.2.1:2379"}


def problems(groups: dict[str, list[str]], variables: dict[str, Any]) -> list[str]:
    return store_problems(groups, {"m1": variables, "m2": variables})


def test_consistent_inventories_have_no_problems() -> None:
    assert problems(MANAGERS, {}) == []
    assert problems(WITH_GROUP, {"warren_store": "etcd"}) == []
    assert problems(MANAGERS, {"warren_store": "etcd", **ENDPOINTS}) == []


@pytest.mark.parametrize(
    ("groups", "variables", "reason"),
    [
        (MANAGERS, {"warren_store": "consul"}, "expected raft or etcd"),
        (MANAGERS, {"warren_store": "etcd"}, "set warren_etcd_endpoints, or add hosts"),
        (WITH_GROUP, ENDPOINTS, "is for an existing etcd"),
        (MANAGERS, {"warren_etcd_endpoints": ["a:2379"]}, "expected https://host:port"),
        (MANAGERS, {"warren_etcd_endpoints": ["https://u:secret@a:1"]}, "contains '...@a:1'"),
        (MANAGERS, {"warren_etcd_password": "secret"}, "must be set together"),
        (MANAGERS, {"warren_etcd_cert_file": __file__}, "must be set together"),
        (MANAGERS, {"warren_etcd_ca_file": "/missing"}, "/missing is not a readable file"),
        (WITH_GROUP, {"warren_etcd_prefix": "/"}, "expected a path"),
        (WITH_GROUP, {"warren_etcd_quota_bytes": "8GiB"}, "expected a whole number"),
    ],
)
def test_a_mistake_is_reported_once(
    groups: dict[str, list[str]], variables: dict[str, Any], reason: str
) -> None:
    (problem,) = problems(groups, variables)

    assert reason in problem


def test_the_managers_must_agree_on_the_engine() -> None:
    found = store_problems(WITH_GROUP, {"m1": {"warren_store": "etcd"}, "m2": {}})

    assert found == ["warren_store differs between the managers: set it for the group all"]
