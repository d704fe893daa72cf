"""Simulates failure detection in larger clusters, with every heartbeat, on virtual time.

The leader is the real `NodeLiveness`, `EventLoopMonitor` and `Reconciliation`. A scenario kills or
partitions nodes, changes the leader or overloads it, and the simulation records what the leader
does. It fails as soon as a node that is not dead is marked as down or loses a task, or a task is
placed on a silent node. `test_outages.py` has the scenarios.
"""

import heapq
import itertools
import random
from collections.abc import Callable, Collection, Iterable
from dataclasses import replace
from datetime import timedelta
from functools import partial

from warren.core.assignments import assignment
from warren.core.cluster import heartbeats, nodes
from warren.core.reconcile import Reconciliation
from warren.manager.loop_monitor import IDLE_INTERVAL, EventLoopMonitor
from warren.manager.workers.liveness import NodeLiveness
from warren.model.clusters import ClusterSpec
from warren.model.nodes import Node, NodeRole, NodeState
from warren.model.services import Port
from warren.model.tasks import TaskState
from warren.state import commands as c
from warren.state.apply import apply
from warren.state.versions import COMMANDS_VERSION
from warren.testing.builders import a_node, a_service, a_state, a_task, at, counting_ids

from tests.simulation.leader.cluster import InvariantError

DOWN_AFTER = ClusterSpec().node_down_after.total_seconds()
MANAGERS = ("n1", "n2", "n3")
_HEARTBEAT_ITERATIONS = 8
"""The iterations of the leader's event loop that a heartbeat needs to get through its queues."""
_SESSION_ITERATIONS = 40
_COMMIT_TIME = 0.01


