"""Runs instant queries against a Prometheus server, for rollout analyses and for autoscaling.

A failure is returned as text, which never contains the password of the URL.
"""

import asyncio
import base64
import http.client
import json
import ssl
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any
from urllib.parse import unquote, urlencode, urlsplit

from warren import tls
from warren.drivers.checks.probe_messages import single_line
from warren.drivers.outbound import http_requests
from warren.model.autoscaling import QueryResult
from warren.model.units import format_duration

_RESPONSE_BYTES_MAX = 2**20
_CA_REFRESH_SECONDS = 60
_THREADS = ThreadPoolExecutor(max_workers=32, thread_name_prefix="prometheus")
"""The threads for queries, so that a server that hangs cannot occupy the manager's other ones."""


class PrometheusClient:
    """Runs queries against any server."""

    def __init__(self) -> None:
        self._tls: tuple[float, ssl.SSLContext] | None = None

    async def query(self, url: str, expression: str, timeout: timedelta) -> QueryResult:
        """Returns the value of a scalar, or of each series in a vector, within the timeout."""
        seconds = timeout.total_seconds()
        try:
            async with asyncio.timeout(seconds):
                return await asyncio.get_running_loop().run_in_executor(
                    _THREADS, lambda: _query(url, expression, self._context(), seconds)
                )
        except TimeoutError:
            return _failure(f"no response within {format_duration(timeout)}")

    def _context(self) -> ssl.SSLContext:
        """Returns a recent context. Loading the host's CAs costs much more than a query."""
        if self._tls is None or time.monotonic() - self._tls[0] > _CA_REFRESH_SECONDS:
            self._tls = time.monotonic(), tls.client_context(system_cas=True)
        return self._tls[1]


def _query(
    full_url: str, expression: str, context: ssl.SSLContext, timeout_s: float
) -> QueryResult:
    url, credentials = _without_credentials(full_url)
    query_url = f"{url.rstrip('/')}/api/v1/query?{urlencode({'query': expression})}"
    try:
        request = urllib.request.Request(query_url)
        origin = http_requests.origin_of(query_url)
        authorizations = {origin: f"Basic {credentials}"} if credentials else {}
        with http_requests.send(request, authorizations, context, timeout_s) as response:
            data = json.loads(response.read(_RESPONSE_BYTES_MAX))
    except urllib.error.HTTPError as error:
        with error:
            return _failure(f"{url} returned HTTP {error.code}{_reason(error)}")
    except http.client.HTTPException:
        return _failure(f"{url} returned an invalid HTTP response")
    except (OSError, ValueError) as error:
        return _failure(f"{url}: {getattr(error, 'reason', error)}")
    try:
        return QueryResult(values=tuple(float(value) for value in _values(data["data"])))
    except (KeyError, TypeError, ValueError, IndexError):
        return _failure(f"{url} returned an invalid Prometheus response")


def _failure(problem: str) -> QueryResult:
    return QueryResult(problem=single_line(problem))


def _without_credentials(url: str) -> tuple[str, str]:
    """Splits a URL into a form that is safe to log and its base64 basic auth credentials."""
    try:
        parts = urlsplit(url)
    except ValueError:  # The request itself will report the malformed URL.
        return url.rpartition("@")[2], ""
    credentials, _, host = parts.netloc.rpartition("@")
    if not credentials:
        return url, ""
    sent = base64.b64encode(unquote(credentials).encode()).decode()
    return parts._replace(netloc=host).geturl(), sent


def _reason(error: urllib.error.HTTPError) -> str:
    """Returns Prometheus's error as a suffix, such as `: parse error …`, or an empty string."""
    try:
        message = json.loads(error.read(_RESPONSE_BYTES_MAX)).get("error", "")
    except (OSError, ValueError, AttributeError):
        return ""
    return f": {message}" if message else ""


def _values(data: dict[str, Any]) -> Iterator[str]:
    """Yields the value of a scalar, or the latest value of each series in a vector."""
    if data["resultType"] == "scalar":
        yield data["result"][1]
        return
    if data["resultType"] != "vector":
        raise ValueError(data["resultType"])
    for series in data["result"]:
        yield series["value"][1]
