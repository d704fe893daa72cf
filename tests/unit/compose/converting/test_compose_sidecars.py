"""Tests the conversion of `network_mode: service:NAME` to sidecars."""

from datetime import timedelta
from typing import Any

import pytest
from warren.model import manifest

from tests.unit.compose.converting.shop import convert_services

EXPORTER = {"image": "exporter:1", "network_mode": "service:db", "restart": "always"}
VPN: dict[str, Any] = {"image": "vpn:1", "cap_add": ["NET_ADMIN"]}
CHECK = {"test": ["CMD", "true"]}
HEALTHY = {"condition": "service_healthy"}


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


@pytest.mark.parametrize("mode", ["service:vpn", "container:tunnel", "service:search"])
def test_a_vpn_starts_before_the_services_in_its_network(mode: str) -> None:
    converted = convert_services(
        {
            "vpn": VPN
            | {
                "container_name": "tunnel",
                "ports": [{"target": 8080, "published": "8080"}],
                "sysctls": {"net.ipv4.conf.all.src_valid_mark": "1"},
                "healthcheck": CHECK,
            },
            "torrent": {"image": "t:1", "network_mode": mode, "depends_on": {"search": {}}},
            "search": {
                "image": "s:1",
                "network_mode": "service:vpn",
                "depends_on": {"vpn": HEALTHY},
                "stop_grace_period": "1m0s",
            },
            "web": {"image": "web:1", "depends_on": {"vpn": HEALTHY}},
        }
    )

    assert converted.refusals == ()
    spec, web = (manifest.parse_service(each)[0] for each in converted.sections["services"])
    assert (spec.name, spec.image, spec.aliases) == ("shop-torrent", "t:1", ("tunnel", "vpn"))
    assert [(each.name, each.health is not None) for each in spec.sidecars] == [
        ("vpn", True),
        ("search", False),
    ]
    assert [(port.published, port.target) for port in spec.ports] == [(8080, 8080)]
    assert spec.security.sysctls == {"net.ipv4.conf.all.src_valid_mark": "1"}
    assert spec.security.capabilities.add == ()
    assert spec.sidecars[0].security.sysctls == {}
    assert spec.stop_grace_period == timedelta(minutes=1)
    assert [each.service for each in web.depends_on] == ["shop-torrent"]


def test_the_network_of_the_owner_decides_who_can_connect() -> None:
    converted = convert_services(
        {
            "vpn": VPN | {"networks": {"back": None}},
            "app": {"image": "app:1", "network_mode": "service:vpn"},
            "inside": {"image": "i:1", "networks": {"back": None}},
            "outside": {"image": "o:1"},
        }
    )

    assert converted.sections["services"][0]["allow_from"] == ["shop-inside"]


def test_gluetun_gets_the_health_check_of_its_image() -> None:
    app = {"image": "app:1", "network_mode": "service:vpn", "depends_on": {"vpn": HEALTHY}}

    converted = convert_services({"vpn": VPN | {"image": "qmcgaw/gluetun:v3"}, "app": app})

    (vpn,) = converted.sections["services"][0]["sidecars"]
    assert vpn["health"]["exec"] == {"command": ["/gluetun-entrypoint", "healthcheck"]}


@pytest.mark.parametrize(
    ("own", "other", "reason"),
    [
        ({"depends_on": {"db": HEALTHY}}, VPN, "it would start before db has set up the network"),
        ({"healthcheck": CHECK}, {"healthcheck": CHECK}, "it would not start until db is healthy"),
        ({"restart": "no"}, {}, "stats would always be restarted: set restart: always"),
        ({"restart": "no"}, VPN, "stats would always be restarted"),
        ({}, VPN | {"restart": "no"}, "db would always be restarted"),
        ({}, {"scale": 2}, "only services with one replica"),
        ({"sysctls": {"net.core.somaxconn": "1024"}}, {}, "its sysctls would also apply to db"),
        ({"init": True}, {}, "stats would be a sidecar, which cannot have its own init"),
        ({}, {"pid": "host"}, "pid: host would also apply to stats"),
        ({}, {"network_mode": "service:stats"}, "db is not a service with a network of its own"),
    ],
)
def test_a_service_that_would_behave_differently_is_rejected(
    own: dict[str, Any], other: dict[str, Any], reason: str
) -> None:
    converted = convert_services({"stats": EXPORTER | own, "db": {"image": "db:1"} | other})

    assert f"stats cannot share a task with db, because {reason}" in str(converted.refusals[0])
