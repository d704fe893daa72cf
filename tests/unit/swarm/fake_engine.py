"""Serves a fake Docker API on a temporary Unix socket, with generated or recorded responses."""

import json
import socket
import socketserver
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

RECORDING = Path(__file__).with_name("recorded.json")
"""The responses of Docker 26.1.5 for the Swarm in `tests/hosts/swarm`, by request path."""


class FakeEngine(socketserver.ThreadingMixIn, socketserver.TCPServer):
    """Responds to GET requests with the status and JSON body that `answers` has for the path.

    Listens on a Unix socket or, with `tls`, on a free local port.
    """

    daemon_threads = True

    def __init__(self, path: Path, sections: dict[str, Any], tls: ssl.SSLContext | None) -> None:
        self.address_family = socket.AF_UNIX if tls is None else socket.AF_INET
        super().__init__(str(path) if tls is None else ("127.0.0.1", 0), _Handler)  # type: ignore[arg-type]  # a path, of a Unix socket
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.answers: dict[str, tuple[int, Any]] = {
            f"/{name}": (200, found) for name, found in sections.items() if name != "volumes"
        }
        self.answers["/system/df"] = (200, {"Images": None, "Volumes": sections["volumes"]})
        self.answers["/volumes"] = (200, {"Volumes": sections["volumes"], "Warnings": None})
        self.asked: list[str] = []


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: FakeEngine

    def do_GET(self) -> None:
        self.server.asked.append(self.path)
        path = urlsplit(self.path).path
        status, found = self.server.answers.get(path, (404, {"message": "page not found"}))
        content = found if isinstance(found, bytes) else json.dumps(found).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def address_string(self) -> str:
        """Returns a placeholder, because a Unix socket has no client address."""
        return "test"

    def log_message(self, *_: Any) -> None:
        """Logs nothing, because tests check `asked` instead."""


@contextmanager
def running(
    path: Path, sections: dict[str, Any], tls: ssl.SSLContext | None = None
) -> Iterator[FakeEngine]:
    """Runs a fake engine until the context exits."""
    with FakeEngine(path, sections, tls) as engine:
        thread = threading.Thread(target=engine.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield engine
        finally:
            engine.shutdown()
            thread.join()


@contextmanager
def replaying(path: Path) -> Iterator[FakeEngine]:
    """Serves the recorded responses of a real Swarm."""
    with running(path, {"volumes": []}) as engine:
        recorded = json.loads(RECORDING.read_text())
        engine.answers = {asked: (200, answer) for asked, answer in recorded.items()}
        yield engine


def save(path: Path, answers: dict[str, Any]) -> None:
    """Writes a recording with one line for each response."""
    lines = (f"{json.dumps(asked)}: {json.dumps(answer)}" for asked, answer in answers.items())
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n")
