"""Builds the gateway's Starlette application: its routes, wrapped in the request guard."""

import asyncio
from collections.abc import Awaitable, Callable, Collection
from functools import partial

from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route
from starlette.types import ASGIApp

from warren.api import methods
from warren.manager import authorization
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.gateway import (
    audit,
    bodies,
    error_responses,
    logins,
    openapi,
    security_check,
    streams,
    workloads,
    yaml_manifests,
)
from warren.manager.gateway.authentication import Authenticator
from warren.manager.gateway.endpoints import ENDPOINTS, PREFIX, RestEndpoint
from warren.manager.gateway.error_responses import json_response
from warren.manager.gateway.feed import ChangeFeed
from warren.manager.gateway.guard import RequestGuard
from warren.manager.gateway.logins import SignInCodes
from warren.manager.gateway.problems import ProblemList
from warren.manager.gateway.rate_limit import RateLimiter
from warren.manager.gateway.rest import RestHandlers
from warren.manager.gateway.single_sign_on import SingleSignOn
from warren.manager.gateway.terminals import Terminals
from warren.manager.rpc.router import Router
from warren.model import units
from warren.model.errors import InvalidInput, Unauthenticated, WarrenError

Handler = Callable[[Request], Awaitable[Response]]


def create_app(
    context: ManagerContext,
    router: Router,
    feed: ChangeFeed,
    codes: SignInCodes,
    sign_on: SingleSignOn,
    names: Callable[[], Collection[str]],
    pages: Collection[BaseRoute] = (),
) -> ASGIApp:
    """Returns the application.

    `names` returns this manager's host names. `pages` are additional routes for browsers.
    """
    authenticator, rate_limit = Authenticator(context), RateLimiter()
    terminals = Terminals(context, router, authenticator)
    calls, sessions = (
        RestHandlers(context, router, authenticator),
        _Sessions(context, authenticator, codes, rate_limit, terminals),
    )

    async def events(request: Request) -> Response:
        """Streams events to callers that may call the `Events` RPC."""
        caller = authenticator.verified(await authenticator.of(request))
        method, service = methods.control("Events"), request.query_params.get("service", "")
        caller = await router.authorize(method, caller)
        frames = feed.frames(_last_event(request), service, caller.scope)
        return streams.events(router.open_calls.stream(method, caller, frames))

    routes = [
        Route(f"{PREFIX}/openapi.json", _OpenApiDocument().handle, methods=["GET"]),
        Route(f"{PREFIX}/events", sessions.renewing(events), methods=["GET"]),
        Route(f"{PREFIX}/session", sessions.renewing(sessions.show), methods=["GET"]),
        Route(f"{PREFIX}/session", sessions.begin, methods=["POST"]),
        Route(f"{PREFIX}/session", sessions.end, methods=["DELETE"]),
        Route(f"{PREFIX}/login", sign_on.list_providers, methods=["GET"]),
        Route(f"{PREFIX}/login", sign_on.log_in, methods=["POST"]),
        Route(f"{PREFIX}/login/redirect", sign_on.begin_in_browser, methods=["POST"]),
        Route(f"{PREFIX}/login/session", partial(sessions.log_in, sign_on), methods=["POST"]),
        Route(f"{PREFIX}/tasks/{{task}}/terminal", terminals.open, methods=["POST"]),
        Route(
            f"{PREFIX}/terminals/{{terminal}}/input",
            sessions.renewing(terminals.write),
            methods=["POST"],
        ),
        Route(
            PREFIX + yaml_manifests.PATH,
            sessions.renewing(partial(yaml_manifests.handle, calls)),
            methods=["POST"],
        ),
        Route(f"{PREFIX}/audit", sessions.renewing(partial(audit.handle, calls)), methods=["GET"]),
        Route(f"{PREFIX}/tasks", sessions.renewing(calls.tasks), methods=["GET"]),
        Route(f"{PREFIX}/problems", sessions.renewing(ProblemList(calls).handle), methods=["GET"]),
        Route(
            f"{PREFIX}/security-check",
            sessions.renewing(partial(security_check.handle, calls)),
            methods=["GET"],
        ),
        *(
            Route(
                PREFIX + each.pattern,
                sessions.renewing(_handler_for(calls, each)),
                methods=[each.verb],
            )
            for each in ENDPOINTS
        ),
        *(
            Route(
                PREFIX + read.pattern,
                sessions.renewing(partial(workloads.handle, calls, read)),
                methods=["GET"],
            )
            for read in workloads.READS
        ),
        *pages,
    ]
    handlers = {
        WarrenError: error_responses.warren_error_response,
        HTTPException: error_responses.http_error_response,
        Exception: error_responses.internal_error_response,
    }
    return RequestGuard(
        Starlette(routes=routes, exception_handlers=handlers), authenticator, rate_limit, names
    )


