"""Predicts the course of a rollout: which slot moves to which node, and in which batch.

The rollout runs in a simulation (`simulation.py`) in which everything succeeds, including every
analysis and promotion, and the controllers' decisions are recorded. The API calls this for every
apply, including dry runs.
"""

import sys
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from itertools import count

from warren.core.base import names
from warren.core.placement import preemption
from warren.core.placement.headroom import Headroom
from warren.core.plans.simulation import (
    Simulation,
    SimulationRound,
    TaskCreation,
    TaskStop,
    can_ignore_others,
    is_placed,
)
from warren.core.rollouts import actions, analyses, hooks, prepull, rolling, rollout
from warren.core.rollouts.contexts import RolloutContext, RolloutStep
from warren.model.errors import WarrenError
from warren.model.rollouts import AnalysisRecord, Rollout, RolloutPhase, RolloutState
from warren.model.services import HIDDEN, ServiceMode
from warren.model.tasks import Task, TaskState
from warren.model.units import format_duration
from warren.model.views import PlanMove, PlanStep, RolloutPlan
from warren.state.cluster import ClusterState
from warren.state.commands import RecordAnalysis, SetRollout

STEPS_MAX = 25
"""The maximum number of steps in a plan. Further steps would only repeat the pattern."""
_TRUNCATED = "and so on"
"""The title of the step that replaces all steps after `STEPS_MAX`."""
_ROUNDS_MAX = 2_000


def plan_rollout(state: ClusterState, name: str, now: datetime) -> RolloutPlan:
    """Returns the plan for the remainder of the service's active rollout."""
    return simulate(state, name, now)[0]


def is_truncated(plan: RolloutPlan) -> bool:
    """Returns whether the rollout goes on after the plan's last step."""
    return any(step.title == _TRUNCATED for step in plan.steps[-1:])


def simulate(state: ClusterState, name: str, now: datetime) -> tuple[RolloutPlan, ClusterState]:
    """Returns the result of `plan_rollout`, and the state in which the plan ends."""
    service = state.services[name]
    assert service.live_rollout is not None
    before = Headroom(state=state, service=service)
    pin = service.live_rollout.pin
    ids = count(1)
    simulation = Simulation(
        state, name, now, lambda: f"p{next(ids)}", ignore_other_services=can_ignore_others(state)
    )
    recorder = _RolloutRecorder(simulation)
    recorder.run()
    live = service.live_rollout
    context = recorder.initial_context
    plan = RolloutPlan(
        strategy=live.policy.strategy,
        from_revision=live.from_revision,
        to_revision=live.to_revision,
        replicas=context.replicas,
        steps=tuple(recorder.steps()),
        lowest=min([step.served for step in recorder.recorded], default=context.replicas),
        min_healthy=recorder.min_available,
        room=before.text(enough=not recorder.unplaced),
        enough=not recorder.unplaced,
        blocks=(*hooks.missing_jobs(state, live.policy), *recorder.blocks),
        pin=pin,
        mode=service.spec.mode,
        job_before=live.policy.before.job if live.prepares and live.policy.before else "",
        job_after=live.policy.after.job if live.policy.after else "",
    )
    return plan, simulation.state


@dataclass(slots=True)
class _RecordedStep:
    """A plan step that is still being recorded."""

    title: str
    key: object
    served: int
    weight: int | None = None
    moves: dict[int, PlanMove] = field(default_factory=dict)
    others: list[PlanMove] = field(default_factory=list)
    """The further moves of slots that have several, such as a stop and a pending task."""
    waits_for: str = ""


