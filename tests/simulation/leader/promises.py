"""Checks the invariants of ARCHITECTURE.md that span several decisions.

The observer remembers which slots lost their task and why, which revisions have been ready, and
which rollouts have had their dependencies met. It derives that from the log alone.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime

from warren.core.placement import dependencies, filters, loads, reservations
from warren.core.placement.slots import has_ended_permanently
from warren.model import containers, slot_templates
from warren.model.nodes import NodeState
from warren.model.rollouts import RolloutPhase, RolloutState
from warren.model.services import Service, SlotOrder, TaskTemplate
from warren.model.tasks import Task, TaskState
from warren.model.volumes import Volume
from warren.state import maps, mounts
from warren.state.cluster import ClusterState

from tests.simulation.leader import safety
from tests.simulation.leader.cluster import Change, Cluster, Observer

SlotKey = tuple[str, int]


@dataclass(frozen=True, slots=True, kw_only=True)
class _Vacancy:
    """A slot that has lost its task."""

    task: Task
    is_promised: bool
    """True if the cluster stopped a ready task of its own accord, so a successor must follow."""
    is_given_up: bool
    """True if the task was preempted or has ended permanently, so its room is free."""
    circumstances: object
    """What the promise depends on. A later fault or request may prevent the successor."""


class PromiseObserver(Observer):
    """Checks each change against what has happened before."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._vacancies: dict[SlotKey, _Vacancy] = {}
        self._successors: dict[str, _Vacancy] = {}
        """The vacancy that each task has filled, by task ID."""
        self._added: set[SlotKey] = set()
        """The slots that scaling has added, until they get a task."""
        self._was_ready: set[tuple[str, datetime, int]] = set()
        self._cleared: set[str] = set()
        """The IDs of the rollouts whose dependencies have been met."""

    def on_change(self, change: Change) -> None:
        before, after, check = change.before, change.after, self._cluster.check
        changed = [(was, task) for _, was, task in maps.changes(before.tasks, after.tasks) if task]
        placed = [task for was, task in changed if task.node_id and not (was and was.node_id)]
        self._note_services(change)
        if change.is_fresh_decision and not self._cluster.two_leaders:
            emptied = {key for key, each in self._vacancies.items() if self._holds(each, after)}
            check(safety.capacity(before, after, emptied))
            check(self.pinned_task_keeps_its_room(change, placed))
            check(self.successor_node_has_pulled(after, placed))
            check(self.revision_waits_for_its_start(change, placed))
            check(self.slots_start_in_order(change, [task for was, task in changed if not was]))
            check(serving_set_is_placed_first(change, placed))
            check(slot_volumes_stay_apart(change))
        self._note_tasks(change, changed, placed)
        if change.is_fresh_decision and not self._cluster.two_leaders:
            check(self.successor_has_a_node(after))
            check(self.replacement_does_not_wait(after))
        check(self.complete_revision_was_ready(change))

    def on_missing_image(self, task: Task) -> None:
        vacancy = self._successors.pop(task.id, None)
        if vacancy is not None and self._holds(vacancy, self._cluster.state):
            message = f"{vacancy.task.id} was stopped for {task.id}, which has no image"
            self._cluster.fail("successor_has_its_image", message)

    # ---- invariants

    def successor_has_a_node(self, state: ClusterState) -> Iterator[str]:
        """Checks that a slot whose ready task the cluster has stopped gets another one."""
        for (name, slot), vacancy in self._vacancies.items():
            tasks = [t for t in state.tasks_of(name) if not t.status.state.terminal]
            if not self._holds(vacancy, state) or _has_stopping_task(state):
                continue
            for task in tasks:
                is_blocked = mounts.blocking_move(state, task.template) or not task.status.message
                if task.slot == slot and not is_blocked:
                    why = task.status.message
                    yield f"{vacancy.task.id} was stopped, but {task.id} is pending: {why}"

    def successor_node_has_pulled(self, state: ClusterState, placed: list[Task]) -> Iterator[str]:
        """Checks that a promised successor is placed on a node that has its images.

        A request may have given the slot another revision than the one that its task stopped for.
        """
        for task in placed:
            vacancy = self._vacancies.get((task.service, task.slot))
            if vacancy is not None and self._holds(vacancy, state):
                nomination = state.tasks.get(vacancy.task.id, vacancy.task).nomination
                if nomination is not None and nomination.revision != task.revision:
                    continue
                present = self._cluster.workers[task.node_id].images
                if not present.issuperset(containers.all_images(task.template)):
                    yield f"{task.id} follows {vacancy.task.id} on {task.node_id} without a pull"

    def pinned_task_keeps_its_room(self, change: Change, placed: list[Task]) -> Iterator[str]:
        """Checks that no task takes the room of a slot that waits for the node of its volume."""
        before, after = change.before, change.after
        for (name, slot), vacancy in self._vacancies.items() if placed else ():
            service, node_id = after.services[name], vacancy.task.node_id
            others = [
                t for t in placed if t.node_id == node_id and (t.service, t.slot) != (name, slot)
            ]
            successor = next((t for t in after.tasks_of(name) if t.slot == slot and t.wanted), None)
            if not others or vacancy.is_given_up or (successor is not None and successor.node_id):
                continue
            template = successor.template if successor else vacancy.task.template
            if successor is None and service.live_rollout is not None:
                continue  # Its revision is not known yet.
            is_tied = any(tie.node_id == node_id for tie in mounts.bindings(after, template))
            is_rival = any((t.service, t.slot) in self._vacancies for t in others)
            fit = _fits(before, service, template, node_id)
            if is_tied and fit and not is_rival and not _fits(after, service, template, node_id):
                yield f"{others[0].id} has taken the room of {name}.{slot} on {node_id}"

    def revision_waits_for_its_start(self, change: Change, placed: list[Task]) -> Iterator[str]:
        """Checks that a new revision starts only after its dependencies and `before` job."""
        for task in placed:
            rollout = change.after.services[task.service].live_rollout
            if rollout is None or rollout.backwards or rollout.from_revision == task.revision:
                continue
            known = change.before.tasks_of(task.service)
            if (
                task.revision != rollout.to_revision
                or any(  # An earlier rollout may have placed it.
                    t.revision == task.revision and t.created_at < rollout.started_at for t in known
                )
            ):
                continue
            if rollout.prepares or not (rollout.rollback or rollout.id in self._cleared):
                yield f"{task.id} starts before the job or the dependencies of {rollout.id}"

    def replacement_does_not_wait(self, state: ClusterState) -> Iterator[str]:
        """Checks that `depends_on` does not keep a ready task from being replaced."""
        for task in loads.for_state(state).pending.values():
            vacancy = self._vacancies.get((task.service, task.slot))
            goals = map(dependencies.goal, state.services[task.service].spec.depends_on)
            waits = any(goal in task.status.message for goal in goals)
            if vacancy is not None and vacancy.task.ready and waits:
                yield f"{task.id} replaces {vacancy.task.id}, but is {task.status.message}"

    def complete_revision_was_ready(self, change: Change) -> Iterator[str]:
        """Checks that a rollout of a service with slots completes only if a task has been ready."""
        for name, was, service in maps.changes(change.before.services, change.after.services):
            rollout = service.rollout if service is not None else None
            if was is None or rollout is None or rollout == was.rollout:
                continue
            if rollout.ending and service.stopped:  # It has no task to wait for.
                self._was_ready.add((name, was.created_at, rollout.to_revision))
            self._cluster.counts[f"{rollout.policy.strategy.value} {rollout.state.value}"] += 1
            is_known = (name, was.created_at, rollout.to_revision) in self._was_ready
            has_slots = safety.slots_of(change.before, was) and safety.slots_of(change.after, was)
            if rollout.state is RolloutState.COMPLETE and has_slots and not is_known:
                yield f"{rollout.id} is complete, but none of its tasks has been ready"

    def slots_start_in_order(self, change: Change, created: list[Task]) -> Iterator[str]:
        """Checks that an added slot of an ordered service starts after the lower ones."""
        for task in created:
            service, state = change.after.services[task.service], change.before
            is_added = (task.service, task.slot) in self._added
            if is_added and service.spec.slot_order is SlotOrder.ORDERED:
                ready = {t.slot for t in state.tasks_of(task.service) if t.ready and t.wanted}
                if unready := set(range(1, task.slot)) - ready:
                    yield f"{task.id} is created before slot {min(unready)} is ready"

    # ---- history

    def _note_services(self, change: Change) -> None:
        before, after = change.before, change.after
        for name, was, service in maps.changes(before.services, after.services):
            if service is not None:
                live = {t.slot for t in after.tasks_of(name) if not t.status.state.terminal}
                slots = range(was.spec.replicas + 1 if was else 1, service.spec.replicas + 1)
                self._added |= {(name, slot) for slot in slots if slot not in live}
        states = before, _without_new_runs(change), after
        for service in after.rolling().values():
            if any(not dependencies.waiting_reason(each, service.spec) for each in states):
                self._cleared.add(service.rollouts[-1].id)
        if before.services is not after.services or before.nodes is not after.nodes:
            self._vacancies = {
                (name, slot): vacancy
                for (name, slot), vacancy in self._vacancies.items()
                if name in after.services and slot in safety.slots_of(after, after.services[name])
            }

    def _note_tasks(
        self, change: Change, changed: list[tuple[Task | None, Task]], placed: list[Task]
    ) -> None:
        after = change.after
        for was, task in changed:
            service = after.services[task.service]
            if was is None:
                self._added.discard((task.service, task.slot))
            if task.ready or task.status.state is TaskState.COMPLETE:
                self._was_ready.add((task.service, service.created_at, task.revision))
        for _, was, task in maps.changes(change.before.tasks, after.tasks):
            is_gone = task is None or not task.wanted
            if was is not None and was.wanted and was.node_id and is_gone:
                self._note_vacancy(change, was, task)
        for task in placed:
            if vacancy := self._vacancies.pop((task.service, task.slot), None):
                self._successors[task.id] = vacancy

    def _note_vacancy(self, change: Change, was: Task, task: Task | None) -> None:
        after = change.after
        service = after.services.get(was.service)
        if service is None or was.slot not in safety.slots_of(after, service):
            return
        if any(t.slot == was.slot and t.wanted and t.node_id for t in after.tasks_of(was.service)):
            return
        is_stopped = (
            change.is_fresh_decision and task is not None and not task.status.state.terminal
        )
        is_excused = safety.is_forced(after, was) or safety.is_evicted(after, was)
        has_ended = task is not None and has_ended_permanently(task)
        self._vacancies[was.service, was.slot] = _Vacancy(
            task=was,
            is_promised=is_stopped and was.ready and not is_excused and self._is_informed(after),
            is_given_up=has_ended or safety.is_preempted(after, was),
            circumstances=self._circumstances(after, was),
        )

    def _is_informed(self, state: ClusterState) -> bool:
        """Returns true if the leader knows of all faults of nodes."""
        return all(
            worker.reported == (state.nodes[worker.node_id].status.state is NodeState.READY)
            for worker in self._cluster.workers.values()
        )

    def _holds(self, vacancy: _Vacancy, state: ClusterState) -> bool:
        """Returns true if nothing has happened that would excuse a missing successor."""
        is_same = vacancy.circumstances == self._circumstances(state, vacancy.task)
        return vacancy.is_promised and is_same and not safety.is_forced(state, vacancy.task)

    def _circumstances(self, state: ClusterState, task: Task) -> object:
        cluster, service = self._cluster, state.services[task.service]
        connections = [(w.connected, w.connected_since) for w in cluster.workers.values()]
        partners = [
            [t.id for t in state.tasks_of(n) if t.wanted] for n in service.spec.placement.with_
        ]
        avoiders = {
            name
            for name, other in state.services.items()
            if task.service in other.spec.placement.apart_from
        }
        outside = state.nodes, state.rankings, connections, cluster.registry_failed_at
        return outside, service.version, partners, avoiders


