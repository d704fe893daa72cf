"""Simulates a leader, its log and its workers, on virtual time and in one thread.

The leader decides on a snapshot and its commands are committed later, so other commands can come in
between. Leaders change with decisions in flight. Nodes crash, are partitioned and return with the
tasks that they ran. Observers see each change, and check the invariants.
"""

import heapq
import itertools
import random
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.assignments import assignment
from warren.core.assignments.assignment import Assignments
from warren.core.base import decisions
from warren.core.base.decisions import Decision
from warren.core.base.image_pulls import ImagePull
from warren.core.cluster import allocator, nodes
from warren.core.cluster.failure_detector import FailureDetector
from warren.core.reconcile import Inputs, Reconciliation
from warren.core.rollouts.prepull import PrepullStatus
from warren.model.devices import GPU_KIND, DeviceGroup, NodeDevices
from warren.model.errors import FailedPrecondition
from warren.model.features import ALL_FEATURES
from warren.model.floating_addresses import FloatingAddress
from warren.model.nodes import Node, NodeDescription, NodeMesh, NodeSpec, NodeStatus
from warren.model.security import Allowances
from warren.model.services import Bytes, PullPolicy, ServiceSpec, TaskTemplate
from warren.model.tasks import DesiredState, Task, TaskStatus
from warren.state import commands as c
from warren.state import images
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing.builders import GIB, NOON, a_cluster

from tests.simulation.leader import safety
from tests.simulation.leader.scenarios import Scenario
from tests.simulation.leader.truth import FINDS_LEADER_WITHIN, GroundTruth
from tests.simulation.leader.worker import Worker

_FIRST_HALVES = (c.ReplaceTask, c.SetPreemption)
"""The commands after which the next decision creates a task."""
_RISKY_STEPS = (c.SetRollout, c.StartRun, c.SetCalendar, c.AddRunTasks, c.EndRun)
"""The commands at which the leader may fail in a scenario with `leaders_die`."""


class InvariantError(AssertionError):
    """Reports a violated invariant."""

    def __init__(self, invariant: str, message: str) -> None:
        super().__init__(message)
        self.invariant = invariant


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """A committed log entry."""

    before: ClusterState
    after: ClusterState
    decided_on: ClusterState | None = None
    """The state on which the leader decided, if the entry is a reconciliation."""

    @property
    def is_fresh_decision(self) -> bool:
        """True for a reconciliation with no other entry between its snapshot and its commit."""
        return self.decided_on is not None and self.decided_on.index == self.before.index


class Observer:
    """Follows a cluster. The methods do nothing by default."""

    def on_change(self, change: Change) -> None:
        """Handles a committed log entry."""

    def on_job_status(self, task: Task, status: TaskStatus) -> None:
        """Handles the real status of a job's task, whether or not it reaches a leader."""

    def on_missing_image(self, task: Task) -> None:
        """Handles a task that cannot start for lack of an image."""


