"""Prints how many connections a server serves at the same time: connections.py URL COUNT

It opens connections and keeps them busy, until it has COUNT, one fails or a minute has passed. Then
it sends a request on each, and counts the responses. Like wrk, it does not verify certificates.
"""

import collections
import contextlib
import socket
import ssl
import sys
import time
from collections.abc import Sequence
from urllib.parse import urlsplit

BATCH = 100
TIMEOUT_S = 3
OPENING_S = 60
# The ingress proxy closes a connection that is idle for 15 s.
IDLE_S = 8


class Connections:
    def __init__(self, url: str) -> None:
        self._url = urlsplit(url)
        self._address = (socket.gethostbyname(self._url.hostname), self._url.port or 443)
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._tls.check_hostname, self._tls.verify_mode = False, ssl.CERT_NONE
        # The time of the last response and the connections of each batch, oldest first.
        self._batches: collections.deque[tuple[float, list[socket.socket]]] = collections.deque()

    def open(self, count: int) -> None:
        deadline = time.monotonic() + OPENING_S
        for opened in range(0, count, BATCH):
            batch = []
            with contextlib.suppress(OSError):
                while len(batch) < min(BATCH, count - opened):
                    batch.append(self._connect())
            if self._request(batch) < BATCH or time.monotonic() > deadline:
                return
            due = time.monotonic() - IDLE_S
            while self._batches[0][0] < due:
                self._request(self._batches.popleft()[1])

    def count_served(self) -> int:
        return sum(self._request(batch) for _, batch in list(self._batches))

    def _connect(self) -> socket.socket:
        connection = socket.create_connection(self._address, TIMEOUT_S)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self._url.scheme == "http":
            return connection
        return self._tls.wrap_socket(connection, server_hostname=self._url.hostname)

    def _request(self, batch: Sequence[socket.socket]) -> int:
        """Sends a request on each connection, and keeps and counts those that get the greeting."""
        for connection in batch:
            with contextlib.suppress(OSError):
                connection.sendall(f"GET / HTTP/1.1\r\nHost: {self._url.netloc}\r\n\r\n".encode())
        deadline = time.monotonic() + TIMEOUT_S
        served = [connection for connection in batch if _greets(connection, deadline)]
        self._batches.append((time.monotonic(), served))
        return len(served)


def _greets(connection: socket.socket, deadline: float) -> bool:
    response = b""
    with contextlib.suppress(OSError):
        connection.settimeout(max(0.01, deadline - time.monotonic()))
        while not response.endswith(b"Hello, world!\n"):
            part = connection.recv(4096)
            response += part
            if not part or not response.startswith(b"HTTP/1.1 200"):
                return False
        return True
    return False


if __name__ == "__main__":
    connections = Connections(sys.argv[1])
    connections.open(int(sys.argv[2]))
    print(connections.count_served())
