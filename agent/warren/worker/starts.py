"""The starts of one host: how many are made at once, and who waits until they are over.

A runtime takes as long to take a container away as to start one. What is left of a stopped task is
in nobody's way, so it stays until tasks have stopped starting, but not for ever.
"""

import asyncio
from contextlib import suppress

AT_ONCE = 4
"""More make each slower and none sooner."""
REMOVAL_PAUSE_MAX = 60.0
"""Seconds that removals wait on a host where tasks start all the time."""
QUIET = 1.0
"""Seconds without a start, before removals go on: a rollout brings the next one sooner."""
LEFT_MAX = 40
"""Removals that wait. Each holds an address, of which a host has some hundred."""


class Starts:
    """Shared by the runners of a host."""

    def __init__(self) -> None:
        self._turns = asyncio.Semaphore(AT_ONCE)
        self._count = 0
        """With those that wait for their turn."""
        self._left = 0
        """Removals that wait for that."""
        self._none = asyncio.Event()
        self._none.set()
        self._quiet: asyncio.TimerHandle | None = None

    async def begin(self) -> None:
        """Wait for a turn, which `end` gives back."""
        self._count += 1
        self._none.clear()
        if self._quiet is not None:
            self._quiet.cancel()
        try:
            await self._turns.acquire()
        except BaseException:
            self._less()
            raise

    def end(self) -> None:
        """The start is over, whatever came of it."""
        self._turns.release()
        self._less()

    def are_several(self) -> bool:
        """Under way, or waiting for their turn."""
        return self._count > 1

    async def wait_quiet(self) -> None:
        """Until none has been under way for a moment."""
        await self._none.wait()

    async def wait_none(self) -> None:
        """The same for a removal: not for ever, and not if too many wait."""
        if self._left >= LEFT_MAX:
            return
        self._left += 1
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(REMOVAL_PAUSE_MAX):
                    await self._none.wait()
        finally:
            self._left -= 1

    def _less(self) -> None:
        self._count -= 1
        if not self._count:
            self._quiet = asyncio.get_running_loop().call_later(QUIET, self._none.set)