class Cluster:
    """A simulated cluster."""

    def __init__(self, scenario: Scenario, log: Callable[[str], None] | None = None) -> None:
        self.scenario = scenario
        self.random = random.Random(scenario.seed)
        self.now = NOON
        self.state = ClusterState()
        self.workers: dict[str, Worker] = {}
        self.observers: list[Observer] = []
        self.counts: Counter[str] = Counter()
        self.accepted: list[ServiceSpec] = []
        """The specs that have passed the API's checks."""
        self.loads: dict[str, tuple[float, datetime]] = {}
        """The load of each service as a number of tasks, and the time since which it has had it."""
        self.registry_outages: list[datetime] = []
        self.registry_failed_at: datetime | None = None
        self.prepulls: Callable[[], Mapping[str, PrepullStatus]] = dict
        self.requested_pulls: dict[str, ImagePull] = {}
        self.pulled: dict[str, tuple[str, datetime]] = {}
        """The error or "" and the time of each recent pull under this leader, by key."""
        self.calm = False
        """True once the faults have ended."""
        self.is_punctual = False
        """True if tasks take a fixed time to start and to stop."""
        self.term = 0
        self.leads = False
        self.two_leaders = False
        """True if a former leader's decision has been committed."""
        self.acted_at = NOON
        """The time of the last request or action, as opposed to a change of a task's status."""
        self._wakes_at: datetime | None = None
        """The wake-up time of the latest decision, which cancels those of earlier decisions."""
        self._log = log
        self._events: list[tuple[datetime, int, Callable[[], object]]] = []
        self._sequence = itertools.count()
        self._last_id = 0
        self._node_numbers = itertools.count(1)
        self._recoveries: dict[int, Callable[[], object]] = {}
        self._assignments = assignment.build(self.state)
        self.group_size = 2 if scenario.is_limited else sys.maxsize
        self._reconciliation = Reconciliation(self.group_size)
        self._detector = FailureDetector()
        self._away: dict[str, tuple[int, datetime]] = {}
        """The nodes whose agents are restarting: which leader knows, and until when it waits."""
        self._look_due = False
        self._in_flight = False
        self._awaits: frozenset[int] = frozenset()
        """The indexes that wake the leader once all nodes have applied one of them."""
        self._decided_index = 0
        """The state index up to which the invariants on decisions are known to hold."""

    def start(self) -> None:
        """Creates the cluster with its nodes, and elects a leader."""
        first = self._new_node()
        cluster = a_cluster(task_history=self.scenario.task_history)
        self.apply(c.CreateCluster(cluster=cluster, node=first))
        self.workers[first.id] = Worker(self, first.id)
        for _ in range(self.scenario.nodes - 1):
            self.add_node()
        self._elect()

    def end_faults(self) -> None:
        """Brings back all hosts, the registry and a leader, and ends all backups."""
        self.say("the faults end")
        self.calm, self.acted_at = True, self.now
        for key in list(self._recoveries):
            self._recover(key)
        self._elect()

    @property
    def has_failures(self) -> bool:
        """True while tasks and checks fail at random."""
        return self.scenario.tasks_fail and not self.calm

    # ---- time

    @property
    def _clock(self) -> float:
        return (self.now - NOON).total_seconds()

    def after(self, delay: timedelta, action: Callable[[], object]) -> None:
        """Schedules an action after a delay."""
        heapq.heappush(self._events, (self.now + delay, next(self._sequence), action))

    def for_a_while(self, seconds: float, recover: Callable[[], object]) -> None:
        """Schedules the end of a fault, which comes earlier if all faults end."""
        key = next(self._sequence)
        self._recoveries[key] = recover
        self.after(timedelta(seconds=seconds), lambda: self._recover(key))

    def _recover(self, key: int) -> None:
        if key in self._recoveries:
            self._recoveries.pop(key)()

    def run_for(self, duration: timedelta) -> None:
        """Runs the events of this period."""
        end = self.now + duration
        while self._events and self._events[0][0] <= end:
            self.now, _, action = heapq.heappop(self._events)
            action()
        self.now = end

    def delay(self, low: float, high: float) -> timedelta:
        """Returns a random delay between `low` and `high` seconds."""
        return timedelta(seconds=self.random.uniform(low, high))

    # ---- the log

    def new_id(self) -> str:
        """Returns an ID that has not been used."""
        self._last_id += 1
        return f"{self._last_id:05}"

    def request(self, command: c.Command) -> None:
        """Commits a user's command. Raises FailedPrecondition if it is rejected."""
        outcome = self.apply(command)
        if isinstance(outcome, c.Rejected):
            raise FailedPrecondition(outcome.message)

    def apply(self, command: c.Command, decided_on: ClusterState | None = None) -> c.Outcome:
        """Commits a command."""
        before = self.state
        self.state, outcome = apply(before, command)
        parts = command.commands if isinstance(command, c.Batch) else (command,)
        if any(_is_action(before, each) for each in parts):
            self.acted_at = self.now
            self.check(safety.valid_state(self.state))
        for observer in self.observers:
            observer.on_change(Change(before=before, after=self.state, decided_on=decided_on))
        self.look()
        for worker in self.workers.values():
            worker.tell_soon()
        return outcome

    def check(self, violations: Iterator[str]) -> None:
        """Fails if the generator yields a violation. The generator's name is the invariant's."""
        for message in violations:
            self.fail(violations.__name__, message)  # type: ignore[attr-defined]

    def fail(self, invariant: str, message: str) -> None:
        """Raises an InvariantError."""
        raise InvariantError(invariant, f"{invariant} at {self._clock:.3f} s: {message}")

    def say(self, text: str) -> None:
        """Writes a line to the simulation's log."""
        if self._log is not None:
            self._log(f"{self._clock:8.3f}  {text}")

    # ---- the leader

    def look(self) -> None:
        """Schedules a reconciliation. Several changes in a row cause only one."""
        if not self._look_due:
            self._look_due = True
            self.after(self.delay(0.0005, 0.003), self._lead)

    def _lead(self) -> None:
        self._look_due = False
        if not self.leads or self._in_flight:
            return
        inputs = self._inputs()
        decision = self._decide(inputs)
        self._awaits = decision.awaits
        self.requested_pulls |= {pull.key: pull for pull in decision.pulls}
        if decision.wake_at is not None and decision.wake_at <= self.now:
            self.fail("wake_up", f"the leader would wake at {decision.wake_at}, which has passed")
        if decision.commands:
            self._in_flight = True
            term, state, whole = self.term, self.state, not inputs.unreported
            self.check(self._truth().ground_truth(decision))
            self.after(
                self.delay(0.001, 0.02), lambda: self._commit(term, state, decision, whole=whole)
            )
        else:
            if not inputs.unreported and self.state.index != self._decided_index:
                self._decided_index = self.state.index
                self.check(safety.reconciled_state(self.state))
            self._wake_at(decision.wake_at)

    def _inputs(self) -> Inputs:
        sessions = [w for w in self.workers.values() if w.session == self.term]
        for worker in sessions:  # Sessions have no gaps here. `outages.py` simulates heartbeats.
            self._detector.excuse(worker.node_id, self._clock)
            self._detector.record_heartbeat(worker.node_id, self._clock)
        return Inputs(
            now=self.now,
            new_id=self.new_id,
            contacts=self._detector.check(self.state, self.now, self._clock),
            applied={w.node_id: w.carried for w in sessions},
            unreported=frozenset(
                self._detector.unreported({w.node_id for w in sessions if w.reported})
            ),
            prepulls=self.prepulls(),
            pulled={key: error for key, (error, _) in self.pulled.items()},
        )

    def _decide(self, inputs: Inputs) -> Decision:
        last_id = self._last_id
        decision = decisions.complete(self._reconciliation.steps(self.state, inputs))
        if self.scenario.compares:
            self._last_id = last_id
            full = decisions.complete(Reconciliation().steps(self.state, inputs))
            if full.commands != decision.commands or (not full.commands and full != decision):
                self.fail("incremental", "incremental and full reconciliation disagree")
        return decision

    def _truth(self) -> GroundTruth:
        return GroundTruth(
            state=self.state,
            now=self.now,
            workers=self.workers,
            excused_until=self._excused_until,
        )

    def _wake_at(self, moment: datetime | None) -> None:
        """Schedules a reconciliation at that time, unless something triggers one earlier."""
        before, self._wakes_at = self._wakes_at, moment
        if moment is not None and moment != before:
            self.after(moment - self.now, lambda: self._wake(moment))

    def _wake(self, moment: datetime) -> None:
        if self._wakes_at == moment:
            self.look()

    def _commit(
        self, term: int, decided_on: ClusterState, decision: Decision, *, whole: bool
    ) -> None:
        """Commits a decision. `whole` is true if it was made with no report outstanding."""
        is_risky = any(isinstance(command, _RISKY_STEPS) for command in decision.commands)
        if self.scenario.leaders_die and is_risky and not self.calm and term == self.term:
            self._fail_leader_at_step()
        if term == self.term:
            self._in_flight = False
        elif self.scenario.leaders_overlap:
            self.two_leaders = True
        else:
            return
        before = self.state
        for command in decision.commands if self._log is not None else ():
            self.say(f"leader {term}: {_summary(command)}")
        self.apply(c.Batch(commands=decision.commands), decided_on)
        if decided_on.index == before.index:
            continues = any(isinstance(each, _FIRST_HALVES) for each in decision.commands)
            if whole and not (self.scenario.is_limited or continues):
                self.check(safety.reconciled_state(self.state))
            if whole:
                self.check(safety.needless_stops(before, self.state))
            self.check(safety.parallelism(before, self.state))
        self.check(safety.ends(self.state))
        if not self.two_leaders:
            self.check(safety.overbooked(self.state))
            self.check(safety.one_task_in_stateful_slots(self.state))

    def _fail_leader_at_step(self) -> None:
        """Stops the leader before or just after its step is committed."""
        self.counts["leaders lost at a step"] += 1
        if self.random.random() < 0.3:
            self.change_leader()
        else:
            self.after(self.delay(0, 0.02), self.change_leader)

    def change_leader(self) -> None:
        """Stops the leader, and schedules an election."""
        if self.calm:
            return
        self.term += 1
        self.leads = False
        self._in_flight = False
        self.requested_pulls, self.pulled = {}, {}
        self.say("no leader")
        for worker in self.workers.values():
            worker.end_session()
        long = self.random.random() < 0.15
        self.after(self.delay(10, 30) if long else self.delay(0.1, 4), self._elect)

    def _elect(self) -> None:
        if self.leads:
            return
        self.term += 1
        self.leads = True
        ready = nodes.initial_heartbeats(self.state, self.now)
        self._detector = FailureDetector(self._clock, ready)
        self.say(f"leader {self.term}")
        for worker in self.workers.values():
            self._find_leader(worker)
        self.look()

    # ---- workers

    def carry(self, before: int, index: int) -> None:
        """Wakes the leader if a worker's applied index has passed one that it waits for."""
        if any(before < awaited <= index for awaited in self._awaits):
            self.look()

    def assignments(self) -> Assignments:
        """Returns the assignments for the latest state."""
        self._assignments = assignment.advance(self._assignments, self.state)
        return self._assignments

    def report(self, task_id: str, status: TaskStatus) -> None:
        """Delivers a worker's report to the leader, which writes it to the log."""
        self.say(f"{task_id} is {status.state.value} {status.health.value} {status.message}")
        self.apply(c.SetTaskStatus(task_id=task_id, status=status))

    def note_job_status(self, task: Task, status: TaskStatus) -> None:
        """Passes the real status of a job's task to the observers."""
        for observer in self.observers:
            observer.on_job_status(task, status)

    def note_missing_image(self, task: Task) -> None:
        """Tells the observers that a task cannot start for lack of an image."""
        for observer in self.observers:
            observer.on_missing_image(task)

    def pull(self, worker: Worker, containers: Iterable[TaskTemplate]) -> str:
        """Pulls the images that the containers need on a node. Returns the error, or ""."""
        for each in containers:
            if not self.can_pull(worker, each):
                return f"cannot pull image {each.image}"
            worker.images.add(each.image)
        return ""

    def can_pull(self, worker: Worker, container: TaskTemplate) -> bool:
        """Returns whether the node has the container's image, or can get it now."""
        asks_again = container.pull is PullPolicy.ALWAYS and not container.pushed
        if container.image in worker.images and not asks_again:
            return True
        if not container.pushed:
            return not self.registry_outages and not container.image.startswith("gone")
        holders = self.state.images[images.digest_of(container.image)].holders
        return any(each in self.workers and self.workers[each].connected for each in holders)

    def add_node(self) -> None:
        """Joins a new node."""
        node = self._new_node()
        self.workers[node.id] = Worker(self, node.id)
        self.apply(c.AddNode(node=node))
        self._find_leader(self.workers[node.id])

    def _new_node(self) -> Node:
        number = next(self._node_numbers)
        is_odd = number % 2 == 1
        address, subnet = allocator.allocate_mesh(a_cluster().spec, self.state.meshes())
        description = NodeDescription(
            cpus=4,
            memory=Bytes(4 * GIB),
            volume_drivers=("ceph", "local", "nfs"),
            bind_paths=("/srv",) if is_odd else (),
            allows=Allowances(host_network=True),
            features=ALL_FEATURES,
            devices=NodeDevices(groups=(DeviceGroup(kind=GPU_KIND, names=("0", "1")),)),
            floating_addresses=(FloatingAddress(address="192.0.2.100", since=self.now),),
        )
        return Node(
            id=f"n{number}",
            spec=NodeSpec(
                name=f"n{number}", labels={"zone": "north" if is_odd else "south"}, edge=is_odd
            ),
            description=description,
            mesh=NodeMesh(public_key=f"key {number}", endpoint="", address=address, subnet=subnet),
            status=NodeStatus(since=self.now),
            joined_at=self.now,
        )

    def _find_leader(self, worker: Worker) -> None:
        """Opens the worker's session after the time that it takes to find the leader."""
        self.after(self.delay(0.01, FINDS_LEADER_WITHIN), worker.open_session)

    def cut_off(self, worker: Worker, seconds: float) -> None:
        """Partitions a node for a while."""
        if worker.connected:
            if worker.session == self.term:
                self._detector.excuse(worker.node_id, self._clock)
            worker.disconnect()
            self.for_a_while(seconds, lambda: self._return(worker))
            self.look()

    def restart_agent(self, worker: Worker, seconds: float) -> None:
        """Restarts an agent, which announces it first."""
        if worker.session:
            until = self.now + nodes.RESTART_GRACE_PERIOD
            self._detector.excuse(worker.node_id, (until - NOON).total_seconds())
            self._away[worker.node_id] = (self.term, until)
            worker.disconnect()
            self.for_a_while(seconds, lambda: self._return(worker))

    def _excused_until(self, node_id: str) -> datetime:
        term, until = self._away.get(node_id, (0, self.now))
        return until if term == self.term else self.now

    def _return(self, worker: Worker) -> None:
        self._away.pop(worker.node_id, None)
        if worker.node_id in self.workers:
            worker.connect()
            self.say(f"{worker.node_id} is back")
            self._find_leader(worker)


