"""Implements the ACME driver's HTTP transport: private CAs, nonces and Retry-After.

`drivers/acme/client.py` calls it concurrently from several threads, one for each order in progress.
"""

import ssl
import threading
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from typing import Any

import requests
from acme import client, errors, messages
from josepy import jwa, jwk
from requests.adapters import HTTPAdapter

from warren import tls
from warren.model.errors import AuthorityUnavailable, DriverError
from warren.model.pem import certificates_in

REQUEST_TIMEOUT = 20
"""The timeout for each request, in seconds."""
_TEXT_MAX = 500
_RETRY_AFTER_MAX = timedelta(days=365)
"""A cap that only prevents date overflows. The issuer decides how long it actually waits."""


class AcmeTransport(client.ClientNetwork):
    """Signs requests with the account key. Raises AuthorityUnavailable if the CA is busy."""

    def __init__(self, key: jwk.JWK, ca: str) -> None:
        super().__init__(key, alg=jwa.ES256, user_agent="warren", timeout=REQUEST_TIMEOUT)
        self._nonces_lock = threading.Lock()
        if ca:
            self.session.mount("https://", _PrivateCaAdapter(ca))

    @classmethod
    def _check_response(
        cls, response: requests.Response, content_type: str | None = None
    ) -> requests.Response:
        """Maps errors here, because the library's exceptions lack the status and headers."""
        try:
            return super()._check_response(response, content_type)
        except (messages.Error, errors.ClientError) as error:
            status = response.status_code
            if isinstance(error, messages.Error):
                text = describe_problem(error)
            else:
                text = (
                    f"the CA rejected the request: HTTP status {status} {one_line(response.reason)}"
                )
            if status == HTTPStatus.TOO_MANY_REQUESTS or status >= HTTPStatus.INTERNAL_SERVER_ERROR:
                raise AuthorityUnavailable(text, retry_after=retry_after(response)) from error
            if response.ok or isinstance(error, messages.Error | errors.ConflictError):
                raise
            raise DriverError(text) from error

    def _get_nonce(self, url: str, new_nonce_url: str) -> str:
        with self._nonces_lock:
            return super()._get_nonce(url, new_nonce_url)

    def _post_once(self, *args: Any, **values: Any) -> requests.Response:
        """Clears the nonces after badNonce, so that the library's single retry uses a fresh one."""
        try:
            return super()._post_once(*args, **values)
        except messages.Error as error:
            if error.code == "badNonce":
                with self._nonces_lock:
                    self._nonces.clear()
            raise


def retry_after(response: requests.Response) -> timedelta | None:
    """Returns the delay that the response requests, or None if it has no valid Retry-After."""
    text = response.headers.get("Retry-After", "").strip()
    try:
        if text.isdigit():
            delay = timedelta(seconds=int(text))
        else:
            moment = parsedate_to_datetime(text)
            delay = moment.replace(tzinfo=moment.tzinfo or UTC) - datetime.now(UTC)
    except (ValueError, OverflowError):
        return None
    return min(delay, _RETRY_AFTER_MAX)


def describe_problem(error: messages.Error) -> str:
    """Formats a problem document from the CA as an error message."""
    parts = [error.detail or error.typ, *(each.detail or "" for each in error.subproblems or ())]
    return f"the CA rejected the request: {one_line('; '.join(part for part in parts if part))}"


def one_line(text: str) -> str:
    """Makes text from the CA printable and bounds its length."""
    return " ".join("".join(c if c.isprintable() else " " for c in text).split())[:_TEXT_MAX]


class _PrivateCaAdapter(HTTPAdapter):
    """Trusts the user's CA certificates, for direct connections and through a proxy."""

    def __init__(self, ca: str) -> None:
        self._context = tls.client_context(system_cas=False)
        try:
            self._context.load_verify_locations(cadata="\n".join(certificates_in(ca)))
        except (ssl.SSLError, ValueError, TypeError):
            raise DriverError("acme.ca of the cluster contains no valid certificate") from None
        super().__init__()

    def init_poolmanager(self, *args: Any, **values: Any) -> None:
        super().init_poolmanager(*args, **values, ssl_context=self._context)

    def proxy_manager_for(self, proxy: str, **values: Any) -> Any:
        return super().proxy_manager_for(proxy, **values, ssl_context=self._context)