class _RolloutRecorder:
    """Simulates a successful rollout and records its steps."""

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        self._applied = dict.fromkeys(simulation.state.nodes, sys.maxsize)
        """The applied index of each node. In the simulation, nodes apply every change
        immediately.
        """
        self.recorded: list[_RecordedStep] = []
        self.blocks: list[str] = []
        self.unplaced = False
        self._replaced: set[str] = set()
        """The IDs of the tasks whose stop is part of a recorded replacement."""
        self._step: tuple[RolloutContext, RolloutStep] | None = None
        """The most recent decision, and the context that it was computed from."""
        self._idle_context: RolloutContext | None = None
        """The last context in which the tasks needed no action."""
        self.initial_context = self._cached_context = self._build_context()
        self.min_available = self.initial_context.min_available
        """The lowest minimum that applies. The default falls for each slot that finds no node."""

    def run(self) -> None:
        """Runs until the rollout finishes, is blocked, or exceeds the step limit."""
        self._simulation.start_all()
        self._run_rounds()
        self._record_capacity()

    def _run_rounds(self) -> None:
        for _ in range(_ROUNDS_MAX):
            live = self._simulation.service.live_rollout
            # Like the leader, this takes all steps that are possible before it changes a task.
            has_advanced = live is not None and self._advance(live)
            if len(self.recorded) > STEPS_MAX:
                return
            if self._step_tasks() or has_advanced:
                continue
            if live is None or not self._wait():
                return

    def steps(self) -> Iterator[PlanStep]:
        """Yields the plan's steps, omitting those with no moves and nothing to wait for."""
        for step in self.recorded[:STEPS_MAX]:
            if step.moves or step.waits_for:
                moves = tuple(sorted((*step.others, *step.moves.values()), key=lambda m: m.slot))
                yield PlanStep(
                    title=step.title,
                    weight=step.weight,
                    moves=moves,
                    served=step.served,
                    waits_for=step.waits_for,
                )
        if len(self.recorded) > STEPS_MAX:
            left = len(list(rolling.remaining(self._context())))
            yield PlanStep(
                title=_TRUNCATED,
                served=self._served(),
                waits_for=f"{names.count(left, 'slot')} left",
            )

    def _build_context(self) -> RolloutContext:
        simulation = self._simulation
        within, beyond = simulation.slot_groups()
        return RolloutContext(
            state=simulation.state,
            service=simulation.service,
            rollout=simulation.service.rollouts[-1],
            tasks=tuple(simulation.tasks),
            slots=within,
            beyond=beyond,
            now=simulation.now,
            applied=self._applied,
            simulated=True,
        )

    def _context(self) -> RolloutContext:
        """Returns the rollout context, which is cached per state and time."""
        known = self._cached_context
        if known.state is not self._simulation.state or known.now != self._simulation.now:
            self._cached_context = known = self._build_context()
        return known

    def _served(self) -> int:
        return self._context().served

    # ---- rollout steps

    def _next_step(self) -> RolloutStep:
        context = self._context()
        if self._step is None or self._step[0] is not context:
            self._step = (context, rollout.next_step(context))
        return self._step[1]

    def _advance(self, live: Rollout) -> bool:
        """Takes all possible steps. Like the leader, it decides them from the same state."""
        simulation, context, after = self._simulation, self._context(), self._next_step().rollout
        if after == live:
            return False
        for _ in range(_ROUNDS_MAX):
            early = None
            if after.batches and prepull.is_needed(simulation.state, simulation.service):
                early = simulation.step()  # Empty slots are filled while the first batch waits.
                context, after = self._context(), self._next_step().rollout
            self._set(live, after)
            if early is not None:
                self._record_round(early)
            live = simulation.service.rollouts[-1]
            step = rollout.next_step(replace(context, rollout=live))
            if (after := step.rollout) == live:
                break
        if step.wake_at is not None and not step.stalls:  # A timed wait needs no second look.
            self._step = (self._context(), step)
        return True

    def _set(self, before: Rollout, after: Rollout) -> None:
        self._record_step(after)
        name, version, now = (
            self._simulation.service.spec.name,
            before.version,
            self._simulation.now,
        )
        step = SetRollout(service=name, rollout=after, expected_version=version, now=now)
        self._simulation.apply([step])

    def _record_step(self, after: Rollout) -> None:
        """Starts a new plan step if the rollout has started one."""
        key = (after.phase, after.step, after.batches, bool(after.batch))
        if not self.recorded or (self.recorded[-1].key != key and after.live):
            title = _title(after)
            if self.recorded and not (self.recorded[-1].moves or self.recorded[-1].waits_for):
                self.recorded.pop()
            self._record_capacity()
            everything = self._context().replicas
            self.recorded.append(_RecordedStep(title, key, everything, after.weight))
        current = self.recorded[-1]
        if after.live:
            current.weight = after.weight
        if after.state is RolloutState.WAITING:
            current.waits_for = "promote"

    def _wait(self) -> bool:
        """Runs analyses, promotes, or advances the clock. Returns False if the rollout is
        blocked.
        """
        live = self._simulation.service.live_rollout
        assert live is not None
        if self._analyze() or self._promote(live):
            return True
        step = self._next_step()
        wake_at = None if step.stalls else step.wake_at
        if wake_at is None and live.next_at is not None and live.next_at > self._simulation.now:
            self._simulation.now = live.next_at  # The last batch's old tasks may free room.
            return True
        if wake_at is None:
            self.blocks.append(step.waits_for or "the rollout cannot continue")
            self.unplaced |= "no room" in step.waits_for or "pending" in step.waits_for
            return False
        if self.recorded:
            waited = format_duration(_rounded(wake_at - self._simulation.now))
            self.recorded[-1].waits_for = self.recorded[-1].waits_for or waited
        self._simulation.now = wake_at
        return True

    def _analyze(self) -> bool:
        simulation = self._simulation
        due, _ = analyses.due(simulation.state, simulation.now, [simulation.service])
        for check in due:
            before = check.before or AnalysisRecord(name=check.name, checked_at=simulation.now)
            record = analyses.record_result(before, good=True, output="", now=simulation.now)
            if self.recorded and check.before is None:
                known = self.recorded[-1].waits_for
                output = f"{known}, {check.name}" if known else check.name
                self.recorded[-1].waits_for = output
            name = simulation.service.spec.name
            simulation.apply(
                [RecordAnalysis(service=name, rollout_id=check.rollout_id, record=record)]
            )
        return bool(due)

    def _promote(self, live: Rollout) -> bool:
        if live.state is not RolloutState.WAITING:
            return False
        try:
            after = actions.promote(self._context())
        except WarrenError:
            return False
        self._set(live, after)
        return after != live

    # ---- tasks

    def _step_tasks(self) -> bool:
        """Advances the tasks by one round and records the moves. Returns whether anything
        changed.
        """
        context = self._context()
        if context is self._idle_context:
            return False
        found = self._simulation.step()
        if found is None:
            started = self._simulation.start_all()
            self._idle_context = None if started else context
            return started
        if found.ended:
            self._record_capacity()
        self._record_round(found)
        if not found.leaves_pending:
            self._simulation.start_all()
        return True

    def _record_placement(self, task: Task) -> None:
        """Records a task that was pending until a batch made room for it."""
        step = self.recorded[-1]
        for waited in (each.moves.get(task.slot) for each in self.recorded):
            if waited is not None and waited.action == "wait":
                block = _blocker_message(task, waited.message)
                if block in self.blocks:
                    self.blocks.remove(block)
                self.unplaced = bool(self.blocks)
        if task.slot in step.moves and step.moves[task.slot].action == "wait":
            del step.moves[task.slot]
            if stop := next(
                (m for m in step.others if (m.slot, m.action) == (task.slot, "stop")), None
            ):
                step.others.remove(stop)
                step.moves[task.slot] = stop
        others = (each for each in self._simulation.tasks if each.slot == task.slot)
        self._record_creation(task, [t for t in others if t.id != task.id and is_placed(t)])

    def _record_capacity(self) -> None:
        """Records the current step's lowest capacity. It is called after tasks stop and at the
        step's end.
        """
        if self.recorded:
            current = self.recorded[-1]
            current.served = min(current.served, self._served())
            if current.served < self.min_available:
                self.min_available = min(self.min_available, self._context().min_available)

    def _record_round(self, found: SimulationRound) -> None:
        if not self.recorded:
            live = self._simulation.service.live_rollout
            assert live is not None
            self._record_step(live)
        for stop in (each for each in found.moves if isinstance(each, TaskStop)):
            self._record_stop(stop.task, stop.others)
        created = {each.task.id: each for each in found.moves if isinstance(each, TaskCreation)}
        for creation in created.values():
            self._record_creation(creation.task, creation.old)
        for task in (each for each in found.placed if each.id not in created):
            self._record_placement(task)

    def _record_creation(self, task: Task, old: Sequence[Task]) -> None:
        step, move = self.recorded[-1], self._creation_move(task, old)
        known = step.moves.get(task.slot)
        if known is not None and known.action != "wait" and move.action != "stop_first":
            step.others.append(known)
        step.moves[task.slot] = move
        if move.action == "replace":
            self._replaced.add(old[0].id)

    def _creation_move(self, task: Task, old: Sequence[Task]) -> PlanMove:
        """Returns the move for a new task. It is `stop_first` if the old task was stopped before
        it.
        """
        known = self.recorded[-1].moves.get(task.slot)
        where = names.node_name(self._simulation.state, task)
        if task.status.state is TaskState.PENDING:
            self.unplaced = True
            self.blocks.append(_blocker_message(task, task.status.message))
            message = task.status.message
            return PlanMove(slot=task.slot, node=task.node, action="wait", message=message)
        origin = names.node_name(self._simulation.state, old[0]) if old else ""
        message = move_message(self._simulation.state, task)
        if known is not None and known.action == "stop":
            return replace(known, node=where, action="stop_first", message=message)
        live = self._simulation.service.live_rollout
        beside = live is not None and live.phase is not RolloutPhase.REPLACE
        action = "start" if beside or not old else "replace"
        return PlanMove(
            slot=task.slot, node=where, from_node=origin, action=action, message=message
        )

    def _record_stop(self, task: Task, others: Collection[Task]) -> None:
        step = self.recorded[-1]
        known = step.moves.get(task.slot)
        if task.id not in self._replaced:
            where = names.node_name(self._simulation.state, task)
            stop = PlanMove(slot=task.slot, from_node=where, action="stop")
            if known is None:
                step.moves[task.slot] = stop
            else:
                step.others.append(stop)
        elif known is not None and known.action == "replace" and not _has_ready_task(others):
            step.moves[task.slot] = replace(known, action="stop_first")


