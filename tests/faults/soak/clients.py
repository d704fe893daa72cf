"""Implements the clients that use the cluster's API and its gateway throughout a soak test."""

import functools
import itertools
import ssl
import time
import urllib.request
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from http.client import HTTPException, HTTPResponse
from threading import Event

from warren.client.client import Client
from warren.client.connection import Connection
from warren.store.idempotency import KEYS_RETAINED

from tests.faults.chaos import registers
from tests.faults.soak.cluster import GATEWAY_PORT, patiently

KEYS_PER_CLIENT = 3
PAUSE_SECONDS = 5.0
FILLING_CLIENTS = 8
TAB_SECONDS, REFRESH_SECONDS = 90.0, 10.0
PAGES = (
    ("/cluster", "/nodes", "/services?short=true", "/past-events", "/usage/history"),
    ("/services/web", "/usage/history?service=web", "/nodes/w1", "/usage/history?node=w1"),
    ("/services/api", "/services/api/rollout", "/services/api/history", "/services/api/logs"),
    ("/tasks", "/routes", "/certificates", "/volumes", "/services/report/runs", "/usage"),
)
"""What each of four dashboard pages reads."""


def fill_buffers(connection: Connection) -> None:
    """Fills the managers' logs, idempotency keys and event buffers up to their limits. Otherwise
    they would grow for more than an hour, and that could not be told from a leak.
    """

    def fill(number: int) -> None:
        with Client(connection, timeout=30.0) as client:
            for count in range(KEYS_RETAINED // FILLING_CLIENTS):
                patiently(functools.partial(registers.write, client, f"fill-{number}", str(count)))

    with ThreadPoolExecutor(FILLING_CLIENTS) as pool:
        list(pool.map(fill, range(FILLING_CLIENTS)))


class SlowRegisters(registers.Registers):
    """Writes a fixed set of registers, and reads each value back just before it overwrites it."""

    def _work(self, number: int) -> None:
        endpoints, turn = self._connection.endpoints, number % len(self._connection.endpoints)
        own = replace(self._connection, endpoints=endpoints[turn:] + endpoints[:turn])
        with Client(own, timeout=registers.CALL_TIMEOUT) as client:
            for count in itertools.count():
                key = self._epoch.key(number * KEYS_PER_CLIENT + count % KEYS_PER_CLIENT)
                self._read(client, key)
                self._write(client, key, f"{number}-{count}")
                if self._stop.wait(PAUSE_SECONDS):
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
