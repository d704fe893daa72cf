"""Keeps a node's stored description equal to what its worker reports, on the leader.

The dispatcher stores the description in Hello. This module stores later changes, and the fields
that were dropped from Hello because some manager was too old for them. It never ends the session.
"""

import logging
from dataclasses import replace

from warren.manager.workers.conditions import BACKOFF
from warren.manager.workers.sessions import Session
from warren.model.errors import WarrenError
from warren.retrying import RetryBackoff
from warren.state import versions
from warren.state.commands import SetNodeDescription
from warren.store.store import Store

logger = logging.getLogger(__name__)


async def run_saver(store: Store, session: Session) -> None:
    """Saves each report of the session until canceled."""
    retrying = RetryBackoff(BACKOFF)
    while True:
        session.description_changed.clear()
        if not await _save(store, session):
            await retrying.wait()
            continue
        retrying.succeeded()
        await session.description_changed.wait()


async def _save(store: Store, session: Session) -> bool:
    """Stores the session's last report if it differs. Returns whether the state now has it."""
    node = store.state.nodes.get(session.node_id)
    if node is None:
        return True
    description = replace(session.description, address=node.description.address)
    if description == node.description:
        return True
    command = SetNodeDescription(node_id=node.id, description=description)
    if not store.knows(versions.version_of(command)):
        return False
    try:
        await store.propose(command)
    except WarrenError as error:
        logger.warning("could not store the description of %s: %s", session.node_name, error)
        return False
    return True
