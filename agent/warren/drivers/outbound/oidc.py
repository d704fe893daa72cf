"""Talks to OpenID Connect providers, and verifies their tokens. Importing this module loads PyJWT.

Requests run on the event loop, with the limits of webhook requests, so a provider that hangs
occupies only sockets. Concurrent sign-ins share one download of a provider's keys.
"""

import asyncio
import hashlib
import json
import math
import re
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any
from urllib.parse import urlencode, urlsplit

import jwt

from warren.drivers.outbound.webhooks import HttpWebhookSender
from warren.model.errors import Unauthenticated, Unavailable
from warren.model.identity_providers import IdentityProvider, UsedToken, url_problem
from warren.model.webhooks import WebhookTarget
from warren.shielding import shielded

ALGORITHMS = (*(f"{kind}{n}" for kind in ("RS", "PS", "ES") for n in (256, 384, 512)), "EdDSA")
"""Only asymmetric ones, because anybody could use a public key as the secret of an HMAC."""
TOKEN_BYTES_MAX = 16 * 2**10
TIMEOUT = timedelta(seconds=5)
KEYS_SECONDS = 15 * 60
"""The time for which keys are cached, and so for which a withdrawn key is still trusted."""
REFETCH_SECONDS = 60
"""The minimum time between two downloads that are caused by unknown key IDs."""
_LEEWAY_SECONDS = 60
_AGE_SECONDS_MAX = 24 * 3600
"""Bounds the time for which a used token has to be remembered."""
_CLOCK_SKEW_SECONDS = 5 * 60

