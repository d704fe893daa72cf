"""Tests that the hosts and paths of routes are normalized, and that errors suggest a fix."""

import pytest
from warren.model import web_addresses
from warren.model.routes import Route


@pytest.mark.parametrize(
    "written",
    ["shop.example", "Shop.Example", "shop.example.", " shop.example ", "\uff33hop.example"],
)
def test_a_host_is_normalized(written: str) -> None:
    assert web_addresses.refuse_host(written) is None
    assert Route(host=written) == Route(host="shop.example")


@pytest.mark.parametrize(
    ("written", "host"),
    [
        ("bücher.example", "xn--bcher-kva.example"),
        ("BÜCHER.example.", "xn--bcher-kva.example"),
        ("*.straße.example", "*.xn--strae-oqa.example"),
        ("xn--bcher-kva.example", "xn--bcher-kva.example"),
    ],
)
def test_internationalized_names_are_encoded_as_clients_send_them(written: str, host: str) -> None:
    assert web_addresses.refuse_host(written) is None
    assert Route(host=written).host == host


@pytest.mark.parametrize(
    ("written", "refusal"),
    [
        ("https://shop.example/x", "is a URL; use host: shop.example and path: /x"),
        ("https://Shop.example", "is a URL; use host: shop.example"),
        ("shop.example/x/", "is a URL; use host: shop.example and path: /x"),
        ("https://", "is not a host name, such as shop.example"),
        ("a.example,b.example", "contains several host names; add a route for each"),
        ("a.example b.example", "contains several host names; add a route for each"),
        (
            "Shop.example:8443",
            "has a port, but routes always use ports 80 and 443; use shop.example",
        ),
        ("shop_1.example", "is not a host name, such as shop.example or *.shop.example"),
        ("a.*.example", "is not a host name, such as shop.example or *.shop.example"),
        ("-.example", "is not a host name, such as shop.example or *.shop.example"),
        ("a..example", "is not a host name, such as shop.example or *.shop.example"),
        ("[::1]", "is not a host name, such as shop.example or *.shop.example"),
        ("a b!", "is not a host name, such as shop.example or *.shop.example"),
        ("{{ host }}", "is a template; deploy it with warren playbook deploy-service"),
    ],
)
def test_an_invalid_host_is_rejected_with_a_suggestion(written: str, refusal: str) -> None:
    assert web_addresses.refuse_host(written) == f"{written!r} {refusal}"


@pytest.mark.parametrize(
    ("written", "path"), [("/", "/"), ("/api", "/api"), ("/api/", "/api"), ("/a%20b", "/a%20b")]
)
def test_a_trailing_slash_is_ignored(written: str, path: str) -> None:
    assert web_addresses.refuse_path(written) is None
    assert Route(host="shop.example", path=written).path == path


@pytest.mark.parametrize(
    ("written", "refusal"),
    [
        ("api", "does not start with /; use /api"),
        ("/api?x=1", "contains a query or fragment; use /api"),
        ("/api/*", "contains a *; use /api to match all paths below it"),
        ("/a/../b", "has empty or dot segments, which clients do not send"),
        ("/a//b", "has empty or dot segments, which clients do not send"),
        ("/über uns", "has characters that must be percent-encoded; use /%C3%BCber%20uns"),
    ],
)
def test_an_invalid_path_is_rejected_with_a_suggestion(written: str, refusal: str) -> None:
    assert web_addresses.refuse_path(written) == f"{written!r} {refusal}"


@pytest.mark.parametrize("url", ["https://shop.example", "http://shop.example:8080/new?a=b"])
def test_accepts_valid_redirect_urls(url: str) -> None:
    assert web_addresses.refuse_url(url) is None


@pytest.mark.parametrize(
    "url", ["shop.example", "ftp://shop.example", "https://", "https://a b", "https://a.example:x"]
)
def test_an_invalid_url_is_rejected(url: str) -> None:
    assert (
        web_addresses.refuse_url(url) == f"{url!r} is not a valid URL, such as https://shop.example"
    )


def test_the_allowed_characters_depend_on_the_kind_of_name() -> None:
    assert web_addresses.refuse_token("X_Served.By", "response header") is None
    assert web_addresses.refuse_token("canary_1", "cookie") is None
    assert web_addresses.refuse_token("X_Canary", "header") == (
        "'X_Canary' is not a valid header name; use letters, digits and hyphens (X-Canary)"
    )


def test_the_name_of_a_header_is_suggested() -> None:
    assert web_addresses.refuse_token("X Canary:", "header") == (
        "'X Canary:' is not a valid header name; use letters, digits and hyphens (X-Canary)"
    )
