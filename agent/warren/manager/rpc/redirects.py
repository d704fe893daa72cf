"""Redirects a long-lived stream to the leader, because followers do not forward such streams."""

import grpc

from warren.api import status
from warren.manager.context import ManagerContext
from warren.model.errors import Unavailable


async def require_leadership(
    context: ManagerContext, stream: grpc.aio.ServicerContext[bytes, bytes]
) -> None:
    """Redirects the caller to the leader if this manager is a follower and knows one."""
    if context.is_leader():
        return
    leader = context.leader()
    if leader is None or leader.node_id == context.membership.node_id:
        raise Unavailable(context.no_leader_reason())
    message = f"the leader is {leader.name}, at {leader.api}"
    metadata = ((status.ERROR_KEY, "FailedPrecondition"), (status.LEADER_KEY, leader.api))
    await stream.abort(grpc.StatusCode.FAILED_PRECONDITION, message, metadata)