def serving_set_is_placed_first(change: Change, placed: list[Task]) -> Iterator[str]:
    """Checks that the set without traffic does not take the room that the serving set needs."""
    for task in placed:
        service = change.after.services[task.service]
        rollout = service.live_rollout
        if rollout is None or rollout.phase is RolloutPhase.REPLACE or rollout.backwards:
            continue
        serving = rollout.to_revision if rollout.switched else rollout.from_revision
        for other in change.after.tasks_of(task.service):
            if task.revision != serving == other.revision and loads.is_pending(other):
                needs = filters.filters_for(other.service, other.template, (), change.before)
                is_alike = needs == filters.filters_for(
                    task.service, task.template, (), change.before
                )
                has_room = (
                    reservations.slot_key(other) in reservations.for_state(change.after).by_slot
                )
                if is_alike and other.node == task.node and not has_room:
                    yield f"{task.id} is placed, but {other.id} of the serving set is pending"


def slot_volumes_stay_apart(change: Change) -> Iterator[str]:
    """Checks that no move begins, or stops a task, for a node where its slot could never start."""
    for name, was, volume in maps.changes(change.before.volumes, change.after.volumes):
        if was is None or volume is None or volume.move is None or not volume.move.live:
            continue
        begins = not was.is_moving
        stops = volume.move.blocks_tasks and not (was.move and was.move.blocks_tasks)
        if (begins or stops) and is_full_of_siblings(change.before, volume, volume.move.target_id):
            yield f"{name} moves to {volume.move.target}, which has the volume of another slot"


