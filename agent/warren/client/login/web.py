"""Sends the HTTPS requests of a sign-in, and reads their JSON responses.

Requests carry tokens, so no redirect is followed, and an error never quotes a body or a query.
"""

import http.client
import json
import ssl
import urllib.request
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit

from warren import __version__, tls
from warren.model.errors import FailedPrecondition, InvalidInput, Unavailable
from warren.model.identity_providers import is_loopback

TIMEOUT_SECONDS = 20.0
"""This is longer than a manager waits for an identity provider."""
_BYTES_MAX = 1 << 20


class UntrustedServer(Unavailable):
    """The server's certificate was rejected."""


def request(
    url: str,
    *,
    ca_cert: str = "",
    body: bytes | None = None,
    headers: Mapping[str, str] | None = None,
) -> tuple[int, dict[str, Any]]:
    """Returns the status and the JSON object, which is empty if the response has none.

    `ca_cert` is trusted in addition to the system's CAs. Raises Unavailable without a response.
    """
    host = urlsplit(require_secure(url)).netloc
    opener = urllib.request.OpenerDirector()
    opener.add_handler(urllib.request.ProxyHandler())
    opener.add_handler(urllib.request.HTTPHandler())
    opener.add_handler(urllib.request.HTTPSHandler(context=_trusting(ca_cert, host)))
    fixed = {"Accept": "application/json", "User-Agent": f"warren/{__version__}"}
    try:
        message = urllib.request.Request(url, body, {**fixed, **(headers or {})})
        with opener.open(message, timeout=TIMEOUT_SECONDS) as response:
            return response.status, json_object(response.read(_BYTES_MAX))
    except OSError as error:
        cause = error.reason if isinstance(error, urllib.error.URLError) else error
        if isinstance(cause, ssl.SSLCertVerificationError):
            reason = f"its certificate was rejected: {cause.verify_message}"
            raise UntrustedServer(f"{host}: {reason}") from None
        raise Unavailable(f"{host}: {getattr(cause, 'strerror', None) or cause}") from None
    except (http.client.HTTPException, ValueError) as error:  # The text can quote a header.
        raise Unavailable(f"{host}: the request failed ({type(error).__name__})") from None


def require_secure(url: str) -> str:
    """Returns the URL. Raises InvalidInput unless it uses HTTPS, or HTTP on this machine."""
    try:
        parts = urlsplit(url)
        is_local = parts.scheme == "http" and is_loopback(parts.hostname or "")
        if (is_local or parts.scheme == "https") and parts.hostname and parts.port != 0:
            return url
    except ValueError:
        pass
    raise InvalidInput(f"{url.partition('?')[0]!r} is not an https:// URL")


def json_object(data: bytes) -> dict[str, Any]:
    """Returns the JSON object in the data, or an empty one."""
    try:
        found = json.loads(data)
    except (ValueError, RecursionError):
        return {}
    return found if isinstance(found, dict) else {}


def text(response: Mapping[str, Any], key: str, sender: str) -> str:
    """Returns a required string of a response. Raises FailedPrecondition if it is missing."""
    value = response.get(key)
    if not isinstance(value, str) or not value:
        raise FailedPrecondition(f"the response of {sender} has no {key}")
    return value


def _trusting(ca_cert: str, host: str) -> ssl.SSLContext:
    context = tls.client_context(system_cas=True)
    if ca_cert:
        try:
            context.load_verify_locations(cadata=ca_cert)
        except (ssl.SSLError, TypeError):
            raise InvalidInput(f"the CA certificate for {host} is not in PEM format") from None
    return context
