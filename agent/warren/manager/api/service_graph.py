"""Handles MeasureTraffic by querying the nodes that run proxies. Nothing is stored in the log."""

from collections import defaultdict
from collections.abc import Collection
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.core.traffic import service_graph
from warren.manager.api import fan_out
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.time_slices import TimeSlicer, detached, map_sliced
from warren.manager.workers.sessions import Sessions
from warren.model.errors import InvalidInput, WarrenError
from warren.model.features import Feature
from warren.model.nodes import Node
from warren.model.service_graph import (
    DEFAULT_WINDOW,
    MAX_WINDOW,
    MIN_WINDOW,
    NODE_TIMEOUT,
    NodeCalls,
)
from warren.model.units import format_duration


class ServiceGraphApi:
    """Handles the MeasureTraffic RPC."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def measure_traffic(
        self, request: warren_pb2.MeasureTrafficRequest, caller: ApiCaller
    ) -> warren_pb2.ServiceGraph:
        """Returns the service graph. A node that does not respond is listed as a problem."""
        window, services = _window(request), frozenset(request.services)
        graph, slicer = warren_pb2.ServiceGraph(), TimeSlicer()
        graph.window.FromTimedelta(window)
        state = await self._context.read(stale=False)
        if caller.scope is not None and not services:
            services = frozenset(filter(caller.scope.owns, state.services))
            if not services:
                return graph
        asked = service_graph.proxied_tasks(state, services)
        by_node = defaultdict(set)
        for task in asked:
            by_node[task.node_id].add(task.service)
        nodes = [state.nodes[node_id] for node_id in by_node if node_id in state.nodes]
        nodes.sort(key=lambda node: node.spec.name)
        # All nodes measure at the same time, because each of them takes the whole window.
        responses = await fan_out.gather(
            lambda node: self._query(node, by_node[node.id], window), nodes, concurrency=len(nodes)
        )
        measured: dict[str, NodeCalls] = {}
        for node, response in zip(nodes, responses, strict=True):
            if isinstance(response, str):
                graph.problems.append(f"{node.spec.name}: {response}")
            else:
                measured[node.id] = convert.from_message(response, NodeCalls)
            await slicer.checkpoint()
        state = detached(self._context.store.state)
        graph.problems.extend(service_graph.problems(state, asked, measured))
        pairs = service_graph.pairs(state, services, measured.values())
        graph.pairs.extend(await map_sliced(convert.to_message, pairs))
        return graph

    async def _query(
        self, node: Node, services: Collection[str], window: timedelta
    ) -> warren_pb2.NodeCalls | str:
        """Returns a node's measurement, or the reason why there is none."""
        session = self._sessions.get(node.id)
        if session is None:
            return "the node is not connected"
        if Feature.PROXIES.value not in node.description.features:
            return "the node's agent does not support proxies; upgrade it"
        try:
            return await session.measure_calls(sorted(services), window, window + NODE_TIMEOUT)
        except WarrenError as error:
            return str(error)


def _window(request: warren_pb2.MeasureTrafficRequest) -> timedelta:
    if not request.HasField("window"):
        return DEFAULT_WINDOW
    # The seconds are checked first, because a timedelta cannot hold every duration.
    if 0 <= request.window.seconds <= MAX_WINDOW.total_seconds():
        window = request.window.ToTimedelta()
        if MIN_WINDOW <= window <= MAX_WINDOW:
            return window
    bounds = f"{format_duration(MIN_WINDOW)} and {format_duration(MAX_WINDOW)}"
    raise InvalidInput(f"must be between {bounds}", path="window")
