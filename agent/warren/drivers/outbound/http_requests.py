"""Sends blocking HTTP requests with credentials, to registries and Prometheus.

An Authorization header belongs to an origin. It follows a redirect within that origin, and is never
sent to another one.
"""

import http.client
import ssl
import urllib.error
import urllib.request
from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from warren import __version__

_DEFAULT_PORTS = {"http": 80, "https": 443}
_USER_AGENT = f"warren/{__version__}"
"""The name of the client. Some CDNs refuse that of `urllib`."""
_ERROR_BYTES_MAX = 2**16


class Origin(NamedTuple):
    """The scheme, host and port of a URL."""

    scheme: str
    host: str
    port: int


def origin_of(url: str) -> Origin:
    """Returns the URL's origin. Raises ValueError if the URL is malformed."""
    parts = urlsplit(url)
    port = parts.port or _DEFAULT_PORTS.get(parts.scheme, 0)
    return Origin(parts.scheme, parts.hostname or "", port)


def send(
    request: urllib.request.Request,
    authorizations: Mapping[Origin, str],
    context: ssl.SSLContext,
    timeout_s: float,
    pool: "ConnectionPool | None" = None,
) -> http.client.HTTPResponse:
    """Sends the request and follows redirects. Raises the same errors as `urllib`."""
    request.add_header("User-Agent", _USER_AGENT)
    opener = urllib.request.build_opener(
        *([pool] if pool is not None else []),
        urllib.request.HTTPSHandler(context=context),
        _AuthorizationHandler(authorizations),
        _RedirectHandler(),
    )
    response: http.client.HTTPResponse = opener.open(request, timeout=timeout_s)
    return response


class ConnectionPool(urllib.request.BaseHandler):
    """Keeps one connection for each origin, for sequential requests that are safe to repeat.

    `urllib` connects for every request, which triples the round trips. Requests through a proxy are
    left to it.
    """

    handler_order = 400
    """The position after urllib's handler for proxies, and before those that connect."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self._context = context
        self._connections: dict[Origin, http.client.HTTPConnection] = {}

    def http_open(self, request: urllib.request.Request) -> http.client.HTTPResponse | None:
        """Sends the request, on a new connection if the server has closed the previous one."""
        if request.host != urlsplit(request.full_url).netloc:
            return None
        origin = origin_of(request.full_url)
        if origin in self._connections:
            try:
                return _exchange(self._connections[origin], request)
            except (ConnectionError, ssl.SSLError, http.client.HTTPException):
                self._connections.pop(origin).close()
        address = origin.host, origin.port
        self._connections[origin] = (
            http.client.HTTPSConnection(*address, timeout=request.timeout, context=self._context)
            if origin.scheme == "https"
            else http.client.HTTPConnection(*address, timeout=request.timeout)
        )
        try:
            return _exchange(self._connections[origin], request)
        except OSError as error:
            raise urllib.error.URLError(error) from error

    https_open = http_open

    def close(self) -> None:
        """Closes all connections."""
        while self._connections:
            self._connections.popitem()[1].close()


def _exchange(
    connection: http.client.HTTPConnection, request: urllib.request.Request
) -> http.client.HTTPResponse:
    headers = {name.title(): value for name, value in request.header_items()}
    connection.request(request.get_method(), request.selector, headers=headers)
    response = connection.getresponse()
    vars(response).update(url=request.full_url, msg=response.reason)  # As `urllib` expects.
    if response.status >= http.HTTPStatus.MULTIPLE_CHOICES:
        response.read(_ERROR_BYTES_MAX)  # Nobody reads this body, and it precedes the next one.
    return response


class _AuthorizationHandler(urllib.request.BaseHandler):
    """Adds the origin's Authorization header to every request, including after redirects."""

    def __init__(self, authorizations: Mapping[Origin, str]) -> None:
        self._authorizations = authorizations

    def http_request(self, request: urllib.request.Request) -> urllib.request.Request:
        if authorization := self._authorizations.get(origin_of(request.full_url)):
            request.add_unredirected_header("Authorization", authorization)
        return request

    https_request = http_request


class _RedirectHandler(urllib.request.HTTPRedirectHandler):
    """Keeps the method. Python 3.11 would turn HEAD into GET, which registries count as a pull."""

    def redirect_request(
        self, req: urllib.request.Request, *args: Any, **values: Any
    ) -> urllib.request.Request | None:
        redirected = super().redirect_request(req, *args, **values)
        if redirected is not None:
            redirected.method = req.get_method()
        return redirected
