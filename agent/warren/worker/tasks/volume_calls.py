"""Runs calls that may hang on a file system: one at a time for each volume, with a deadline.

The deadline ends the caller's wait, not the call. A thread that is blocked in the kernel cannot be
canceled, so a second call would run beside the first and use another thread. Later calls for the
same volume queue behind it instead, and calls for other volumes are not affected.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, TypeVar

from warren.model.errors import DriverError
from warren.model.units import format_duration

DEADLINE = timedelta(minutes=1)
_REPORT_AFTER = timedelta(seconds=1)
"""The delay before a wait is reported. A shorter wait is not worth a status update."""

T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class _Call:
    action: str
    job: asyncio.Task[Any]


class VolumeCallQueue:
    """The call queues of one node. A key names a volume, a host path, or a task's tmpfs mounts."""

    def __init__(self) -> None:
        self._last: dict[str, _Call] = {}

    def submit(self, key: str, action: str, call: Callable[[], Awaitable[T]]) -> asyncio.Task[T]:
        """Queues the call. If the last call in the queue is the same action, returns that one."""
        last = self._last.get(key)
        if last is not None and last.action == action and not last.job.done():
            return last.job
        job = asyncio.create_task(_after(last.job if last is not None else None, call))
        self._last[key] = _Call(action=action, job=job)
        job.add_done_callback(lambda _: self._forget(key, job))
        return job

    async def run(
        self,
        key: str,
        action: str,
        call: Callable[[], Awaitable[T]],
        report: Callable[[str], None] = lambda _: None,
        *,
        deadline: timedelta = DEADLINE,
    ) -> T:
        """Queues the call and returns its result. Raises DriverError after the deadline.

        `action` is a noun phrase for messages, such as `the mount of volume data`.
        """
        job = self.submit(key, action, call)
        await asyncio.wait([job], timeout=_REPORT_AFTER.total_seconds())
        if not job.done():
            report(f"waiting for {action}")
            await asyncio.wait([job], timeout=(deadline - _REPORT_AFTER).total_seconds())
        if not job.done():
            raise DriverError(f"{action} did not finish within {format_duration(deadline)}")
        return job.result()

    def _forget(self, key: str, job: asyncio.Task[Any]) -> None:
        if not job.cancelled():
            job.exception()  # Its callers may have left; the next call reports the problem again.
        if key in self._last and self._last[key].job is job:
            del self._last[key]


async def _after(previous: asyncio.Task[Any] | None, call: Callable[[], Awaitable[T]]) -> T:
    if previous is not None:
        await asyncio.wait([previous])
    return await call()
