"""Ends the calls in progress whose callers are no longer allowed to make them.

The router passes every call through here, on the manager that received it and on the leader. Ending
a call cancels its work, as a client's disconnection does, so no handler needs to take part.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing, asynccontextmanager
from dataclasses import dataclass

from warren.api.methods import Method
from warren.manager import authorization
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.errors import WarrenError
from warren.store.watch import wait_replaced

REVIEW_INTERVAL = 1.0
"""The seconds between two reviews while no credential changes. They find the expired ones."""


@dataclass(slots=True, eq=False)
class _OpenCall:
    method: Method
    caller: ApiCaller
    scope: asyncio.Timeout
    grace: float
    was_allowed: bool = False
    """True once this manager's state has allowed the call. Until then, the state may only lack a
    new credential, and the call's authorization decides.
    """
    error: WarrenError | None = None


class OpenCalls:
    """Supervises the calls in progress on one manager."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._calls: set[_OpenCall] = set()
        self._was_called = asyncio.Event()
        """Is clear only while there is no call, so that an idle manager does not wake up."""

    async def run(self) -> None:
        """Reviews the calls until canceled."""
        store = self._context.store
        while True:
            await self._was_called.wait()
            accesses = store.state.accesses
            self.review()
            await wait_replaced(
                lambda: store.state.accesses, accesses, store.changes, timeout=REVIEW_INTERVAL
            )
            if not self._calls:
                self._was_called.clear()

    def review(self) -> None:
        """Ends the calls that the current state no longer allows."""
        for call in self._calls:
            if call.error is None:
                self._review(call)

    @asynccontextmanager
    async def supervising(
        self, method: Method, caller: ApiCaller, grace: float = 0.0
    ) -> AsyncIterator[None]:
        """Cancels the block `grace` seconds after the caller loses access, and raises why."""
        call = _OpenCall(method, caller, asyncio.timeout(None), grace)
        try:
            async with call.scope:
                self._calls.add(call)
                self._was_called.set()
                self._review(call)
                yield
        except TimeoutError:
            if call.error is None:
                raise
            raise call.error from None
        finally:
            self._calls.discard(call)

    async def stream(
        self, method: Method, caller: ApiCaller, source: AsyncGenerator[bytes, None]
    ) -> AsyncGenerator[bytes, None]:
        """Yields the messages of `source` until the caller loses access, and then raises why.

        The source runs in a task of its own, so that it also ends while the client does not read.
        It never runs ahead of the client.
        """
        messages: asyncio.Queue[bytes | None] = asyncio.Queue()

        async def read() -> None:
            async with self.supervising(method, caller), aclosing(source):
                async for message in source:
                    messages.put_nowait(message)
                    await messages.join()

        reader = asyncio.create_task(read())
        reader.add_done_callback(lambda _: messages.put_nowait(None))
        try:
            while (message := await messages.get()) is not None:
                yield message
                messages.task_done()
            reader.result()
        finally:
            reader.cancel()
            await asyncio.gather(reader, return_exceptions=True)

    def _review(self, call: _OpenCall) -> None:
        context = self._context
        try:
            authorization.authorized(call.method, call.caller, context.store.state, context.now())
        except WarrenError as error:
            if call.was_allowed:
                call.error = error
                call.scope.reschedule(asyncio.get_running_loop().time() + call.grace)
        else:
            call.was_allowed = True
