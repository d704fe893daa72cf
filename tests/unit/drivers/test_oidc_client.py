"""Tests the verification of tokens, and the requests to an issuer on loopback."""

import asyncio
import base64
import hmac
import json
import time
from collections.abc import AsyncIterator, Iterator
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from warren.drivers.outbound import oidc
from warren.drivers.outbound.oidc import OidcClient
from warren.model import manifest
from warren.model.errors import Unauthenticated, Unavailable
from warren.model.identity_providers import IdentityProvider

from tests.harness import receivers
from tests.harness.token_issuer import DISCOVERY, TokenIssuer, token_issuer
from tests.unit.manager.manager_kit import Stopwatch

HOUR = 3600


@pytest.fixture
def issuer() -> Iterator[TokenIssuer]:
    with token_issuer() as found:
        yield found


@pytest.fixture
def clock() -> Stopwatch:
    return Stopwatch()


@pytest.fixture
async def client(clock: Stopwatch) -> AsyncIterator[OidcClient]:
    made = OidcClient(lambda: clock.seconds)
    yield made
    made.close()
    await asyncio.sleep(0)  # The loop closes the sockets.


def provider_of(issuer: TokenIssuer, **more: Any) -> IdentityProvider:
    return manifest.parse(IdentityProvider, issuer.settings(**more), "provider")[0]


def encoded(value: Any) -> str:
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


@pytest.mark.parametrize("algorithm", ["RS256", "PS384", "ES384", "EdDSA"])
async def test_a_valid_token_gives_its_claims(client, issuer, algorithm: str) -> None:
    keys = {
        "ES": ec.generate_private_key(ec.SECP384R1()),
        "Ed": ed25519.Ed25519PrivateKey.generate(),
    }
    issuer.rotate(keys.get(algorithm[:2]) or rsa.generate_private_key(65537, 2048), algorithm)
    claims = issuer.claims(aud=["another", "warren"], azp="warren")

    assert await client.verify(provider_of(issuer), issuer.token(**claims)) == claims


@pytest.mark.parametrize(
    ("claims", "ages", "message"),
    [
        ({"aud": "another-cluster"}, {}, "Audience doesn't match"),
        ({"aud": None}, {}, 'missing the "aud" claim'),
        ({"aud": ["warren", "other"], "azp": "other"}, {}, r"issued to another client \(azp\)"),
        ({"iss": "https://other.example"}, {}, "Invalid issuer"),
        ({"sub": None}, {}, 'missing the "sub" claim'),
        ({"sub": 7}, {}, "Subject must be a string"),
        ({"sub": "x" * 256}, {}, "sub must have 1 to 255 characters"),
        ({"sub": ""}, {}, "sub must have 1 to 255 characters"),
        ({"exp": None}, {}, 'missing the "exp" claim'),
        ({"exp": "tomorrow"}, {}, "must be an integer"),
        ({"exp": [1]}, {}, "exp"),
        ({"exp": float("inf")}, {}, "not a JSON Web Token"),
        ({"iat": -(10**400)}, {}, "more than a day ago"),
        ({"name": "\ud800"}, {}, "not a JSON Web Token"),
        ({"padding": "x" * 2**14}, {}, "larger than 16 KiB"),
        ({}, {"exp": -HOUR}, "has expired"),
        ({}, {"iat": HOUR}, r"not yet valid \(iat\)"),
        ({}, {"nbf": HOUR}, r"not yet valid \(nbf\)"),
        ({}, {"iat": -25 * HOUR}, "more than a day ago"),
    ],
    ids=lambda value: str(value)[:40],
)
async def test_a_bad_token_is_refused_with_the_reason(
    client, issuer, claims, ages, message
) -> None:
    times = {name: int(time.time()) + seconds for name, seconds in ages.items()}

    with pytest.raises(Unauthenticated, match=message):
        await client.verify(provider_of(issuer), issuer.token(**claims, **times))


@pytest.mark.parametrize("text", ["", "opaque", "a.b.c", "é.é.é", f"{encoded(b'[' * 5000)}.e30."])
async def test_other_text_is_not_a_token(client, issuer, text: str) -> None:
    with pytest.raises(Unauthenticated, match="not a JSON Web Token"):
        await client.verify(provider_of(issuer), text)


@pytest.mark.parametrize("algorithm", ["none", "HS256", ["ES256"]])
async def test_a_token_without_an_asymmetric_signature_is_refused(
    client, issuer, algorithm
) -> None:
    form = serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    signed = f"{encoded({'alg': algorithm, 'kid': issuer.key_id})}.{encoded(issuer.claims())}"
    mac = hmac.digest(issuer.key.public_key().public_bytes(*form), signed.encode(), "sha256")

    with pytest.raises(Unauthenticated, match="must be signed with one of RS256"):
        await client.verify(provider_of(issuer), f"{signed}.{encoded(mac * (algorithm != 'none'))}")

    assert issuer.requests == []


@pytest.mark.parametrize("algorithm", ["ES256", "RS256"])
async def test_the_signature_of_another_key_is_refused(client, issuer, algorithm: str) -> None:
    stranger = TokenIssuer(issuer.url)
    stranger.rotate(
        rsa.generate_private_key(65537, 2048) if algorithm == "RS256" else None, algorithm
    )
    stranger.key_id = issuer.key_id

    with pytest.raises(Unauthenticated, match="no key of provider staff verifies"):
        await client.verify(provider_of(issuer), stranger.token())


