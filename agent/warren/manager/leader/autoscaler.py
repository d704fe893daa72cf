"""The leader loop that gathers the metrics of autoscaled services and commits their steps.

`core/autoscaling/` decides what to ask and how to scale. While no service is autoscaled, the loop
only waits for one. A slow node or Prometheus server does not delay the other services: its request
continues in the background, and its previous response is used until the request ends.
"""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from datetime import timedelta
from functools import partial
from typing import Any, Generic, TypeVar

from warren.api import convert
from warren.core.autoscaling import autoscaler, loads
from warren.core.autoscaling.autoscaler import Evaluation
from warren.core.autoscaling.loads import Readings, UsageQuery
from warren.drivers.checks.prometheus import PrometheusClient
from warren.manager.api import usages
from warren.manager.context import ManagerContext
from warren.manager.time_slices import TimeSlicer
from warren.manager.workers.sessions import Sessions
from warren.model.autoscaling import AutoscaleStatus, PrometheusTarget, QueryResult
from warren.model.errors import WarrenError
from warren.model.usages import NodeUsage
from warren.state.commands import Batch, ScaleService
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

K = TypeVar("K")
R = TypeVar("R")

INTERVAL = timedelta(seconds=2)
INTERVAL_PER_NODE = timedelta(milliseconds=10)
"""The interval for each node that is asked, which limits the leader's work in a large cluster."""
INTERVAL_MAX = timedelta(seconds=10)
RESPONSE_WAIT = timedelta(seconds=1)
"""The time for which an evaluation waits for new responses."""
QUERY_TIMEOUT = timedelta(seconds=5)

RunQuery = Callable[[str, str, timedelta], Awaitable[QueryResult]]
"""A function that runs a Prometheus query, given the URL, the query and a timeout."""


class Autoscaler:
    """Evaluates the autoscaled services at a fixed interval."""

    def __init__(
        self, context: ManagerContext, sessions: Sessions, run_query: RunQuery | None = None
    ) -> None:
        self._context = context
        self._sessions = sessions
        self._run_query = run_query or PrometheusClient().query
        self._nodes = _Requests[str, NodeUsage]()
        self._queries = _Requests[PrometheusTarget, QueryResult]()
        self._evaluations: Mapping[str, Evaluation] = {}

    def statuses(self) -> Mapping[str, AutoscaleStatus]:
        """Returns the latest status of each autoscaled service. Only the leader has any."""
        return {name: each.status for name, each in self._evaluations.items()}

    def status_of(self, service: str) -> AutoscaleStatus | None:
        """Returns the latest status of one service, if there is one."""
        found = self._evaluations.get(service)
        return found.status if found is not None else None

    async def run(self) -> None:
        """Runs until canceled. Nothing is carried over to the next term."""
        store = self._context.store
        try:
            async with asyncio.TaskGroup() as group:
                while True:
                    begin = time.monotonic()
                    await self.evaluate(group)
                    if self._evaluations:
                        await asyncio.sleep(begin + self._interval() - time.monotonic())
                    await wait_until(
                        lambda: self._evaluations or store.state.autoscaled(), store.changes
                    )
        finally:
            self._evaluations, self._nodes, self._queries = {}, _Requests(), _Requests()

    async def evaluate(self, group: asyncio.TaskGroup) -> None:
        """Evaluates each service once. Requests that are still running remain in `group`."""
        readings = await self._read(group)
        state, now = self._context.store.state, self._context.now()
        evaluations, slicer = {}, TimeSlicer()
        for name, service in sorted(state.autoscaled().items()):
            tracking = self._evaluations[name].tracking if name in self._evaluations else None
            evaluations[name] = autoscaler.evaluate(state, service, tracking, readings, now)
            await slicer.checkpoint()
        self._evaluations = evaluations
        if commands := tuple(c for each in evaluations.values() for c in each.commands):
            await self._commit(Batch(commands=commands))

    def _interval(self) -> float:
        interval = max(INTERVAL, INTERVAL_PER_NODE * len(self._nodes.responses))
        return min(interval, INTERVAL_MAX).total_seconds()

    async def _read(self, group: asyncio.TaskGroup) -> Readings:
        state = self._context.store.state
        services = [each for each in state.autoscaled().values() if each.spec.replicas]
        asked = loads.usage_queries(state, services).items()
        policies = (each.spec.autoscale for each in services)
        queries = {policy.prometheus for policy in policies if policy and policy.prometheus}
        started = [
            *self._nodes.start(group, {k: partial(self._ask_node, k, v) for k, v in asked}),
            *self._queries.start(group, {q: partial(self._ask_prometheus, q) for q in queries}),
        ]
        if started:
            await asyncio.wait(started, timeout=RESPONSE_WAIT.total_seconds())
        return Readings(nodes=dict(self._nodes.responses), queries=dict(self._queries.responses))

    async def _ask_node(self, node_id: str, query: UsageQuery) -> NodeUsage:
        session = self._sessions.get(node_id)
        response = await usages.query_node(session, sorted(query.services), sorted(query.routes))
        try:
            return convert.from_message(response, NodeUsage)
        except WarrenError as error:  # It would otherwise stop this leader, and each later one.
            return NodeUsage(node="", trouble=str(error))

    async def _ask_prometheus(self, target: PrometheusTarget) -> QueryResult:
        try:
            return await self._run_query(target.url, target.query, QUERY_TIMEOUT)
        except Exception as error:  # It would otherwise stop this leader, and each later one.
            logger.exception("could not run a Prometheus query")
            return QueryResult(problem=f"could not run the query: {type(error).__name__}")

    async def _commit(self, batch: Batch) -> None:
        """Commits the commands. One that is lost or rejected is decided again later."""
        try:
            await self._context.store.propose(batch)
        except WarrenError as error:
            logger.warning("could not commit the autoscaler's decision: %s", error)
            return
        for each in batch.commands:
            if isinstance(each, ScaleService):
                step = each.step
                logger.info("scaling %s to %d: %s", each.name, step.to_replicas, step.reason)


class _Requests(Generic[K, R]):
    """Runs at most one request for each source, and keeps its latest response."""

    def __init__(self) -> None:
        self.responses: dict[K, R] = {}
        self._running: dict[K, asyncio.Task[None]] = {}

    def start(
        self, group: asyncio.TaskGroup, requests: Mapping[K, Callable[[], Coroutine[Any, Any, R]]]
    ) -> list["asyncio.Task[None]"]:
        """Starts the requests that are not running, and forgets all other sources."""
        for source in self._running.keys() - requests.keys():
            self._running.pop(source).cancel()
            self.responses.pop(source, None)
        started = {
            source: group.create_task(self._run(source, request))
            for source, request in requests.items()
            if source not in self._running or self._running[source].done()
        }
        self._running |= started
        return list(started.values())

    async def _run(self, source: K, request: Callable[[], Coroutine[Any, Any, R]]) -> None:
        self.responses[source] = await request()
