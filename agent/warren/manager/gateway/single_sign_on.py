"""Exchanges the token of an identity provider for a short credential.

This manager talks to the provider and evaluates the rules, so the leader never waits for a
provider. The leader stores the credential and the used token in one command, and signs.

A browser keeps its PKCE verifier itself, so any manager can finish a sign-in that another began.
"""

import asyncio
import hashlib
import importlib
import secrets
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode

from starlette.requests import Request
from starlette.responses import Response

from warren.api import convert, methods, warren_pb2
from warren.bootstrap import access_tokens
from warren.manager import admission
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.gateway import login_requests
from warren.manager.gateway.error_responses import json_response
from warren.manager.gateway.login_requests import LoginRequest
from warren.manager.rpc.router import Router
from warren.model import units
from warren.model.accesses import Access, ProviderLogin
from warren.model.errors import AlreadyExists, NotFound, PermissionDenied, Unauthenticated
from warren.model.identity_providers import IdentityProvider, authorization_parameters
from warren.pki import certificates

if TYPE_CHECKING:
    from warren.core.logins.rules import Claims, Verdict
    from warren.drivers.outbound.oidc import OidcClient

_ISSUE_LOGIN = methods.BY_NAME["Managers", "IssueLogin"]
_LEADER_SECONDS = 10
_USED = "the token has already been used; get a new one from the provider"


