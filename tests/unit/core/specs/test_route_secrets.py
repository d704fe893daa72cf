"""Tests that a user-provided certificate that cannot be served is rejected in one line."""

from datetime import timedelta

import pytest
from warren.core.certificates import pem
from warren.core.specs import route_secrets
from warren.model.errors import InvalidInput
from warren.model.routes import Route
from warren.pki import certificates
from warren.state import routes
from warren.testing.builders import NOON, a_secret, a_service, a_state
from warren.testing.fake_acme import a_chain

from tests.harness.password_hashes import APR1

KEY, OTHER = certificates.new_key(), certificates.new_key()
CHAIN = a_chain("shop.example", KEY, NOON, timedelta(days=90))
GOOD = f"{CHAIN}{KEY}".encode()


@pytest.mark.parametrize(
    ("value", "host", "refusal"),
    [
        (GOOD, "shop.example", ""),
        (f"{KEY}{CHAIN}".encode(), "shop.example", ""),
        (b"/etc/ssl/shop.pem", "shop.example", "holds no PEM certificate"),
        (CHAIN.encode(), "shop.example", "holds no private key: add it after the certificate"),
        (
            f"{CHAIN}{OTHER}".encode(),
            "shop.example",
            "holds a private key that does not match the certificate",
        ),
        (GOOD, "api.example", "holds a certificate for shop.example, not for api.example"),
        (GOOD, "*.shop.example", "holds a certificate for shop.example, not for *.shop.example"),
    ],
)
def test_a_secret_must_hold_a_certificate_for_the_host(
    value: bytes, host: str, refusal: str
) -> None:
    assert pem.validation_error(value, (host,)) == refusal


def test_an_ingress_node_serves_only_the_chain_and_its_key() -> None:
    value = f"From our authority:\n{KEY}\n\n{CHAIN}".replace("\n", "\r\n").encode()

    assert pem.load(value).text == GOOD.decode()


def test_a_wildcard_matches_one_label() -> None:
    chain = a_chain("*.shop.example", KEY, NOON, timedelta(days=90))
    facts = pem.read(f"{chain}{KEY}".encode())

    hosts = ("*.shop.example", "a.shop.example", "a.b.shop.example", "shop.example")
    assert [pem.covers(facts.names, host) for host in hosts] == [True, True, False, False]


def test_a_new_route_is_validated_and_an_existing_one_is_not_rechecked() -> None:
    service = a_service("web", routes=(Route(host="api.example", tls_secret="own"),))
    state = a_state(services=[service], secrets=[a_secret("own")])
    wanted = routes.of_service(service.spec)

    with pytest.raises(InvalidInput) as refused:
        route_secrets.check_routes(state, wanted, (), lambda _: GOOD)
    route_secrets.check_routes(state, wanted, service.spec.routes, lambda _: GOOD)

    reason = "secret own holds a certificate for shop.example, not for api.example"
    assert str(refused.value) == f"web.routes[0].tls_secret: {reason}"


def test_a_new_value_must_be_valid_for_the_existing_routes() -> None:
    service = a_service("web", routes=(Route(host="shop.example", tls_secret="own"),))
    state = a_state(services=[service], secrets=[a_secret("own")])

    route_secrets.check_secret(state, "own", GOOD)
    route_secrets.check_secret(state, "others", b"anything")
    with pytest.raises(InvalidInput) as refused:
        route_secrets.check_secret(state, "own", CHAIN.encode())

    reason = "holds no private key: add it after the certificate (used by web.routes[0])"
    assert str(refused.value) == f"own.value: {reason}"


@pytest.mark.parametrize(
    ("field", "value", "reason"),
    [
        ("users_secret", f"bob:{APR1}", "line 1 of secret own has an Apache MD5 (apr1) hash"),
        ("users_secret", "bob", "line 1 of secret own is not in the form user:password"),
        ("client_ca_secret", KEY, "holds no PEM certificate"),
        ("task_ca_secret", "/etc/ssl/ca.pem", "holds no PEM certificate"),
    ],
    ids=["hash", "no colon", "key", "path"],
)
def test_users_and_cas_are_checked_for_a_new_route_and_for_a_new_value(field, value, reason):
    service = a_service("web", routes=(Route(host="shop.example", **{field: "own"}),))
    state = a_state(services=[service], secrets=[a_secret("own")])
    wanted = routes.of_service(service.spec)

    with pytest.raises(InvalidInput) as route:
        route_secrets.check_routes(state, wanted, (), lambda _: value.encode())
    with pytest.raises(InvalidInput) as secret:
        route_secrets.check_secret(state, "own", value.encode())

    assert (route.value.path, secret.value.path) == (f"web.routes[0].{field}", "own.value")
    assert reason in str(route.value)
    assert reason in str(secret.value)
