"""Logs when this manager is locked, and transfers leadership to an unlocked manager.

A locked leader does everything that needs no secrets; only tasks with secrets and key rotations
wait. Leadership therefore moves as soon as another manager is unlocked, but nothing else depends on
that.
"""

import logging
from datetime import timedelta
from functools import partial

from warren.core.cluster import autolock
from warren.manager.api.members import QueryMember, members_of
from warren.manager.context import ManagerContext
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.retrying import RetryBackoff
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

BACKOFF = Backoff(longest=timedelta(seconds=5))
"""The backoff between a locked leader's searches for an unlocked manager."""
TRANSFER_TIMEOUT = timedelta(seconds=1)


class LockMonitor:
    """Logs changes of the lock, and gives up leadership while this manager is locked."""

    def __init__(self, context: ManagerContext, query_member: QueryMember) -> None:
        self._context = context
        self._query_member = query_member

    async def run(self) -> None:
        """Runs until canceled."""
        store, was_locked, retrying = self._context.store, False, RetryBackoff(BACKOFF)
        while True:
            is_locked = self._is_locked()
            if is_locked and not was_locked:
                logger.warning(
                    "locked: secrets are unavailable until you run warren cluster unlock"
                )
            if was_locked and not is_locked:
                logger.info("unlocked")
            was_locked = is_locked
            if not (is_locked and self._context.is_leader()):
                retrying.succeeded()
                await wait_until(partial(self._needs_attention, was_locked), store.changes)
            elif not await self.transfer_leadership():
                await retrying.wait()

    async def transfer_leadership(self) -> bool:
        """Transfers leadership to an unlocked manager, and returns whether that succeeded."""
        members = await members_of(self._context, self._query_member)
        to = autolock.successor(members, self._context.membership.node_id)
        if not to or not self._is_locked():
            return False
        try:
            await self._context.store.transfer_leadership(to, TRANSFER_TIMEOUT)
        except WarrenError as error:
            logger.warning("locked, and could not transfer leadership: %s", error)
            return False
        logger.info("locked: transferred leadership to unlocked manager %s", to)
        return True

    def _needs_attention(self, was_locked: bool) -> bool:
        return self._is_locked() != was_locked or (was_locked and self._context.is_leader())

    def _is_locked(self) -> bool:
        return self._context.keyring.is_locked(self._context.store.state.secret_keys)
