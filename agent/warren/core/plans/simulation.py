"""Simulates the controllers on a copy of the state, assuming that everything succeeds.

The real controllers run and their commands are applied, so their rules are not duplicated. Every
new task that is placed becomes ready, and every stopped task ends. Only the tasks of one service
and those that they preempt are simulated. Plans run it step by step and describe the results.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.core.placement import loads, preemption, scheduler, slots
from warren.core.services import orchestrator
from warren.core.services.orchestrator import NewId
from warren.model.records import replace
from warren.model.services import Service
from warren.model.tasks import DesiredState, Health, Task, TaskState
from warren.state import maps
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import AssignTask, Batch, Command, CreateTask, SetTaskDesired

PENDING_TASKS_MAX = 100
"""The number of pending tasks up to which a plan also places those of other services. With more,
each call during a large deployment would repeat the scheduler's work on the entire backlog.
"""


@dataclass(frozen=True, slots=True)
class TaskCreation:
    """A task that was created in a slot, whether or not it was placed."""

    task: Task
    old: Sequence[Task]
    """The tasks that were placed in the slot before."""


@dataclass(frozen=True, slots=True)
class TaskStop:
    """A placed task that was stopped."""

    task: Task
    """The task before it was stopped."""
    others: Collection[Task]
    """The tasks that are in the slot now."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SimulationRound:
    """The results of one decision, before any new task became ready."""

    moves: Sequence[TaskCreation | TaskStop]
    """The created and stopped tasks, in the order of the decision's commands."""
    placed: Sequence[Task]
    """The tasks that were placed, including those that were already pending."""
    ended: bool
    """True if any task ended."""

    @property
    def leaves_pending(self) -> bool:
        """True if a new task found no node. The leader reacts to that before any task is ready."""
        created = (move.task for move in self.moves if isinstance(move, TaskCreation))
        return any(map(loads.is_pending, created))


