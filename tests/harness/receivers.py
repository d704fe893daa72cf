"""Servers that receive notifications: an HTTP server, and a mail server with STARTTLS and login."""

import email
import email.policy
import json
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Any

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from tests.harness import certificate_files

TOKEN = "t0ken-of-the-receiver"
HTTP_PORT, MAIL_PORT, PROXY_PORT = 5470, 5471, 5472
"""The ports for a fleet, whose hosts can reach only 5000 to 5999 on this machine."""


@dataclass(frozen=True)
class Received:
    """A message, or a request without one."""

    path: str
    title: str = ""
    body: str = ""
    at: float = field(default_factory=time.monotonic, compare=False)


@dataclass
class Receiver:
    """What a server has accepted."""

    address: str = ""
    received: list[Received] = field(default_factory=list)
    status: int = 200
    """The HTTP status to respond with, or 0 to keep the client waiting."""

    def url(self, scheme: str = "json", path: str = "hook") -> str:
        return f"{scheme}://{self.address}/{path}/{TOKEN}"

    def mail_url(self, password: str = TOKEN) -> str:
        return f"mailtos://warren:{password}@{self.address}?from=w@shop.example&to=ops@shop.example"

    def under(self, path: str = "hook") -> list[Received]:
        return [each for each in self.received if each.path.startswith(f"/{path}/")]


def authority() -> bytes:
    """Returns the certificate of the private CA that the servers' certificates come from."""
    return _ca().certificate


def server_context(host: str) -> ssl.SSLContext:
    """Returns the TLS context of a server at this address, with a certificate from that CA."""
    extensions = f"-addext subjectAltName=IP:{host} -addext basicConstraints=CA:FALSE"
    pair = certificate_files.a_pair(host, "P-256", _ca(), extensions)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    with NamedTemporaryFile() as file:
        Path(file.name).write_bytes(pair.certificate + pair.key)
        context.load_cert_chain(file.name)
    return context


def _ca() -> certificate_files.Pair:
    """Like any CA from `openssl req -x509`, it lacks the key usage that strict checks require."""
    return certificate_files.a_pair("receivers")


@contextmanager
def http_receiver(
    host: str = "127.0.0.1", port: int = 0, *, tls: bool = False
) -> Iterator[Receiver]:
    """Runs a server for `json://` URLs and heartbeats. It records CONNECT, and refuses it."""
    receiver, closed = Receiver(), threading.Event()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            data = self.rfile.read(int(self.headers.get("content-length", 0)))
            sent, status = json.loads(data or "{}"), receiver.status
            if not status:
                closed.wait(60)
                return
            if status == 200:
                body = sent.get("message", data.decode())
                receiver.received.append(Received(self.path, sent.get("title", ""), body))
            self.send_response(502 if self.command == "CONNECT" else status)
            self.send_header("content-length", "2")
            self.end_headers()
            self.wfile.write(b"{}")

        do_GET = do_CONNECT = do_POST  # noqa: N815 - http.server looks them up

        def log_message(self, *_: Any) -> None:
            pass

    with ThreadingHTTPServer((host, port), Handler) as server:
        if tls:
            server.socket = server_context(host).wrap_socket(server.socket, server_side=True)
        receiver.address = f"{host}:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield receiver
        finally:
            closed.set()
            server.shutdown()


@contextmanager
def mail_receiver(host: str = "127.0.0.1", port: int = 0) -> Iterator[Receiver]:
    """Runs a mail server that requires STARTTLS, and `TOKEN` as the password."""
    with socket.create_server((host, port)) as free:
        port = free.getsockname()[1]
    receiver = Receiver(f"{host}:{port}")

    class Mailbox:
        async def handle_DATA(self, _server: Any, _session: Any, envelope: Any) -> str:  # noqa: N802
            mail: Any = email.message_from_bytes(envelope.content, policy=email.policy.default)
            text = mail.get_body(("plain",)).get_content().strip()
            receiver.received.append(Received(envelope.rcpt_tos[0], str(mail["subject"]), text))
            return "250 OK"

    def authenticate(*arguments: Any) -> AuthResult:
        return AuthResult(success=arguments[-1].password == TOKEN.encode(), handled=False)

    controller = Controller(
        Mailbox(),
        hostname=host,
        port=port,
        server_hostname="localhost",
        ready_timeout=30,
        tls_context=server_context(host),
        require_starttls=True,
        authenticator=authenticate,
        auth_required=True,
    )
    controller.start()
    try:
        yield receiver
    finally:
        controller.stop()