def is_full_of_siblings(state: ClusterState, volume: Volume, node_id: str) -> bool:
    """Returns true if the other slots of the volume's service fill the node's `max_per_node`."""
    for spec in (service.spec for service in state.services.values()):
        for mount in slot_templates.per_slot_mounts(spec):
            if mounts.is_slot_volume(mount, volume.spec.name) and spec.placement.max_per_node:
                there = (n for n, each in state.volumes.items() if each.node_id == node_id)
                siblings = sum(mounts.is_slot_volume(mount, name) for name in there)
                return siblings >= spec.placement.max_per_node
    return False


def _has_stopping_task(state: ClusterState) -> bool:
    return any(loads.is_placed(task) and not task.wanted for task in state.tasks.values())


def _fits(state: ClusterState, service: Service, template: TaskTemplate, node_id: str) -> bool:
    """Returns true if the node has room for the template once its stopping tasks have ended."""
    name, most = service.spec.name, template.placement.max_per_node
    needs = [
        *filters.resource_filters(template),
        *map(filters.FreeHostPort, loads.host_ports(template, service.spec.ports)),
        *([filters.MaxPerNode(name, most)] if most else []),
    ]
    usage = filters.node_infos(state, (name,), stopping=False)
    return any(each.node.id == node_id and filters.passes_all(needs, each) for each in usage)


def _without_new_runs(change: Change) -> ClusterState:
    """Returns the state in the middle of an entry that ends one run of a job and starts another."""
    services = dict(change.after.services)
    for name, was, job in maps.changes(change.before.services, change.after.services):
        if was is not None and job is not None and job.last_run > was.last_run:
            runs = tuple(run for run in job.runs if run.number <= was.last_run)
            services[name] = replace(job, runs=runs)
    return replace(change.after, services=services)