class SingleSignOn:
    """Handles the `/login` requests of one gateway. CEL and PyJWT are loaded by the first."""

    def __init__(self, context: ManagerContext, router: Router) -> None:
        self._context = context
        self._router = router
        self._client: OidcClient | None = None

    async def list_providers(self, _: Request) -> Response:
        """Returns what a client needs to get a token."""
        spec = cluster_of(self._context.store.state).spec
        providers = [
            {key: getattr(each, key) for key in login_requests.PUBLIC_SETTINGS}
            for each in spec.identity_providers
        ]
        return json_response({"cluster": spec.name, "providers": providers})

    async def log_in(self, request: Request) -> Response:
        """Returns a credential for a token, or explains the rules' outcomes."""
        login = await login_requests.read(request, LoginRequest)
        if login.explain:
            return json_response(await self._explain(login))
        nonce = certificates.requested_key_digest(login.csr) if login.csr else ""
        return json_response(await self._issue(login, nonce))

    async def begin_in_browser(self, request: Request) -> Response:
        """Returns the provider's URL, and the secrets that the page keeps until it is back."""
        body = await login_requests.read(request, login_requests.BrowserStart)
        provider = self._named(body.provider, for_people=True)
        url = await (await self._oidc()).endpoint(provider, "authorization_endpoint")
        state, verifier = secrets.token_urlsafe(32), secrets.token_urlsafe(32)
        query = {
            **_client_parameters(provider, request),
            "response_type": "code",
            **authorization_parameters(provider.scopes, verifier),
            "state": state,
            "nonce": _browser_nonce(verifier),
        }
        url += ("&" if "?" in url else "?") + urlencode(query)
        return json_response({"url": url, "state": state, "verifier": verifier})

    async def finish_in_browser(self, request: Request) -> str:
        """Redeems an authorization code, and returns the bearer token of a new credential."""
        body = await login_requests.read(request, login_requests.BrowserCallback)
        provider = self._named(body.provider, for_people=True)
        form = {
            **_client_parameters(provider, request),
            "grant_type": "authorization_code",
            "code": body.code,
            "code_verifier": body.verifier,
        }
        id_token, access_token = await (await self._oidc()).redeem(provider, form)
        login = LoginRequest(provider=provider.name, id_token=id_token, access_token=access_token)
        issued = await self._issue(login, _browser_nonce(body.verifier), requires_nonce=True)
        return str(issued["token"])

    def close(self) -> None:
        """Ends the requests to providers."""
        if self._client is not None:
            self._client.close()

    async def _explain(self, login: LoginRequest) -> Mapping[str, Any]:
        provider, claims = await self._verify(login)
        user_info, verdict = await self._decide(provider, claims, login.access_token)
        rule = verdict.rule
        return {
            "provider": provider.name,
            "claims": {**user_info, **claims},
            "rules": [
                {"when": each.when, "role": each.role.value, "stacks": each.stacks, "outcome": text}
                for each, text in zip(provider.rules, verdict.outcomes, strict=True)
            ],
            "name": verdict.name,
            "role": rule.role.value if rule else None,
            "stacks": rule.stacks if rule else (),
            "denial": verdict.denial,
        }

    async def _issue(
        self, login: LoginRequest, nonce: str, *, requires_nonce: bool = False
    ) -> Mapping[str, Any]:
        provider, claims = await self._verify(login)
        from warren.drivers.outbound import oidc

        if (requires_nonce or claims.get("nonce")) and claims.get("nonce") != nonce:
            raise Unauthenticated("the token's nonce belongs to another key or another sign-in")
        used = oidc.used_token(login.id_token, claims)
        if used.digest in self._context.store.state.used_tokens:
            raise Unauthenticated(_USED)
        _, verdict = await self._decide(provider, claims, login.access_token)
        if (rule := verdict.rule) is None:
            raise PermissionDenied(verdict.denial)
        key, now = cluster_of(self._context.store.state).ca_key, self._context.now()
        token = access_tokens.new(key=key, call=secrets.token_hex(16))
        end = now.replace(microsecond=0) + provider.lifetime
        access = Access(
            id=token.id,
            name=verdict.name,
            role=rule.role,
            stacks=tuple(sorted(set(rule.stacks))),
            issued_at=now,
            issued_by=verdict.name,
            valid=provider.lifetime,
            expires_at=end,
            not_after=end,
            token_hash="" if login.csr else token.secret_hash,
            login=ProviderLogin(
                provider=provider.name, issuer=provider.issuer, sub=claims["sub"], rule=rule.when
            ),
        )
        issued = await self._ask_leader(
            warren_pb2.IssueLoginRequest(
                access=convert.to_message(access), token=convert.to_message(used), csr=login.csr
            )
        )
        return {
            "name": access.name,
            "role": access.role.value,
            "stacks": access.stacks,
            "access": access.id,
            "not_after": units.format_time(end),
            "cluster": issued.cluster,
            "endpoints": list(issued.endpoints),
            "ca_certificate": issued.ca_certificate,
            **({"certificate": issued.certificate} if login.csr else {"token": token.text()}),
        }

    async def _verify(self, login: LoginRequest) -> "tuple[IdentityProvider, Claims]":
        provider = self._named(login.provider) if login.provider else None
        client = await self._oidc()
        provider = provider or self._issuer_of(login.id_token)
        return provider, await client.verify(provider, login.id_token)

    async def _decide(
        self, provider: IdentityProvider, claims: "Claims", access_token: str
    ) -> "tuple[Claims, Verdict]":
        """Returns the claims from UserInfo, if any were needed, and the verdict."""
        await admission.load()
        from warren.core.logins import rules

        user_info: Claims = {}
        if access_token and (missing := rules.missing_claims(provider, claims)):
            client = await self._oidc()
            try:
                user_info = await client.user_info(provider, access_token, claims["sub"])
            except Unauthenticated as error:
                message = f"{error}; it is needed for the claim {' and '.join(missing)}"
                raise Unauthenticated(message) from error
        return user_info, rules.decide(provider, claims, user_info)

    async def _ask_leader(
        self, request: warren_pb2.IssueLoginRequest
    ) -> warren_pb2.IssueOperatorCertificateResponse:
        caller = ApiCaller(name=self._context.membership.node_id, roles=_ISSUE_LOGIN.callers)
        data = request.SerializeToString()
        try:
            answer = await self._router.handle(_ISSUE_LOGIN, data, caller, _LEADER_SECONDS)
        except AlreadyExists as error:
            raise Unauthenticated(_USED) from error
        return warren_pb2.IssueOperatorCertificateResponse.FromString(answer)

    def _named(self, name: str, *, for_people: bool = False) -> IdentityProvider:
        for each in cluster_of(self._context.store.state).spec.identity_providers:
            if each.name == name and (each.client_id or not for_people):
                return each
        with_client = " with a client_id" if for_people else ""
        raise NotFound(f"the cluster has no identity provider {name[:64]!r}{with_client}")

    def _issuer_of(self, token: str) -> IdentityProvider:
        from warren.drivers.outbound import oidc

        _, claims = oidc.unverified(token)
        issuer, audiences = claims.get("iss"), oidc.audiences_of(claims)
        for each in cluster_of(self._context.store.state).spec.identity_providers:
            if each.issuer == issuer and any(name in audiences for name in each.audiences):
                return each
        raise Unauthenticated(
            f"no identity provider of this cluster has the token's issuer {issuer!r:.200} and "
            f"audience {claims.get('aud')!r:.200}"
        )

    async def _oidc(self) -> "OidcClient":
        if self._client is None:
            oidc = await asyncio.to_thread(importlib.import_module, "warren.drivers.outbound.oidc")
            self._client = self._client or oidc.OidcClient()
        return self._client


def _client_parameters(provider: IdentityProvider, request: Request) -> dict[str, str]:
    """Returns the client's ID and redirect URI. The guard has checked the `Host` header."""
    callback = f"https://{request.headers['host']}{login_requests.CALLBACK_PATH}"
    return {"client_id": provider.client_id, "redirect_uri": callback}


def _browser_nonce(verifier: str) -> str:
    """Derives the nonce, so that the token is useless to anybody who lacks the verifier."""
    return hashlib.sha256(f"nonce {verifier}".encode()).hexdigest()
