"""Starts the leader loops when this manager becomes the leader, and stops them when it steps down.

The loops restart in every term, so that their assumptions (such as which workers are alive)
never carry over from an earlier term.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence

from warren.core.cluster.nodes import initial_heartbeats
from warren.manager.context import ManagerContext
from warren.manager.workers.liveness import NodeLiveness
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)


class Leadership:
    """Runs `loops` while this manager is the leader."""

    def __init__(
        self,
        context: ManagerContext,
        liveness: NodeLiveness,
        loops: Sequence[Callable[[], Awaitable[None]]],
    ) -> None:
        self._context = context
        self._liveness = liveness
        self._loops = loops

    async def run(self) -> None:
        """Runs until canceled. An error in a loop stops the daemon, and another manager takes
        over.
        """
        while True:
            term = await self._wait_elected()
            logger.info("became the leader in term %d", term)
            async with asyncio.TaskGroup() as group:
                now = self._context.now()
                self._liveness.reset(initial_heartbeats(self._context.store.state, now))
                loops = [group.create_task(_run_loop(loop)) for loop in self._loops]
                await self._wait_term_end(term)
                for loop in loops:
                    loop.cancel()
            logger.info("became a follower in term %d", self._context.store.status.term)

    async def _wait_elected(self) -> int:
        store = self._context.store
        await wait_until(self._context.is_leader, store.changes)
        return store.status.term

    async def _wait_term_end(self, term: int) -> None:
        store = self._context.store
        await wait_until(
            lambda: not store.status.is_leader or store.status.term != term, store.changes
        )


async def _run_loop(loop: Callable[[], Awaitable[None]]) -> None:
    await loop()
