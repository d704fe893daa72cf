"""The `Client` methods for resource usage, and for the calls between services."""

from collections.abc import Iterator, Sequence
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.client.calls.rpc import RpcCalls
from warren.model import usage_history
from warren.model.service_graph import DEFAULT_WINDOW, MAX_WINDOW, NODE_TIMEOUT, ServiceGraph
from warren.model.usage_history import UsageHistory
from warren.model.usages import NodeUsage

MEASURE_TIMEOUT = timedelta(seconds=15)


class UsageCalls(RpcCalls):
    """Measures resource usage and traffic."""

    def measure_usage(
        self, services: Sequence[str] = (), *, timeout: timedelta = MEASURE_TIMEOUT
    ) -> Iterator[NodeUsage]:
        """Yields the current resource usage by node, for the given services or for all tasks.

        Results arrive as the nodes respond. If a node does not respond, its `trouble` field says
        why. Raises NotFound for an unknown service.
        """
        return self._rpc_stream(
            "MeasureUsage", NodeUsage, timeout.total_seconds(), services=services
        )

    def get_usage_history(
        self,
        *,
        node: str = "",
        stack: str = "",
        service: str = "",
        task: str = "",
        route: str = "",
        per_node: bool = False,
    ) -> UsageHistory:
        """Returns the last hour of usage of at most one subject, or else of the whole cluster.

        A node that does not respond is named in `problems`. Raises NotFound for an unknown subject.
        """
        request = warren_pb2.GetUsageHistoryRequest(
            node=node, stack=stack, service=service, task=task, route=route, per_node=per_node
        )
        response = self._call(
            "GetUsageHistory",
            request,
            timeout=MEASURE_TIMEOUT.total_seconds(),
            duration=usage_history.NODE_TIMEOUT.total_seconds(),
        )
        return convert.from_message(response, UsageHistory)

    def measure_traffic(
        self, services: Sequence[str] = (), *, window: timedelta = DEFAULT_WINDOW
    ) -> ServiceGraph:
        """Measures the calls from and to the given services, or all calls, during `window`.

        A node that does not respond is named in `problems`. Raises NotFound for an unknown service.
        """
        request = warren_pb2.MeasureTrafficRequest(services=services)
        request.window.FromTimedelta(window)
        duration = max(min(window, MAX_WINDOW), timedelta()).total_seconds()
        timeout = duration + MEASURE_TIMEOUT.total_seconds()
        # The first attempt also allows for a node that does not respond.
        response = self._call(
            "MeasureTraffic",
            request,
            timeout=timeout,
            duration=duration + NODE_TIMEOUT.total_seconds(),
        )
        return convert.from_message(response, ServiceGraph)


# These names were released and remain as aliases.
MEASURING = MEASURE_TIMEOUT
