"""Adds this manager to the log, detects its demotion, and updates node.json's managers.

At every start the manager asks the others to add it, because it cannot know whether they already
have: its own log may be empty, or end before that entry. Its engine is already listening, so
the leader can count on it immediately.
"""

import asyncio
import logging
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

import grpc

from warren.api import status, warren_pb2, warren_pb2_grpc
from warren.bootstrap import node_files
from warren.bootstrap.node_files import NodeCredentials
from warren.manager.context import ManagerContext
from warren.manager.rpc.forwarding import open_channel
from warren.model.assignments import ManagerAddress
from warren.model.backoff import Backoff
from warren.model.errors import PermissionDenied, WarrenError
from warren.model.nodes import Node, NodeRole
from warren.retrying import RetryBackoff
from warren.store.watch import wait_replaced, wait_until

logger = logging.getLogger(__name__)

BACKOFF = Backoff(first=timedelta(seconds=0.5), longest=timedelta(seconds=2))
REMOVED_BACKOFF = replace(BACKOFF, longest=timedelta(seconds=30))
"""The backoff for a host that was removed from the cluster, which an operator must reset."""
CALL_TIMEOUT = timedelta(seconds=15)
POLL_INTERVAL = timedelta(seconds=0.5)
"""The interval between checks of whether this manager was demoted."""


async def join_log(context: ManagerContext, credentials: Callable[[], NodeCredentials]) -> bool:
    """Requests log membership until a manager confirms it. A sole manager returns immediately.

    Returns False if this node was demoted while its manager was stopped.
    """
    membership = context.membership
    others = [m for m in membership.managers if m.node_id != membership.node_id]
    logged: set[str] = set()
    retrying, removed = RetryBackoff(BACKOFF), RetryBackoff(REMOVED_BACKOFF)
    while others and not context.is_leader():
        errors = []
        for manager in others:
            error = await _request_membership(context, manager, credentials())
            if error is None:
                logger.info("log membership confirmed by %s", manager.name)
                return True
            errors.append(error)
            if error.message not in logged:
                logged.add(error.message)
                logger.warning("not yet a member of the log: %s: %s", manager.name, error)
        is_removed = any(isinstance(error, PermissionDenied) for error in errors)
        if is_removed and _is_worker(context):
            return False
        await (removed if is_removed else retrying).wait()
    return True


def _is_worker(context: ManagerContext) -> bool:
    """Returns whether this node's worker has recorded a demotion in node.json."""
    membership = node_files.read_membership(context.config)
    return membership is not None and NodeRole.MANAGER not in membership.roles


async def refresh_managers(context: ManagerContext) -> None:
    """Keeps the managers' addresses in node.json up to date until canceled."""
    written: tuple[ManagerAddress, ...] = ()
    store = context.store
    await wait_until(lambda: store.state.cluster, store.changes)
    while True:
        nodes, managers = store.state.nodes, context.managers()
        if managers != written:
            await _write(context, managers)
            written = managers
        await wait_replaced(lambda: store.state.nodes, nodes, store.changes)


async def _write(context: ManagerContext, managers: tuple[ManagerAddress, ...]) -> None:
    try:
        await asyncio.to_thread(node_files.write_managers, context.config, managers)
    except OSError as error:
        logger.warning("could not write the managers to node.json: %s", error)


async def wait_demoted(context: ManagerContext, credentials: Callable[[], NodeCredentials]) -> None:
    """Waits until the committed state lists this node as a worker, and the leader confirms it.

    A node that is missing from the state is not demoted. The state alone is not enough either: a
    manager that replays the log sees every past role of its node, and may have been promoted since.
    """

    def own_node() -> Node | None:
        return context.store.state.nodes.get(context.membership.node_id)

    was_manager = False
    while True:
        node = own_node()
        is_manager = node is not None and NodeRole.MANAGER in node.spec.roles
        maybe_demoted = was_manager and node is not None and not is_manager
        if maybe_demoted and await _is_rejected(context, credentials()):
            return
        was_manager |= is_manager
        timeout = POLL_INTERVAL.total_seconds() if maybe_demoted else None
        await wait_replaced(own_node, node, context.store.changes, timeout=timeout)


async def _is_rejected(context: ManagerContext, credentials: NodeCredentials) -> bool:
    """Returns whether the other managers reject this one as a member."""
    for manager in dict.fromkeys((*context.managers(), *context.membership.managers)):
        if manager.node_id != context.membership.node_id:
            error = await _request_membership(context, manager, credentials)
            if error is None or isinstance(error, PermissionDenied):
                return error is not None
    return False


async def _request_membership(
    context: ManagerContext, manager: ManagerAddress, credentials: NodeCredentials
) -> WarrenError | None:
    """Calls AddMember on a manager. Returns the error, or None if this manager is now a member."""
    membership = context.membership
    request = warren_pb2.AddMemberRequest(node_id=membership.node_id, raft=membership.raft_address)
    async with open_channel(context.target(manager), credentials) as channel:
        stub = warren_pb2_grpc.ManagersStub(channel)
        try:
            await stub.AddMember(request, timeout=CALL_TIMEOUT.total_seconds())
        except grpc.aio.AioRpcError as error:
            return status.error_from_rpc(error)
    return None
