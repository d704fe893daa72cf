"""Measures how long writes pause, as a client sees it."""

import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import timedelta

from warren.client import Client
from warren.model.nodes import NodeRole

_INTERVAL = 0.05


@contextmanager
def measured(client: Client) -> Iterator[list[float]]:
    """Writes up to 20 times a second within the context, and collects the seconds of each write.

    The seconds include the client's own retries. A write that fails raises its error on exit.
    """
    durations: list[float] = []
    is_over = threading.Event()

    def write() -> None:
        began = time.monotonic()
        client.create_join_token(NodeRole.WORKER, timedelta(hours=1))
        durations.append(time.monotonic() - began)

    def repeat() -> None:
        while not is_over.wait(_INTERVAL):
            write()
        write()

    write()
    with ThreadPoolExecutor(1) as pool:
        writing = pool.submit(repeat)
        try:
            yield durations
        finally:
            is_over.set()
        writing.result()
