"""Computes plans without blocking the manager's event loop for long.

The cost of a plan depends on the size of its own service and on the number of nodes. Most take a
few milliseconds and run inline, because a thread would cost more. Large plans run in a thread, so
that worker heartbeats are still handled. They run one at a time because each competes with the Raft
thread for the GIL: eight concurrent plans are enough to delay Raft heartbeats.
"""

import asyncio
from collections.abc import Callable
from typing import TypeVar

from warren.core.placement import eligibility, loads, vacancies
from warren.core.plans.rollouts import STEPS_MAX
from warren.model.services import ServiceSpec
from warren.state.cluster import ClusterState

T = TypeVar("T")

LARGE_PLAN_TASKS = 100
"""The number of tasks at which a plan takes tens of milliseconds, and so runs in a thread."""
_NODES_PER_TASK = 50
"""The number of nodes that cost one scheduling round as much time as one task costs a plan."""


class PlanExecutor:
    """Runs a manager's small plans inline, and its large plans in a thread, one at a time."""

    def __init__(self) -> None:
        self._lock = asyncio.Lock()

    async def run(self, plan: Callable[[], T], tasks: int) -> T:
        """Returns the result of `plan`, which covers `tasks` existing or planned tasks."""
        if tasks < LARGE_PLAN_TASKS:
            return plan()
        async with self._lock:
            return await asyncio.to_thread(plan)


def fork_state(state: ClusterState, spec: ServiceSpec | None = None) -> ClusterState:
    """Returns a copy of the state to plan on. `spec` is the service whose tasks the plan places.

    The copy starts with the caches of the real state. What a plan adds to them stays in the copy,
    so the manager's loops never build on a hypothetical state.
    """
    loads.for_state(state)
    vacancies.for_state(state)
    state.avoiding()
    if spec is not None:
        eligibility.eligible_nodes(state, spec)
    return state.fork()


def plan_size(state: ClusterState, spec: ServiceSpec, *, is_rollout: bool) -> int:
    """Estimates the cost of a service's plan, as a number of tasks.

    Each scheduling round visits all nodes, and a rollout may need a round for each task.
    """
    desired = len(state.nodes) if spec.is_global else spec.replicas
    tasks = max(desired, len(state.tasks_of(spec.name)))
    rounds = min(tasks, STEPS_MAX) if is_rollout else 1
    return max(tasks, rounds * len(state.nodes) // _NODES_PER_TASK)
