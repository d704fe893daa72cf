"""Runs rollout analyses on a manager: HTTP checks against new tasks, and Prometheus queries.

Implements `AnalysisRunner`. This module only returns results; `core/rollouts/analyses.py` and
`core/rollouts/failures.py` decide how to act on them.
"""

from warren.drivers.checks import probe_messages as texts
from warren.drivers.checks.probes import HealthProber
from warren.drivers.checks.prometheus import PrometheusClient
from warren.drivers.checks.protocols import ProbeResult
from warren.model.checks import HealthCheck
from warren.model.instances import Instance, InstanceState
from warren.model.rollouts import Analysis, PrometheusQuery


class HttpAnalysisRunner:
    """Runs HTTP and Prometheus analyses. Each manager has one instance."""

    def __init__(self) -> None:
        self._probes = HealthProber(None)

    async def examine(self, analysis: Analysis, address: str, port: int) -> ProbeResult:
        if analysis.prometheus is None:
            check = HealthCheck(http=analysis.http, timeout=analysis.timeout)
            task = Instance(
                task_id="",
                attempt=0,
                sandbox_id="",
                state=InstanceState.RUNNING,
                address=address,
            )
            return await self._probes.probe(check, task, port)
        query = analysis.prometheus
        result = await PrometheusClient().query(query.url, query.query, analysis.timeout)
        failure = result.problem or check_bounds(query, list(result.values))
        if not failure:
            return ProbeResult(healthy=True)
        return ProbeResult(healthy=False, output=texts.single_line(f"prometheus: {failure}"))


def check_bounds(query: PrometheusQuery, values: list[float]) -> str:
    """Returns why the values are out of bounds, or an empty string. NaN always fails."""
    if not values:
        return f"{query.query} returned no data"
    for value in values:
        if query.max is not None and not value <= query.max:
            return f"{query.query} is {value:g}, above {query.max:g}"
        if query.min is not None and not value >= query.min:
            return f"{query.query} is {value:g}, below {query.min:g}"
        if value != value:
            return f"{query.query} is not a number"
    return ""
