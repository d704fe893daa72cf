"""Tests which secret holds a route's certificate."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.core.certificates import requirements
from warren.model.constraints import DNS_LABEL
from warren.model.routes import Route, RouteTls
from warren.model.secrets import FileKey, FileKind
from warren.testing.builders import a_certificate, a_secret, a_state, certificate_facts

SHOP = Route(host="shop.example")
LABELS = st.from_regex(r"[a-z0-9]([a-z0-9-]{0,20}[a-z0-9])?", fullmatch=True)
HOSTS = st.builds(
    lambda star, labels: star + ".".join(labels),
    st.sampled_from(["", "*."]),
    st.lists(LABELS, min_size=1, max_size=6),
)


@pytest.mark.parametrize(
    ("host", "name"),
    [
        ("shop.example", "certificate-shop-example"),
        ("my-shop.example", "certificate-my--shop-example"),
        ("*.shop.example", "wildcard-shop-example"),
        ("wildcard.shop.example", "certificate-wildcard-shop-example"),
        (f"{'a' * 60}.example", f"certificate-{'a' * 42}-ce40288c"),
    ],
)
def test_the_secret_name_is_derived_from_the_host(host: str, name: str) -> None:
    assert requirements.secret_for_host(host) == name


@given(st.lists(HOSTS, min_size=2, max_size=20, unique=True))
def test_two_hosts_never_share_a_secret(hosts: list[str]) -> None:
    names = {requirements.secret_for_host(host) for host in hosts}

    assert len(names) == len(hosts)
    assert {DNS_LABEL.check(name) for name in names} == {None}


def test_one_certificate_is_ordered_for_all_routes_of_a_host() -> None:
    routes = [
        SHOP,
        replace(SHOP, path="/api"),
        Route(host="plain.example", tls=RouteTls.OFF),
        Route(host="own.example", tls_secret="own"),
    ]

    assert requirements.required_secrets(a_state(), routes) == {
        "certificate-shop-example": "shop.example",
        "own": "",
    }


def test_only_inspected_certificates_are_served() -> None:
    held = a_certificate(number=2, facts=certificate_facts())
    secret = a_secret(held.secret, numbers=(1, 2, 3))

    served = FileKey(kind=FileKind.SECRET, name=held.secret, number=2)
    assert (
        requirements.served_version(a_state(certificates=[held], secrets=[secret]), SHOP) == served
    )
    assert requirements.served_version(a_state(certificates=[held]), SHOP) is None
    assert (
        requirements.served_version(a_state(certificates=[a_certificate()], secrets=[secret]), SHOP)
        is None
    )
    off = replace(SHOP, tls=RouteTls.OFF)
    assert requirements.served_version(a_state(certificates=[held], secrets=[secret]), off) is None
