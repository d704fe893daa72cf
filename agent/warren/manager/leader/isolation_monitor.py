"""The leader loop that gives up leadership if the leader can reach etcd, but no other node.

Such a leader keeps its lease and can still write, so it would mark every other node as down. With
Raft, it loses its quorum instead.
"""

import asyncio
import logging

from warren.core.cluster import stores
from warren.manager.api.members import QueryMember, members_of
from warren.manager.context import ManagerContext
from warren.manager.workers.liveness import NodeLiveness
from warren.model.errors import WarrenError

logger = logging.getLogger(__name__)

POLL_INTERVAL = 0.5


class IsolationMonitor:
    """Transfers leadership when neither workers nor running managers can be heard."""

    def __init__(
        self, context: ManagerContext, liveness: NodeLiveness, query_member: QueryMember
    ) -> None:
        self._context = context
        self._liveness = liveness
        self._query_member = query_member

    async def run(self) -> None:
        """Runs until canceled. It returns at once on Raft."""
        while not self._context.store.status.needs_majority:
            await asyncio.sleep(POLL_INTERVAL)
            try:
                await self.check()
            except WarrenError as error:
                logger.warning("could not transfer leadership: %s", error)

    async def check(self) -> None:
        """Checks once."""
        if not self._is_suspected():
            return
        own = self._context.membership.node_id
        members = await members_of(self._context, self._query_member)
        has_answer = any(each.answered for each in members.values() if each.node_id != own)
        if not has_answer and self._is_suspected():
            logger.warning("transferring leadership: this manager reaches etcd, but no other node")
            await self._context.store.transfer_leadership()

    def _is_suspected(self) -> bool:
        context, own = self._context, self._context.membership.node_id
        silence = self._liveness.seconds_without_others(own)
        return stores.may_be_isolated(context.store.state, context.manager_set(), own, silence)
