"""The leader loop that removes demoted managers from the replicated log.

A demoted manager first becomes a learner, so that it receives its own demotion, stops, and deletes
its log. It is then removed from the group, and its messages are ignored.
"""

import logging
from collections.abc import Iterable
from datetime import timedelta

from warren.manager.context import ManagerContext
from warren.model.errors import WarrenError
from warren.retrying import RetryBackoff
from warren.state.cluster import ClusterState
from warren.store.log import LogMember
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

STOP_TIMEOUT = timedelta(seconds=10)
"""The time to wait for demoted managers that do not stop or cannot be reached."""


def demoted(state: ClusterState, roster: Iterable[LogMember]) -> tuple[LogMember, ...]:
    """Returns the log members that are no longer managers."""
    managers = {node.id for node in state.managers()}
    return tuple(m for m in roster if not m.voter and m.node_id not in managers)


async def remove_demoted(context: ManagerContext) -> None:
    """Removes demoted managers until canceled."""
    store, retrying = context.store, RetryBackoff()
    while True:
        await wait_until(lambda: demoted(store.state, store.status.roster), store.changes)
        leaving = demoted(store.state, store.status.roster)
        await _wait_disconnected(context, leaving)
        for member in leaving:
            try:
                await store.dismiss_member(member.node_id)
            except WarrenError as error:
                logger.warning(
                    "could not remove %s from the replicated log: %s", member.node_id, error
                )
                await retrying.wait()
            else:
                retrying.succeeded()
                logger.info("removed %s from the replicated log", member.node_id)


async def _wait_disconnected(context: ManagerContext, members: tuple[LogMember, ...]) -> None:
    """Waits until all of the members have disconnected, or the timeout expires."""
    store, addresses = context.store, {member.address for member in members}
    timeout = STOP_TIMEOUT.total_seconds()
    await wait_until(lambda: not addresses & store.status.learning, store.changes, timeout=timeout)
