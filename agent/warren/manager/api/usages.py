"""Handles MeasureUsage by querying the workers. Resource usage is not stored in the log."""

from collections.abc import AsyncGenerator, Iterable, Sequence
from datetime import timedelta

from warren.api import warren_pb2
from warren.manager.api import fan_out
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import WarrenError
from warren.model.nodes import Node
from warren.state.cluster import ClusterState

TIMEOUT = timedelta(seconds=5)


class UsagesApi:
    """Handles the MeasureUsage RPC."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def measure_usage(
        self, request: warren_pb2.MeasureUsageRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.NodeUsage, None]:
        """Yields each node's usage. An error goes into the response, so other nodes still
        report.
        """
        services = frozenset(request.services)
        nodes = _nodes(await self._context.read(stale=False), services)
        async for response in fan_out.query_nodes(nodes, self._query):
            if services:
                kept = [task for task in response.tasks if task.service in services]
                del response.tasks[:]
                response.tasks.extend(kept)
            yield response

    async def _query(self, node: Node) -> warren_pb2.NodeUsage:
        response = await query_node(self._sessions.get(node.id))
        response.node = node.spec.name
        return response


async def query_node(
    session: Session | None, services: Sequence[str] = (), routes: Sequence[str] = ()
) -> warren_pb2.NodeUsage:
    """Returns a node's usage without its name, or the reason why there is none."""
    if session is None:
        return warren_pb2.NodeUsage(trouble="the node is not connected")
    if not session.measures_usage:
        return warren_pb2.NodeUsage(
            trouble="the node's agent is too old for this request; upgrade it"
        )
    try:
        return await session.measure_usage(TIMEOUT, services, routes)
    except WarrenError as error:
        return warren_pb2.NodeUsage(trouble=str(error))


def _nodes(state: ClusterState, services: Iterable[str]) -> list[Node]:
    """Returns the nodes that run tasks of the services, or all nodes if no service is given.

    Raises NotFound for an unknown service.
    """
    found = set(state.nodes)
    if services:
        for name in sorted(services):
            state.require_service(name)
        tasks = (task for name in services for task in state.tasks_of(name))
        found = {task.node_id for task in tasks if not task.status.state.terminal}
    nodes = (state.nodes[node_id] for node_id in found if node_id in state.nodes)
    return sorted(nodes, key=lambda node: node.spec.name)