def _has_ready_task(tasks: Iterable[Task]) -> bool:
    return any(task.ready and task.wanted for task in tasks)


def _rounded(duration: timedelta) -> timedelta:
    return max(duration, timedelta(milliseconds=1))


def _title(after: Rollout) -> str:
    match after.phase:
        case RolloutPhase.STEP:
            return f"step {after.step}"
        case RolloutPhase.SURGE:
            return "new set"
        case RolloutPhase.TRIAL:
            return "smoke check"
        case RolloutPhase.SWITCHED:
            return "switch"
        case RolloutPhase.REPLACE:
            return f"batch {after.batches}" if after.batch else "old tasks"


def _blocker_message(task: Task, message: str) -> str:
    """Prefixes the message with the slot, unless the task is global and the message names its
    node.
    """
    return message if task.node else f"{names.slot(task)}: {message}"


def lines(plan: RolloutPlan) -> tuple[str, ...]:
    """Formats the plan as lines for the user."""
    output: list[str] = []
    if (pin := plan.pin) is not None:
        headers, cookies = (dict.fromkeys(each, HIDDEN) for each in (pin.headers, pin.cookies))
        clients = ", ".join(replace(pin, headers=headers, cookies=cookies).clients)
        output.append(f"pin  {clients} routed to the new tasks as soon as one is ready")
    if plan.job_before:
        output.append(f"before  job {plan.job_before} must succeed")
    for step in plan.steps:
        output += _step_lines(step, plan)
    if plan.job_after:
        output.append(f"after  job {plan.job_after} runs")
    output.append(
        f"lowest capacity {plan.lowest}/{plan.replicas}, minimum {plan.min_healthy} (min_healthy)"
    )
    output.append(f"resources  {plan.room}")
    output += [f"blocked  {block}" for block in dict.fromkeys(plan.blocks)]
    return tuple(output)


