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
            term, predecessor = await self._wait_elected()
            logger.info("became the leader in term %d", term)
            async with asyncio.TaskGroup() as group:
                ready = initial_heartbeats(self._context.store.state, self._context.now())
                self._liveness.reset(ready, predecessor)
                loops = [group.create_task(_run_loop(loop)) for loop in self._loops]
                await self._wait_term_end(term)
                for loop in loops:
                    loop.cancel()
            logger.info("became a follower in term %d", self._context.store.status.term)

    async def _wait_elected(self) -> tuple[int, str]:
        """Returns the new term, and the node ID of the last manager that this one has followed."""
        store, own_id, followed = self._context.store, self._context.membership.node_id, ""

        def is_elected() -> bool:
            nonlocal followed
            for member in store.status.roster:
                if member.address == store.status.leader and member.node_id != own_id:
                    followed = member.node_id
            return self._context.is_leader()

        await wait_until(is_elected, store.changes)
        return store.status.term, followed

    async def _wait_term_end(self, term: int) -> None:
        store = self._context.store
        await wait_until(
            lambda: not store.status.is_leader or store.status.term != term, store.changes
        )


async def _run_loop(loop: Callable[[], Awaitable[None]]) -> None:
    await loop()
