"""The leader's loop that lets demoted managers leave the replicated log.

A manager that is demoted counts no more, but goes on learning at first: so it hears that it is one
no longer, stops, and removes what it has. Then it is no member any more, and nobody listens to it.
"""

import asyncio
import logging
from collections.abc import Iterable
from datetime import timedelta

from warren.manager.cluster import ManagerContext
from warren.model.errors import WarrenError
from warren.retrying import Retrying
from warren.state.cluster import ClusterState
from warren.store.log import LogMember

logger = logging.getLogger(__name__)

PATIENCE = timedelta(seconds=10)
"""With managers that do not stop by themselves, or cannot be reached."""


def demoted(state: ClusterState, roster: Iterable[LogMember]) -> tuple[LogMember, ...]:
    """Members of the log that are managers no longer."""
    managers = {node.id for node in state.managers()}
    return tuple(m for m in roster if not m.voter and m.node_id not in managers)


async def dismiss_demoted(context: ManagerContext) -> None:
    """Until cancelled."""
    store, retrying = context.store, Retrying()
    while True:
        count = store.changes.count
        leaving = demoted(store.state, store.status.roster)
        if not leaving:
            await store.changes.wait_newer(count)
            continue
        await _wait_gone(context, leaving)
        for member in leaving:
            try:
                await store.dismiss_member(member.node_id)
            except WarrenError as error:
                logger.warning("%s is still in the log: %s", member.node_id, error)
                await retrying.wait()
            else:
                retrying.succeeded()
                logger.info("%s has left the log", member.node_id)


async def _wait_gone(context: ManagerContext, members: tuple[LogMember, ...]) -> None:
    """Until none of them is in contact, or patience is at its end."""
    store, addresses = context.store, {member.address for member in members}
    try:
        async with asyncio.timeout(PATIENCE.total_seconds()):
            while addresses & store.status.learning:
                await store.changes.wait_newer(store.changes.count)
    except TimeoutError:
        return
