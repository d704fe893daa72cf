"""The HTTP transport of the ACME driver: trust in a private CA, nonces, and Retry-After.

`drivers/acme.py` calls it from several threads at once, one for each order under way.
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

ANSWER_WITHIN = 20
"""Seconds that each request may take."""
_TEXT_MAX = 500
_RETRY_AFTER_MAX = timedelta(days=365)
"""This only keeps dates from overflowing. The issuer decides how long it really waits."""


class Network(client.ClientNetwork):
    """Signs requests with the account key. Raises AuthorityUnavailable if the CA is busy."""

    def __init__(self, key: jwk.JWK, ca: str) -> None:
        super().__init__(key, alg=jwa.ES256, user_agent="warren", timeout=ANSWER_WITHIN)
        self._nonces_lock = threading.Lock()
        if ca:
            self.session.mount("https://", _PrivateCaAdapter(ca))

    @classmethod
    def _check_response(
        cls, response: requests.Response, content_type: str | None = None
    ) -> requests.Response:
        """The library's exceptions carry neither the status nor the headers of the response."""
        try:
            return super()._check_response(response, content_type)
        except (messages.Error, errors.ClientError) as error:
            status = response.status_code
            if isinstance(error, messages.Error):
                text = refusal(error)
            else:
                text = f"the authority refuses: HTTP status {status} {one_line(response.reason)}"
            if status == HTTPStatus.TOO_MANY_REQUESTS or status >= HTTPStatus.INTERNAL_SERVER_ERROR:
                raise AuthorityUnavailable(text, retry_after=retry_after(response)) from error
            if response.ok or isinstance(error, messages.Error | errors.ConflictError):
                raise
            raise DriverError(text) from error

    def _get_nonce(self, url: str, new_nonce_url: str) -> str:
        with self._nonces_lock:
            return super()._get_nonce(url, new_nonce_url)

    def _post_once(self, *args: Any, **values: Any) -> requests.Response:
        """The library repeats a request once after badNonce, and would use another stale nonce."""
        try:
            return super()._post_once(*args, **values)
        except messages.Error as error:
            if error.code == "badNonce":
                with self._nonces_lock:
                    self._nonces.clear()
            raise


def retry_after(response: requests.Response) -> timedelta | None:
    """Returns the pause that the response asks for, or None if it has no valid Retry-After."""
    text = response.headers.get("Retry-After", "").strip()
    try:
        if text.isdigit():
            pause = timedelta(seconds=int(text))
        else:
            moment = parsedate_to_datetime(text)
            pause = moment.replace(tzinfo=moment.tzinfo or UTC) - datetime.now(UTC)
    except (ValueError, OverflowError):
        return None
    return min(pause, _RETRY_AFTER_MAX)


def refusal(error: messages.Error) -> str:
    """Describes a problem document of the CA."""
    parts = [error.detail or error.typ, *(each.detail or "" for each in error.subproblems or ())]
    return f"the authority refuses: {one_line('; '.join(part for part in parts if part))}"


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
            raise DriverError("acme.ca of the cluster holds no certificate") from None
        super().__init__()

    def init_poolmanager(self, *args: Any, **values: Any) -> None:
        super().init_poolmanager(*args, **values, ssl_context=self._context)

    def proxy_manager_for(self, proxy: str, **values: Any) -> Any:
        return super().proxy_manager_for(proxy, **values, ssl_context=self._context)
