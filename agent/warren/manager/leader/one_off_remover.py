"""The leader loop that removes the one-off jobs whose client has gone, or whose run has ended.

Only the leader's memory knows which clients are attached. That is enough, because a change of
leader ends every stream, and with it the command.
"""

import asyncio
import logging
from collections.abc import Container

from warren.core.jobs import one_offs
from warren.manager.context import ManagerContext
from warren.model import kinds
from warren.model.errors import WarrenError
from warren.model.provenance import ObjectKey
from warren.state import kind_commands

logger = logging.getLogger(__name__)

INTERVAL_SECONDS = 5.0
ROUNDS = 4
"""The number of checks in a row that must find an object unused. A client needs time to start and
attach to a new one-off, and a command whose client has gone needs time to stop.
"""


class OneOffRemover:
    """Removes what `one_offs.unused` keeps finding."""

    def __init__(self, context: ManagerContext, attached: Container[str]) -> None:
        self._context = context
        self._attached = attached

    async def run(self) -> None:
        """Runs until canceled."""
        rounds: dict[tuple[ObjectKey, int], int] = {}
        while True:
            await asyncio.sleep(INTERVAL_SECONDS)
            found = one_offs.unused(self._context.store.state, self._attached)
            rounds = {each: rounds.get(each, 0) + 1 for each in found}
            for (key, version), count in rounds.items():
                if count >= ROUNDS:
                    await self._remove(key, version)

    async def _remove(self, key: ObjectKey, version: int) -> None:
        kind, now = kinds.BY_KEY[key.kind], self._context.now()
        try:
            await self._context.store.commit(kind_commands.removal(kind, key.name, now, version))
        except WarrenError as error:
            logger.warning("could not remove %s of a one-off job: %s", key, error)
        else:
            logger.info("removed %s, because its one-off job is no longer used", key)