Json = Mapping[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class _Discovery:
    """The metadata and the signing keys of a provider."""

    metadata: Json
    keys: tuple[Json, ...]
    fetched_at: float

    def keys_for(self, header: Json) -> list[Json]:
        return [key for key in self.keys if header.get("kid") in (None, key.get("kid"))]


@dataclass(slots=True, kw_only=True)
class _Cache:
    discovery: _Discovery | None = None
    download: asyncio.Task[_Discovery | Unavailable] | None = None
    refetched_at: float = -math.inf


class OidcClient:
    """Raises Unauthenticated for a bad token, and Unavailable if the provider fails."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._sender = HttpWebhookSender()
        self._caches: dict[tuple[str, str], _Cache] = {}

    async def verify(self, provider: IdentityProvider, token: str) -> Json:
        """Returns the claims of an ID token, after checking its signature, parties and times."""
        header, _ = unverified(token)
        if header.get("alg") not in ALGORITHMS:
            raise Unauthenticated(f"the token must be signed with one of {', '.join(ALGORITHMS)}")
        keys = (await self._discover(provider, header)).keys_for(header)
        if not keys:
            raise Unauthenticated(
                f"provider {provider.name} does not list the key that signed the token; if the key "
                "is new, try again in a minute"
            )
        claims = _decode(provider, token, header["alg"], keys)
        is_for_people = provider.client_id in audiences_of(claims)
        if is_for_people and claims.get("azp", provider.client_id) != provider.client_id:
            raise Unauthenticated("the token was issued to another client (azp)")
        if int(claims["iat"]) < time.time() - _AGE_SECONDS_MAX:
            raise Unauthenticated("the token was issued more than a day ago (iat)")
        if not (1 <= len(claims["sub"]) <= 255 and claims["sub"].isprintable()):
            raise Unauthenticated("the token's sub must have 1 to 255 printable characters")
        return claims

    async def user_info(self, provider: IdentityProvider, access_token: str, subject: str) -> Json:
        """Returns the claims from UserInfo, or none if the provider has no such endpoint."""
        if not re.fullmatch(rf"[!-~]{{1,{TOKEN_BYTES_MAX}}}", access_token):
            raise Unauthenticated("the access token is malformed or too large")
        if "userinfo_endpoint" not in (await self._discover(provider)).metadata:
            return {}
        url = await self.endpoint(provider, "userinfo_endpoint")
        claims = await self._request(provider, url, {"authorization": f"Bearer {access_token}"})
        if claims.get("sub") != subject:
            raise Unauthenticated("the access token belongs to another user")
        return claims

    async def redeem(self, provider: IdentityProvider, form: Mapping[str, str]) -> tuple[str, str]:
        """Exchanges an authorization code for an ID token and an access token."""
        url = await self.endpoint(provider, "token_endpoint")
        headers = {"content-type": "application/x-www-form-urlencoded"}
        tokens = await self._request(provider, url, headers, urlencode(form).encode())
        if not isinstance(tokens.get("id_token"), str):
            raise _failure(provider, "it returned no ID token")
        return tokens["id_token"], str(tokens.get("access_token") or "")

    async def endpoint(self, provider: IdentityProvider, name: str) -> str:
        """Returns the URL of one of the provider's endpoints."""
        return _endpoint(provider, (await self._discover(provider)).metadata, name)

    def close(self) -> None:
        """Cancels downloads, and closes idle connections."""
        for cache in self._caches.values():
            if cache.download is not None:
                cache.download.cancel()
        self._sender.close()

    async def _discover(self, provider: IdentityProvider, header: Json | None = None) -> _Discovery:
        """Downloads unless the cache is fresh, and has the key for a token with this header."""
        cache = self._caches.setdefault((provider.issuer, provider.ca_certificate), _Cache())
        known, now = cache.discovery, self._clock()
        is_downloading = cache.download is not None and not cache.download.done()
        if known is not None and now - known.fetched_at < KEYS_SECONDS:
            is_too_soon = not is_downloading and now - cache.refetched_at < REFETCH_SECONDS
            if header is None or known.keys_for(header) or is_too_soon:
                return known
            cache.refetched_at = now
        if cache.download is None or not is_downloading:
            cache.download = asyncio.create_task(self._download(provider))
        found = await shielded(cache.download)
        if isinstance(found, Unavailable):
            raise Unavailable(found.message)
        cache.discovery = found
        return found

    async def _download(self, provider: IdentityProvider) -> _Discovery | Unavailable:
        """Returns the error instead of raising it, because every caller may have left."""
        url = f"{provider.issuer.rstrip('/')}/.well-known/openid-configuration"
        try:
            metadata = await self._request(provider, url, {})
            if (actual := metadata.get("issuer")) != provider.issuer:
                return _failure(provider, f"it calls its issuer {str(actual)[:200]!r}")
            url = _endpoint(provider, metadata, "jwks_uri")
            listed = (await self._request(provider, url, {})).get("keys")
        except Unavailable as error:
            return error
        if not isinstance(listed, list):
            return _failure(provider, "its jwks_uri lists no keys")
        keys = (key for key in listed if isinstance(key, dict) and key.get("use", "sig") == "sig")
        return _Discovery(metadata=metadata, keys=tuple(keys), fetched_at=self._clock())

    async def _request(
        self, provider: IdentityProvider, url: str, headers: Mapping[str, str], body: bytes = b""
    ) -> Json:
        parts = urlsplit(url)
        host, is_tls = parts.hostname or "", parts.scheme == "https"
        target = WebhookTarget(
            host=host,
            port=parts.port or (443 if is_tls else 80),
            path=(parts.path or "/") + (parts.query and f"?{parts.query}"),
            server_name=host if is_tls else "",
            ca_certificates=provider.ca_certificate,
        )
        method, headers = "POST" if body else "GET", {"user-agent": "warren", **headers}
        response = await self._sender.send(method, target, headers, body, TIMEOUT)
        if response.status in (400, 401, 403) and (body or "authorization" in headers):
            what = "authorization code; is its client public?" if body else "access token"
            raise Unauthenticated(f"provider {provider.name} refused the {what}")
        if response.problem:
            raise _failure(provider, f"{response.problem} ({parts.path})")
        try:
            found = json.loads(response.body)
            _require_plain(found)
        except (ValueError, RecursionError):
            found = None
        if not isinstance(found, dict):
            raise _failure(provider, f"{parts.path} did not return a JSON object")
        return found


def unverified(token: str) -> tuple[Json, Json]:
    """Returns the header and the claims of a token, which anybody may have written."""
    if len(token) > TOKEN_BYTES_MAX:
        raise Unauthenticated(f"the token is larger than {TOKEN_BYTES_MAX >> 10} KiB")
    try:
        found = jwt.decode_complete(token, options={"verify_signature": False})
        _require_plain(found["payload"])
    except (jwt.PyJWTError, ValueError, RecursionError) as error:
        raise Unauthenticated("the token is not a JSON Web Token; send the ID token") from error
    return found["header"], found["payload"]


def audiences_of(claims: Json) -> list[Any]:
    """Returns the audiences of a token, which may have one or a list."""
    audience = claims.get("aud")
    return audience if isinstance(audience, list) else [audience]


def used_token(token: str, claims: Json) -> UsedToken:
    """Returns the record of a verified token. It ignores the signature, which has several forms."""
    end = min(int(claims["exp"]), int(claims["iat"]) + _AGE_SECONDS_MAX)
    return UsedToken(
        digest=hashlib.sha256(token.rpartition(".")[0].encode()).hexdigest()[:32],
        kept_until=datetime.fromtimestamp(end + _LEEWAY_SECONDS + _CLOCK_SKEW_SECONDS, UTC),
    )


def _decode(provider: IdentityProvider, token: str, algorithm: str, keys: list[Json]) -> Json:
    for key in (each for each in keys if each.get("alg", algorithm) == algorithm):
        try:
            return jwt.decode(
                token,
                jwt.PyJWK(dict(key), algorithm),
                algorithms=ALGORITHMS,
                audience=provider.audiences,
                issuer=provider.issuer,
                leeway=_LEEWAY_SECONDS,
                options={"require": ["exp", "iat", "sub"], "enforce_minimum_key_length": True},
            )
        except jwt.InvalidSignatureError:
            continue
        except jwt.InvalidTokenError as error:
            raise Unauthenticated(f"provider {provider.name}: invalid token: {error}") from error
        except (jwt.PyJWTError, ValueError, TypeError):  # The key is weak or of another type.
            continue
    raise Unauthenticated(f"no key of provider {provider.name} verifies the token's signature")


def _require_plain(value: object) -> None:
    """Raises ValueError for what only Python accepts as JSON: NaN and lone surrogates."""
    json.dumps(value, ensure_ascii=False, allow_nan=False).encode()


def _endpoint(provider: IdentityProvider, metadata: Json, name: str) -> str:
    url = metadata.get(name)
    if not isinstance(url, str):
        raise _failure(provider, f"it has no {name}")
    is_downgrade = provider.issuer.startswith("https:") and not url.startswith("https:")
    if problem := "must start with https://" if is_downgrade else url_problem(url):
        raise _failure(provider, f"its {name} {problem}")
    return url


def _failure(provider: IdentityProvider, problem: str) -> Unavailable:
    return Unavailable(f"identity provider {provider.name} cannot be used: {problem}")
