"""Handles GetMember, which reports this manager's log metrics, and queries the other managers.

When a client requests the cluster with its members, the leader queries all managers concurrently,
with a short timeout. A manager that does not respond is shown with what the leader knows about it.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from functools import partial

from warren.api import convert, warren_pb2
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.assignments import ManagerAddress
from warren.model.errors import Unavailable, WarrenError
from warren.model.views import MemberView
from warren.store.log import LogMetrics

QUERY_TIMEOUT = 0.5
"""The time in seconds that a manager has to respond if the log has no contact with it."""
REACHABLE_TIMEOUT = 2.0
"""The time for any other manager. Connecting to one at another site takes several round trips."""

QueryMember = Callable[[ManagerAddress], Awaitable[MemberView]]


async def query_unavailable(manager: ManagerAddress) -> MemberView:
    """Raises Unavailable. This is the default for a manager without connections to the others."""
    raise Unavailable(f"{manager.name} was not queried")


class MembersApi:
    """Handles the GetMember RPC."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def get_member(
        self, request: warren_pb2.GetMemberRequest, caller: ApiCaller
    ) -> warren_pb2.MemberView:
        metrics = await self._context.store.metrics()
        locked = self._context.keyring.is_locked(self._context.store.state.secret_keys)
        view: warren_pb2.MemberView = convert.to_message(own_view(metrics, locked=locked))
        return view


async def members_of(context: ManagerContext, query: QueryMember) -> Mapping[str, MemberView]:
    """Returns the leader's view of each manager merged with its own report, keyed by node ID."""
    metrics = await context.store.metrics()
    locked = context.keyring.is_locked(context.store.state.secret_keys)
    known = {view.node_id: view for view in views(metrics, locked=locked)}
    others = [m for m in context.managers() if m.node_id in known and m.node_id != metrics.node_id]
    reachable = context.reachable()
    timeouts = (REACHABLE_TIMEOUT if m.node_id in reachable else QUERY_TIMEOUT for m in others)
    responses = await asyncio.gather(*map(partial(_query, query), others, timeouts))
    for manager, response in zip(others, responses, strict=True):
        if response is not None:
            seen = known[manager.node_id]
            known[manager.node_id] = merged(response, seen)
    return known


def merged(own: MemberView, seen: MemberView) -> MemberView:
    """Returns a member's own metrics, plus the fields that only the leader knows."""
    return replace(own, voter=seen.voter, lag=seen.lag)


def views(metrics: LogMetrics, *, locked: bool) -> tuple[MemberView, ...]:
    """Returns all members as seen by the manager that `metrics` came from."""
    return tuple(
        own_view(metrics, locked=locked)
        if member.node_id == metrics.node_id
        else MemberView(
            node_id=member.node_id,
            voter=member.voter,
            last_index=member.match_index,
            lag=member.lag_entries,
        )
        for member in metrics.members
    )


def own_view(metrics: LogMetrics, *, locked: bool) -> MemberView:
    """Returns the full view of the manager that `metrics` came from."""
    own = next((m for m in metrics.members if m.node_id == metrics.node_id), None)
    return MemberView(
        node_id=metrics.node_id,
        voter=own.voter if own is not None else False,
        answered=True,
        term=metrics.term,
        last_index=metrics.last_index,
        commit_index=metrics.commit_index,
        applied_index=metrics.applied_index,
        snapshot_index=metrics.snapshot_index,
        snapshot_bytes=metrics.snapshot_bytes,
        journal_bytes=metrics.journal_bytes,
        sync_p50=metrics.sync_p50,
        sync_p99=metrics.sync_p99,
        elections_won=metrics.elections_won,
        locked=locked,
    )


async def _query(query: QueryMember, manager: ManagerAddress, timeout: float) -> MemberView | None:
    try:
        async with asyncio.timeout(timeout):
            return await query(manager)
    except (WarrenError, TimeoutError):
        return None
