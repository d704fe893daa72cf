"""Stores the host runtime that a worker reports, on the leader.

Hello has the runtime in the node's description. This module stores later changes, and the runtime
that was dropped from Hello because some manager was too old for it. It never ends the session.
"""

import logging
from dataclasses import replace

from warren.manager.workers.conditions import BACKOFF
from warren.manager.workers.sessions import Session
from warren.model.errors import WarrenError
from warren.model.nodes import NodeDescription
from warren.retrying import RetryBackoff
from warren.state import versions
from warren.state.commands import SetNodeDescription
from warren.store.store import Store

logger = logging.getLogger(__name__)

_SINCE = versions.FIELDS_SINCE[NodeDescription, "host_runtime"]


async def run_saver(store: Store, session: Session) -> None:
    """Saves each report of the session until canceled."""
    retrying = RetryBackoff(BACKOFF)
    while True:
        session.host_runtime_changed.clear()
        if not await _save(store, session):
            await retrying.wait()
            continue
        retrying.succeeded()
        await session.host_runtime_changed.wait()


async def _save(store: Store, session: Session) -> bool:
    """Stores the session's last report if it differs. Returns whether the state now has it."""
    node = store.state.nodes.get(session.node_id)
    if node is None or node.description.host_runtime == session.host_runtime:
        return True
    if not store.knows(_SINCE):
        return False
    description = replace(node.description, host_runtime=session.host_runtime)
    try:
        await store.propose(SetNodeDescription(node_id=node.id, description=description))
    except WarrenError as error:
        logger.warning("could not store the runtime of %s: %s", session.node_name, error)
        return False
    return True
