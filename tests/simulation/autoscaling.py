"""Simulates an autoscaled service under steps in its load, on virtual time, from one seed.

The real reconciler and rollouts run its tasks. The load is noisy, and tasks start slowly. Odd seeds
add faults: leaders change, metrics go missing, commands get lost, and users start rollouts.
`python -m tests.simulation.autoscaling --seeds N` runs many seeds and prints the response times.
"""

import math
import random
import sys
from collections import Counter, defaultdict
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from warren.core.autoscaling import autoscaler, loads
from warren.core.autoscaling.autoscaler import Tracking
from warren.core.autoscaling.loads import Readings
from warren.core.rollouts import starts
from warren.model.autoscaling import AutoscalePolicy, PrometheusTarget, QueryResult, ScalingStep
from warren.model.rollouts import CanaryStep, Strategy, UpdatePolicy
from warren.model.routes import Route
from warren.model.services import (
    Bytes,
    Port,
    ResourceLimits,
    ResourceReservations,
    Resources,
    Service,
)
from warren.model.tasks import DesiredState, Task, TaskState
from warren.model.usages import NodeUsage, TaskUsage, Usage
from warren.state.commands import ScaleService
from warren.testing.builders import NOON, a_node, a_service, a_state

from tests.simulation import seeds
from tests.unit.core.rollout_kit import World

RESPONSE_MAX = 30
"""The seconds within which a step in the load must be answered, if there are no faults."""
NOISE = 0.08
"""The fraction by which the load of each second differs from its mean, at most."""
PHASE_SECONDS = 70
DOWN_WINDOW = timedelta(seconds=10)
QUERY = PrometheusTarget(url="http://prometheus.example", query="sum(backlog)", target=50)
TARGETS: dict[str, Any] = {
    loads.CPU: 50,
    loads.MEMORY: 50,
    loads.REQUESTS: 50,
    loads.PROMETHEUS: QUERY,
}
"""The targets. Each is 50 units for each task, so a demand of 3 tasks is a load of 150 units."""
RESERVED = ResourceReservations(cpus=0.1, memory=Bytes(100_000_000))
UPDATES = (
    UpdatePolicy(parallelism="50%", monitor=timedelta(seconds=1)),
    UpdatePolicy(strategy=Strategy.BLUE_GREEN, auto_promote=True, grace_period=DOWN_WINDOW * 2),
    UpdatePolicy(
        strategy=Strategy.CANARY,
        parallelism="50%",
        steps=(CanaryStep(weight=25, duration=DOWN_WINDOW * 2),),
    ),
)


