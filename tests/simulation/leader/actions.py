"""Performs the steps of a scenario: the requests of users, and faults.

Requests go through the same functions as in the API. One that does not apply to the cluster's
state raises a WarrenError, and is skipped.
"""

import hashlib
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from datetime import timedelta
from functools import partial

from warren.core.backups import requests as backups
from warren.core.images import copies
from warren.core.jobs import runs
from warren.core.placement import rebalancing
from warren.core.plans import services
from warren.core.rollouts import actions, contexts, starts
from warren.core.services import moves, restarts, stops
from warren.core.volume_moves import requests
from warren.model import manifest, slot_templates
from warren.model.errors import NotFound, WarrenError
from warren.model.jobs import RunState
from warren.model.nodes import Availability, Node
from warren.model.pushed_images import COPIES, PushedImage
from warren.model.rankings import RankingSpec
from warren.model.services import ServiceSpec
from warren.model.volume_drivers import DriverTraits
from warren.model.volumes import VolumeHold, VolumeSpec
from warren.state import commands as c
from warren.state import mounts
from warren.testing.builders import a_secret

from tests.simulation.leader.cluster import Cluster
from tests.simulation.leader.manifests import BACKUP_TARGET, RANKING, Manifest
from tests.simulation.leader.scenarios import Step
from tests.simulation.leader.worker import Worker


