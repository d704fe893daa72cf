"""Tests the conversion of ports, aliases and networks."""

from typing import Any

import pytest
from warren.compose.reading.short_forms import ports

from tests.unit.compose.converting.shop import convert_services, convert_web

PUBLISHED = {"target": 80, "published": "80"}
PORTS = "compose.yaml:4: services.web.ports"


@pytest.mark.parametrize(
    ("port", "manifest"),
    [
        ({"target": 80}, {"target": 80}),
        ({"target": 80, "published": "8080", "mode": "ingress", "protocol": "tcp"}, {
            "target": 80, "published": 8080
        }),
        ({"target": 53, "published": "53", "protocol": "udp", "mode": "host"}, {
            "target": 53, "published": 53, "protocol": "udp", "mode": "host"
        }),
        ({"target": 80, "published": "80", "host_ip": "0.0.0.0", "name": "http"}, {
            "target": 80, "published": 80, "name": "http"
        }),
    ],
)  # fmt: skip
def test_a_port_is_published_as_the_file_says(
    port: dict[str, Any], manifest: dict[str, Any]
) -> None:
    callers = {"allow_from": ["0.0.0.0/0"]} if "published" in manifest else {}

    assert convert_web(ports=[port]) == ({"ports": [manifest], **callers}, [])


@pytest.mark.parametrize(
    ("address", "callers"), [("127.0.0.1", {}), ("192.0.2.7", {"allow_from": ["0.0.0.0/0"]})]
)
def test_a_port_keeps_its_address(address: str, callers: dict[str, Any]) -> None:
    port = {"target": 80, "published": "8080", "host_ip": address}

    manifest, _ = convert_web(ports=[port])

    assert manifest == {"ports": [{"target": 80, "published": 8080, "address": address}], **callers}


def test_a_port_on_one_ipv6_address_is_not_published() -> None:
    assert convert_web(ports=[{"target": 80, "published": "8080", "host_ip": "::1"}]) == (
        {"ports": [{"target": 80}]},
        [f"{PORTS}[0]: is not published: ::1 is an IPv6 address; use an IPv4 address or none"],
    )


def test_a_long_run_of_ports_becomes_a_range() -> None:
    texts = ("5060:5060/udp", "9000-19000:9000-19000/udp", "9000-9001:9000-9001", "80:19001/udp")

    manifest, notes = convert_web(ports=[port for text in texts for port in ports(text)])

    assert manifest["ports"] == [
        {"target": 5060, "published": 5060, "protocol": "udp"},
        {"target": "9000-19000", "published": "9000-19000", "protocol": "udp"},
        {"target": 9000, "published": 9000},
        {"target": 9001, "published": 9001},
        {"target": 19001, "published": 80, "protocol": "udp"},
    ]
    assert notes == []


def test_a_service_in_the_host_network_gets_only_what_works_there() -> None:
    web = {"image": "web:1", "network_mode": "host", "hostname": "box", "group_add": [44, "video"]}

    converted = convert_services({"web": {**web, "ports": [PUBLISHED]}, "db": {"image": "db:1"}})

    manifest = converted.sections["services"][0]
    assert (manifest["network_mode"], manifest["ports"]) == ("host", [{"target": 80}])
    assert manifest["security"]["groups"] == ["44", "video"]
    assert not {"allow_from", "open_ports", "hostname"} & manifest.keys()
    assert converted.refusals == ()


def test_exposed_ports_are_declared_once() -> None:
    manifest, notes = convert_web(
        expose=["80", "90-91", "53/udp", "10000-20000/udp"], ports=[{"target": 80}]
    )

    assert manifest == {
        "ports": [
            {"target": 90},
            {"target": 91},
            {"target": 53, "protocol": "udp"},
            {"target": 80},
        ]
    }
    assert notes == []


def test_others_find_a_service_by_all_names_that_docker_knows() -> None:
    converted = convert_services(
        {
            "my_db": {
                "image": "db:1",
                "container_name": "Shop.DB",
                "networks": {"back": {"aliases": ["sql", "my_db"]}},
            },
            "web": {"image": "web:1", "links": ["my_db:mysql", "my_db"], "container_name": "web"},
        }
    )

    services = converted.sections["services"]
    assert [(each["name"], each.get("aliases")) for each in services] == [
        ("shop-my-db", ["my_db", "shop.db", "sql", "mysql"]),
        ("shop-web", None),
    ]
    assert converted.notes == ()


