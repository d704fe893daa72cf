"""Simulates a worker: its processes, its session with the leader, and its traffic rules.

It behaves like `warren.worker`, on virtual time. It reports first in each session, follows the
assignment and its deltas, applies rules after a delay and acknowledges them, restarts processes
that exit, and drains and stops tasks on request. Its last assignment survives the loss of every
session. Its processes and kernel rules survive an agent restart.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from random import Random
from typing import Protocol

from warren.core.assignments import assignment_deltas
from warren.core.assignments.assignment import Assignments
from warren.core.tasks import endpoints, interruptions
from warren.model import containers
from warren.model.assignments import Assignment, AssignmentDelta, ServiceTraffic
from warren.model.services import RestartCondition, TaskTemplate
from warren.model.tasks import DesiredState, Health, Task, TaskState, TaskStatus

from tests.simulation.leader import safety

REPORT_DELAY = timedelta(milliseconds=5)


class World(Protocol):
    """The parts of the simulation that a worker uses."""

    random: Random
    calm: bool
    is_punctual: bool
    leads: bool
    term: int

    @property
    def now(self) -> datetime: ...

    @property
    def has_failures(self) -> bool: ...

    def after(self, delay: timedelta, action: Callable[[], object]) -> None: ...
    def delay(self, low: float, high: float) -> timedelta: ...
    def say(self, text: str) -> None: ...
    def check(self, violations: Iterator[str]) -> None: ...
    def fail(self, invariant: str, message: str) -> None: ...
    def pull(self, worker: "Worker", containers: Iterable[TaskTemplate]) -> str: ...
    def can_pull(self, worker: "Worker", container: TaskTemplate) -> bool: ...
    def note_missing_image(self, task: Task) -> None: ...
    def report(self, task_id: str, status: TaskStatus) -> None: ...
    def note_job_status(self, task: Task, status: TaskStatus) -> None: ...
    def assignments(self) -> Assignments: ...
    def look(self) -> None: ...
    def carry(self, before: int, index: int) -> None: ...


@dataclass(slots=True, kw_only=True)
class Process:
    """A task on a worker, as the worker sees it."""

    task: Task
    status: TaskStatus
    stopping: bool = False


class Worker:
    """A simulated host. It keeps running when partitioned, and loses its processes and rules in a
    crash.
    """

    def __init__(self, world: World, node_id: str) -> None:
        self._world = world
        self.node_id = node_id
        self.connected = True
        self.connected_since = world.now
        self.session = 0
        """The term of the leader that the worker has a session with, or 0 if it has none."""
        self.reported = False
        """True if the leader has received the worker's task statuses in this session."""
        self.processes: dict[str, Process] = {}
        self.images: set[str] = set()
        self.job_statuses: dict[str, TaskStatus] = {}
        """The last status of each job task, stored on disk."""
        self.known: Assignment | None = None
        """The last assignment, stored on disk."""
        self.rules: Mapping[str, ServiceTraffic] = {}
        """The traffic rules in the kernel."""
        self.carried = 0
        """The applied index, as known to the leader."""
        self._told: Assignments | None = None
        self._told_index = 0
        self._acknowledged = 0
        self._tell_due = False
        self._in_flight = False
        self._sessions = 0

    # ---- sessions

    def open_session(self) -> None:
        """Sends Hello and then all task statuses. The leader sends nothing before that."""
        if not self.connected or not self._world.leads or self.session == self._world.term:
            return
        self.session = self._world.term
        self._sessions += 1
        self._told, self._told_index, self._acknowledged, self.carried = None, 0, 0, 0
        self._in_flight = False
        self._world.look()
        for process in self.processes.values():
            self._report(process.task.id, process.status)
        self._in_session(REPORT_DELAY, self._note_reported)

    def end_session(self) -> None:
        """Handles the loss of the session's stream."""
        self.session = 0
        self.reported = False

    def disconnect(self) -> None:
        """Partitions the worker from everything."""
        self.connected = False
        self.end_session()

    def lose_power(self) -> None:
        """Ends all processes, and clears the rules."""
        self.processes.clear()
        self.rules = {}

    def connect(self) -> None:
        """Makes the worker reachable again."""
        self.connected = True
        self.connected_since = self._world.now

    def _note_reported(self) -> None:
        self.reported = True
        self._world.look()
        self.tell_soon()

    def _in_session(self, delay: timedelta, action: Callable[[], None]) -> None:
        """Schedules an action, which is dropped if the session ends first."""
        number = self._sessions

        def act() -> None:
            if self.session and self._sessions == number:
                action()

        self._world.after(delay, act)

    def _report(self, task_id: str, status: TaskStatus) -> None:
        """Reports a status. If the session ends first, the next session reports it."""
        self._in_session(REPORT_DELAY, lambda: self._world.report(task_id, status))

    # ---- assignments

    def tell_soon(self) -> None:
        """Schedules the leader's check of whether a state change affects this node."""
        if not self._tell_due and not self._in_flight and self.reported:
            self._tell_due = True
            self._world.after(self._world.delay(0.0005, 0.005), self._tell)

    def _tell(self) -> None:
        self._tell_due = False
        newest = self._world.assignments()
        if not self.reported or self._in_flight or self.node_id not in newest.state.nodes:
            return
        message = self._message(newest)
        self._told = newest
        if message is not None:
            self._told_index = newest.index
            self._in_flight = True
            arrival = self._world.delay(0.001, 0.02)
            self._in_session(arrival, lambda: self._hear(message, newest))
        self._note_carried()

    def _message(self, newest: Assignments) -> Assignment | AssignmentDelta | None:
        told = self._told
        if told is None or assignment_deltas.needs_full_assignment(
            told, newest, self.node_id, incremental=True
        ):
            return newest.of(self.node_id)
        services = assignment_deltas.services_delta(told, newest, incremental=True)
        peers = assignment_deltas.peers_delta(told, newest)
        delta = replace(
            assignment_deltas.node_delta(told, newest, self.node_id),
            base=self._told_index,
            services=services.services,
            services_gone=services.services_gone,
            endpoint_changes=services.endpoint_changes,
            peers=tuple(peer for peer in peers.peers if peer.node_id != self.node_id),
            peers_gone=peers.peers_gone,
        )
        return None if assignment_deltas.is_empty_delta(delta) else delta

    def _hear(self, message: Assignment | AssignmentDelta, told: Assignments) -> None:
        self._in_flight = False
        if isinstance(message, Assignment):
            self.known = assignment_deltas.reuse_unchanged(self.known, message)
        else:
            assert self.known is not None, "a delta follows a full assignment"
            self.known = assignment_deltas.apply_delta(self.known, message)
        if self.known != told.of(self.node_id):
            self._world.fail("assignment", f"{self.node_id} received an incorrect assignment")
        self._world.check(safety.stray_endpoints(told.state, self.known))
        for task_id in self.processes.keys() - {task.id for task in self.known.tasks}:
            del self.processes[task_id]
        for task in self.known.tasks:
            self._follow(task)
        index = self.known.index
        slow = self._world.has_failures and self._world.random.random() < 0.02
        delay = self._world.delay(0.5, 6) if slow else self._world.delay(0.001, 0.02)
        number = self._sessions
        self._world.after(delay, lambda: self._carry(index, number))
        self.tell_soon()

    def _carry(self, index: int, session: int) -> None:
        """Applies the latest assignment to the kernel rules, and acknowledges it in its session."""
        assert self.known is not None, "only a known assignment is applied"
        self._set_rules()
        if self.session and self._sessions == session:
            self._in_session(REPORT_DELAY, lambda: self._acknowledge(index))

    def _acknowledge(self, index: int) -> None:
        self._acknowledged = max(self._acknowledged, index)
        self._note_carried()

    def _note_carried(self) -> None:
        assert self._told is not None, "an assignment is sent before it is applied"
        quiet = self._acknowledged >= self._told_index > 0
        index = self._told.index if quiet else self._acknowledged
        if index > self.carried:
            before, self.carried = self.carried, index
            self._world.carry(before, index)

    def _set_rules(self) -> None:
        """Sets the rules from the latest assignment and the status of the local tasks."""
        if self.known is not None:
            statuses = {task_id: each.status for task_id, each in self.processes.items()}
            self.rules = endpoints.with_local_statuses(
                self.known, self.node_id, statuses, self.rules
            )

    def sends_to(self, task: Task) -> bool:
        """Returns true if new connections from this node to the service may reach the task."""
        traffic = self.rules.get(task.service)
        return traffic is not None and any(e.task_id == task.id for e in traffic.endpoints)

    # ---- processes

    @property
    def is_busy(self) -> bool:
        """True while a task that will succeed is starting, or a job is running."""
        live = (each for each in self.processes.values() if not each.status.state.terminal)
        return any(each.task.run or self._is_starting(each) for each in live)

    def _is_starting(self, process: Process) -> bool:
        status, template = process.status, process.task.template
        is_up = status.state is TaskState.RUNNING and status.health is not Health.STARTING
        works = template.image.startswith(("good", "late")) and self._world.can_pull(self, template)
        return works and not is_up

    def _follow(self, task: Task) -> None:
        process = self.processes.get(task.id)
        if task.status.state.terminal:
            self.processes.pop(task.id, None)
            return
        if process is None:
            if task.wanted:
                self._take(task)
            else:
                self._report(task.id, replace(task.status, state=TaskState.STOPPED))
            return
        process.task = task
        if task.wanted or process.stopping or process.status.state.terminal:
            return
        runs = process.status.state is TaskState.RUNNING
        if task.desired is DesiredState.DRAINING and runs:
            return
        self._world.check(safety.early_stop_signal(task, process.status, self._world.now))
        process.stopping = True
        self._world.after(self._duration(3, usual=0.2), lambda: self._ended(process))

    def _become(self, process: Process, state: TaskState, **values: object) -> None:
        status = replace(process.status, state=state, since=self._world.now)
        process.status = replace(status, **values)  # type: ignore[arg-type]
        if process.task.run:
            self.job_statuses[process.task.id] = process.status
            self._world.note_job_status(process.task, process.status)
        self._set_rules()
        self._report(process.task.id, process.status)

    def _take(self, task: Task) -> None:
        kept = self.job_statuses.get(task.id, task.status)
        process = self.processes[task.id] = Process(task=task, status=kept)
        if kept.state.terminal:
            self._report(task.id, kept)
            return
        if task.run and interruptions.is_interrupted(None, started=kept.state is TaskState.RUNNING):
            self._become(process, TaskState.LOST, failures=kept.failures + 1, address="")
            return
        self._become(process, TaskState.PREPARING)
        self._world.after(self._duration(1, usual=4), lambda: self._started(process))

    def _duration(self, longest: float, *, usual: float) -> timedelta:
        world = self._world
        return timedelta(seconds=usual) if world.is_punctual else world.delay(0.05, longest)

    def _is_current(self, process: Process) -> bool:
        return self.processes.get(process.task.id) is process

    def _started(self, process: Process) -> None:
        if process.stopping or not self._is_current(process):
            return
        world = self._world
        image = process.task.template.image
        if problem := world.pull(self, containers.containers_of(process.task.template)):
            world.note_missing_image(process.task)
            self._failed(process, problem)
            return
        if image.startswith("bad") or (world.has_failures and world.random.random() < 0.1):
            self._failed(process)
            return
        checked = process.task.template.health is not None
        health = Health.STARTING if checked else Health.NONE
        address = f"10.88.0.{world.random.randrange(1, 255)}"
        self._become(process, TaskState.RUNNING, address=address, health=health, message="")
        since = process.status.since
        if checked and not image.startswith("sick"):
            world.after(self._duration(4, usual=0), lambda: self._checked(process, since))
        if image.startswith(("late", "sick")):
            world.after(world.delay(1, 8), lambda: self._turned_bad(process, since))
        if process.task.run:
            world.after(world.delay(0.2, 20), lambda: self._completed(process, since))
        if world.has_failures and world.random.random() < 0.1:
            world.after(world.delay(0.1, 30), lambda: self._crashed(process, since))

    def _checked(self, process: Process, since: datetime) -> None:
        """Finishes the first health checks of an attempt, which usually pass."""
        if process.status.since != since or process.stopping or not self._is_current(process):
            return
        if self._world.has_failures and self._world.random.random() < 0.1:
            self._crashed(process, since)
            return
        process.status = replace(process.status, health=Health.HEALTHY)
        self._set_rules()
        self._report(process.task.id, process.status)

    def _crashed(self, process: Process, since: datetime) -> None:
        ended = process.stopping or not self._is_current(process)
        if self._world.calm or ended or process.status.since != since:
            return
        if process.task.desired is DesiredState.RUNNING:
            self._failed(process)
        else:
            self._ended(process)

    def _completed(self, process: Process, since: datetime) -> None:
        """Completes a job's task. Workers count this exit, too."""
        ended = process.stopping or not self._is_current(process)
        if not ended and process.status.since == since:
            failures = process.status.failures + 1
            self._become(process, TaskState.COMPLETE, failures=failures, exit_code=0, address="")

    def _turned_bad(self, process: Process, since: datetime) -> None:
        """Fails a task whose image works only for a while, or until enough health checks fail.

        A task that looked healthy when the faults ended stays healthy. Otherwise the cluster would
        never become idle if the task stays because its replacement cannot be placed.
        """
        ended = process.stopping or not self._is_current(process)
        if self._world.calm and process.status.health is not Health.STARTING:
            return
        if not ended and process.status.since == since:
            self._failed(process)

    def _failed(self, process: Process, message: str = "exit code 1") -> None:
        failures = process.status.failures + 1
        policy = process.task.template.restart
        most = policy.max_attempts
        for_good = (most and failures > most) or policy.condition is RestartCondition.NONE
        self._become(
            process,
            TaskState.FAILED if for_good else TaskState.RESTARTING,
            failures=failures,
            message=message,
            exit_code=1,
            address="",
            health=Health.NONE,
        )
        if not for_good:
            backoff = timedelta(seconds=2 ** min(failures - 1, 6))
            self._world.after(backoff, lambda: self._started(process))

    def _ended(self, process: Process) -> None:
        if self._is_current(process) and not process.status.state.terminal:
            self._become(process, TaskState.STOPPED, address="", health=Health.NONE)
