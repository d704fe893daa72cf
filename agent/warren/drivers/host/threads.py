"""Runs calls that may block forever, such as those on a network file system without its server.

A thread that is blocked in the kernel cannot be canceled. In the shared pool, it would take a
thread from all other work, and the process would wait for it before exiting.
"""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import TypeVar

T = TypeVar("T")


async def run_detached(call: Callable[..., T], *arguments: object) -> T:
    """Runs the call in a thread of its own. The caller must bound the number of such calls."""
    outcome = Future[T]()

    def run() -> None:
        if not outcome.set_running_or_notify_cancel():
            return
        try:
            outcome.set_result(call(*arguments))
        except Exception as error:  # noqa: BLE001 - the caller receives it
            outcome.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return await asyncio.wrap_future(outcome)
