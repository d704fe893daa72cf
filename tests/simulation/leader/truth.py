"""Compares the simulated leader's decisions with the workers' real state.

The leader knows that state only from reports. The checks run before a decision is committed, and
yield a message for each violation.
"""

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.core.assignments import assignment
from warren.core.base.decisions import Decision
from warren.core.placement import eligibility
from warren.model.nodes import NodeState
from warren.model.rollouts import Rollout
from warren.model.tasks import Task, TaskState
from warren.state import commands as c
from warren.state.cluster import ClusterState
from warren.testing.builders import a_cluster

from tests.simulation.leader import safety
from tests.simulation.leader.worker import Worker

DRAIN_TIMEOUT = a_cluster().spec.drain_timeout
FINDS_LEADER_WITHIN = 4.5
"""The maximum seconds to find the leader. It is less than `node_down_after`."""
CONTACT_WITHIN = timedelta(seconds=FINDS_LEADER_WITHIN)


@dataclass(frozen=True, slots=True, kw_only=True)
class GroundTruth:
    """A cluster state, together with the real state of the workers."""

    state: ClusterState
    now: datetime
    workers: Mapping[str, Worker]
    excused_until: Callable[[str], datetime]
    """Returns the time by which a node's restarting agent is expected back, given the node ID."""

    def ground_truth(self, decision: Decision) -> Iterator[str]:
        """Yields the violations in a decision."""
        for command in decision.commands:
            match command:
                case c.WithdrawTask():
                    yield from self._withdrawal(self.state.tasks[command.task_id], decision)
                case c.SetTaskDesired() if command.task_id in self.state.tasks:
                    yield from self._stop(self.state.tasks[command.task_id], decision)
                case c.SetRollout():
                    yield from self._end(command, decision)
                case c.SetNodeStatus() if command.status.state is NodeState.DOWN:
                    yield from self._loss(self.workers[command.node_id])
                case _:
                    pass

    def _loss(self, worker: Worker) -> Iterator[str]:
        if worker.connected and self.now - worker.connected_since > CONTACT_WITHIN:
            yield f"{worker.node_id} is connected, but was marked down"
        if self.now < self.excused_until(worker.node_id):
            yield f"{worker.node_id} is restarting, but was marked down"

    def _withdrawal(self, task: Task, decision: Decision) -> Iterator[str]:
        """Checks that no available node still sends traffic to the task, unless it timed out."""
        runs = task.status.state is TaskState.RUNNING
        if not runs or self.now >= (task.draining_since or self.now) + DRAIN_TIMEOUT:
            return
        for worker in self._there(decision):
            if worker.sends_to(task):
                yield f"{task.id} is withdrawn, but {worker.node_id} sends to it"

    def _there(self, decision: Decision) -> Iterator[Worker]:
        """Yields the workers whose nodes are READY and stay READY after the decision."""
        downs = {each.node_id for each in decision.commands if isinstance(each, c.SetNodeStatus)}
        for worker in self.workers.values():
            ready = self.state.nodes[worker.node_id].status.state is NodeState.READY
            if ready and worker.node_id not in downs:
                yield worker

    def _end(self, end: c.SetRollout, decision: Decision) -> Iterator[str]:
        """Checks that when a rollout ends or reports a switch, every available node routes traffic
        accordingly.
        """
        service = self.state.services[end.service]
        noted = service.rollout
        if noted is None or noted.decided or not end.rollout.decided or not service.spec.ports:
            return
        if self.now >= noted.progress_at + DRAIN_TIMEOUT:
            return
        expected = {task.id: task for task in self._brought(noted, end.service)}
        for worker in self._there(decision):
            traffic = worker.rules.get(end.service)
            known = traffic.endpoints if traffic is not None else ()
            for task in self._left(noted, [each.task_id for each in known if each.weight]):
                yield f"{noted.id} is decided, but {worker.node_id} sends to old task {task.id}"
            others = {each for each, task in expected.items() if task.node_id != worker.node_id}
            missing = others - {each.task_id for each in known}
            if missing and worker.rules:  # A node that has just lost power has no rules.
                yield f"{noted.id} is decided, but {worker.node_id} does not send to {missing}"

    def _left(self, noted: Rollout, sent_to: Collection[str]) -> Iterator[Task]:
        """Yields the tasks that receive traffic but are not at the rollout's target revision."""
        for task in (self.state.tasks[each] for each in sent_to if each in self.state.tasks):
            service = self.state.services[task.service]
            held = eligibility.is_held(self.state, service, task)
            if task.revision != noted.target and not held:
                yield task

    def _brought(self, noted: Rollout, name: str) -> Iterator[Task]:
        """Yields the tasks that should have had traffic since the rollout had nothing left to
        change.
        """
        for task in self.state.tasks_of(name):
            node = self.state.nodes.get(task.node_id)
            if node is None or node.status.state is not NodeState.READY:
                continue
            lasting = task.version <= noted.version and assignment.can_receive_traffic(task)
            if lasting and node.status.since <= noted.progress_at:
                yield task

    def _stop(self, task: Task, decision: Decision) -> Iterator[str]:
        """Checks that a ready task is stopped only for a replacement that was reported to this
        leader. Both may be stopped together for a newer revision that does not fit beside them.
        """
        stopped = {
            each.task_id
            for each in decision.commands
            if isinstance(each, c.SetTaskDesired)
            or (isinstance(each, c.SetTaskStatus) and each.status.state.terminal)
        }
        service = self.state.services[task.service]
        within = safety.slots_of(self.state, service)
        if not task.wanted or not task.ready or task.slot not in within:
            return
        deadline = eligibility.drain_deadline(self.state, task)
        if deadline is not None and deadline <= self.now:
            return  # A forced drain waits for no replacement.
        if safety.is_evicted(self.state, task):
            return  # It stops because of its node, whatever else its slot holds.
        others = [
            other
            for other in self.state.tasks_of(task.service)
            if other.slot == task.slot and other.wanted and other.ready and other.id not in stopped
        ]
        if others and not any(self.workers[other.node_id].reported for other in others):
            yield f"{task.id} is stopped for {others[0].id}, which has not been reported yet"
