"""Lets work finish after its caller has been canceled."""

import asyncio
import logging
from collections.abc import Awaitable
from typing import TypeVar

log = logging.getLogger(__name__)

_Result = TypeVar("_Result")


async def shielded(work: Awaitable[_Result]) -> _Result:
    """Awaits the work like `asyncio.shield`.

    If the caller is canceled and the work then fails, nobody can act on the error. With a plain
    shield, asyncio would log it with a traceback, as if it were a bug.
    """
    task = asyncio.ensure_future(work)
    try:
        if not task.done():
            await asyncio.wait([task])
        return task.result()
    except asyncio.CancelledError:
        task.add_done_callback(_log_outcome)
        raise


def _log_outcome(task: asyncio.Future[_Result]) -> None:
    if not task.cancelled() and (error := task.exception()) is not None:
        log.debug("work failed after its caller was canceled: %r", error)
