"""Tests the validation of port ranges, ports on one address and host networking."""

from typing import Any

import pytest
from warren.core.plans import services
from warren.model import manifest
from warren.model.errors import WarrenError
from warren.model.services import Port
from warren.testing.builders import a_node, a_service, a_state

HOST = {"network_mode": "host"}


def problem(
    keys: dict[str, Any], other: dict[str, Any] | None = None, *, edge: bool = False
) -> str:
    """Returns why the service `web` is rejected next to the service `shop`, or an empty string."""
    shop, _ = manifest.parse_service({"name": "shop", "image": "shop:1", **(other or {})})
    stored = a_service("shop", ports=shop.ports, network_mode=shop.network_mode)
    try:
        web, _ = manifest.parse_service({"name": "web", "image": "web:1", **keys})
        services.check(web, a_state(nodes=[a_node("w1", edge=edge)], services=[stored]))
    except WarrenError as error:
        return str(error)
    return ""


def published(ports: int | str, **more: Any) -> dict[str, Any]:
    return {"ports": [{"target": ports, "published": ports, **more}]}


def bound(ports: int | str) -> dict[str, Any]:
    return {"ports": [{"target": ports}], **HOST}


@pytest.mark.parametrize(
    ("written", "port"),
    [
        (
            {"target": "80-90", "published": "180 - 190"},
            Port(target=80, target_end=90, published=180),
        ),
        ({"target": "80-90"}, Port(target=80, target_end=90)),
        ({"target": "80-80", "published": "81-81"}, Port(target=80, published=81)),
        ({"target": 80, "published": 80, "address": "0.0.0.0"}, Port(target=80, published=80)),
    ],
)
def test_short_forms_are_read_and_survive_being_written(
    written: dict[str, Any], port: Port
) -> None:
    spec, _ = manifest.parse_service({"name": "web", "image": "web:1", "ports": [written]})

    assert spec.ports == (port,)
    assert manifest.parse_service(manifest.service_to_dict(spec))[0] == spec


@pytest.mark.parametrize(
    ("port", "message"),
    [
        ({"target": "90-80"}, "target: 90-80 is not an ascending range between 1 and 65535"),
        ({"target": "80-70000"}, "target: 80-70000 is not an ascending range"),
        ({"target": "80-90", "published": "80-91"}, "published: 80-91 and target 80-90 differ"),
        ({"target": 80, "published": "80-91"}, "published: 80-91 and target 80 differ in size"),
        ({"target": "80-90", "published": 80}, "published: must be a range of 11 ports"),
        ({"target": "80-90", "target_end": 95}, "target_end: cannot be combined with a range"),
        ({"target": 80, "target_end": 80}, "target_end: 80 must be greater than target (80)"),
        ({"target": 1, "target_end": 9, "published": 65530}, "published: a range of 9 ports from"),
        ({"target": "1-129", "published": "2-130"}, "published: a range of more than 128 ports"),
        ({"target": "7000-8000", "published": "7000-8000"}, "published: 7443/tcp is reserved"),
        ({"target": 80, "address": "127.0.0.1"}, "address: is only valid for a published port"),
        ({"target": 80, "published": 80, "address": "::1"}, "address: '::1' is not an IPv4"),
        ({"target": 80, "published": 80, "address": "224.0.0.1"}, "address: cannot publish on"),
        ({"target": 80, "published": 80, "address": "10.92.0.1"}, "address: 10.92.0.1 is in the"),
    ],
)
def test_an_invalid_port_is_rejected_with_its_path(port: dict[str, Any], message: str) -> None:
    assert problem({"ports": [port]}).startswith(f"web.ports[0].{message}")


@pytest.mark.parametrize(
    ("keys", "path"),
    [
        (published(80), "ports[0].published"),
        ({"allow_from": ["shop"]}, "allow_from"),
        ({"open_ports": True}, "open_ports"),
        ({"hostname": "box"}, "hostname"),
        ({"security": {"sysctls": {"net.core.somaxconn": 9}}}, "security.sysctls"),
        ({"mode": "global", "update": {"strategy": "blue_green"}}, "update.strategy"),
    ],
)
def test_host_networking_rejects_what_cannot_work(keys: dict[str, Any], path: str) -> None:
    message = problem({**keys, **HOST})

    assert (message.partition(": ")[0], "network_mode host" in message) == (f"web.{path}", True)
    assert problem(keys) == ""


@pytest.mark.parametrize(
    ("one", "other", "conflicts"),
    [
        (published("80-90"), published(90), True),
        (published("80-90"), published("90-99"), True),
        (published("80-90"), published("91-99"), False),
        (published("80-90"), published(85, protocol="udp"), False),
        (published("80-90", mode="host"), published(85, mode="host"), False),
        (published(80, address="192.0.2.1"), published(80), True),
        (published(80, address="192.0.2.1"), published(80, address="192.0.2.1"), True),
        (published(80, address="192.0.2.1"), published(80, address="192.0.2.2"), False),
        (published(80, address="127.0.0.1"), published(80), False),
        (bound("80-90"), published(85), True),
        (bound(80), published(80, address="127.0.0.1"), True),
        (bound(80), published(80, mode="host"), False),
        (bound(80), bound(80), False),
    ],
)
def test_conflicts_depend_on_range_address_and_mode(
    one: dict[str, Any], other: dict[str, Any], conflicts: bool
) -> None:
    messages = problem(one, other), problem(other, one)

    assert ["by service shop" in each for each in messages] == [conflicts] * 2
    assert conflicts or messages == ("", "")


def test_a_conflict_names_both_ports() -> None:
    both = {"ports": [*published(85)["ports"], *published("80-90")["ports"]]}

    assert problem(published(85), bound("80-90")) == (
        "web.ports[0].published: 85/tcp overlaps 80-90/tcp, which is already used on the host "
        "network by service shop"
    )
    assert problem(both) == (
        "web.ports[1].published: 80-90/tcp overlaps 85/tcp, which is already published by ports[0]"
    )


def test_ports_of_the_cluster_and_the_ingress_are_taken() -> None:
    assert problem(bound(7443)).startswith("web.ports[0].target: 7443/tcp is reserved")
    assert "443/tcp is used by the ingress" in problem(published("400-500"), edge=True)


@pytest.mark.parametrize("group", ["", "a:b", "-1", 2**32])
def test_an_invalid_group_is_rejected(group: object) -> None:
    assert problem({"security": {"groups": [group]}}).startswith("web.security.groups[0]: ")
