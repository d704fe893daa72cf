"""The leader loop that records persistent problems of ingress nodes in the log.

This lets every manager report them as events. Route reads use the nodes' reports directly, and show
a problem immediately.
"""

import asyncio
import logging
from collections.abc import Mapping
from datetime import timedelta

from warren.core.views import routes
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model.errors import WarrenError
from warren.state import versions
from warren.state.commands import SetEdgeProblems

logger = logging.getLogger(__name__)

POLL_INTERVAL = timedelta(seconds=5)
_SINCE = versions.SINCE[SetEdgeProblems]


class IngressMonitor:
    """Checks the reports that ingress nodes have sent to this leader."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions
        self._seen: Mapping[str, str] | None = None
        """The problems at the last check. Before the first, the stored ones are used instead."""

    async def run(self) -> None:
        """Runs until canceled."""
        while True:
            try:
                await self.check()
            except WarrenError as error:
                logger.warning("could not record the problems of ingress nodes: %s", error)
            await asyncio.sleep(POLL_INTERVAL.total_seconds())

    async def check(self) -> None:
        """Checks once, and records the problems that were also present at the last check."""
        store = self._context.store
        known, now = (
            store.state.edge_problems,
            routes.reported_problems(self._sessions.edge_reports()),
        )
        before = self._seen if self._seen is not None else known
        self._seen = now
        persistent = routes.debounce_problems(known, before, now)
        if persistent != known and store.knows(_SINCE):
            await store.commit(SetEdgeProblems(problems=persistent))
