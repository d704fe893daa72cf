"""Simulates the leader's other loops around their real decision functions.

These are the loops in `manager/leader/` that run analyses, autoscale, pull and copy images, and
move and back up volumes. What they keep in memory is lost when the leader changes.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import timedelta
from functools import partial

from warren.core.autoscaling import autoscaler, loads
from warren.core.autoscaling.autoscaler import Evaluation
from warren.core.backups import runs as backup_runs
from warren.core.images import copies
from warren.core.plans import rollouts as plans
from warren.core.rollouts import analyses, prepull
from warren.core.rollouts.prepull import PrepullStatus
from warren.core.traffic import shares
from warren.core.volume_moves import images as move_images
from warren.core.volume_moves import phases
from warren.model import containers
from warren.model.autoscaling import QueryResult, ScalingStep
from warren.model.backups import BackupPhase
from warren.model.rollouts import AnalysisRecord
from warren.model.services import Service, TaskTemplate
from warren.model.usages import NodeUsage, TaskUsage, Usage
from warren.model.volume_moves import MovePhase
from warren.model.volumes import DataState
from warren.state import backups, mounts
from warren.state import commands as c

from tests.simulation.leader.cluster import Cluster

TICK = timedelta(seconds=1)
IDLE_USAGE, TARGET_USAGE = 0.35, 0.5
"""The fractions of its CPU reservation that a task uses without load, and with its full share."""
_PULL_LASTS = timedelta(seconds=20)
_LOAD_FADES_WITHIN = timedelta(seconds=20)


class LeaderLoops:
    """Runs each loop once a second."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._term = 0
        self.evaluations: dict[str, Evaluation] = {}
        self._cpu_seconds: defaultdict[str, float] = defaultdict(float)
        self._pulled: dict[object, PrepullStatus | None] = {}
        cluster.prepulls = self._prepulls
        cluster.after(TICK, self._tick)

    def _tick(self) -> None:
        cluster = self._cluster
        cluster.after(TICK, self._tick)
        self._serve()
        if cluster.leads:
            self._forget_after_election()
            for loop in (
                self._analyze,
                self._pull,
                self._transfer,
                self._back_up,
                self._copy_images,
                self._scale,
            ):
                loop()

    def _forget_after_election(self) -> None:
        if self._term != self._cluster.term:
            self._term, self.evaluations, self._pulled = self._cluster.term, {}, {}

    def _analyze(self) -> None:
        cluster = self._cluster
        for check in analyses.due(cluster.state, cluster.now)[0]:
            good = not cluster.has_failures or cluster.random.random() < 0.9
            before = check.before or AnalysisRecord(name=check.name, checked_at=cluster.now)
            record = analyses.record_result(before, good=good, output="", now=cluster.now)
            cluster.apply(
                c.RecordAnalysis(service=check.service, rollout_id=check.rollout_id, record=record)
            )

    # ---- images

    def _waiting(self) -> Iterator[tuple[str, object, Callable[[], PrepullStatus | None]]]:
        """Yields the ID, the key and the pull of each move and rollout that needs images."""
        state = self._cluster.state
        for move_id, volumes in phases.live_moves(state).items():
            move, names = phases.move_of(volumes[0]), [each.spec.name for each in volumes]
            if not move.blocks_tasks:
                needed = move_images.needed(state, volumes[0].node_id, names)
                pull = partial(self._pull_for_move, volumes[0].node_id, move.target_id, needed)
                yield move_id, (move_id, repr(needed)), pull
        for service in state.rolling().values():
            if prepull.is_needed(state, service):
                live = service.rollouts[-1]
                yield live.id, (live.id, live.resumed_at), partial(self._pull_for_rollout, service)

    def _pull_on(self, node_id: str, needed: Iterable[TaskTemplate]) -> PrepullStatus | None:
        """Returns None once the node has the images."""
        worker = self._cluster.workers.get(node_id)
        if worker is None or not worker.session:
            return PrepullStatus()
        problem = self._cluster.pull(worker, needed)
        return PrepullStatus(problem) if problem else None

    def _pull_for_move(
        self, source_id: str, target_id: str, needed: Iterable[TaskTemplate]
    ) -> PrepullStatus | None:
        status = self._pull_on(target_id, needed)
        new = move_images.needed_by_source(self._cluster.state, source_id, needed)
        if status is None and new and self._pull_on(source_id, new) == PrepullStatus():
            return PrepullStatus()
        return status

    def _pull_for_rollout(self, service: Service) -> PrepullStatus | None:
        cluster, needed = self._cluster, tuple(containers.containers_of(service.spec))
        plan = plans.plan_rollout(cluster.state.fork(), service.spec.name, cluster.now)
        names = sorted(prepull.target_nodes(plan))
        results = [self._pull_on(name, needed) for name in names]
        failed = [each for each in results if each is not None and each.failed]
        return (
            failed[0] if len(failed) > service.spec.policy.max_failure_ratio * len(names) else None
        )

    def _prepulls(self) -> Mapping[str, PrepullStatus]:
        self._forget_after_election()
        found = {id_: self._pulled.get(key, PrepullStatus()) for id_, key, _ in self._waiting()}
        return {id_: status for id_, status in found.items() if status is not None}

    def _pull(self) -> None:
        cluster = self._cluster
        requested, cluster.requested_pulls = cluster.requested_pulls, {}
        cluster.pulled = {
            k: each for k, each in cluster.pulled.items() if cluster.now - each[1] < _PULL_LASTS
        }
        for key, pull in requested.items():
            if key not in cluster.pulled:
                status = self._pull_on(pull.node_id, pull.containers)
                if status is None or status.failed:
                    cluster.pulled[key] = status.failed if status else "", cluster.now
            cluster.look()
        for _, key, pull in self._waiting():
            if self._pulled.get(key, PrepullStatus()) == PrepullStatus():
                self._pulled[key] = pull()
                self._cluster.look()

    def _copy_images(self) -> None:
        cluster = self._cluster
        connected = {each.node_id for each in cluster.workers.values() if each.reported}
        for image in cluster.state.images.values():
            reports = copies.CopyReports(connected=connected)
            step = copies.next_step(cluster.state, image, reports, cluster.now)
            if isinstance(step, copies.Copy):
                step = c.SetImageCopies(digest=image.digest, added=(step.node_id,))
            if isinstance(step, c.SetImageCopies):
                cluster.apply(step)

    # ---- volumes

    def _transfer(self) -> None:
        """Ends the passes of moves after a few seconds. Some of them fail."""
        cluster = self._cluster
        for move_id, volumes in phases.live_moves(cluster.state).items():
            names, phase = [each.spec.name for each in volumes], phases.move_of(volumes[0]).phase
            if (
                phase not in (MovePhase.COPYING, MovePhase.FINISHING)
                or cluster.random.random() < 0.5
            ):
                continue
            command = c.SetVolumeMove(id=move_id, phase=MovePhase.WAITING, now=cluster.now)
            if phase is MovePhase.FINISHING:
                if any(t.node_id for name in names for t in mounts.live_tasks(cluster.state, name)):
                    cluster.fail("last_pass", f"a task has volume {names[0]} during the last pass")
                checksums = dict.fromkeys(names, "abc")
                command = phases.completion(cluster.state, move_id, checksums, cluster.now)
            if cluster.has_failures and cluster.random.random() < 0.15:
                command = replace(command, phase=MovePhase.FAILED, message="the transfer failed")
            cluster.say(f"the move of {names[0]} is {command.phase.value} {command.message}")
            cluster.counts[f"moves {command.phase.value}"] += 1
            cluster.apply(command)

    def _back_up(self) -> None:
        """Runs backups until the faults end. A copy takes a few seconds, and may fail."""
        cluster, now = self._cluster, self._cluster.now
        for name in backups.policies(cluster.state):
            if (volume := cluster.state.volumes[name]).node_id and not volume.has_held_data:
                place = {"name": name, "id": volume.id, "node_id": volume.node_id}
                cluster.apply(c.SetVolumeData(**place, data=DataState.PRESENT))
        for command in backup_runs.decide(cluster.state, now, cluster.new_id).commands:
            if not (cluster.calm and isinstance(command, c.BeginBackupRun)):
                cluster.apply(command)
        for name, run in backup_runs.live(cluster.state).items():
            is_working = run.phase in (BackupPhase.COPYING, BackupPhase.REPLACING)
            worker = cluster.workers.get(run.node_id)
            if not (is_working and worker and worker.session) or cluster.random.random() < 0.6:
                continue
            users = [task for task in mounts.live_tasks(cluster.state, name) if task.node_id]
            if run.phase is BackupPhase.REPLACING and users:
                cluster.fail("replacement", f"{users[0].id} has volume {name} while it is replaced")
            step = backup_runs.copied(cluster.state, name, run, "", now)
            if (
                run.phase is BackupPhase.COPYING
                and cluster.has_failures
                and cluster.random.random() < 0.2
            ):
                step = backup_runs.ended(cluster.state, name, run, BackupPhase.FAILED, "", now=now)
            if step is not None:
                cluster.counts[f"{run.action.noun}s"] += 1
                cluster.request(step)

    # ---- autoscaling

    def _serve(self) -> None:
        """Spreads one tick of load over the ready tasks, by their traffic weights."""
        state = self._cluster.state
        for service in state.autoscaled().values():
            weights = tuple((task, 1) for task in loads.ready_tasks(state, service.spec))
            if service.live_rollout is not None:
                weights = shares.split_weights(service.live_rollout, weights)
            total = sum(weight for _, weight in weights) or 1
            for task, weight in weights:
                share = self._load(service) * weight / total
                usage = IDLE_USAGE + (TARGET_USAGE - IDLE_USAGE) * share
                cpus = task.template.resources.reservations.cpus
                self._cpu_seconds[task.id] += usage * cpus * TICK.total_seconds()

    def _load(self, service: Service) -> float:
        return self._cluster.loads.get(service.spec.name, (0, None))[0]

    def _scale(self) -> None:
        cluster, evaluations = self._cluster, {}
        for name, service in sorted(cluster.state.autoscaled().items()):
            known = self.evaluations[name].tracking if name in self.evaluations else None
            readings = self._readings(service)
            found = autoscaler.evaluate(cluster.state, service, known, readings, cluster.now)
            evaluations[name] = found
            for command in found.commands:
                if isinstance(command, c.ScaleService):
                    step = command.step
                    cluster.say(f"autoscaler: {name} to {step.to_replicas}: {step.reason}")
                    cluster.counts["autoscaler steps"] += 1
                    cluster.check(self.no_step_up_without_load(service, step))
                cluster.apply(command)
        self.evaluations = evaluations

    def _readings(self, service: Service) -> loads.Readings:
        cluster, policy = self._cluster, service.spec.autoscale
        if policy is not None and policy.prometheus is not None:
            result = QueryResult(values=(self._load(service),))
            return loads.Readings(queries={policy.prometheus: result})
        by_node: defaultdict[str, list[TaskUsage]] = defaultdict(list)
        for task in loads.ready_tasks(cluster.state, service.spec):
            if cluster.workers[task.node_id].reported:
                usage = Usage(cpu_seconds=self._cpu_seconds[task.id])
                used = TaskUsage(task_id=task.id, name=task.name, service=task.service, usage=usage)
                by_node[task.node_id].append(used)
        return loads.Readings(
            nodes={
                node: NodeUsage(node=node, measured_at=cluster.now, tasks=tuple(tasks))
                for node, tasks in by_node.items()
            }
        )

    def no_step_up_without_load(self, service: Service, step: ScalingStep) -> Iterator[str]:
        load, since = self._cluster.loads.get(service.spec.name, (0, None))
        is_idle = not load and (since is None or step.at - since > _LOAD_FADES_WITHIN)
        if (rollout := service.rollout) and step.at - (
            rollout.ended_at or step.at
        ) < _LOAD_FADES_WITHIN:
            # What an idle task of a larger revision uses is real load for the smaller one.
            sizes = (each.template.resources.reservations.cpus for each in service.revisions)
            is_idle &= max(sizes) <= service.spec.resources.reservations.cpus
        if is_idle and step.to_replicas > step.from_replicas:
            yield f"{service.spec.name} has no load, but is scaled to {step.to_replicas}"
