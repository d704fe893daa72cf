"""An event loop in a background thread that can tell when all of its tasks are blocked."""

import asyncio
import selectors
import threading
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

T = TypeVar("T")

TIMEOUT_SECONDS = 60
"""The timeout that turns a hang into a failure. No passing test waits this long."""


class BackgroundLoop:
    """Runs coroutines for synchronous tests."""

    def __init__(self, loop: asyncio.AbstractEventLoop, selector: "_IdleSelector") -> None:
        self._loop = loop
        self._selector = selector

    def run(self, coroutine: Coroutine[Any, Any, T]) -> T:
        """Runs a coroutine from another thread, and returns its result."""
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result(TIMEOUT_SECONDS)

    async def wait_idle(self) -> None:
        """Waits until every other task is waiting for I/O or for a timer."""
        waiter = self._loop.create_future()
        self._selector.waiters.append(waiter)
        await waiter


@contextmanager
def background_loop() -> Iterator[BackgroundLoop]:
    """Starts the thread, and cancels the remaining tasks on exit."""
    selector = _IdleSelector()
    runner = asyncio.Runner(loop_factory=lambda: asyncio.SelectorEventLoop(selector))
    loop, stop = runner.get_loop(), asyncio.Event()

    def run() -> None:
        with runner:
            runner.run(stop.wait())

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield BackgroundLoop(loop, selector)
    finally:
        loop.call_soon_threadsafe(stop.set)
        thread.join(TIMEOUT_SECONDS)


class _IdleSelector(selectors.DefaultSelector):
    """Detects an idle loop: the loop passes a nonzero timeout only when no callback is ready."""

    def __init__(self) -> None:
        super().__init__()
        self.waiters: list[asyncio.Future[None]] = []

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if timeout == 0 or not self.waiters:
            return super().select(timeout)
        # Wake one waiter at a time, because it may give the other tasks more work.
        waiter = self.waiters.pop(0)
        if not waiter.cancelled():
            waiter.set_result(None)
        return super().select(0)