def _is_action(state: ClusterState, command: c.Command) -> bool:
    """Returns false for the commands that a cluster may issue for as long as something waits."""
    if isinstance(command, c.SetRollout) and command.service in state.services:
        known = state.services[command.service].rollout
        return known is None or command.rollout != replace(known, progress_at=command.now)
    return not isinstance(command, c.SetTaskStatus | c.RecordAnalysis)


def _summary(command: c.Command) -> str:
    match command:
        case c.CreateTask():
            return f"create {command.task.id} r{command.task.revision}"
        case c.AssignTask():
            return f"assign {command.task_id} to {command.node_id}"
        case c.SetTaskDesired():
            verb = "drain" if command.desired is DesiredState.DRAINING else "stop"
            return f"{verb} {command.task_id}"
        case c.WithdrawTask():
            return f"{command.task_id} is withdrawn"
        case c.SetTaskStatus():
            return f"{command.task_id} {command.status.state.value}: {command.status.message}"
        case c.SetRollout():
            after = command.rollout
            where = f"{after.state.value} {after.phase.value} {after.step or ''}"
            what = f"batch {after.batch} weight {after.weight}"
            return f"rollout {after.id} {where} {what} {after.reason}"
        case c.SetNodeStatus():
            return f"{command.node_id} is {command.status.state.value}"
        case _:
            return str(command)