class AutoscaleSimulation(World):
    """A single run. `run_phases` raises AssertionError if an invariant is violated."""

    def __init__(self, seed: int, *, cpu_limit: float = 0) -> None:
        self.random = random.Random(seed)
        self.has_faults = seed % 2 == 1
        self.metric = list(TARGETS)[seed // 2 % len(TARGETS)]
        self.policy = AutoscalePolicy(
            min=self.random.choice([1, 2]),
            max=12,
            scale_down_window=DOWN_WINDOW,
            **{self.metric: TARGETS[self.metric]},
        )
        service = a_service(
            replicas=self.policy.min,
            autoscale=self.policy,
            ports=(Port(target=80),),
            routes=(Route(host="shop.example"),),
            resources=Resources(reservations=RESERVED, limits=ResourceLimits(cpus=cpu_limit)),
            update=self.random.choice(UPDATES),
        )
        nodes = [a_node(f"w{number}", edge=number < 3) for number in (1, 2, 3)]
        super().__init__(a_state(nodes=nodes, services=[service]))
        self.counts: Counter[str] = Counter()
        self.demand = 1.0
        """The mean load, as a number of tasks."""
        self._load = 0.0
        self.start_seconds = self.random.choice([1, 3, 15])
        self._totals: defaultdict[str, float] = defaultdict(float)
        """The counters: CPU seconds by task ID, and requests by node ID."""
        self._tracking: Tracking | None = None
        self._blind_until = NOON
        self._no_scale_down_before = NOON
        self._steps: list[ScalingStep] = []

    @property
    def service(self) -> Service:
        return self.state.services["web"]

    def run_phases(self, *demands: float) -> None:
        """Steps the load through the demands, or random ones, and checks the answer to each."""
        self._run_for(20, faults=False)
        for demand in demands or (self.random.uniform(4, 14), self.random.uniform(0, 3), 6.0):
            self._phase(demand)

    def _phase(self, demand: float) -> None:
        is_rise, began = demand > self.demand, self.now
        self.demand, self._steps = demand, []
        if self.has_faults:
            self._run_for(PHASE_SECONDS, faults=True)
            while self.service.live_rollout is not None:
                assert self.now - began < timedelta(minutes=10), "the rollout does not finish"
                self._run_for(2, faults=False)
        self._run_for(PHASE_SECONDS, faults=False)
        assert self._is_right(self.service.spec.replicas), (demand, self._steps)
        backward = [s for s in self._steps if (s.to_replicas > s.from_replicas) != is_rise]
        if backward:  # With so short a window, noise can add one task that is removed later.
            assert backward == self._steps[-1:], self._steps
            assert backward[0].from_replicas - backward[0].to_replicas == 1, self._steps
        self.counts["load steps"] += 1
        self.counts["corrections by one task"] += len(backward)
        assert not (self.service.rollout and self.service.rollout.failed)
        right = [step.at for step in self._steps if self._is_right(step.to_replicas)]
        if right and not self.has_faults:
            seconds = round((right[0] - began).total_seconds())
            assert seconds <= RESPONSE_MAX, (demand, self._steps)
            self.counts[f"{'rise' if is_rise else 'fall'} answered in {seconds:02} s"] += 1

    def _is_right(self, replicas: int) -> bool:
        """Returns whether the count suits the mean load, given the tolerance and the noise."""
        low, high = self.demand * (1 - NOISE), self.demand * (1 + NOISE)
        tolerance = self.policy.tolerance
        fewest = math.ceil(low / (1 + tolerance))
        most = max(math.ceil(high), math.floor(high / (1 - tolerance)))
        return self.policy.bounded(fewest) <= replicas <= self.policy.bounded(most)

    def _run_for(self, seconds: int, *, faults: bool) -> None:
        for second in range(seconds):
            if faults and self.random.random() < 0.04:
                self.random.choice([self._change_leader, self._lose_metrics, self._roll_out])()
            self.now += timedelta(seconds=1)
            self._serve()
            while self.work() | self.decide():
                pass
            if second % 2:
                self._evaluate(is_lost=faults and self.random.random() < 0.05)

    def _news(self, task: Task) -> dict[str, Any] | None:
        is_starting = task.status.state is TaskState.ASSIGNED
        if is_starting and task.desired is not DesiredState.STOPPED:
            return super()._news(task) if self._age(task.created_at) > self.start_seconds else None
        return super()._news(task)

    def _age(self, moment: datetime) -> float:
        return (self.now - moment).total_seconds()

    def _serve(self) -> None:
        """Spreads one second of load over the ready tasks and the ingress nodes."""
        self._load = 50 * self.demand * self.random.uniform(1 - NOISE, 1 + NOISE)
        ready = loads.ready_tasks(self.state, self.service.spec)
        limit = self.service.spec.resources.limits.cpus or math.inf
        for task in ready:
            self._totals[task.id] += min(limit, self._load / 100 * RESERVED.cpus / len(ready))
        for node_id in ("w1", "w2"):
            self._totals[node_id] += self._load / 2

    def _readings(self) -> Readings:
        is_blind = self.now < self._blind_until
        ready = loads.ready_tasks(self.state, self.service.spec)
        memory = int(self._load / 100 * RESERVED.memory / max(1, len({t.slot for t in ready})))
        nodes = {
            node_id: NodeUsage(
                node=node_id,
                measured_at=self.now + timedelta(hours=number),  # The clocks disagree.
                tasks=tuple(self._usage(t, memory) for t in ready if t.node_id == node_id),
                requests={"web.routes[0]": int(self._totals[node_id])},
            )
            for number, node_id in enumerate(self.state.nodes)
        }
        if is_blind:
            nodes |= dict.fromkeys(("w1", "w3"), NodeUsage(node="", trouble="no response"))
        result = QueryResult(problem="refused") if is_blind else QueryResult(values=(self._load,))
        return Readings(nodes=nodes, queries={QUERY: result})

    def _usage(self, task: Task, memory: int) -> TaskUsage:
        usage = Usage(cpu_seconds=self._totals[task.id], memory_bytes=memory)
        return TaskUsage(task_id=task.id, name=task.name, service="web", usage=usage)

    def _evaluate(self, *, is_lost: bool) -> None:
        found = autoscaler.evaluate(
            self.state, self.service, self._tracking, self._readings(), self.now
        )
        self._tracking = found.tracking
        is_missing = any(metric.problem for metric in found.status.metrics)
        for command in found.commands if not is_lost else ():
            if isinstance(command, ScaleService):
                self._check(command.step, is_missing=is_missing)
            self.counts[type(command).__name__] += 1
            self.apply(command)

    def _check(self, step: ScalingStep, *, is_missing: bool) -> None:
        self._steps.append(step)
        is_rolling = self.service.live_rollout is not None
        if step.to_replicas < step.from_replicas:
            assert not is_missing, step
            assert not is_rolling, step
            assert self.now >= self._no_scale_down_before, step
        elif is_rolling:
            self.counts["steps up during a rollout"] += 1

    def _change_leader(self) -> None:
        self.counts["leader changes"] += 1
        self._tracking, self._no_scale_down_before = None, self.now + DOWN_WINDOW

    def _lose_metrics(self) -> None:
        self.counts["outages"] += 1
        self._blind_until = self.now + timedelta(seconds=self.random.uniform(1, 25))

    def _roll_out(self) -> None:
        if self.service.live_rollout is None:
            self.counts["rollouts"] += 1
            spec = replace(self.service.spec, image=f"web:{self.service.revision + 1}")
            version, new_id = self.service.version, self.new_id()
            self.apply(
                starts.change_command(
                    self.service, spec, expected_version=version, new_id=new_id, by="", now=self.now
                )
            )


def run_seed(seed: int) -> seeds.SeedResult:
    """Runs one seed."""
    simulation = AutoscaleSimulation(seed)
    try:
        simulation.run_phases()
    except AssertionError as error:
        return seeds.failed_result(error, seed)
    hours = (simulation.now - NOON) / timedelta(hours=1)
    return seeds.SeedResult(seed=seed, hours=hours, counts=simulation.counts)


if __name__ == "__main__":
    sys.exit(seeds.run("tests.simulation.autoscaling", __doc__, run_seed, None))
