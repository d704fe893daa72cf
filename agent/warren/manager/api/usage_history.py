"""Handles GetUsageHistory by adding up the workers' samples. Nothing is stored in the log.

Callers that ask about the same subject share one query and its result for a few seconds, so the
load on the nodes does not grow with the number of open dashboards.
"""

import asyncio
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from warren.api import convert, warren_pb2
from warren.core.usage_history import merging, scopes
from warren.core.usage_history.merging import Received
from warren.core.usage_history.scopes import Scope
from warren.manager.api import fan_out, tasks
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.time_slices import map_sliced
from warren.manager.workers.sessions import Sessions
from warren.model.errors import DeadlineExceeded, InvalidInput, WarrenError
from warren.model.usage_history import (
    HOST_KEY,
    METRICS,
    NODE_TIMEOUT,
    STEP,
    NodeSamples,
    UsageHistory,
)
from warren.state.cluster import ClusterState

SUBJECTS_MAX = 128
"""The number of subjects whose last result is kept."""
CACHE_TIME = timedelta(seconds=2)
CACHE_TIME_PER_NODE = timedelta(milliseconds=25)
"""The time for which a result is reused in addition, for each node that was asked."""
HOLDERS_TIME = timedelta(minutes=2)
"""The time for which a result tells which nodes have samples. After it, all nodes are asked."""

_SCOPES: Mapping[str, Callable[[ClusterState, str], Scope]] = {
    "node": scopes.of_node,
    "stack": scopes.of_stack,
    "service": scopes.of_service,
    "task": lambda state, name: scopes.of_task(tasks.find_task(state, name)),
    "route": scopes.of_route,
}
"""The function that finds the scope, for each field of the request that names a subject."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Result:
    history: bytes
    """The serialized UsageHistory, without `nodes`."""
    nodes: bytes
    """A serialized UsageHistory that has only `nodes`."""
    holders: tuple[str, ...]
    """The nodes that had samples, or that may have some but did not respond."""
    at: datetime
    lifetime: timedelta


@dataclass(slots=True)
class _Entry:
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    result: _Result | None = None


class UsageHistoryApi:
    """Handles the GetUsageHistory RPC."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions
        self._entries: dict[tuple[str, str], _Entry] = {}
        """The cache by subject, with the least recently used one first."""

    async def get_usage_history(
        self, request: warren_pb2.GetUsageHistoryRequest, caller: ApiCaller
    ) -> warren_pb2.UsageHistory:
        """Returns the last hour. A node that does not respond is listed as a problem."""
        kind, name = subject = _subject(request)
        await self._context.read(stale=False)
        entry = self._entries.pop(subject, _Entry())
        self._entries[subject] = entry
        if len(self._entries) > SUBJECTS_MAX:
            del self._entries[next(iter(self._entries))]
        async with entry.lock:
            result = entry.result
            if result is None or not self._is_younger(result, result.lifetime):
                result = entry.result = await self._collect(kind, name, result)
        data = result.history + (result.nodes if request.per_node else b"")
        return warren_pb2.UsageHistory.FromString(data)

    def _is_younger(self, result: _Result, age: timedelta) -> bool:
        return timedelta() <= self._context.now() - result.at < age

    async def _collect(self, kind: str, name: str, previous: _Result | None) -> _Result:
        state = self._context.store.state
        scope = _SCOPES[kind](state, name) if kind else scopes.of_cluster(state)
        others: Collection[str] = state.nodes if scope.moves else ()
        if others and previous is not None and self._is_younger(previous, HOLDERS_TIME):
            others = previous.holders
        asked = sorted(key for key in {*scope.node_ids, *others} if key in state.nodes)
        began = self._context.now()
        responses = await fan_out.gather(
            lambda node_id: self._query(node_id, scope), asked, concurrency=fan_out.WIDE
        )
        by_node = dict(zip(asked, responses, strict=True))
        received = {key: each for key, each in by_node.items() if isinstance(each, Received)}
        failures = {key: each for key, each in by_node.items() if isinstance(each, str)}
        end = merging.last_slot(received.values(), began)
        totals = await map_sliced(lambda each: merging.total(received.values(), each, end), METRICS)
        history = UsageHistory(
            end=merging.time_of(end),
            step=STEP,
            points=merging.points(dict(zip(METRICS, totals, strict=True))),
            cpus=scope.cpus,
            memory_bytes=scope.memory_bytes,
            request_sources=scope.request_sources,
            problems=scopes.problems(state, scope, received, failures),
        )
        loads = await map_sliced(
            lambda key: convert.to_message(
                merging.load(state.nodes[key].spec.name, received[key], end)
            ),
            received if scope.keys == (HOST_KEY,) else (),
        )
        loads.sort(key=lambda each: each.node)
        sampled = (key for key, each in received.items() if each.samples.series)
        return _Result(
            history=convert.to_message(history).SerializeToString(),
            nodes=warren_pb2.UsageHistory(nodes=loads).SerializeToString(),
            holders=(*sampled, *failures),
            at=self._context.now(),
            lifetime=min(STEP, CACHE_TIME + CACHE_TIME_PER_NODE * len(asked)),
        )

    async def _query(self, node_id: str, scope: Scope) -> Received | str:
        """Returns a node's samples, or the reason why there are none."""
        session = self._sessions.get(node_id)
        if session is None:
            return "the node is not connected"
        if not session.keeps_usage_history:
            return "the agent is too old to keep a history; upgrade it"
        try:
            response = await session.read_samples(scope.keys, NODE_TIMEOUT)
            return Received(
                samples=convert.from_message(response, NodeSamples), at=self._context.now()
            )
        except DeadlineExceeded:
            return "the node did not respond in time"
        except WarrenError as error:
            return str(error)


def _subject(request: warren_pb2.GetUsageHistoryRequest) -> tuple[str, str]:
    """Returns the kind and the name of the subject, which are empty for the cluster."""
    given = [(kind, name) for kind in _SCOPES if (name := getattr(request, kind))]
    if len(given) > 1:
        raise InvalidInput(f"cannot be combined with {given[0][0]}", path=given[1][0])
    if given and len(given[0][1]) > 512:
        raise InvalidInput("must be at most 512 characters long", path=given[0][0])
    return given[0] if given else ("", "")