def _step_lines(step: PlanStep, plan: RolloutPlan) -> Iterator[str]:
    share = f"  {step.weight} %" if step.weight is not None else ""
    waits = _wait_suffix(step)
    if not step.moves:
        yield f"{step.title}{share}{waits}"
        return
    capacity = f"  capacity {step.served}/{plan.replicas}"
    for number, move in enumerate(step.moves):
        first = f"{step.title}{share}" if not number else " " * len(f"{step.title}{share}")
        last = f"{capacity}{waits}" if number == len(step.moves) - 1 else ""
        if plan.mode is ServiceMode.GLOBAL:
            slot = f"node {move.node or move.from_node}"
        else:
            slot = f"slot {move.slot}"
        yield f"{first}  {slot}  {describe_move(move, plan.mode)}{last}"


def _wait_suffix(step: PlanStep) -> str:
    if step.title == _TRUNCATED:
        return f"  {step.waits_for}"
    if step.waits_for == "promote":
        return "  then wait for promotion"
    return f"  then wait for {step.waits_for}" if step.waits_for else ""


def move_message(state: ClusterState, task: Task) -> str:
    """Returns why a new task stays pending, or which tasks it preempts, or ""."""
    if task.status.state is TaskState.PENDING:
        return task.status.message
    victims = [victim.name for victim in preemption.victims_of(state, task)]
    return f"preempting {names.format_list(victims)}" if victims else ""


def describe_move(move: PlanMove, mode: ServiceMode) -> str:
    """Describes a slot's move. The node is omitted for a global service, whose slot names it."""
    old, on = move.from_node, f" on {move.node or move.from_node}"
    moved = f" instead of {old}" if old not in ("", move.node) else ""
    beside = f" (alongside the task on {old})" if old else ""
    if mode is ServiceMode.GLOBAL:
        on, moved, beside = "", "", " (alongside the old task)" if old else ""
    note = f", {move.message}" if move.message else ""
    match move.action:
        case "start":
            return f"+task{on}{beside}{note}"
        case "replace":
            return f"replace{on}{moved} (start first)"
        case "stop_first":
            return f"replace{on}{moved} (stop first){note}"
        case "stop":
            return f"-task{on}"
        case _ if old:
            return f"replacement stays pending, the task on {old} keeps running: {move.message}"
        case _:
            return f"stays pending: {move.message}"
