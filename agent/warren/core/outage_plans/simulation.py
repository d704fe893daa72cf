"""Runs the leader's controllers on a copy of the state, until they have nothing left to do.

The real `Reconciliation` makes every decision. This module only simulates the workers: a task
that is placed becomes ready, a run succeeds, and a stopped task ends. A task that is failing
stays as it is, and so does one whose pushed image no live node can provide. No time passes.
"""

import sys
from collections.abc import Collection, Generator, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import count

from warren.core.cluster import nodes, outages
from warren.core.cluster.failure_detector import Findings
from warren.core.images import copies
from warren.core.placement import eligibility, loads, scheduler
from warren.core.plans import rollouts
from warren.core.reconcile import GROUP_SIZE, Inputs, Reconciliation
from warren.model.errors import FailedPrecondition
from warren.model.jobs import RunState
from warren.model.nodes import NodeState, NodeStatus
from warren.model.pushed_images import PushedImage
from warren.model.records import replace
from warren.model.rollouts import RolloutState
from warren.model.tasks import Health, Task, TaskState
from warren.state import images, maps, mounts
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, EndRun

_ROUNDS_MAX = 5_000
"""A bound on the decisions of one simulation, far above what the largest outage needs."""
_PROCEEDING = (RolloutState.RUNNING, RolloutState.ROLLING_BACK)


def proceeding_rollouts(state: ClusterState) -> list[str]:
    """Returns the services whose rollouts go on without a person."""
    rolling = state.rolling().items()
    return sorted(name for name, each in rolling if each.rollouts[-1].state in _PROCEEDING)


def finish_rollouts(state: ClusterState, now: datetime) -> ClusterState:
    """Returns the state in which the plans of these rollouts end. They need time to pass.

    A rollout that is blocked stays as it is, unless the end of another one unblocks it.
    """
    waiting, has_progressed = proceeding_rollouts(state), True
    while has_progressed:
        blocked = []
        for name in waiting:
            plan, after = rollouts.simulate(state.fork(), name, now)
            while rollouts.is_truncated(plan) and after.services[name].live_rollout is not None:
                plan, after = rollouts.simulate(after, name, now)
            if after.services[name].live_rollout is None:
                state = after
            else:
                blocked.append(name)
        waiting, has_progressed = blocked, len(blocked) < len(waiting)
    return state


def missing_image(state: ClusterState, task: Task) -> PushedImage | None:
    """Returns a pushed image of the task that is neither on a live holder nor on its node."""
    for digest in images.digests_in(task.template):
        image = state.images.get(digest)
        if image is not None and not copies.live_holders(state, image):
            running = (each for each in state.tasks_on(task.node_id) if each.ready)
            if not any(digest in images.digests_in(each.template) for each in running):
                return image
    return None