class Actions:
    """Has one method for each kind of step."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    def perform(self, step: Step) -> bool:
        """Performs a step, and returns False if the cluster has refused it."""
        arguments = {key: value for key, value in step.items() if key not in ("do", "after")}
        self._cluster.say(f"user: {step['do']} {arguments}")
        try:
            getattr(self, step["do"])(**arguments)
        except WarrenError as error:
            self._cluster.say(f"refused: {error}")
            return False
        self._cluster.counts[step["do"]] += 1
        return True

    # ---- services

    def apply(self, service: Manifest) -> None:
        """Creates a service, or changes the given fields."""
        self._cluster.request(self.change_command(service))

    def change_command(self, service: Manifest) -> c.PutService | c.StartRollout:
        """Returns the checked command for a manifest, after creating its volumes and image."""
        cluster = self._cluster
        before = cluster.state.services.get(service["name"])
        given, fields = manifest.parse_service(service, partial=before is not None)
        spec = services.merge(before and before.spec, given, fields)
        if spec.pushed and "@" not in spec.image:
            spec = replace(spec, image=self._push(spec.image))
        self._create_volumes(spec)
        if spec.slot_backup is not None:
            self._create_target()
        services.check(spec, cluster.state)
        cluster.accepted.append(spec)
        version = before.version if before is not None else 0
        return starts.change_command(
            before, spec, expected_version=version, new_id=cluster.new_id(), by="", now=cluster.now
        )

    def remove(self, name: str) -> None:
        """Removes a service."""
        self._cluster.request(c.RemoveService(name=name, expected_version=0, now=self._cluster.now))

    def restart(self, name: str) -> None:
        """Restarts a service."""
        self._cluster.request(self.restart_command(name))

    def restart_command(self, name: str) -> c.Command:
        """Returns the command that restarts a service."""
        state = self._cluster.state
        exited = restarts.retry_exited(state, state.require_service(name))
        return c.Batch(commands=(c.QueueRestart(service=name, expected_version=0), *exited))

    def stop(self, name: str) -> None:
        """Stops a service."""
        self._act(stops.stop, name)

    def start(self, name: str) -> None:
        """Starts a service."""
        self._act(stops.start, name)

    def _act(self, action: Callable[..., Iterable[c.Command]], name: str) -> None:
        state = self._cluster.state
        if commands := tuple(action(state, state.require_service(name), self._cluster.now)):
            self._cluster.request(c.Batch(commands=commands))

    def stop_task(self, name: str, slot: int = 1) -> None:
        """Has the task in a slot replaced."""
        for task in self._cluster.state.tasks_of(name):
            if task.slot == slot and task.wanted and task.node_id:
                self._cluster.request(c.ReplaceTask(task_id=task.id))

    def rollout(self, name: str, action: str, **values: int) -> None:
        """Promotes, sets the weight, pauses, resumes, aborts or rolls back."""
        cluster, now = self._cluster, self._cluster.now
        service = cluster.state.require_service(name)
        before = actions.find(service, "")
        if action == "rollback":
            command = starts.rollback_command(
                service, 0, expected_version=0, new_id=cluster.new_id(), by="user", now=now
            )
            cluster.request(replace(command, expected_version=service.version))
            return
        context = contexts.build(cluster.state, service, cluster.state.tasks_of(name), now)
        arguments = ("user",) if action in ("pause", "abort") else ()
        after = getattr(actions, action)(context, *arguments, **values)
        if after != before:
            cluster.request(
                c.SetRollout(service=name, rollout=after, expected_version=before.version, now=now)
            )

    def load(self, name: str, tasks: float = 0) -> None:
        """Sets the load of a service to what this number of tasks can handle."""
        self._cluster.loads[name] = tasks, self._cluster.now

    def rebalance(self) -> None:
        """Rebalances as if all nodes had been ready long enough, which is rare in a short run."""
        state, now = self._cluster.state, self._cluster.now
        found = moves.first_batch(state, rebalancing.plan(state, now + rebalancing.READY_FOR, 3))
        self._cluster.request(c.Batch(commands=moves.commands(found, now, self._cluster.new_id)))

    def rank(
        self,
        scores: Mapping[str, float] | None = None,
        exclude: Collection[str] = (),
        seconds: float = 86_400,
    ) -> None:
        """Writes the ranking of a custom scheduler."""
        cluster = self._cluster
        spec = RankingSpec(
            name=RANKING,
            scores=scores or {},
            exclude=dict.fromkeys(exclude, "hot"),
            valid=timedelta(seconds=seconds),
        )
        stored = cluster.state.rankings.get(RANKING)
        version = stored.version if stored is not None else 0
        cluster.request(c.PutRanking(spec=spec, expected_version=version, now=cluster.now))

    # ---- jobs

    def run(self, name: str, calls: int = 1) -> None:
        """Starts a run. The same call may be retried."""
        cluster, key = self._cluster, f"call {self._cluster.new_id()}"
        for _ in range(calls):
            cluster.request(c.StartRun(service=name, key=key, started_by="user", now=cluster.now))

    def cancel(self, name: str) -> None:
        """Cancels the oldest run of a job."""
        cluster = self._cluster
        job = cluster.state.require_service(name)
        for run in job.live_runs[:1]:
            found = runs.progress_of(
                [t for t in cluster.state.tasks_of(name) if t.run == run.number]
            )
            cluster.request(runs.finish_run(job, run, found, RunState.CANCELLED, "", cluster.now))

    # ---- volumes

    def move(self, name: str, node: str, slot: int = 1) -> None:
        """Moves the volume of a slot."""
        cluster, volume = self._cluster, self._volume(name, slot)
        _, command = requests.plan(cluster.state, volume, node, cluster.now, cluster.new_id)
        if command is not None:
            cluster.request(command)

    def back_up(self, name: str, slot: int = 1, seconds: float = 10) -> None:
        """Holds the volume of a slot for a while."""
        cluster, volume = self._cluster, self._volume(name, slot)
        cluster.request(c.HoldVolume(name=volume, hold=VolumeHold(since=cluster.now)))
        cluster.for_a_while(seconds, partial(cluster.apply, c.ResumeVolume(name=volume)))

    def restore(self, name: str, slot: int, node: str = "") -> None:
        """Restores the volume of a slot from a snapshot."""
        cluster = self._cluster
        self._create_target()
        origin = backups.Origin(name=self._volume(name, slot), target=BACKUP_TARGET, node=node)
        run = backups.reader(cluster.state, origin, cluster.now, cluster.new_id())
        plan = backups.restore(cluster.state, origin, run)
        cluster.request(c.BeginBackupRun(name=origin.name, run=plan.run))

    def release(self, name: str, slot: int = 1) -> None:
        """Releases the volume of a slot, as a user would who checks only that it is accepted."""
        cluster, volume = self._cluster, self._volume(name, slot)
        cluster.request(c.ReleaseVolume(name=volume, id=cluster.new_id(), now=cluster.now))

    # ---- nodes

    def set_node(
        self, node: str, availability: str, deadline: float = 0, *, move_volumes: bool = False
    ) -> None:
        """Changes the availability of a node."""
        ends = self._cluster.now + timedelta(seconds=deadline) if deadline else None
        command = self.node_command(node, availability)
        self._cluster.request(replace(command, drain_deadline=ends, moves_volumes=move_volumes))

    def node_command(self, node: str, availability: str) -> c.PutNodeSpec:
        """Returns the command that changes the availability of a node."""
        found = self._node(node)
        spec = replace(found.spec, availability=Availability(availability))
        return c.PutNodeSpec(node_id=found.id, spec=spec, expected_version=found.version)

    def add_node(self) -> None:
        """Joins a node."""
        self._cluster.add_node()

    def remove_node(self, node: str) -> None:
        """Removes a node by force, unless only two are left."""
        cluster = self._cluster
        if len(cluster.workers) > 2:
            cluster.workers.pop(self._node(node).id).disconnect()
            cluster.request(c.RemoveNode(node_id=node, now=cluster.now))

    # ---- faults

    def partition(self, node: str, seconds: float = 600) -> None:
        """Cuts a node off. Its tasks keep running."""
        self._cluster.cut_off(self._worker(node), seconds)

    def crash(self, node: str, seconds: float = 600) -> None:
        """Cuts the power of a node."""
        self.partition(node, seconds)
        self._worker(node).lose_power()

    def restart_agent(self, node: str, seconds: float = 5) -> None:
        """Restarts an agent, which announces it first. Its tasks and rules keep running."""
        self._cluster.restart_agent(self._worker(node), seconds)

    def change_leader(self) -> None:
        """Stops the leader. Another one follows after a while."""
        self._cluster.change_leader()

    def lose_registry(self, seconds: float = 600) -> None:
        """Makes all pulls from the registry fail for a while."""
        outages = self._cluster.registry_outages
        outages.append(self._cluster.now)
        self._cluster.registry_failed_at = self._cluster.now
        self._cluster.for_a_while(seconds, outages.pop)

    def _node(self, name: str) -> Node:
        if name not in self._cluster.state.nodes:
            raise NotFound(f"node {name} not found")
        return self._cluster.state.nodes[name]

    def _worker(self, name: str) -> Worker:
        return self._cluster.workers[self._node(name).id]

    def _volume(self, name: str, slot: int) -> str:
        spec = self._cluster.state.require_service(name).spec
        for mount in mounts.volume_mounts(slot_templates.for_slot(spec, slot)):
            return mount.source
        raise NotFound(f"{name} has no volume")

    def _create_target(self) -> None:
        state = self._cluster.state
        target = a_secret(BACKUP_TARGET, backup_target=True)
        self._cluster.state = replace(state, secrets={**state.secrets, BACKUP_TARGET: target})

    def _create_volumes(self, spec: ServiceSpec) -> None:
        cluster = self._cluster
        for name in {mount.source for mount in mounts.volume_mounts(spec)}:
            if name not in cluster.state.volumes:
                driver = next((d for d in ("ceph", "nfs") if name.startswith(f"{d}-")), "local")
                traits = DriverTraits(exclusive=True) if driver == "ceph" else None
                volume = VolumeSpec(name=name, driver=driver, shared=name == "shared")
                put = c.PutVolume(spec=volume, id="v1", expected_version=0, now=cluster.now)
                cluster.request(replace(put, traits=traits))

    def _push(self, name: str) -> str:
        """Pushes an image, and returns its reference."""
        cluster, digest = self._cluster, f"sha256:{hashlib.sha256(name.encode()).hexdigest()}"
        holders = tuple(node.id for node in copies.candidates(cluster.state, digest)[:COPIES])
        image = PushedImage(digest=digest, names=(name,), holders=holders, pushed_at=cluster.now)
        cluster.request(c.PutImage(image=image))
        return f"{name}@{digest}"
