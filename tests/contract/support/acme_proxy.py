"""A reverse proxy in front of Pebble that changes its responses into those of other CAs."""

import json
import ssl
import threading
from base64 import urlsafe_b64decode
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, field, replace
from http.client import HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from warren.model.certificates import AcmeSettings

from tests.contract.support.acme_servers import API, AcmeServer
from tests.harness.certificate_files import a_bundle, a_pair

ROOT = a_pair("root")
"""The root CA. Like any CA from `openssl req -x509`, it lacks the key usage that strict
verification needs.
"""
INTERMEDIATE = a_pair("intermediate", issuer=ROOT)
_LEAF = a_pair("front", issuer=INTERMEDIATE, options="-addext subjectAltName=IP:127.0.0.1")


@dataclass
class Exchange:
    """A request, and Pebble's response to it, which a test may change."""

    path: str
    payload: str
    """The decoded payload of a signed request."""
    status: int
    headers: dict[str, str]
    body: str

    def refuse(self, status: int, code: str, detail: str) -> None:
        """Replaces the response with a problem document."""
        self.status = status
        self.headers["Content-Type"] = "application/problem+json"
        self.body = json.dumps({"type": f"urn:ietf:params:acme:error:{code}", "detail": detail})


@dataclass
class AcmeProxy:
    """A running proxy, with the ACME settings that point to it."""

    settings: AcmeSettings
    change: Callable[[Exchange], None] = lambda _: None
    seen: list[Exchange] = field(default_factory=list)


@contextmanager
def running(server: AcmeServer, directory: Path) -> Iterator[AcmeProxy]:
    """Runs the proxy. Pebble builds its URLs from the Host header, so they all point to the
    proxy.
    """

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def forward(self) -> None:
            exchange = _forwarded(self, server)
            front.change(exchange)
            front.seen.append(exchange)
            self.send_response_only(exchange.status)
            for name, value in exchange.headers.items():
                self.send_header(name, value)
            self.send_header("Content-Length", str(len(exchange.body.encode())))
            self.end_headers()
            self.wfile.write(exchange.body.encode())

        do_GET = do_HEAD = do_POST = forward  # noqa: N815  # http.server requires these names

    (directory / "front.pem").write_bytes(a_bundle(_LEAF, INTERMEDIATE))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(directory / "front.pem")
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as proxy:
        proxy.socket = context.wrap_socket(proxy.socket, server_side=True)
        url = f"https://127.0.0.1:{proxy.server_port}/dir"
        front = AcmeProxy(replace(server.settings, directory=url, ca=ROOT.certificate.decode()))
        thread = threading.Thread(target=proxy.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield front
        finally:
            proxy.shutdown()
            thread.join()


def _forwarded(request: BaseHTTPRequestHandler, server: AcmeServer) -> Exchange:
    body = request.rfile.read(int(request.headers.get("Content-Length", 0)))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=server.settings.ca)
    with closing(HTTPSConnection("127.0.0.1", API, context=context)) as pebble:
        pebble.request(request.command, request.path, body, dict(request.headers))
        response = pebble.getresponse()
        framing = ("Content-Length", "Transfer-Encoding")
        names = [name for name in response.headers if name not in framing]
        return Exchange(
            path=request.path,
            payload=urlsafe_b64decode(json.loads(body)["payload"] + "==").decode() if body else "",
            status=response.status,
            headers={name: response.getheader(name, "") for name in names},
            body=response.read().decode(),
        )
