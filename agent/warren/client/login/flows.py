"""Gets a person's tokens from an OpenID Connect provider, as a client without a secret.

The code flow uses PKCE and a loopback port (RFC 8252). Its nonce names the new key, so that a
stolen token is useless. The device flow (RFC 8628) works with a browser on another machine.
"""

import queue
import secrets
import time
import webbrowser
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any
from urllib.parse import parse_qsl, urlencode

from warren.client.login import web
from warren.client.login.gateway import Proof, Provider
from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unauthenticated
from warren.model.identity_providers import authorization_parameters
from warren.pki import certificates

WAIT_SECONDS = 600
"""The time that a person has to sign in."""
_POLL_SECONDS = 5
_PAGE = b"You can close this page. The result of the sign-in is in your terminal.\n"


class Flow:
    """One sign-in at a provider. `tell` shows instructions to the person."""

    def __init__(self, provider: Provider, tell: Callable[[str], None]) -> None:
        self._provider, self._tell = provider, tell
        self._sender = f"identity provider {provider.name}"
        self._key = certificates.new_key()
        self._verifier = secrets.token_urlsafe(48)
        url = f"{provider.issuer.rstrip('/')}/.well-known/openid-configuration"
        status, self._metadata = web.request(url, ca_cert=provider.ca_certificate)
        if self._metadata.get("issuer") != provider.issuer:
            message = f"{url} (status {status}) does not describe the issuer of {self._sender}"
            raise FailedPrecondition(message)

    @property
    def offers_device(self) -> bool:
        """Whether the provider has the device flow."""
        return "device_authorization_endpoint" in self._metadata

    def in_browser(self, port: int, *, opens: bool) -> Proof:
        """Runs the code flow. Port 0 selects a free port."""
        state, endpoint = secrets.token_urlsafe(), self._endpoint("authorization_endpoint")
        nonce = certificates.requested_key_digest(certificates.signing_request(self._key, "login"))
        with _callbacks(port, state) as (redirect_uri, received):
            query = self._authorization() | {
                "response_type": "code",
                "redirect_uri": redirect_uri,
                "state": state,
                "nonce": nonce,
            }
            url = endpoint + ("&" if "?" in endpoint else "?") + urlencode(query)
            self._tell(f"Sign in with a browser on this machine: {url}")
            if opens:  # Some browsers return only when they are closed.
                Thread(target=webbrowser.open, args=(url,), daemon=True).start()
            try:
                response = received.get(timeout=WAIT_SECONDS)
            except queue.Empty:
                raise self._timed_out() from None
        code = self._required(response, "code")
        return self._proof(self._redeem("authorization_code", code=code, redirect_uri=redirect_uri))

    def on_device(self) -> Proof:
        """Runs the device flow."""
        if not self.offers_device:
            raise FailedPrecondition(f"{self._sender} has no device flow; leave out --device")
        started = self._post("device_authorization_endpoint", self._authorization())
        code, user_code = (self._required(started, key) for key in ("device_code", "user_code"))
        url = started.get("verification_uri_complete") or started.get("verification_uri")
        self._tell(f"Open {url} on any device, and confirm the code {user_code}")
        interval = started.get("interval")
        interval = interval if isinstance(interval, int) and interval > 0 else _POLL_SECONDS
        deadline = time.monotonic() + WAIT_SECONDS
        while time.monotonic() + interval < deadline:
            time.sleep(interval)
            tokens = self._redeem("urn:ietf:params:oauth:grant-type:device_code", device_code=code)
            if tokens.get("error") == "slow_down":
                interval += _POLL_SECONDS
            elif tokens.get("error") != "authorization_pending":
                return self._proof(tokens)
        raise self._timed_out()

    def _authorization(self) -> dict[str, str]:
        parameters = authorization_parameters(self._provider.scopes, self._verifier)
        return {"client_id": self._provider.client_id, **parameters}

    def _redeem(self, grant: str, **values: str) -> dict[str, Any]:
        own = {"client_id": self._provider.client_id, "code_verifier": self._verifier}
        return self._post("token_endpoint", {"grant_type": grant, **own, **values})

    def _post(self, endpoint: str, form: Mapping[str, str]) -> dict[str, Any]:
        url, body = self._endpoint(endpoint), urlencode(form).encode()
        status, response = web.request(url, ca_cert=self._provider.ca_certificate, body=body)
        return response if status == HTTPStatus.OK else {"error": f"status {status}", **response}

    def _endpoint(self, name: str) -> str:
        return web.require_secure(web.text(self._metadata, name, self._sender))

    def _proof(self, tokens: Mapping[str, Any]) -> Proof:
        return Proof(
            id_token=self._required(tokens, "id_token"),
            access_token=tokens.get("access_token") or "",
            provider=self._provider.name,
            key=self._key,
        )

    def _required(self, response: Mapping[str, Any], key: str) -> str:
        if "error" in response:
            parts = (response.get(each) for each in ("error", "error_description"))
            reason = ": ".join(str(each) for each in parts if each)
            raise Unauthenticated(f"{self._sender} refused the sign-in: {reason}")
        return web.text(response, key, self._sender)

    def _timed_out(self) -> DeadlineExceeded:
        return DeadlineExceeded(f"the sign-in at {self._sender} was not completed in time")


@contextmanager
def _callbacks(port: int, state: str) -> Iterator[tuple[str, queue.Queue[dict[str, str]]]]:
    """Listens on loopback. Provides the redirect URI, and the queries that have this state."""
    received: queue.Queue[dict[str, str]] = queue.Queue()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            query = dict(parse_qsl(self.path.partition("?")[2]))
            if not secrets.compare_digest(query.get("state", "").encode(), state.encode()):
                self.send_error(HTTPStatus.BAD_REQUEST, "This is not the current sign-in")
                return
            try:
                self.send_response(HTTPStatus.OK)
                self.send_header("Content-Type", "text/plain")
                self.end_headers()
                self.wfile.write(_PAGE)
            finally:
                received.put(query)

        def log_message(self, *_: object) -> None:
            """Logs nothing, because the URL contains the code."""

    try:
        server = ThreadingHTTPServer(("127.0.0.1", port), Handler)
    except OSError as error:
        raise FailedPrecondition(f"cannot listen on port {port}: {error.strerror}") from None
    with server:
        Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/callback", received
        finally:
            server.shutdown()