def test_the_first_service_keeps_a_conflicting_alias() -> None:
    converted = convert_services(
        {
            "db": {"image": "db:1"},
            "other": {"image": "db:1", "container_name": "db"},
            "odd": {"image": "db:1", "container_name": "--"},
        }
    )

    assert [each.get("aliases") for each in converted.sections["services"]] == [None, None, None]
    assert [str(each) for each in converted.notes] == [
        "compose.yaml:5: services.other.container_name: db already resolves to service db, so "
        "other does not get this alias",
        "compose.yaml:7: services.odd.container_name: is ignored: -- is not a valid service alias",
    ]


def test_a_service_accepts_traffic_from_services_on_its_networks() -> None:
    converted = convert_services(
        {
            "web": {"image": "a:1", "networks": {"front": None}, "ports": [PUBLISHED]},
            "api": {"image": "a:1", "networks": {"front": None, "back": None}},
            "db": {"image": "a:1", "networks": {"back": None}},
            "alone": {"image": "a:1"},
            "own": {"image": "a:1", "x-warren": {"allow_from": ["other"]}},
            "proxied": {"image": "a:1", "networks": {"proxy": None}},
        },
        networks={
            "front": {"name": "shop_front"},
            "back": {"internal": True},
            "proxy": {"name": "proxy", "external": True},
        },
    )

    allowed = {each["name"]: each.get("allow_from") for each in converted.sections["services"]}
    assert allowed == {
        "shop-web": ["0.0.0.0/0"],
        "shop-api": ["shop-web", "shop-db"],
        "shop-db": ["shop-api"],
        "shop-alone": ["shop-own"],
        "shop-own": ["other"],
        "shop-proxied": ["0.0.0.0/0"],
    }
    assert [str(each) for each in converted.notes] == [
        "networks.back.internal: Warren restricts incoming traffic, but tasks can still reach "
        "hosts outside the cluster",
        "networks.proxy: services on this network accept traffic from the whole cluster, because "
        "any service could join it: set allow_from under x-warren to restrict the clients",
    ]


def test_a_fixed_address_is_ignored() -> None:
    fixed = convert_web(networks={"default": {"ipv4_address": "172.20.0.2"}})

    assert fixed == (
        {},
        [
            "compose.yaml:4: services.web.networks.default.ipv4_address: is ignored: Warren "
            "assigns task addresses: connect to web by name"
        ],
    )


def test_two_services_that_would_have_one_name_are_rejected() -> None:
    converted = convert_services({"my_db": {"image": "a:1"}, "my-db": {"image": "b:1"}})

    assert [str(each) for each in converted.refusals] == [
        "services.my-db: would be named shop-my-db, like my_db: rename one of them"
    ]


def test_a_known_app_protocol_applies_to_every_entry_of_its_tcp_port() -> None:
    manifest, notes = convert_web(
        ports=[
            {"target": 80, "app_protocol": "HTTP"},
            {"target": 80, "published": "8080"},
            {"target": 80, "protocol": "udp", "app_protocol": "http"},
            {"target": 5432, "app_protocol": "postgresql"},
        ]
    )

    assert (manifest["ports"], notes) == (
        [
            {"target": 80, "app_protocol": "http"},
            {"target": 80, "published": 8080, "app_protocol": "http"},
            {"target": 80, "protocol": "udp"},
            {"target": 5432},
        ],
        [],
    )


@pytest.mark.parametrize(
    ("proxy", "expected"),
    [("yes", (False, ["0.0.0.0/0", "shop-web"])), ("false", (True, ["0.0.0.0/0"]))],
)
def test_a_service_with_a_proxy_names_its_callers_and_opens_only_its_ports(
    proxy: str, expected: tuple[bool, list[str]]
) -> None:
    api = {"image": "api:1", "ports": [PUBLISHED], "x-warren": {"proxy": proxy}}

    converted = convert_services({"api": api, "web": {"image": "web:1"}})

    manifest = converted.sections["services"][0]
    assert (manifest["open_ports"], manifest["allow_from"]) == expected