class Simulation:
    """A simulation of one service and its tasks."""

    def __init__(
        self,
        state: ClusterState,
        name: str,
        now: datetime,
        new_id: NewId,
        *,
        ignore_other_services: bool,
    ) -> None:
        """Starts the simulation from `state`.

        With `ignore_other_services`, the pending tasks of other services are not scheduled, which
        would be slow over many rounds.
        """
        self.state = state
        self.now = now
        self._name = name
        self._new_id = new_id
        self._ignore_other_services = ignore_other_services
        self._placed_during = self.service.rollout
        """The service's rollout as it was when pending tasks were last placed."""
        self._tasks: dict[str, Task] = {}
        """The service's tasks by ID."""
        self._by_slot: defaultdict[int, dict[str, Task]] = defaultdict(dict)
        """The service's tasks by slot, then by ID."""
        self._in_transition: dict[str, Task] = {}
        """The tasks that have not reached their desired state."""
        self._changed: set[int] = set()
        """The slots whose tasks changed since they were last grouped."""
        for task in state.tasks_of(name):
            self._track(task)
        self._groups = slots.group_by_slot(state, self.service, self.tasks)
        self._grouped_state = state
        self._changed.clear()

    @property
    def service(self) -> Service:
        """Returns the service in the current simulated state."""
        return self.state.services[self._name]

    @property
    def tasks(self) -> Collection[Task]:
        """Returns the service's tasks."""
        return self._tasks.values()

    def slot_groups(self) -> slots.SlotGroups:
        """Returns the slots. They are cached per state, and only changed slots are recomputed."""
        if self._grouped_state is not self.state:
            if not self._can_regroup():
                self._groups = slots.group_by_slot(self.state, self.service, self.tasks)
            elif self._changed:
                changed = {slot: self._by_slot[slot].values() for slot in self._changed}
                self._groups = slots.regroup(self._groups, self.service, changed)
            self._grouped_state = self.state
            self._changed.clear()
        return self._groups

    def _can_regroup(self) -> bool:
        """Returns whether the slots can be updated incrementally.

        That requires consecutive slot numbers, which a global service does not have.
        """
        within, beyond = self._groups
        known = not self._changed or max(self._changed) <= len(within)
        return known and not beyond and not self.service.spec.is_global

    def apply(self, commands: Iterable[Command]) -> None:
        """Applies the commands, and updates the indexes for the service's changed tasks."""
        before = self.state
        self.state, _ = apply(before, Batch(commands=tuple(commands)))
        for task_id, was, task in maps.changes(before.tasks, self.state.tasks):
            if task is not None and task.service == self._name:
                self._track(task)
            elif was is not None and was.service == self._name:
                self._untrack(task_id)

    def step(self) -> SimulationRound | None:
        """Runs one round that creates, places and stops tasks. Returns None if there is nothing to
        do.
        """
        groups = self.slot_groups()
        decision = orchestrator.decide_slots(
            self.state, self.service, groups, self.now, self._new_id
        )
        if not decision.commands and not self._ending():
            return self._use_released_room()
        before = self._tasks_of(decision.commands)
        created = [each for each in decision.commands if isinstance(each, CreateTask)]
        self.apply(each for each in decision.commands if not isinstance(each, CreateTask))
        placed = self._place(created)
        ended = self._end_stopped()
        if ended:
            placed += self._place()
        while self._end_victims():
            placed += self._place()
        moves = tuple(self._moves(before, decision.commands))
        return SimulationRound(moves=moves, placed=placed, ended=ended)

    def _use_released_room(self) -> SimulationRound | None:
        """Places pending tasks if the rollout, which keeps room for a rollback, has moved on."""
        placed = self._place() if self.service.rollout is not self._placed_during else ()
        return SimulationRound(moves=(), placed=placed, ended=False) if placed else None

    def start_all(self) -> bool:
        """Marks the placed tasks as ready, as their workers would. Returns whether there were any.

        Tasks that have failed are skipped, because they are likely to keep failing.
        """
        starting = (TaskState.ASSIGNED, TaskState.PREPARING, TaskState.STARTING, TaskState.RUNNING)
        coming = {
            task.id: self._as_ready(task)
            for task in self._in_transition.values()
            if task.status.state in starting and not task.status.failures and not task.ready
        }
        self._change(coming)
        return bool(coming)

    def _as_ready(self, task: Task) -> Task:
        status = replace(
            task.status,
            state=TaskState.RUNNING,
            since=self.now,
            health=Health.NONE,
            address=task.status.address or "-",
        )
        return replace(task, status=status)

    def _tasks_of(self, commands: Iterable[Command]) -> Mapping[int, Mapping[str, Task]]:
        """Returns the current tasks in the slots that the commands affect."""
        created = {each.task.slot for each in commands if isinstance(each, CreateTask)}
        stopped = {self._tasks[c.task_id].slot for c in commands if isinstance(c, SetTaskDesired)}
        return {slot: self._by_slot[slot].copy() for slot in created | stopped}

    def _place(self, created: Sequence[CreateTask] = ()) -> list[Task]:
        """Creates the given tasks, and places them together with the pending ones.

        An unplaced task uses no resources, so creation and placement can be one state change.
        """
        self._placed_during = self.service.rollout
        waiting = (
            self._in_transition
            if self._ignore_other_services
            else loads.for_state(self.state).pending
        )
        pending = {task_id: task for task_id, task in waiting.items() if loads.is_pending(task)}
        pending |= {each.task.id: each.task for each in created}
        if not pending:
            return []
        commands = scheduler.decide(self.state, self.now, {self._name: pending}).commands
        self.apply([*created, *commands])
        placed = [each.task_id for each in commands if isinstance(each, AssignTask)]
        return [self._tasks[task_id] for task_id in placed if task_id in self._tasks]

    def _end_stopped(self) -> bool:
        """Ends the tasks that are stopping or draining. Returns whether there were any.

        Only the last task of a vacant slot stays in the state, for its successor's reservation.
        """
        stopping = self._ending()
        ended: dict[str, Task | None] = {}
        for task in stopping:
            self._untrack(task.id)
            is_vacant = not any(map(is_placed, self._by_slot[task.slot].values()))
            ended[task.id] = self._as_stopped(task) if is_vacant else None
        if ended:
            self.state = replace(self.state, tasks=maps.updated(self.state.tasks, ended))
        return bool(stopping)

    def _end_victims(self) -> bool:
        """Ends the tasks that pending ones have preempted. Returns whether there were any."""
        ended = {
            victim.id: self._as_stopped(victim)
            for task in self._in_transition.values()
            if task.preemption is not None and loads.is_pending(task)
            for victim in preemption.stopping_victims(self.state, task)
        }
        if ended:
            self.state = replace(self.state, tasks=maps.updated(self.state.tasks, ended))
        return bool(ended)

    def _ending(self) -> list[Task]:
        stopping = (
            t for t in self._in_transition.values() if t.desired is not DesiredState.RUNNING
        )
        return [task for task in stopping if not self._outlasts_delay(task)]

    def _outlasts_delay(self, task: Task) -> bool:
        """Returns whether the task will still be draining when the rollout's next batch starts."""
        rollout = self.service.live_rollout
        if rollout is None or rollout.next_at is None or task.draining_since is None:
            return False
        return self.now < rollout.next_at <= task.draining_since + task.template.drain_delay

    def _as_stopped(self, task: Task) -> Task:
        if task.status.state.terminal:
            return task
        status = replace(
            task.status, state=TaskState.STOPPED, since=self.now + timedelta.resolution
        )
        return replace(task, status=status, version=self.state.index + 1)

    def _moves(
        self, before: Mapping[int, Mapping[str, Task]], commands: Iterable[Command]
    ) -> Iterable[TaskCreation | TaskStop]:
        known = {task_id: task for tasks in before.values() for task_id, task in tasks.items()}
        for command in commands:
            match command:
                case CreateTask() if command.task.id in self._tasks:
                    task = self._tasks[command.task.id]
                    yield TaskCreation(
                        task, [t for t in before[task.slot].values() if is_placed(t)]
                    )
                case SetTaskDesired() if is_placed(known[command.task_id]):
                    task = known[command.task_id]
                    yield TaskStop(task, tuple(self._by_slot[task.slot].values()))
                case _:
                    pass

    def _change(self, tasks: Mapping[str, Task]) -> None:
        """Replaces the given tasks of the service."""
        if tasks:
            self.state = replace(self.state, tasks=maps.updated(self.state.tasks, tasks))
        for task in tasks.values():
            self._track(task)

    def _track(self, task: Task) -> None:
        self._tasks[task.id] = self._by_slot[task.slot][task.id] = task
        self._changed.add(task.slot)
        if _is_in_transition(task):
            self._in_transition[task.id] = task
        else:
            self._in_transition.pop(task.id, None)

    def _untrack(self, task_id: str) -> None:
        slot = self._tasks.pop(task_id).slot
        del self._by_slot[slot][task_id]
        self._in_transition.pop(task_id, None)
        self._changed.add(slot)


def can_ignore_others(state: ClusterState) -> bool:
    """Returns whether no task is pending, or too many are for a plan to place them."""
    return not 0 < len(loads.for_state(state).pending) <= PENDING_TASKS_MAX


def is_placed(task: Task) -> bool:
    """Returns whether the task is desired to run and has a node."""
    return task.wanted and task.status.state is not TaskState.PENDING


def _is_in_transition(task: Task) -> bool:
    if task.desired is not DesiredState.RUNNING:
        return True
    return not task.ready and not task.status.state.terminal
