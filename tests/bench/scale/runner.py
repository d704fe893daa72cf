"""Runs steps against a cluster, and turns their outcomes into results."""

import textwrap
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import nullcontext

from warren.model.errors import WarrenError

from tests.bench import figures
from tests.bench.scale.cluster import ScaleCluster, StepFailed
from tests.bench.scale.measurement import Measurement
from tests.bench.scale.profiler import Profiler
from tests.bench.scale.results import StepResult
from tests.bench.scale.steps import STEPS, StepContext

LIMIT_SECONDS = 120.0


class Runner:
    """Runs steps one after another. The first one must be `connect`."""

    def __init__(
        self,
        cluster: ScaleCluster,
        *,
        limit: float = LIMIT_SECONDS,
        profiler: Profiler | None = None,
    ) -> None:
        self._cluster, self._limit, self._profiler = cluster, limit, profiler
        self._size = cluster.node_count
        """The number of nodes before any joins, by which results are labeled."""

    def run_all(self, steps: Sequence[str]) -> Iterator[StepResult]:
        """Prints and yields each result. The remaining steps fail if the cluster does not recover
        from a step, because their values would be meaningless.
        """
        obstacle = ""
        for position, step in enumerate(steps):
            if position and not obstacle:
                obstacle = self._recover(steps[position - 1])
            if obstacle:
                result = StepResult(nodes=self._size, step=step, failure=obstacle)
            else:
                result = self.run(step)
            print(result, flush=True)
            if self._profiler is not None and not obstacle:
                summary = self._profiler.summary(step, self._cluster.leader())
                print(textwrap.indent(summary, "    "), flush=True)
            yield result

    def run(self, step: str) -> StepResult:
        """Runs a step. The common values also cover the time until the cluster has settled."""
        cluster, failure = self._cluster, ""
        values: Mapping[str, float] = {}
        common: Mapping[str, float] = {}
        try:
            measurement = Measurement(cluster)
            try:
                values = self._run_until_settled(step, measurement)
            except (StepFailed, WarrenError) as error:
                failure = str(error)
            common = measurement.finish()
        except WarrenError as error:
            failure, values = failure or f"could not query a manager: {error}", {}
        return StepResult(
            nodes=self._size,
            step=step,
            failure=failure,
            values=_rounded(values),
            common=_rounded(common),
        )

    def _run_until_settled(self, step: str, measurement: Measurement) -> Mapping[str, float]:
        cluster, leader = self._cluster, self._cluster.leader()
        successors = [host for host in cluster.running_managers() if host is not leader]
        profiled = successors if step == "kill" else [leader]
        with self._profiler.recording(step, profiled) if self._profiler else nullcontext():
            context = StepContext(cluster=cluster, measurement=measurement, limit=self._limit)
            values = STEPS[step](context)
            if values.get("seconds", 0) > self._limit:
                raise StepFailed(f"exceeded the time limit of {self._limit:g} s")
            cluster.wait_settled(time.monotonic() + self._limit)
        return values

    def _recover(self, previous: str) -> str:
        """Prepares the cluster for the next step. Returns the reason if that is impossible."""
        try:
            self._cluster.restart_managers()
            self._cluster.wait_settled(time.monotonic() + self._limit)
        except (StepFailed, WarrenError) as error:
            return f"not run, because the cluster did not recover from `{previous}`: {error}"
        return ""


def _rounded(values: Mapping[str, float]) -> dict[str, float]:
    return {name: figures.short(value) for name, value in values.items()}
