"""Implements the clients that use the cluster's API and its gateway throughout a soak test."""

import itertools
import ssl
import time
import urllib.request
from collections import Counter
from dataclasses import replace
from http.client import HTTPException, HTTPResponse
from threading import Event

from warren.client.client import Client
from warren.client.connection import Connection

from tests.chaos import registers
from tests.soak.cluster import GATEWAY_PORT
from tests.soak.trends import WARM_UP_SECONDS

KEYS_PER_CLIENT = 3
PAUSE_SECONDS, WARM_UP_PAUSE_SECONDS = 5.0, 0.4
TAB_SECONDS, REFRESH_SECONDS = 90.0, 10.0
PAGES = (
    ("/cluster", "/nodes", "/services?short=true", "/past-events", "/usage/history"),
    ("/services/web", "/usage/history?service=web", "/nodes/w1", "/usage/history?node=w1"),
    ("/services/api", "/services/api/rollout", "/services/api/history", "/services/api/logs"),
    ("/tasks", "/routes", "/certificates", "/volumes", "/services/report/runs", "/usage"),
)
"""What each of four dashboard pages reads."""


class SlowRegisters(registers.Registers):
    """Writes a fixed set of registers, and reads each value back just before it overwrites it.

    The clients are faster during the warm-up, to fill the managers' logs and event buffers.
    """

    def _work(self, number: int) -> None:
        endpoints, turn = self._connection.endpoints, number % len(self._connection.endpoints)
        own = replace(self._connection, endpoints=endpoints[turn:] + endpoints[:turn])
        warm = time.monotonic() + WARM_UP_SECONDS
        with Client(own, timeout=registers.CALL_TIMEOUT) as client:
            for count in itertools.count():
                key = self._epoch.key(number * KEYS_PER_CLIENT + count % KEYS_PER_CLIENT)
                self._read(client, key)
                self._write(client, key, f"{number}-{count}")
                pause = PAUSE_SECONDS if time.monotonic() > warm else WARM_UP_PAUSE_SECONDS
                if self._stop.wait(pause):
                    return


class Tab:
    """Follows one manager's event stream as a dashboard tab does, and rereads a page on changes."""

    def __init__(self, connection: Connection, address: str, token: str, stop: Event) -> None:
        assert connection.credentials is not None
        self.activity: Counter[str] = Counter()
        self.paths_read: Counter[str] = Counter()
        trust = ssl.create_default_context(cadata=connection.credentials.ca_cert)
        self._opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust)
        )
        self._opener.addheaders = [("Authorization", f"Bearer {token}")]
        self._base = f"https://{address}:{GATEWAY_PORT}/api/v1"
        self._pages, self._stop = itertools.cycle(PAGES), stop

    def visit(self) -> None:
        """Keeps the next page open for a while, and then drops the stream."""
        page, closes, refreshed = next(self._pages), time.monotonic() + TAB_SECONDS, 0.0
        try:
            with self._open("/events") as stream:
                for line in stream:
                    if self._stop.is_set() or time.monotonic() > closes:
                        return
                    if line.startswith(b"event: change"):
                        self.activity["changes streamed to tabs"] += 1
                        if time.monotonic() - refreshed > REFRESH_SECONDS:
                            self._read(page)
                            refreshed = time.monotonic()
        except (OSError, HTTPException):
            self.activity["event streams broken"] += 1

    def _read(self, page: tuple[str, ...]) -> None:
        for path in page:
            try:
                with self._open(path) as response:
                    response.read()
            except (OSError, HTTPException):
                self.activity["gateway reads failed"] += 1
            else:
                self.activity["gateway reads"] += 1
                self.paths_read[path] += 1

    def _open(self, path: str) -> HTTPResponse:
        response: HTTPResponse = self._opener.open(self._base + path, timeout=30)
        return response
