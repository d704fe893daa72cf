"""Authenticates a request by bearer token, session cookie or client certificate.

Also rejects requests that a browser may have been tricked into sending: through a host name that is
not this manager's (DNS rebinding), or from another origin (CSRF).
"""

import asyncio
import hmac
import re
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace

from starlette.requests import Request

from warren.api.methods import PEER
from warren.bootstrap import access_tokens
from warren.manager import authorization
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.gateway import logins
from warren.model import provenance
from warren.model.errors import InvalidInput, PermissionDenied, Unauthenticated
from warren.pki import certificates

_CALL = re.compile(r"[A-Za-z0-9_-]{1,64}")
_SAFE_METHODS = ("GET", "HEAD", "OPTIONS")
_REPLICATION_TIMEOUT = 0.5
"""The seconds that a new token may take to replicate to all managers."""
_RETRY_ATTEMPT = 2
"""The attempt number for a request with an idempotency key, which may always be a retry."""


class Authenticator:
    """Authenticates the requests to a manager's gateway."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def of(self, request: Request) -> ApiCaller:
        """Returns the request's caller. Raises Unauthenticated if it presents no credential.

        Whether that of a cookie or a certificate is still valid is left to the router.
        """
        if (token := _bearer_token(request)) is not None:
            await self._wait_access(token.id)
        caller = self._identify(request)
        if key := request.headers.get("idempotency-key", ""):
            if not _CALL.fullmatch(key):
                message = "must be 1 to 64 letters, digits, hyphens or underscores"
                raise InvalidInput(message, path="Idempotency-Key")
            caller = replace(caller, call=key, attempt=_RETRY_ATTEMPT)
        return replace(caller, origin=provenance.cleaned(request.headers.get("warren-origin", "")))

    def is_authenticated(self, request: Request) -> bool:
        """Returns whether the request's credentials are valid in this manager's current state."""
        try:
            self.verified(self._identify(request))
        except Unauthenticated:
            return False
        return True

    def verified(self, caller: ApiCaller) -> ApiCaller:
        """Returns the caller with its current roles.

        Raises Unauthenticated if its credential was revoked or has expired, which signs a browser
        out.
        """
        try:
            state = self._context.store.state
            return authorization.authenticated(caller, state, self._context.now())
        except PermissionDenied as error:
            raise Unauthenticated(error.message) from error

    def _identify(self, request: Request) -> ApiCaller:
        if (token := _bearer_token(request)) is not None:
            return self._token_caller(token)
        certificate: bytes = request.state.certificate
        if cookie := request.cookies.get(logins.COOKIE):
            try:
                return self.login(cookie).caller
            except Unauthenticated:
                if not certificate:
                    raise
        if certificate:
            caller = authorization.holder_of(certificates.pem_from_der(certificate))
            if PEER in caller.roles:
                raise Unauthenticated("the certificate of a peer cluster is not valid here")
            return caller
        if request.state.has_untrusted_certificate:
            raise Unauthenticated(
                "the client certificate has expired or was not issued by this cluster's CA; sign "
                "in with `warren ui`, or provide a token"
            )
        raise Unauthenticated(
            "sign in with `warren ui`, or provide a token or a client certificate"
        )

    def login(self, cookie: str) -> logins.Login:
        """Verifies a session cookie and returns its contents."""
        key = cluster_of(self._context.store.state).ca_key
        return logins.read(cookie, key, self._context.now())

    async def by_token(self, text: str) -> ApiCaller:
        token = access_tokens.parse(text)
        await self._wait_access(token.id)
        return self._token_caller(token)

    def _token_caller(self, token: access_tokens.ParsedAccessToken) -> ApiCaller:
        access = self._context.store.state.accesses.get(token.id)
        if access is None or not hmac.compare_digest(access.token_hash, token.secret_hash):
            raise Unauthenticated("this token was revoked or belongs to another cluster")
        roles = frozenset({access.role.value})
        return self.verified(ApiCaller(name=access.name, roles=roles, access=access.id))

    async def _wait_access(self, access_id: str) -> None:
        """Waits briefly for a new credential to replicate to this manager."""
        store = self._context.store
        with suppress(TimeoutError):
            async with asyncio.timeout(_REPLICATION_TIMEOUT):
                while access_id not in store.state.accesses:
                    await store.changes.wait_newer(store.changes.count)


def require_host(host: str, known: Collection[str]) -> None:
    """Raises PermissionDenied unless the `Host` header is one of this manager's names."""
    if host_name(host) not in known:
        raise PermissionDenied(
            f"{host_name(host) or 'an empty host'} is not a known name of this manager; add the "
            "name to warren_gateway_names"
        )


def require_same_origin(request: Request) -> None:
    """Raises PermissionDenied if a browser sends a write request from another origin.

    Browsers always send the `Origin` header; other clients may omit it.
    """
    if request.method in _SAFE_METHODS:
        return
    origin = request.headers.get("origin")
    by_cookie = logins.COOKIE in request.cookies and "authorization" not in request.headers
    if origin is None and not by_cookie:
        return
    if origin != f"https://{request.headers.get('host', '')}":
        raise PermissionDenied(
            f"cross-origin write requests from {origin or 'an unknown origin'} are not allowed"
        )


def host_name(host: str) -> str:
    """Returns the name or address in a `Host` header, without its port."""
    if host.startswith("["):
        return host[1:].partition("]")[0].lower()
    return host.partition(":")[0].lower().rstrip(".")


def _bearer_token(request: Request) -> access_tokens.ParsedAccessToken | None:
    kind, _, text = request.headers.get("authorization", "").partition(" ")
    if not kind:
        return None
    if kind.lower() != "bearer":
        raise Unauthenticated("send the token as `Authorization: Bearer TOKEN`")
    return access_tokens.parse(text)
