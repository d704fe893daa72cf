"""Tests the rejection of route options that cannot take effect, alone or with other routes."""

import itertools

import pytest
from warren.core.specs import route_specs
from warren.model.errors import InvalidInput, WarrenError
from warren.model.ingress_settings import IngressSettings
from warren.model.manifest import parse_service
from warren.model.routes import NamedRoute, Route, RouteTls
from warren.state import routes
from warren.testing.builders import a_secret, a_service, a_state

STATE = a_state(
    services=[
        a_service("vault", routes=(Route(host="vault.example", tls=RouteTls.PASSTHROUGH),)),
        a_service("shop", routes=(Route(host="shop.example", path="/a", client_ca_secret="ca"),)),
    ],
    routes=[NamedRoute(name="www", host="www.example", service="shop", default_certificate=True)],
    secrets=[a_secret("ca"), a_secret("other")],
)


def refusal_of(route):
    routes = [{"host": "a.example", **route}]
    try:
        spec, _ = parse_service(
            {"name": "web", "image": "a", "ports": [{"target": 1}], "routes": routes}
        )
        route_specs.check_service(spec, STATE)
    except WarrenError as error:
        return str(error).removeprefix("web.routes[0]")
    return ""


@pytest.mark.parametrize(
    ("route", "start"),
    [
        (
            {"host": "*"},
            ".host: no certificate can be ordered for '*': set tls_secret, or tls: off",
        ),
        ({"host": "*", "tls": "passthrough"}, ": routes.www already gets the TLS connections"),
        ({"path_match": "exact", "strip_path": True}, ".path_match: cannot be used with strip"),
        ({"subpaths_only": True}, ".subpaths_only: requires a path other than /"),
        (
            {"path": "/a", "path_match": "prefix", "subpaths_only": True},
            ".subpaths_only: cannot be used with path_match prefix",
        ),
        ({"tls": "passthrough", "path": "/a"}, ".path: cannot be used with tls passthrough"),
        ({"tls": "passthrough", "users_secret": "ca"}, ".users_secret: cannot be used with tls"),
        ({"tls": "off", "client_ca_secret": "ca"}, ".client_ca_secret: requires tls: auto"),
        ({"client_ca_secret": "gone"}, ".client_ca_secret: secret gone not found"),
        ({"task_ca_secret": "ca"}, ".task_ca_secret: requires protocol: https"),
        ({"allow_preflight": True}, ".allow_preflight: requires users_secret or forward_auth"),
        ({"forward_auth": {"service": "auth"}}, ".forward_auth.port: is required"),
        ({"error_pages": {500: "a"}}, ".error_pages: '500' is not one of the statuses 403, 413,"),
        (
            {"error_pages": {503: "é" * 9000}},
            ".error_pages.503: is 18000 bytes long, but the limit is",
        ),
        (
            {"response_headers": {"A": "a" * 9000}},
            ".response_headers: has 9001 bytes, and the limit",
        ),
        (
            {"allow": ["2001:db8::1/32"]},
            ".allow[0]: '2001:db8::1/32' is not a network address; did you mean 2001:db8:",
        ),
        ({"allow": ["fe80::1%eth0"]}, ".allow[0]: 'fe80::1%eth0' has a zone"),
        (
            {"host": "vault.example", "path": "/a"},
            ": vault.routes[0] has the same host, and a route",
        ),
        ({"host": "shop.example", "tls": "passthrough"}, ": shop.routes[0] has the same host"),
        (
            {"default_certificate": True},
            ".default_certificate: routes.www already provides the default",
        ),
        (
            {"host": "shop.example", "client_ca_secret": "other"},
            ".client_ca_secret: shop.routes[0] uses ca for the same host",
        ),
    ],
)
def test_an_option_that_cannot_take_effect_is_rejected(route, start):
    assert refusal_of(route)[: len(start)] == start


@pytest.mark.parametrize(
    "route",
    [
        {"host": " * ", "tls": "off"},
        {"allow": ["2001:DB8:0:0::/64", "::1", "192.0.2.7"]},
        {"host": "shop.example", "client_ca_secret": "ca"},
        {"tls": "Passthrough", "allow": ["192.0.2.7"], "proxy_protocol": "V2"},
    ],
)
def test_these_options_are_accepted(route):
    assert refusal_of(route) == ""


def test_the_header_size_has_limits():
    with pytest.raises(
        InvalidInput, match=r"max_header_size: 1MiB is not between 16KiB and 256KiB"
    ):
        route_specs.check_settings(IngressSettings(max_header_size=2**20))


@pytest.mark.parametrize("is_standalone", [False, True])
def test_the_indexes_find_every_route_with_conflicting_tls_options(is_standalone: bool) -> None:
    options = (
        {"path": "/a"},
        {"tls": RouteTls.PASSTHROUGH},
        {"path": "/b", "tls": RouteTls.OFF},
        {"path": "/c", "default_certificate": True},
        {"path": "/d", "client_ca_secret": "ca"},
        {"path": "/e", "client_ca_secret": "other"},
        {"path": "/f", "tls_from": "west"},
        {"path": "/g", "tls_export_to": ("west",)},
    )
    every = [{"host": host, **each} for host in ("a.example", "b.example", "*") for each in options]
    for mine, theirs in itertools.permutations(every, 2):
        state = a_state(services=[a_service("shop", routes=(Route(**theirs),))])
        if is_standalone:
            state = a_state(routes=[NamedRoute(name="www", service="shop", **theirs)])
        (stored,) = routes.all_routes(state)

        if route_specs._tls_conflict(routes.standalone(Route(**mine), "new"), stored):
            assert list(route_specs._conflict_candidates(state, Route(**mine))) == [stored], mine
