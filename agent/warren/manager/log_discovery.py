"""Asks the other managers where the log is, at startup and whenever there is no leader.

A new manager learns the storage engine and its encryption key in this way. So does a manager that
has missed the entry that closed the old log, because the others have already left that log.
"""

import asyncio
from datetime import timedelta

from warren.api import warren_pb2
from warren.manager.api.stores import CallManager
from warren.manager.context import ManagerContext
from warren.model.assignments import ManagerAddress
from warren.model.backoff import Backoff
from warren.model.errors import Unsupported, WarrenError
from warren.retrying import RetryBackoff
from warren.store.locations import LogLocation
from warren.store.watch import wait_until

BACKOFF = Backoff(first=timedelta(seconds=0.3), longest=timedelta(seconds=5))
QUERY_TIMEOUT = 1.0


async def follow_moves(context: ManagerContext, call_manager: CallManager) -> None:
    """Runs until canceled."""
    log, changes, retrying = context.log, context.store.changes, RetryBackoff(BACKOFF)
    own = context.membership.node_id
    while log is not None:
        known = dict.fromkeys((*context.managers(), *context.membership.managers))
        others = [each for each in known if each.node_id != own]
        answers = await asyncio.gather(*(_ask(call_manager, each) for each in others))
        found = {each.node_id: at for each, at in zip(others, answers, strict=True) if at}
        for location in found.values():
            log.adopt(location)
        is_confirmed = context.is_leader() or context.leader_id() in found
        if is_confirmed and context.has_leader():
            retrying.succeeded()
            await wait_until(lambda: not context.has_leader(), changes)
        await retrying.wait()


async def _ask(call_manager: CallManager, manager: ManagerAddress) -> LogLocation | None:
    """Returns a manager's location, or None if it does not answer."""
    request = warren_pb2.GetLogLocationRequest()
    try:
        response = await call_manager(manager, "GetLogLocation", request, QUERY_TIMEOUT)
    except Unsupported:  # Managers of older releases always use the first Raft log.
        return LogLocation()
    except WarrenError:
        return None
    return LogLocation.from_bytes(response.location)
