"""Tests the conversion of `network_mode: service:NAME` to sidecars."""

from typing import Any

import pytest
from warren.model import manifest

from tests.unit.compose.converting.shop import convert_services

EXPORTER = {"image": "exporter:1", "network_mode": "service:db", "restart": "always"}


def test_a_service_in_the_network_of_another_becomes_its_sidecar() -> None:
    converted = convert_services(
        {
            "db": {"image": "db:1"},
            "db_stats": EXPORTER
            | {"environment": {"A": "1"}, "depends_on": {"db": {}, "vault": {}}},
            "vault": {"image": "vault:1"},
            "web": {"image": "web:1", "depends_on": {"db_stats": {}}},
        }
    )

    db, _, web = converted.sections["services"]
    security = {"no_new_privileges": False}
    assert db["sidecars"] == [
        {"name": "db-stats", "image": "exporter:1", "env": {"A": "1"}, "security": security}
    ]
    assert {name: list(each) for name, each in converted.dependencies.items()} == {
        "shop-db": ["shop-vault"],
        "shop-web": ["shop-db"],
    }
    assert web["allow_from"] == ["shop-db", "shop-vault"]
    assert converted.refusals == ()
    assert "becomes a sidecar of db, and starts before it" in converted.warning_lines[0]
    assert manifest.parse_service(db)[0].sidecars[0].name == "db-stats"


@pytest.mark.parametrize(
    ("own", "other", "reason"),
    [
        ({}, {"cap_add": ["cap_net_admin"]}, "it would start before db has set up the network"),
        ({"depends_on": {"db": {"condition": "service_healthy"}}}, {}, "it waits for db"),
        ({"healthcheck": {"test": ["CMD", "true"]}}, {}, "db would not start until"),
        ({"restart": "no"}, {}, "a sidecar is always restarted (set restart: always)"),
        ({}, {"scale": 2}, "only services with one replica"),
        ({"sysctls": {"net.core.somaxconn": "1024"}}, {}, "its sysctls would also apply to db"),
        ({"init": True}, {}, "a sidecar cannot have its own init"),
        ({}, {"network_mode": "service:stats"}, "db is not a service with a network of its own"),
    ],
)
def test_a_service_that_would_behave_differently_is_rejected(
    own: dict[str, Any], other: dict[str, Any], reason: str
) -> None:
    converted = convert_services({"stats": EXPORTER | own, "db": {"image": "db:1"} | other})

    assert f"stats cannot become a sidecar of db, because {reason}" in str(converted.refusals[0])
