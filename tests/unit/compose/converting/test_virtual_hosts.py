"""Tests the conversion of nginx-proxy's variables and caddy-docker-proxy's labels to routes."""

from typing import Any

import pytest

from tests.harness.password_hashes import BCRYPT
from tests.unit.compose.converting.proxied import (
    SOCKET,
    bind,
    converted,
    names_of,
    notes_of,
    ports,
    routes_of,
)

SECURE = {"host": "shop.example", "port": 80}
PLAIN = {**SECURE, "tls": "off"}
PROXY = {"image": "nginxproxy/nginx-proxy", "ports": ports("80:80"), "volumes": [SOCKET]}


def web(**variables: str) -> dict[str, Any]:
    return {"image": "web:1", "environment": {"VIRTUAL_HOST": "shop.example", **variables}}


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"VIRTUAL_HOST": "shop.example, *.b.example"}, [PLAIN, PLAIN | {"host": "*.b.example"}]),
        (
            {"VIRTUAL_PORT": "8443", "VIRTUAL_PROTO": "https"},
            [PLAIN | {"port": 8443, "protocol": "https"}],
        ),
        (
            {"VIRTUAL_PATH": "/api/", "VIRTUAL_DEST": "/"},
            [PLAIN | {"path": "/api", "strip_path": True}],
        ),
        ({"VIRTUAL_PATH": "/api/"}, [PLAIN | {"path": "/api", "subpaths_only": True}]),
        ({"LETSENCRYPT_HOST": "shop.example"}, [SECURE | {"hsts": {"max_age": "31536000s"}}]),
        ({"LETSENCRYPT_HOST": "shop.example", "HTTPS_METHOD": "nohttps"}, [PLAIN]),
        (
            {"VIRTUAL_HOST_MULTIPORTS": "shop.example: {/: {port: 81}}"},
            [PLAIN | {"port": 81}],
        ),
        ({"VIRTUAL_HOST_MULTIPORTS": "[a]"}, []),
        ({"VIRTUAL_PROTO": "fastcgi"}, []),
    ],
)
def test_variables_become_routes(variables: dict[str, str], expected: list[Any]) -> None:
    assert routes_of(converted({"web": web(**variables)})) == expected


def test_an_internal_host_admits_only_private_networks() -> None:
    (route,) = routes_of(converted({"web": web(NETWORK_ACCESS="internal")}))

    assert "192.168.0.0/16" in route["allow"]


def test_a_separate_nginx_is_left_out_with_its_companions() -> None:
    services = {
        "nginx": {"image": "nginx", "container_name": "front", "ports": ports("80:80")},
        "gen": {"image": "jwilder/docker-gen", "command": ["-notify-sighup", "front"]},
        "acme": {"image": "nginxproxy/acme-companion", "volumes": [SOCKET]},
        "web": web(),
    }

    project = converted(services)

    assert (names_of(project), routes_of(project), project.refusals) == (["shop-web"], [PLAIN], ())


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("htpasswd/shop.example", f"ann:{BCRYPT}", [{"users_secret": "shop-shop-example-users"}]),
        ("htpasswd/other.example", f"ann:{BCRYPT}", [{}]),
        ("vhost.d/shop.example", "client_max_body_size 1g;", [{}]),
        ("vhost.d/shop.example_location", "allow 10.0.0.0/8; deny all;", []),
        ("certs/shop.example.ca.crt", "a", []),
    ],
)
def test_restrictions_in_the_proxys_files_are_kept_or_refused(
    name: str, text: str, expected: list[Any]
) -> None:
    directory = name.partition("/")[0]
    proxy = PROXY | {"volumes": [SOCKET, bind(f"/shop/{directory}", f"/etc/nginx/{directory}")]}

    project = converted({"proxy": proxy, "web": web()}, {f"/shop/{name}": text})

    assert routes_of(project) == [PLAIN | each for each in expected]
    assert bool(project.refusals) is not bool(expected)


@pytest.mark.parametrize(
    ("labels", "expected"),
    [
        ({}, [SECURE]),
        ({"caddy": "http://shop.example", "caddy.encode": "gzip"}, [PLAIN | {"compression": True}]),
        ({"caddy.basicauth.Ann": BCRYPT}, [SECURE | {"users_secret": "shop-web-users"}]),
        ({"caddy.import": "sso"}, []),
    ],
)
def test_simple_caddy_sites_become_routes(labels: dict[str, str], expected: list[Any]) -> None:
    site = {"caddy": "shop.example", "caddy.reverse_proxy": "{{upstreams 80}}", **labels}
    proxy = PROXY | {"image": "lucaslorentz/caddy-docker-proxy"}

    project = converted({"proxy": proxy, "web": {"image": "web:1", "labels": site}})

    assert (names_of(project), routes_of(project)) == (["shop-web"], expected)
    assert BCRYPT not in f"{project.sections['services']} {notes_of(project)}"
    assert all(each["value"] == f"Ann:{BCRYPT}\n" for each in project.sections["secrets"])