async def test_keys_are_fetched_again_at_most_once_a_minute(client, issuer, clock) -> None:
    provider = provider_of(issuer)
    await asyncio.gather(*(client.verify(provider, issuer.token()) for _ in range(20)))
    old = issuer.token()

    issuer.rotate()
    await asyncio.gather(*(client.verify(provider, issuer.token()) for _ in range(20)))
    issuer.rotate()
    clock.seconds += oidc.REFETCH_SECONDS - 1
    for token in (old, issuer.token()):
        with pytest.raises(Unauthenticated, match="does not list the key"):
            await client.verify(provider, token)
    assert issuer.requests.count("/jwks") == 2
    clock.seconds += 1

    await client.verify(provider, issuer.token())


async def test_cached_keys_outlast_an_outage_until_they_are_too_old(client, issuer, clock) -> None:
    provider = provider_of(issuer)
    await client.verify(provider, issuer.token())
    issuer.overrides[DISCOVERY] = 500, {}

    await client.verify(provider, issuer.token())
    clock.seconds += oidc.KEYS_SECONDS
    with pytest.raises(Unavailable, match="status 500"):
        await client.verify(provider, issuer.token())
    issuer.overrides.clear()
    await client.verify(provider, issuer.token())


@pytest.mark.parametrize(
    ("path", "status", "body", "message"),
    [
        (DISCOVERY, 302, {}, "redirects are not followed"),
        (DISCOVERY, 200, b"<html>", "did not return a JSON object"),
        (DISCOVERY, 200, {"issuer": "https://id.example/"}, "its issuer 'https://id.example/'"),
        (DISCOVERY, 200, {"jwks_uri": None}, "it has no jwks_uri"),
        (DISCOVERY, 200, {"jwks_uri": "file:///keys"}, "its jwks_uri must start with https://"),
        ("/jwks", 404, {}, r"status 404 instead of 200 \(/jwks\)"),
        ("/jwks", 200, {"keys": 1}, "lists no keys"),
        ("/jwks", 200, {"keys": ["x" * 2**16]}, "larger than 64 KiB"),
    ],
    ids=lambda value: str(value)[:40],
)
async def test_a_bad_response_is_named(client, issuer, path, status, body, message) -> None:
    is_metadata = path == DISCOVERY and isinstance(body, dict)
    issuer.overrides[path] = status, {**issuer.metadata(), **body} if is_metadata else body

    with pytest.raises(Unavailable, match=f"^identity provider staff cannot be used: .*{message}"):
        await client.verify(provider_of(issuer), issuer.token())

    assert "/elsewhere" not in issuer.requests


async def test_unusable_keys_do_not_hide_the_right_one(client, issuer) -> None:
    (good,) = issuer.respond("/jwks", "")[1]["keys"]
    others = [7, {"kid": good["kid"]}, {**good, "x": 1}, {**good, "kty": "oct", "k": "AA"}]
    issuer.overrides["/jwks"] = 200, {"keys": [*others, good]}

    assert (await client.verify(provider_of(issuer), issuer.token()))["sub"] == "vera"


async def test_a_provider_that_is_down_is_unavailable(client) -> None:
    with token_issuer() as stopped:
        pass

    with pytest.raises(Unavailable, match="connection refused"):
        await client.verify(provider_of(stopped), stopped.token())


async def test_a_slow_provider_is_given_up(client, issuer, monkeypatch) -> None:
    monkeypatch.setattr(oidc, "TIMEOUT", timedelta(milliseconds=50))
    issuer.responding.clear()

    with pytest.raises(Unavailable, match="no complete response within 50ms"):
        await client.verify(provider_of(issuer), issuer.token())


async def test_a_private_ca_is_trusted_only_if_it_is_configured(client) -> None:
    with token_issuer(receivers.server_context("127.0.0.1")) as issuer:
        provider = provider_of(issuer, ca_certificate=receivers.authority().decode())

        assert (await client.verify(provider, issuer.token()))["sub"] == "vera"
        with pytest.raises(Unavailable, match="the certificate is not trusted"):
            await client.verify(replace(provider, ca_certificate=""), issuer.token())


async def test_an_https_issuer_cannot_name_a_plain_endpoint(client, issuer) -> None:
    with token_issuer(receivers.server_context("127.0.0.1")) as secure:
        secure.overrides[DISCOVERY] = 200, {**issuer.metadata(), "issuer": secure.url}
        provider = provider_of(secure, ca_certificate=receivers.authority().decode())

        with pytest.raises(Unavailable, match="its jwks_uri must start with https://"):
            await client.verify(provider, secure.token())


async def test_user_info_must_be_of_the_same_user(client, issuer) -> None:
    provider, token = provider_of(issuer), issuer.access_token(groups=["shop"])

    assert await client.user_info(provider, token, "vera") == {"sub": "vera", "groups": ["shop"]}
    for given, message in ((token, "another user"), ("stale", "refused"), ("a\r\nb", "malformed")):
        with pytest.raises(Unauthenticated, match=message):
            await client.user_info(provider, given, "anna")


def test_a_token_with_another_signature_is_the_same_token(issuer) -> None:
    claims = issuer.claims(exp=10**30)
    first, second = issuer.token(**claims), issuer.token(**claims)

    assert first != second
    assert oidc.used_token(first, claims) == oidc.used_token(second, claims)
