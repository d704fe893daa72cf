"""A small OpenID Connect issuer on loopback, which signs whatever a test asks for.

It serves discovery, keys and UserInfo from a thread, and has no sign-in flows. For those, see
`identity_providers.py`.
"""

import json
import secrets
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric import ec
from jwt.algorithms import get_default_algorithms

DISCOVERY = "/.well-known/openid-configuration"


class TokenIssuer:
    """The state of the issuer, which tests can change at any time."""

    def __init__(self, url: str) -> None:
        self.url = url
        self.requests: list[str] = []
        """The path of every request."""
        self.overrides: dict[str, tuple[int, Any]] = {}
        """The status and body to respond with instead, by path. Bytes are sent as they are."""
        self.responding = threading.Event()
        """Requests hang while this is cleared."""
        self.requested = threading.Event()
        """Set when a request arrives."""
        self._user_info: dict[str, dict[str, Any]] = {}
        self.responding.set()
        self.rotate()

    def rotate(self, key: Any = None, algorithm: str = "ES256") -> None:
        """Replaces the signing key."""
        self.key = key or ec.generate_private_key(ec.SECP256R1())
        self.algorithm, self.key_id = algorithm, secrets.token_hex(4)

    def settings(self, *rules: dict[str, Any], **more: Any) -> dict[str, Any]:
        """Returns an entry for `identity_providers`. By default, everybody is a viewer."""
        listed = list(rules) or [{"when": "true", "role": "viewer"}]
        return {"name": "staff", "issuer": self.url, "client_id": "warren", "rules": listed, **more}

    def claims(self, **claims: Any) -> dict[str, Any]:
        """Returns the claims of a valid token for vera. A value of None removes a claim."""
        now = int(time.time())
        usual = {"iss": self.url, "aud": "warren", "sub": "vera", "iat": now, "exp": now + 300}
        merged = {**usual, "jti": secrets.token_hex(8), **claims}
        return {name: value for name, value in merged.items() if value is not None}

    def token(self, **claims: Any) -> str:
        """Returns a signed token with these claims."""
        payload = json.dumps(self.claims(**claims)).encode()
        key = jwt.Key.load(self.key, self.algorithm)
        return jwt.PyJWS().encode(payload, key, self.algorithm, {"kid": self.key_id})

    def access_token(self, **claims: Any) -> str:
        """Returns an access token for which UserInfo responds with these claims."""
        token = secrets.token_hex(8)
        self._user_info[f"Bearer {token}"] = {"sub": "vera", **claims}
        return token

    def metadata(self) -> dict[str, str]:
        """Returns the discovery document."""
        names = ("jwks_uri", "userinfo_endpoint", "authorization_endpoint", "token_endpoint")
        return {"issuer": self.url, **{name: f"{self.url}/{name.split('_')[0]}" for name in names}}

    def respond(self, path: str, authorization: str) -> tuple[int, Any]:
        """Returns the status and the body for a request."""
        self.requests.append(path)
        self.requested.set()
        self.responding.wait()
        if path in self.overrides:
            return self.overrides[path]
        if path == "/jwks":
            key = get_default_algorithms()[self.algorithm].to_jwk(self.key.public_key(), True)
            return 200, {"keys": [{**key, "kid": self.key_id}]}
        if path == "/userinfo":
            known = authorization in self._user_info
            return (200, self._user_info[authorization]) if known else (401, {})
        return (200, self.metadata()) if path == DISCOVERY else (404, {})


@contextmanager
def token_issuer(
    tls: ssl.SSLContext | None = None, host: str = "127.0.0.1", port: int = 0
) -> Iterator[TokenIssuer]:
    """Runs an issuer, by default on a free port of the loopback address."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.rfile.read(int(self.headers.get("content-length", 0)))
            status, body = issuer.respond(self.path, self.headers.get("authorization", ""))
            data = body if isinstance(body, bytes) else json.dumps(body).encode()
            with suppress(OSError):  # The client may have given up.
                self.send_response(status)
                self.send_header("location", f"{issuer.url}/elsewhere")
                self.send_header("content-length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

        do_POST = do_GET  # noqa: N815 - the base class looks for this name

        def log_message(self, *_: Any) -> None:
            pass

    class Server(ThreadingHTTPServer):
        request_queue_size = 256

    with Server((host, port), Handler) as server:
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        issuer = TokenIssuer(f"{'https' if tls else 'http'}://{host}:{server.server_port}")
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield issuer
        finally:
            issuer.responding.set()
            server.shutdown()
            thread.join()
