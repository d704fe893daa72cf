"""Measures what the control loops cost the leader of 1,000 nodes, without sessions or Raft.

Run `python -m tests.bench.large_cluster [--nodes 1000] [--tasks 10000]`. Each line shows the CPU
time of a scenario until the cluster is idle again, and the longest step of the reconciler, which is
how long it holds the event loop. Tasks start as soon as they are placed.
"""

import argparse
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from typing import Any

from warren.api import convert
from warren.core.base.decisions import Decision
from warren.core.cluster.failure_detector import Findings
from warren.core.reconcile import GROUP_SIZE, Inputs, Reconciliation
from warren.core.rollouts import starts
from warren.core.views import events
from warren.manager import log_entries
from warren.model.nodes import NodeState, NodeStatus
from warren.model.rollouts import UpdatePolicy
from warren.model.services import Placement, Port, ServiceMode
from warren.model.tasks import DesiredState, Health, TaskState, TaskStatus
from warren.state import maps, versions
from warren.state.apply import apply
from warren.state.commands import Batch, Command, PutService, SetNodeStatus, SetTaskStatus
from warren.store.raft import gc_tuning
from warren.testing.builders import a_spec, a_state, at, counting_ids

from tests.unit.core.scale_kit import many_nodes

POLICY = UpdatePolicy(parallelism="10", monitor=timedelta())


class Leader:
    """Runs the work of a leader for each write, and adds up its CPU time by part."""

    def __init__(self, nodes: int) -> None:
        self.state = replace(a_state(), nodes=many_nodes(nodes))
        self.reconciliation = Reconciliation(GROUP_SIZE)
        self.findings = Findings()
        self._now, self._new_id = at(100), counting_ids()
        self._seconds: dict[str, float] = Counter[str]()  # type: ignore[assignment]
        self._longest, self._entries = 0.0, 0
        self._reports: dict[str, TaskStatus] = {}

    def measure(self, title: str, *commands: Command) -> None:
        """Commits the commands, runs until the cluster is idle, and prints the cost."""
        self._seconds.clear()
        self._longest, self._entries = 0.0, 0
        for command in commands:
            self._commit(command)
        while (decision := self._decide()).commands or self._reports or decision.wake_at:
            if decision.commands:
                self._commit(*decision.commands)
            elif not self._reports and decision.wake_at is not None:
                if decision.wake_at - self._now > timedelta(minutes=1):
                    break
                self._now = decision.wake_at
            self._report()
        parts = ", ".join(f"{name} {1000 * each:.1f}" for name, each in self._seconds.items())
        print(
            f"{title}: {1000 * sum(self._seconds.values()):.1f} ms in {self._entries} entries "
            f"({parts}); longest step {1000 * self._longest:.1f} ms"
        )

    def _report(self) -> None:
        some = list(self._reports)[:500]
        if some:
            self._commit(*(SetTaskStatus(task_id=t, status=self._reports.pop(t)) for t in some))

    def _decide(self) -> Decision:
        inputs = Inputs(
            now=self._now,
            new_id=self._new_id,
            contacts=self.findings,
            applied=dict.fromkeys(self.state.ready_node_ids(), self.state.index),
        )
        steps, self.findings = self.reconciliation.steps(self.state, inputs), Findings()
        with self._timed("decide"):
            began = time.process_time()
            try:
                while True:
                    next(steps)
                    before, began = began, time.process_time()
                    self._longest = max(self._longest, began - before)
            except StopIteration as end:
                decision: Decision = end.value
                return decision

    def _commit(self, *commands: Command) -> None:
        before = self.state
        with self._timed("encode"):
            batches: list[Batch] = list(log_entries.batches(commands))
            entries = [(convert.command_to_bytes(b), versions.version_of(b)) for b in batches]
        with self._timed("apply"):
            for data, _ in entries:
                self.state, _outcome = apply(self.state, convert.command_from_bytes(data))
        with self._timed("events"):
            events.derive(before, self.state, self._now)
        self._entries += len(entries)
        for task_id, _was, task in maps.changes(before.tasks, self.state.tasks):
            if task is None or task.status.state.terminal:
                continue
            if task.desired is DesiredState.STOPPED:
                self._reports[task_id] = TaskStatus(state=TaskState.STOPPED, since=self._now)
            elif task.status.state is TaskState.ASSIGNED:
                self._reports[task_id] = TaskStatus(state=TaskState.RUNNING, since=self._now)

    @contextmanager
    def _timed(self, part: str) -> Iterator[None]:
        began = time.process_time()
        yield
        self._seconds[part] += time.process_time() - began


def put(name: str, **values: Any) -> PutService:
    spec = a_spec(name, ports=(Port(name="http", target=80),), update=POLICY, **values)
    return PutService(spec=spec, expected_version=0, now=at(100))


def node_status(node_id: str, state: NodeState) -> SetNodeStatus:
    return SetNodeStatus(node_id=node_id, status=NodeStatus(state=state, since=at(100)))


def update(leader: Leader, name: str) -> Command:
    stored = leader.state.services[name]
    spec = replace(stored.spec, image="new")
    return starts.change_command(
        stored, spec, expected_version=stored.version, new_id=name, by="ann", now=at(100)
    )


def scenarios(leader: Leader, tasks: int) -> None:
    """Measures each scenario on the state that the previous ones left."""
    measure: Callable[..., None] = leader.measure
    sizes = (10, 25, 50, 65, 100)
    measure("deployment", *(put(f"s{n}", replicas=sizes[n % 5]) for n in range(tasks // 50)))
    measure("a service without replicas", put("empty", replicas=0))
    task = leader.state.tasks_of("s4")[0]
    healthy = replace(task.status, health=Health.HEALTHY)
    measure("one task status", SetTaskStatus(task_id=task.id, status=healthy))
    measure("a service with one replica", put("one", replicas=1))
    measure("one node not ready", node_status("w1", NodeState.UNKNOWN))
    measure("one node ready", node_status("w1", NodeState.READY))
    measure("2,000 replicas", put("large", replicas=2000))
    measure("rolling update of 100 replicas", update(leader, "s4"))
    measure("a global service", put("agent", mode=ServiceMode.GLOBAL))
    measure("one node not ready, with it", node_status("w2", NodeState.UNKNOWN))
    measure("one node ready, with it", node_status("w2", NodeState.READY))
    down = tuple(f"w{n}" for n in range(10, 50))
    leader.findings = Findings(down=down)
    measure("40 nodes down", *(node_status(each, NodeState.DOWN) for each in down))
    nowhere = (Placement(constraints=(f"node.labels.rack == {n}",)) for n in range(50))
    measure("50 unplaceable", *(put(f"u{n}", placement=each) for n, each in enumerate(nowhere)))
    measure("one task status, with them", SetTaskStatus(task_id=task.id, status=task.status))
    leader.reconciliation, leader.state = Reconciliation(GROUP_SIZE), replace(leader.state)
    measure(f"a new leader of {len(leader.state.tasks)} tasks")


def main() -> None:
    """Runs all scenarios."""
    parser = argparse.ArgumentParser(description="Measure the control loops of a large cluster.")
    parser.add_argument("--nodes", type=int, default=1000)
    parser.add_argument("--tasks", type=int, default=10_000)
    arguments = parser.parse_args()
    gc_tuning.enable_short_collections()
    scenarios(Leader(arguments.nodes), arguments.tasks)


if __name__ == "__main__":
    main()
