"""Runs each write call once, however often its client retries it.

A client gives its first attempt one second, so it retries every call that takes longer. A retry
waits for the execution that is in progress, or gets the stored result. This table is in the memory
of one manager. After a leader change, `execute_write` computes the same result again.
"""

import asyncio
from collections.abc import Callable, Coroutine, Hashable
from dataclasses import dataclass
from typing import Any

from warren.model.errors import FailedPrecondition
from warren.shielding import shielded

RETRY_GRACE = 2.0
"""The seconds that an execution continues while no attempt waits for it. This must be short, or the
change of a user who gave up could overwrite that user's next change.
"""
RESULT_LIFETIME = 120.0
"""The seconds for which a result is stored. This is twice the longest client timeout."""
_EXPIRY_DELAY = 1.0
"""The seconds by which a result may outlive that, so that results expire in batches."""
RESULTS_MAX = 1000
BYTES_MAX = 16 * 2**20


@dataclass(slots=True)
class _Execution:
    task: asyncio.Task[bytes]
    waiters: int = 0
    cancellation: asyncio.TimerHandle | None = None


class CallResults:
    """Tracks the executions in progress, and the results of recent successful ones."""

    def __init__(self) -> None:
        self._running: dict[Hashable, _Execution] = {}
        self._results: dict[Hashable, tuple[bytes, float]] = {}
        """The results with the times at which they expire, oldest first."""
        self._expiry: asyncio.TimerHandle | None = None
        self._bytes = 0

    async def once(self, key: Hashable, work: Callable[[], Coroutine[Any, Any, bytes]]) -> bytes:
        """Returns the result of `work`, which runs again for the same key only after a failure."""
        if key in self._results:
            return self._results[key][0]
        execution = self._running.get(key) or self._start(key, work)
        if execution.cancellation is not None:
            execution.cancellation.cancel()
        execution.waiters += 1
        try:
            return await shielded(execution.task)
        finally:
            execution.waiters -= 1
            if execution.task.done():
                self._forget(key, execution)
            elif not execution.waiters:
                loop = asyncio.get_running_loop()
                execution.cancellation = loop.call_later(RETRY_GRACE, self._cancel, key, execution)

    def _start(self, key: Hashable, work: Callable[[], Coroutine[Any, Any, bytes]]) -> _Execution:
        execution = self._running[key] = _Execution(asyncio.create_task(work()))
        execution.task.add_done_callback(lambda _: self._finish(key, execution))
        return execution

    def _cancel(self, key: Hashable, execution: _Execution) -> None:
        execution.task.cancel()
        self._forget(key, execution)

    def _forget(self, key: Hashable, execution: _Execution) -> None:
        if self._running.get(key) is execution and not _has_succeeded(execution.task):
            del self._running[key]

    def _finish(self, key: Hashable, execution: _Execution) -> None:
        task = execution.task
        succeeded = _has_succeeded(task)
        # A denial between two attempts is kept for the next one, which would otherwise wait for
        # the same webhook again.
        is_denied = not task.cancelled() and isinstance(task.exception(), FailedPrecondition)
        if is_denied and not execution.waiters:
            return
        if self._running.get(key) is execution:
            del self._running[key]
            if succeeded:
                self._store(key, task.result())

    def _store(self, key: Hashable, result: bytes) -> None:
        self._results[key] = result, asyncio.get_running_loop().time() + RESULT_LIFETIME
        self._bytes += len(result)
        while len(self._results) > RESULTS_MAX or self._bytes > BYTES_MAX:
            self._drop(next(iter(self._results)))
        if self._expiry is None:
            self._expire()

    def _expire(self) -> None:
        """Drops the expired results. One timer serves all, because many make every timer slower."""
        loop, self._expiry = asyncio.get_running_loop(), None
        for key, (_, expires_at) in tuple(self._results.items()):
            if expires_at > loop.time():
                self._expiry = loop.call_at(expires_at + _EXPIRY_DELAY, self._expire)
                return
            self._drop(key)

    def _drop(self, key: Hashable) -> None:
        self._bytes -= len(self._results.pop(key)[0])


def _has_succeeded(task: asyncio.Task[bytes]) -> bool:
    return task.done() and not task.cancelled() and task.exception() is None
