"""Serves the list of everything that needs attention, from this manager's copy of the state.

Every open overview requests it after each change, so concurrent requests share one computation.
"""

import asyncio
import time
from collections import Counter
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from starlette.requests import Request
from starlette.responses import Response

from warren.api import methods
from warren.core.problems import report
from warren.core.problems.control_plane import ManagerFacts
from warren.core.problems.problem import Problem, Severity
from warren.manager import problem_facts, time_slices
from warren.manager.authorization import ROOT
from warren.manager.gateway import lists
from warren.manager.gateway.error_responses import json_response
from warren.manager.gateway.rest import RestHandlers
from warren.reports import problem_reports
from warren.state.cluster import ClusterState

MAX_AGE = 3.0
"""The seconds for which a result is reused. Time passes, and managers fail, without a new index."""
PAUSE_FACTOR, PAUSE_MAX = 3, 1.0
"""The pause between two computations, as a multiple of their CPU time, and its limit in seconds.

Without it, many open tabs would keep a manager busy for as long as tasks change.
"""
_PERMISSION = methods.control("ListProblems")


@dataclass(frozen=True, slots=True, kw_only=True)
class _Result:
    """The problems in the state with this index, with facts from a monotonic time."""

    index: int
    problems: tuple[Problem, ...]
    facts: ManagerFacts
    facts_at: float
    status: object
    """The parts of the log's status whose change makes the facts obsolete."""


class ProblemList:
    """Handles `GET /problems`."""

    def __init__(self, calls: RestHandlers) -> None:
        self._calls = calls
        self._context = calls.context
        self._computing = asyncio.Lock()
        self._latest: _Result | None = None
        self._paused_until = 0.0

    async def handle(self, request: Request) -> Response:
        """Returns a page of problems, and the unfiltered counts by severity and by kind."""
        caller = await self._calls.callers.of(request)
        query = lists.parse_query(request.query_params, ("stale",))
        scope = (await self._calls.router.authorize(_PERMISSION, caller)).scope
        async with self._computing:
            self._latest = await self._result(self._context.store.state.index)
            problems = self._latest.problems
        if scope is not None:
            problems = tuple(e for e in problems if scope.owns_problem(e.kind.value, e.name))
        severities = Counter(each.severity for each in problems)
        return json_response(
            {
                **await lists.page_of(problems, query, to_plain),
                "severities": {each.value: severities[each] for each in Severity},
                "kinds": Counter(each.kind.value for each in problems),
            }
        )

    async def _result(self, index: int) -> _Result:
        """Returns a result for this index or a later one."""
        context, latest, log = self._context, self._latest, self._context.store.status
        status = (log.leader, log.reachable, log.trouble)
        if (
            latest is None
            or latest.status != status
            or time.monotonic() - latest.facts_at > MAX_AGE
        ):
            facts = await problem_facts.gather(context, self._calls.router.handle, ROOT)
            facts_at = time.monotonic()
        elif latest.index < index:
            facts, facts_at = latest.facts, latest.facts_at
        else:
            return latest
        await asyncio.sleep(self._paused_until - time.monotonic())
        state, now = time_slices.detached(context.store.state), context.now()
        problems, seconds = await context.plan_executor.run(
            lambda: _find_timed(state, facts, now), len(state.tasks) + len(state.services)
        )
        self._paused_until = time.monotonic() + min(PAUSE_FACTOR * seconds, PAUSE_MAX)
        return _Result(
            index=state.index, problems=problems, facts=facts, facts_at=facts_at, status=status
        )


def _find_timed(
    state: ClusterState, facts: ManagerFacts, now: datetime
) -> tuple[tuple[Problem, ...], float]:
    """Returns the problems, and the CPU time that finding them took."""
    begun = time.thread_time()
    return report.find(state, facts, now), time.thread_time() - begun


def to_plain(problem: Problem) -> dict[str, Any]:
    """Returns a problem as plain data."""
    return problem_reports.report(problem.view)