def _handler_for(calls: RestHandlers, endpoint: RestEndpoint) -> Handler:
    async def handler(request: Request) -> Response:
        return await calls.handle(endpoint, request)

    return handler


class _OpenApiDocument:
    """Serves the OpenAPI document. It takes 0.3 s to build, so it is built once, in a thread."""

    def __init__(self) -> None:
        self._building = asyncio.Lock()
        self._data = b""

    async def handle(self, _: Request) -> Response:
        async with self._building:
            if not self._data:
                self._data = error_responses.encode_json(await asyncio.to_thread(openapi.document))
        return Response(self._data, media_type="application/json")


def _last_event(request: Request) -> int | None:
    """Returns the last event ID, which browsers send automatically when they reconnect."""
    text = request.headers.get("last-event-id") or request.query_params.get("after", "")
    if not text:
        return None
    if not (text.isascii() and text.isdecimal() and len(text) < 20):
        raise InvalidInput("must be an event ID", path="Last-Event-ID")
    return int(text)


class _Sessions:
    """Handles the sign-in sessions of browsers."""

    def __init__(
        self,
        context: ManagerContext,
        authenticator: Authenticator,
        codes: SignInCodes,
        rate_limit: RateLimiter,
        terminals: Terminals,
    ) -> None:
        self._context = context
        self._authenticator = authenticator
        self._codes = codes
        self._rate_limit = rate_limit
        self._terminals = terminals

    async def begin(self, request: Request) -> Response:
        """Signs a browser in with a code from `warren ui` or with a token."""
        try:
            caller = await self._authenticate(request)
        except (WarrenError, HTTPException):
            self._rate_limit.count(request)
            raise
        return self._with_cookie(self._session_body(caller, None), caller)

    async def log_in(self, sign_on: SingleSignOn, request: Request) -> Response:
        """Signs a browser in with the authorization code of an identity provider."""
        caller = await self._authenticator.by_token(await sign_on.finish_in_browser(request))
        return self._with_cookie(self._session_body(caller, None), caller)

    async def _authenticate(self, request: Request) -> ApiCaller:
        match bodies.parse(await bodies.read(request, bodies.SIGN_IN)):
            case {"code": str(code), **rest} if not rest:
                login = logins.login_of(self._codes.redeem(code), self._context.now())
                return self._authenticator.verified(login.caller)
            case {"token": str(token), **rest} if not rest:
                return await self._authenticator.by_token(token)
            case _:
                raise InvalidInput("must contain either a code or a token", path="body")

    async def show(self, request: Request) -> Response:
        """Returns the signed-in user."""
        caller = self._authenticator.verified(await self._authenticator.of(request))
        return json_response(self._session_body(caller, self._login(request)))

    async def end(self, request: Request) -> Response:
        """Signs the browser out, even if it is not signed in, and ends its terminals."""
        if (login := self._login(request)) is not None:
            self._terminals.sign_out(login.caller)
        response = Response(status_code=204)
        response.delete_cookie(
            logins.COOKIE, path="/", secure=True, httponly=True, samesite="strict"
        )
        return response

    def renewing(self, handler: Handler) -> Handler:
        """Wraps a handler so that using a session also extends it."""

        async def renewed(request: Request) -> Response:
            response = await handler(request)
            login = self._login(request)
            if login is not None and login.until - self._context.now() < logins.RENEWAL_THRESHOLD:
                return self._with_cookie(response, login.caller)
            return response

        return renewed

    def _login(self, request: Request) -> logins.Login | None:
        cookie = request.cookies.get(logins.COOKIE)
        if cookie is None or "authorization" in request.headers:
            return None
        try:
            return self._authenticator.login(cookie)
        except Unauthenticated:
            return None

    def _session_body(self, caller: ApiCaller, login: logins.Login | None) -> dict[str, object]:
        cluster = cluster_of(self._context.store.state)
        return {
            "name": caller.name,
            "roles": sorted(caller.roles),
            "methods": [
                method.name
                for method in methods.METHODS
                if method.service == "Control" and authorization.may_use(caller, method)
            ],
            "stacks": list(caller.scope.stacks) if caller.scope is not None else [],
            "until": units.format_time(login.until) if login is not None else None,
            "cluster": cluster.spec.name,
            "manager": self._context.membership.name,
        }

    def _with_cookie(self, handler: Response | dict[str, object], caller: ApiCaller) -> Response:
        now = self._context.now()
        login = logins.login_of(caller, now)
        if isinstance(handler, dict):
            handler = json_response({**handler, "until": units.format_time(login.until)})
        handler.set_cookie(
            logins.COOKIE,
            logins.write(login, cluster_of(self._context.store.state).ca_key),
            expires=login.until,
            path="/",
            secure=True,
            httponly=True,
            samesite="strict",
        )
        return handler