class OutageSimulation:
    """A cluster with default timeouts and one task on each node. Times are in seconds."""

    def __init__(self, seed: int, size: int, *, commands_version: int = COMMANDS_VERSION) -> None:
        self.seed = seed
        self.random = random.Random(seed)
        self.clock = 0.0
        self.names = [f"n{number}" for number in range(1, size + 1)]
        self.state = a_state(
            nodes=map(_node, self.names),
            services=[a_service(replicas=size, ports=(Port(target=80),))],
            tasks=[a_task(slot, name) for slot, name in enumerate(self.names, 1)],
            node_down_after=timedelta(seconds=DOWN_AFTER),
        )
        self.liveness = NodeLiveness(lambda: self.clock)
        self.dead: set[str] = set()
        self.heard_at: dict[str, float] = {}
        self.down_at: dict[str, float] = {}
        self._commands_version = commands_version
        self._interval = heartbeats.interval(ClusterSpec(), size)
        self._monitor = EventLoopMonitor(self.liveness.record_lag, lambda: self.clock, lambda: 0.0)
        self._reconciliation = Reconciliation()
        self._new_id = counting_ids()
        self._events: list[tuple[float, int, Callable[[], None]]] = []
        self._sequence = itertools.count()
        self._sessions = dict.fromkeys(self.names, 0)
        """The number of each node's current session. The messages of earlier ones are dropped."""
        self._lag = 0.0
        self._look_at: float | None = None
        self._sample(IDLE_INTERVAL)
        self.elect(lambda _: self.random.uniform(0, self._interval.total_seconds()))
        self.run(DOWN_AFTER + self.random.uniform(1, 3))

    def run(self, seconds: float) -> None:
        """Lets time pass."""
        end = self.clock + seconds
        while self._events[0][0] <= end:
            self.clock, _, action = heapq.heappop(self._events)
            action()
        self.clock = end

    def _after(self, seconds: float, action: Callable[[], None]) -> None:
        heapq.heappush(self._events, (self.clock + seconds, next(self._sequence), action))

    # ---- faults

    def some_workers(self, count: int) -> list[str]:
        """Returns random live nodes that are not managers."""
        workers = [each for each in self.names[len(MANAGERS) :] if each not in self.dead]
        return self.random.sample(workers, count)

    def kill(self, names: Iterable[str]) -> None:
        """Powers off nodes."""
        for name in names:
            self.dead.add(name)
            self._sessions[name] += 1

    def disconnect(self, names: Iterable[str], back_after: Callable[[str], float]) -> None:
        """Ends the sessions of nodes whose tasks keep running."""
        for name in names:
            self._sessions[name] += 1
            self._after(back_after(name), partial(self._connect, name, self._sessions[name]))

    def elect(self, back_after: Callable[[str], float]) -> None:
        """Replaces the first manager as the leader. Each live node takes its time to follow."""
        self.liveness.reset(nodes.initial_heartbeats(self.state, at(self.clock)), MANAGERS[0])
        self._reconciliation = Reconciliation()
        self.disconnect((each for each in self.names if each not in self.dead), back_after)
        self._look(0.0)

    def overload(self, lag: float) -> None:
        """Makes each iteration of the leader's event loop take `lag` seconds."""
        self._lag = lag

    # ---- workers

    def _connect(self, name: str, session: int, timeouts: int = 0) -> None:
        """Opens a session, or tries again after a timeout and a backoff."""
        needed = self._lag * _SESSION_ITERATIONS * self.random.uniform(0.5, 1)
        timeout = self._timeout(timeouts)
        if needed < timeout:
            self._after(needed, partial(self._heartbeat, name, session))
        else:
            retry = partial(self._connect, name, session, timeouts + 1)
            self._after(timeout + self.random.uniform(1, 2), retry)

    def _heartbeat(self, name: str, session: int) -> None:
        if session != self._sessions[name]:
            return
        self.heard_at[name] = self.clock
        updates = self.liveness.updates.count
        is_ready = self.state.nodes[name].status.state is NodeState.READY
        self.liveness.record_heartbeat(name, notify=not is_ready)
        self.liveness.report(name)
        if self.liveness.updates.count != updates:
            self._look(0.2)
        queued = self._lag * _HEARTBEAT_ITERATIONS * self.random.random()
        gap = self._interval.total_seconds() + self.random.uniform(0, 0.05) + queued
        if gap < self._timeout(0):
            self._after(gap, partial(self._heartbeat, name, session))
        else:
            self._after(self._timeout(0), partial(self._connect, name, session, 1))

    def _timeout(self, timeouts: int) -> float:
        configured = ClusterSpec().heartbeat_interval
        return heartbeats.silence_timeout(configured, self._interval, timeouts).total_seconds()

    # ---- the leader

    def _sample(self, interval: float) -> None:
        self._after(interval + self._lag, lambda: self._sample(self._monitor.sample()))

    def _look(self, seconds: float) -> None:
        """Schedules a reconciliation, unless an earlier one is scheduled."""
        moment = self.clock + seconds
        if self._look_at is None or moment < self._look_at:
            self._look_at = moment
            self._after(seconds, partial(self._decide, moment))

    def _decide(self, moment: float) -> None:
        if moment != self._look_at:
            return
        self._look_at, now = None, at(self.clock)
        findings = self.liveness.check(self.state, now, self._commands_version)
        decision = self._reconciliation.decide(
            self.state, now, self._new_id, findings, {}, self.liveness.unreported()
        )
        if decision.commands:
            self._commit(decision.commands)
            self._look(_COMMIT_TIME)
        elif decision.wake_at is not None:
            if decision.wake_at <= now:
                self.fail("the leader's next check is not in the future")
            self._look((decision.wake_at - now).total_seconds())

    def _commit(self, commands: tuple[c.Command, ...]) -> None:
        self.state, _ = apply(self.state, c.Batch(commands=commands))
        for command in commands:
            match command:
                case c.SetNodeStatus() if command.status.state is NodeState.DOWN:
                    self.down_at[command.node_id] = self.clock
                    if command.node_id not in self.dead:
                        self.fail(f"{command.node_id} is healthy, but was marked down")
                case c.SetTaskStatus() if command.status.state is TaskState.LOST:
                    if self.state.tasks[command.task_id].node_id not in self.dead:
                        self.fail(f"{command.task_id} is healthy, but was marked lost")
                case c.AssignTask():
                    self._start(command)
                case _:
                    pass

    def _start(self, assign: c.AssignTask) -> None:
        if assign.node_id in self.silent():
            self.fail(f"{assign.task_id} was placed on the silent node {assign.node_id}")
        if assign.node_id not in self.dead:
            status = self.state.tasks[assign.task_id].status
            status = replace(status, state=TaskState.RUNNING, address="10.88.0.1")
            self.state, _ = apply(
                self.state, c.SetTaskStatus(task_id=assign.task_id, status=status)
            )

    # ---- results

    def silent(self) -> set[str]:
        """Returns the nodes that the state shows as silent."""
        return {node.id for node in self.state.nodes.values() if node.status.silent_since}

    def receiving(self) -> set[str]:
        """Returns the nodes whose tasks get new connections."""
        traffic = assignment.build(self.state).services["web"]
        return {each.node_id for each in traffic.endpoints if each.weight}

    def require(self, holds: bool, what: str) -> None:
        """Fails with the seed unless the condition holds."""
        if not holds:
            self.fail(f"expected that {what}")

    def require_down_by(self, names: Collection[str], moment: float) -> None:
        """Requires that all of these nodes were marked as down by that time."""
        limit = moment + _COMMIT_TIME + 1e-3  # The leader may be committing another node.
        late = [each for each in names if self.down_at.get(each, float("inf")) > limit]
        self.require(not late, f"{late} are down at {moment:.3f} s")

    def require_repaired(self) -> None:
        """Requires that exactly the dead nodes are down, and that all replicas run elsewhere."""
        running = [task for task in self.state.tasks.values() if task.ready]
        self.require(self.down_at.keys() == self.dead, "all dead nodes are down")
        self.require(not self.silent() and not self.liveness.silence.count, "no node is silent")
        self.require(len(running) == len(self.names), "all replicas run")
        self.require(self.dead.isdisjoint(self.receiving()), "dead nodes get no traffic")

    def fail(self, message: str) -> None:
        """Raises an error with the seed and the time."""
        size = len(self.names)
        where = f"seed {self.seed}, {size} nodes, at {self.clock:.3f} s"
        raise InvariantError("outages", f"{where}: {message}")


def _node(name: str) -> Node:
    roles = (NodeRole.MANAGER, NodeRole.WORKER) if name in MANAGERS else (NodeRole.WORKER,)
    node, (high, low) = a_node(name, number=1, roles=roles), divmod(int(name[1:]), 256)
    mesh = replace(node.mesh, address=f"10.86.{high}.{low}", subnet=f"10.{88 + high}.{low}.0/24")
    return replace(node, mesh=mesh)
