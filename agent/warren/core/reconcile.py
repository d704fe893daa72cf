"""Runs all controllers on a state, and returns the commands to propose and when to run again.

The leader's loop calls this whenever the state or a worker's liveness changes, and at `wake_at`.
Each controller sees the effects of the previous ones, so losing a node, creating the replacement
task and placing it are one log entry. A settled state produces no commands.

A service is idle if it has no active rollout, each slot has a ready task of the current revision,
and there is nothing to garbage-collect. It then needs no decision until it, one of its tasks or one
of their nodes changes. A job is idle if it has no tasks, active runs or schedule. Most services are
idle most of the time, and a caller that reuses a `Reconciliation` pays only for the others.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from datetime import datetime

from warren.core import index, orchestrator, reaper
from warren.core.cluster import mesh, nodes
from warren.core.decisions import Decision, earliest
from warren.core.index import TaskIndex, TasksByService
from warren.core.jobs import cron, runs
from warren.core.placement import eligibility, scheduler
from warren.core.rollouts import rollout
from warren.core.rollouts.prepull import PrepullStatus
from warren.core.traffic import drain, vips
from warren.model.nodes import Node
from warren.model.services import Service
from warren.model.tasks import Task
from warren.state import maps
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, Command
from warren.state.versions import COMMANDS_VERSION

__all__ = ["Decision", "Reconciliation", "reconcile"]


def reconcile(
    state: ClusterState,
    now: datetime,
    new_id: Callable[[], str],
    contacts: nodes.Contacts,
    applied: Mapping[str, int] | None = None,
    unreported: Collection[str] = (),
) -> Decision:
    """Returns all commands that the state requires at `now`. See `Reconciliation.decide`."""
    return Reconciliation().decide(state, now, new_id, contacts, applied, unreported)


class Reconciliation:
    """Computes the same result as `reconcile`, but faster, because it remembers idle services."""

    def __init__(self) -> None:
        self._index: TaskIndex | None = None
        self._active: TasksByService = {}

    def decide(
        self,
        state: ClusterState,
        now: datetime,
        new_id: Callable[[], str],
        contacts: nodes.Contacts,
        applied: Mapping[str, int] | None = None,
        unreported: Collection[str] = (),
        prepulls: Mapping[str, PrepullStatus] | None = None,
        commands_version: int = COMMANDS_VERSION,
    ) -> Decision:
        """Returns all commands that the state requires at `now`.

        `contacts` is what the leader knows about the heartbeats of the nodes in `state`.

        `applied` is the log index that each worker has applied to its traffic rules. `unreported`
        holds the nodes that this leader knows only from the log, because their workers have not
        reported to it yet. `prepulls` holds the rollouts that wait for their image, by ID.
        `commands_version` is the newest version of the command set that all managers support.
        """
        if state.cluster is None:
            return Decision()
        known = self._refresh(state)
        among = self._active
        commands: list[Command] = []
        wake_ups: list[datetime | None] = []
        awaits: frozenset[int] = frozenset()
        controllers: tuple[Callable[[ClusterState], Decision], ...] = (
            lambda state: nodes.decide(state, now, contacts),
            lambda state: vips.decide(state, among),
            lambda state: rollout.decide(state, now, applied or {}, unreported, among, prepulls),
            lambda state: orchestrator.decide(state, now, new_id, unreported, among),
            lambda state: cron.decide(state, now, among, commands_version),
            lambda state: runs.decide(state, now, new_id, among),
            lambda state: drain.decide(state, now, applied or {}, among),
            lambda state: mesh.decide(state, now, applied or {}),
            lambda state: scheduler.decide(state, now, among),
            lambda state: reaper.decide(state, now, among),
        )
        for decide in controllers:
            decision = decide(state)
            commands.extend(decision.commands)
            wake_ups.append(decision.wake_at)
            awaits |= decision.awaits
            if decision.commands:
                state, _ = apply(state, Batch(commands=decision.commands))
                known, affected = _advance(known, state)
                among = _tasks(known, (*among, *affected))
        return Decision(commands=tuple(commands), wake_at=earliest(wake_ups), awaits=awaits)

    @property
    def active_services(self) -> tuple[str, ...]:
        """Returns the sorted names of the services that were not idle."""
        return tuple(sorted(self._active))

    def _refresh(self, state: ClusterState) -> TaskIndex:
        """Updates the index for the state, and determines which services are not idle."""
        names: Iterable[str]
        if self._index is None:
            known, names = index.build(state), state.services
        else:
            known, affected = _advance(self._index, state)
            names = {**self._active, **affected}
        candidates = _tasks(known, names)
        self._index = known
        self._active = {
            name: tasks
            for name, tasks in candidates.items()
            if not _is_idle(state, state.services[name], tasks)
        }
        return known


def _advance(before: TaskIndex, state: ClusterState) -> tuple[TaskIndex, dict[str, None]]:
    """Extends `index.advance` to include all global services when any node's eligibility may
    change.
    """
    known, affected = index.advance(before, state, node_key=eligibility.is_leaving)
    old, new = before.state.nodes, state.nodes
    changed = maps.changed_keys(old, new) if old is not new else ()
    if any(_eligibility_key(old.get(each)) != _eligibility_key(new.get(each)) for each in changed):
        affected |= {name: None for name, each in state.services.items() if each.spec.is_global}
    return known, affected


def _eligibility_key(node: Node | None) -> object:
    """Returns the node attributes that determine its eligibility."""
    return node and (node.spec, node.status.state, node.description)


def _tasks(known: TaskIndex, names: Iterable[str]) -> TasksByService:
    services = known.state.services
    return {name: known.tasks_of.get(name, {}) for name in names if name in services}


def _is_idle(state: ClusterState, service: Service, tasks: Mapping[str, Task]) -> bool:
    if service.live_rollout is not None:
        return False
    if service.removing or not service.vip:
        return False
    if service.spec.is_job:
        return service.calendar is None and not service.live_runs and not tasks
    within = eligibility.slot_numbers(state, service, tasks.values())
    live = [task for task in tasks.values() if not task.status.state.terminal]
    if service.spec.is_global:
        on = (state.nodes.get(task.node_id) for task in live if task.slot not in within)
        if any(node is not None and eligibility.holds_global_tasks(state, node) for node in on):
            return False  # The global task is waiting for the tasks of other services.
        live = [t for t in live if t.slot in within or not eligibility.is_held(state, service, t)]
    if len(live) != len(within):
        return False
    if not all(_is_settled(service, task, state.nodes.get(task.node_id)) for task in live):
        return False
    if any(task.slot not in within for task in live):
        return False
    if len({task.slot for task in live}) != len(live):
        return False
    if len(live) == len(tasks):
        return True
    # The orchestrator may have to record that an ended task is outside of all slots, and the reaper
    # may have to delete some. Both can depend on the time.
    ended = (task for task in tasks.values() if task.status.state.terminal)
    return all(task.slot in within for task in ended) and (
        reaper.decide_service(state, service, tasks.values(), service.updated_at) == Decision()
    )


def _is_settled(service: Service, task: Task, node: Node | None) -> bool:
    return (
        task.wanted
        and task.ready
        and not task.leaving
        and task.revision == service.revision
        and not eligibility.is_leaving(node)
    )
