"""Serves the report of `warren security check`, from this manager's copy of the state."""

from datetime import datetime

from starlette.requests import Request
from starlette.responses import Response

from warren.api import convert, methods, warren_pb2
from warren.core.security.facts import ClusterFacts
from warren.core.views import routes
from warren.manager import time_slices
from warren.manager.gateway.error_responses import json_response
from warren.manager.gateway.rest import TIMEOUT, RestHandlers
from warren.model.views import ClusterView, JoinTokenView
from warren.security import formats, run
from warren.state.cluster import ClusterState

_WEIGHT = 10
"""The cost of checking one service, in the tasks that a list could convert in that time."""


async def handle(calls: RestHandlers, request: Request) -> Response:
    """Returns the report to a caller that may list credentials, the most that it reveals."""
    caller, router = await calls.callers.of(request), calls.router
    options = run.Request(fail_on=request.query_params.get("fail_on", "high"))
    state = await router.read(methods.control("ListAccesses"), caller, stale=False)
    run.prepare(options)
    answer = await router.handle(methods.control("GetCluster"), b"", caller, TIMEOUT)
    cluster = convert.from_message(warren_pb2.ClusterView.FromString(answer), ClusterView)
    state, now = time_slices.detached(state), calls.context.now()
    report = await calls.context.plan_executor.run(
        lambda: formats.to_data(run.evaluate(options, {}, _facts(state, cluster, now))),
        _WEIGHT * len(state.services) + len(state.nodes),
    )
    return json_response(report)


def _facts(state: ClusterState, cluster: ClusterView, now: datetime) -> ClusterFacts:
    return ClusterFacts(
        now=now,
        cluster=cluster,
        nodes=tuple(state.nodes.values()),
        services=tuple(each.spec for each in state.services.values() if not each.removing),
        routes=routes.views(state, now, {}),
        secrets=len(state.secrets),
        join_tokens=tuple(
            JoinTokenView(id=t.id, role=t.role, created_at=t.created_at, expires_at=t.expires_at)
            for t in state.tokens.values()
        ),
        accesses=tuple(state.accesses.values()),
        skipped={"audit_trail": "the REST API does not read it; run warren security check"},
    )