@dataclass(frozen=True, slots=True)
class SettledCluster:
    """A cluster in which nothing is left to do, and from which any number of outages can start."""

    state: ClusterState
    now: datetime
    reconciliation: Reconciliation
    ids: Iterator[int]

    @staticmethod
    def of(state: ClusterState, now: datetime) -> Generator[None, None, "SettledCluster"]:
        """Finishes what is in progress, except for restarts, which change no capacity.

        Silent nodes count as lost, because nothing says that they will return.
        """
        queued = (task for task in state.tasks.values() if task.restart_queued)
        state = _with_tasks(state, (replace(task, restart_queued=False) for task in queued))
        ready = (scheduler.ready_since(state.nodes[each]) for each in state.ready_node_ids())
        now = max(now, min(ready, default=now) + max(scheduler.STARTUP_TIMEOUTS.values()))
        start = SettledCluster(state, now, Reconciliation(GROUP_SIZE), count(1))
        silent = eligibility.silent_nodes(state)
        settled = yield from start._run(silent, silent, state.tasks)
        return replace(start, state=settled)

    def after_loss(self, lost: Sequence[str]) -> Generator[None, None, list[ClusterState]]:
        """Returns the states in which the loss of the nodes with these IDs can end.

        The leader rarely marks several nodes as down at once. If room is short, the order decides
        which tasks get it, so the nodes are also lost gradually, in both directions.
        """
        first = yield from self._lose(lost, len(lost))
        pending = loads.for_state(first).pending.values()
        new = (task for task in pending if task.id not in self.state.tasks)
        if len(lost) == 1 or all(mounts.bindings(first, task.template) for task in new):
            return [first]
        size = outages.batch_size(len(self.state.nodes))
        forward = yield from self._lose(lost, size)
        return [first, forward, (yield from self._lose(lost[::-1], size))]

    def without_leader(self, lost: Collection[str]) -> ClusterState:
        """Returns the state as it would be if only the loss itself were recorded."""
        decision = nodes.decide(self.state, self.now, self._findings(self.state, lost, lost))
        return apply(self.state.fork(), Batch(commands=decision.commands))[0]

    def _lose(self, lost: Sequence[str], batch_size: int) -> Generator[None, None, ClusterState]:
        branch = replace(self, state=self.state.fork(), reconciliation=self.reconciliation.fork())
        for start in range(0, len(lost), batch_size):
            state = yield from branch._run(lost, lost[start : start + batch_size])
            branch = replace(branch, state=state)
        return branch.state

    def _run(
        self, down: Collection[str], ending: Collection[str], unsettled: Iterable[str] = ()
    ) -> Generator[None, None, ClusterState]:
        """Settles the cluster. `down` nodes get no tasks, and those in `ending` lose theirs."""
        state, waiting = self.state, set(unsettled)
        applied = dict.fromkeys(state.nodes, sys.maxsize)
        for _ in range(_ROUNDS_MAX):
            inputs = Inputs(
                now=self.now,
                new_id=lambda: f"o{next(self.ids):07}",
                contacts=self._findings(state, down, ending),
                applied=applied,
            )
            decision = yield from self.reconciliation.steps(state, inputs)
            before = state
            if decision.commands:
                state = apply(state, Batch(commands=decision.commands))[0]
                waiting.update(maps.changed_keys(before.tasks, state.tasks))
            elif (state := self._report(state, waiting)) is before:
                return state
            yield
        raise FailedPrecondition("too much is in progress to plan an outage; try again later")

    def _findings(
        self, state: ClusterState, down: Iterable[str], ending: Iterable[str]
    ) -> Findings:
        status = NodeStatus(state=NodeState.DOWN, since=self.now)
        new = (each for each in down if state.nodes[each].status.state is not NodeState.DOWN)
        return Findings(statuses=dict.fromkeys(new, status), down=tuple(ending))

    def _report(self, state: ClusterState, waiting: set[str]) -> ClusterState:
        """Ends the stopping tasks in `waiting`, or else its runs, or else starts the others."""
        placed = [t for t in map(state.tasks.get, waiting) if t is not None and loads.is_placed(t)]
        if stopping := [task for task in placed if not task.wanted]:
            return _with_tasks(state, (self._in(task, TaskState.STOPPED) for task in stopping))
        if runs := sorted({(task.service, task.run) for task in placed if task.run}):
            ends = (
                EndRun(service=s, run=n, state=RunState.SUCCEEDED, now=self.now) for s, n in runs
            )
            return apply(state, Batch(commands=tuple(ends)))[0]
        waiting.clear()
        starting = (
            t for t in placed if not (t.ready or t.status.failures or t.status.health_output)
        )
        able = (task for task in starting if missing_image(state, task) is None)
        return _with_tasks(state, (self._in(task, TaskState.RUNNING) for task in able))

    def _in(self, task: Task, state: TaskState) -> Task:
        status = replace(task.status, state=state, since=self.now, health=Health.NONE)
        return replace(task, status=status)


def _with_tasks(state: ClusterState, tasks: Iterable[Task]) -> ClusterState:
    changed = {task.id: replace(task, version=state.index + 1) for task in tasks}
    if not changed:
        return state
    return replace(state, index=state.index + 1, tasks=maps.updated(state.tasks, changed))
