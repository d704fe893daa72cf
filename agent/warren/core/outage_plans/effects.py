"""Compares a cluster before and after an outage, and names each effect with its remedy.

An effect is listed only if the outage causes it. What does not depend on the outage is computed
once, so that the cost of each outage follows the number of tasks that it touches.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import cached_property, partial
from urllib.parse import urlsplit

from warren.core.cluster import floating_addresses
from warren.core.images import copies
from warren.core.images import views as image_views
from warren.core.outage_plans import simulation
from warren.core.outage_plans.domains import listed
from warren.core.placement import eligibility, filters, loads, slots
from warren.model import units
from warren.model.nodes import Node
from warren.model.outage_plans import Impact, OutageEffect
from warren.model.services import Service, TaskTemplate
from warren.model.stores import EtcdView
from warren.model.tasks import Task
from warren.model.volumes import NFS, DataState, Volume
from warren.state import backups, maps, mounts, routes
from warren.state.cluster import ClusterState

_SPREAD = "so that no outage takes all of them"
_OTHER_NODE = "add a node that meets its requirements, or relax its constraints"


@dataclass(frozen=True, slots=True, kw_only=True)
class ControlPlane:
    """What the leader knows about the managers and about etcd, in addition to the state."""

    unreachable: frozenset[str] = frozenset()
    """The IDs of the voting managers that the leader has no contact with."""
    joining: frozenset[str] = frozenset()
    """The IDs of the managers that have no vote yet."""
    etcd: EtcdView | None = None


@dataclass(frozen=True, slots=True)
class Availability:
    """The slots of a service that should have a running task, and those that have a ready one."""

    ready: int
    desired: int

    @staticmethod
    def of(state: ClusterState, service: Service) -> "Availability":
        """Counts the slots. Those whose task has done its work are left out."""
        tasks = state.tasks_of(service.spec.name)
        within = eligibility.slot_numbers(state, service, tasks)
        ready = {task.slot for task in tasks if task.ready and task.wanted and task.slot in within}
        done = () if len(ready) == len(within) else slots.completed_tasks(service, tasks, within)
        return Availability(len(ready), len(within) - len({task.slot for task in done} - ready))

    @property
    def missing(self) -> int:
        """The number of slots without a ready task."""
        return self.desired - self.ready


class EffectFinder:
    """Finds the effects of outages that start from the same state."""

    def __init__(self, state: ClusterState, control: ControlPlane, now: datetime) -> None:
        self._state, self._control, self._now = state, control, now
        self._available: dict[str, Availability] = {}
        self._job_nodes: dict[str, frozenset[str]] = {}

    def availability(self, name: str) -> Availability:
        """Returns the availability of a service before the outage."""
        if name not in self._available:
            self._available[name] = Availability.of(self._state, self._state.services[name])
        return self._available[name]

    @cached_property
    def parts(self) -> Mapping[str, str]:
        """The parts of the cluster that are in use, by the kind of the effects on them."""
        state, nodes = self._state, self._state.nodes.values()
        used = {
            ("quorum", "quorum"): True,
            ("ingress", "ingress"): any(routes.all_routes(state)) and self._edges,
            ("address", "floating addresses"): any(map(floating_addresses.is_member, nodes)),
            ("image", "pushed images"): any(image_views.stored(state)),
            ("border", "peerings"): state.peerings and state.border_nodes(),
        }
        return dict(part for part, is_used in used.items() if is_used)

    def quorum(self, lost: Collection[str]) -> OutageEffect | None:
        """Returns the loss of the quorum, if the nodes with these IDs take it with them."""
        control = self._control
        voters = {node.id for node in self._state.managers()} - control.joining
        left = len(voters - control.unreachable - set(lost))
        groups = [("managers", left, len(voters), 1 if control.etcd else len(voters) // 2 + 1)]
        if control.etcd is not None:
            members = control.etcd.endpoints
            up = (each.endpoint for each in members if not each.error)
            left = sum(self._node_at(each) not in lost for each in up)
            groups.append(("members of etcd", left, len(members), len(members) // 2 + 1))
        for noun, left, total, needed in groups:
            if left < needed:
                return OutageEffect(
                    impact=Impact.DOWN,
                    kind="quorum",
                    message=f"{left} of {total} {noun} remain, and it takes {needed}; running "
                    "tasks continue, but none is replaced, and no change is possible",
                    remedy=f"run three or five {noun}, so that every outage leaves a majority",
                )
        return None

    def external_members(self) -> list[str]:
        """Returns the endpoints of the members of etcd that are on none of the nodes."""
        members = self._control.etcd.endpoints if self._control.etcd is not None else ()
        return [each.endpoint for each in members if not self._node_at(each.endpoint)]

    def of_nodes(self, lost: Collection[str]) -> Iterator[OutageEffect]:
        """Yields the effects that no decision of the leader changes."""
        yield from self._addresses(lost)
        yield from self._ingress(lost)
        borders = list(filter(floating_addresses.is_reporting, self._state.border_nodes()))
        if "border" in self.parts and borders and all(node.id in lost for node in borders):
            message = f"no border node remains to connect {listed(sorted(self._state.peerings))}"
            remedy = f"add a border node, {_SPREAD}"
            yield OutageEffect(impact=Impact.DOWN, kind="border", message=message, remedy=remedy)
        for node_id in lost:
            yield from map(self._stranded, self._volumes.get(node_id, ()))
        for image in image_views.stored(self._state):
            holders = copies.live_holders(self._state, image)
            if holders and all(node.id in lost for node in holders):
                yield OutageEffect(
                    impact=Impact.DEGRADED,
                    kind="image",
                    name=image.label,
                    message=f"its only copies are on {_names(holders)}",
                    remedy="set survive_loss_of, so that the cluster keeps a copy elsewhere; after "
                    "the outage, push the image again",
                )

    def of_workloads(
        self, after: ClusterState, lost: Collection[str], *, has_leader: bool
    ) -> Iterator[OutageEffect | None]:
        """Yields for each service that the outage touches and for each job, with any effect."""
        changed = maps.changes(self._state.tasks, after.tasks)
        for name in sorted({was.service for _, was, _ in changed if was and not was.run}):
            yield self._service(after, name, has_leader=has_leader)
        for job in self._jobs:
            yield self._job(after, job, lost)

    def _addresses(self, lost: Collection[str]) -> Iterator[OutageEffect]:
        able: defaultdict[str, list[Node]] = defaultdict(list)
        holders = {}
        for node in self._edges:
            for report in node.description.floating_addresses:
                able[report.address] += [] if report.problem or node.id in lost else [node]
                if report.held and node.id in lost:
                    holders[report.address] = node.spec.name
        for address, holder in sorted(holders.items()):
            effect = partial(OutageEffect, kind="address", name=address)
            if able[address]:
                message = f"moves from {holder} to {_names(able[address], 'or')}"
                remedy = "let clients retry, because its open connections end"
                yield effect(impact=Impact.INTERRUPTED, message=message, remedy=remedy)
            else:
                message = f"no other ingress node can take it over from {holder}"
                remedy = f"add an ingress node with this address, {_SPREAD}"
                yield effect(impact=Impact.DOWN, message=message, remedy=remedy)

    def _ingress(self, lost: Collection[str]) -> Iterator[OutageEffect]:
        gone = [node for node in self._edges if node.id in lost]
        if "ingress" not in self.parts or not gone:
            return
        effect = partial(OutageEffect, kind="ingress")
        working = filter(floating_addresses.has_working_ingress, self._edges)
        if not (left := [node for node in working if node.id not in lost]):
            message = "no working ingress node remains, so no route is reachable"
            remedy = f"add a host to warren_edges, {_SPREAD}"
            yield effect(impact=Impact.DOWN, message=message, remedy=remedy)
        elif fixed := [node for node in gone if not floating_addresses.is_member(node)]:
            message = f"clients of {_names(fixed)} fail until they use {_names(left, 'or')}"
            remedy = "put a floating address or a load balancer in front of the ingress nodes"
            yield effect(impact=Impact.INTERRUPTED, message=message, remedy=remedy)

    def _stranded(self, volume: Volume) -> OutageEffect:
        name = volume.spec.name
        run = backups.status_of(self._state, self._backup_sources.get(name, name)).backed_up
        at = run.snapshot.created_at if run is not None and run.snapshot is not None else None
        backup, remedy = "it has no scheduled backup", f"set the backup of volume {name}"
        if at is not None:
            backup = f"its last backup is {_age(self._now - at)} old"
            remedy = f"after the outage, run warren volume restore {name} --node NODE"
        elif name in self._backup_sources:
            backup, remedy = "no backup has succeeded yet", f"run warren volume backup {name}"
        where, impact = f"stranded on {volume.node_name}", Impact.DEGRADED
        if not volume.is_local:
            where = f"its NFS server {volume.spec.options['server']} is lost, so its tasks hang"
            impact, remedy = Impact.DOWN, "serve it from a highly available NFS server"
        return OutageEffect(
            impact=impact,
            kind="volume",
            name=name,
            message=f"{where}; {backup}",
            remedy=remedy,
            backed_up_at=at,
        )

    def _service(self, after: ClusterState, name: str, *, has_leader: bool) -> OutageEffect | None:
        before, service = self.availability(name), after.services.get(name)
        if service is None or not before.ready:
            return None
        effect = partial(OutageEffect, kind="service", name=name)
        now = Availability.of(after, service)
        if now.ready and now.missing <= before.missing:
            old = (after.tasks.get(task.id) for task in self._state.tasks_of(name) if task.ready)
            if any(task is not None and task.ready for task in old):
                return None
            message = "has no ready task until its replacement has started"
            remedy = "run two or more replicas, and spread them with placement.spread"
            return effect(impact=Impact.INTERRUPTED, message=message, remedy=remedy)
        why, remedy = "no leader can replace its tasks", "keep the quorum"
        if has_leader:
            why, remedy = _cause(after, service)
        message = f"{now.ready} of {now.desired or before.desired} ready: {why}"
        if not now.ready and (dependents := self._dependents.get(name)):
            message += f"; it is a dependency of {listed(dependents)}"
        impact = Impact.DEGRADED if now.ready else Impact.DOWN
        return effect(impact=impact, message=message, remedy=remedy, ready_tasks=now.ready)

    def _job(self, after: ClusterState, job: Service, lost: Collection[str]) -> OutageEffect | None:
        name = job.spec.name
        if name not in self._job_nodes:
            needs = filters.node_filters(job.spec, self._state)
            able = (each for each in self._infos if filters.passes_all(needs, each))
            self._job_nodes[name] = frozenset(each.node.id for each in able)
        if not self._job_nodes[name] or not self._job_nodes[name].issubset(lost):
            return None
        nodes = [self._state.nodes[each] for each in self._job_nodes[name]]
        why, remedy = _volume_cause(after, job.spec) or (
            f"only {_names(nodes)} can run it",
            _OTHER_NODE,
        )
        message = f"its runs cannot start: {why}"
        return OutageEffect(
            impact=Impact.DEGRADED, kind="job", name=name, message=message, remedy=remedy
        )

    def _node_at(self, url: str) -> str | None:
        return self._by_host.get(urlsplit(url).hostname or "")

    @cached_property
    def _infos(self) -> Sequence[filters.NodeInfo]:
        return [filters.NodeInfo(node=node) for node in self._state.nodes.values()]

    @cached_property
    def _edges(self) -> Sequence[Node]:
        edges = (node for node in self._state.nodes.values() if node.spec.edge)
        return list(filter(floating_addresses.is_reporting, edges))

    @cached_property
    def _jobs(self) -> Sequence[Service]:
        jobs = (each for each in self._state.services.values() if each.spec.is_job)
        return [each for each in jobs if not each.removing and each.spec.one_off is None]

    @cached_property
    def _by_host(self) -> Mapping[str, str]:
        return {
            host: node.id
            for node in self._state.nodes.values()
            for host in (node.spec.name, node.description.address, node.description.client_address)
            if host
        }

    @cached_property
    def _volumes(self) -> Mapping[str, Sequence[Volume]]:
        """The volumes by the ID of the live node that has their data."""
        found: defaultdict[str, list[Volume]] = defaultdict(list)
        for each in self._state.volumes.values():
            server = each.spec.options.get("server", "") if each.spec.driver == NFS else ""
            node_id = each.node_id if each.is_local else self._by_host.get(server.lower(), "")
            if node_id in self._state.ready_node_ids() and not each.removing:
                found[node_id] += [] if each.data is DataState.MISSING else [each]
        return found

    @cached_property
    def _backup_sources(self) -> Mapping[str, str]:
        return backups.sources(backups.policies(self._state))

    @cached_property
    def _dependents(self) -> Mapping[str, Sequence[str]]:
        found: defaultdict[str, list[str]] = defaultdict(list)
        for name, service in sorted(self._state.services.items()):
            for dependency in service.spec.depends_on:
                found[dependency.service].append(name)
        return found


def _cause(after: ClusterState, service: Service) -> tuple[str, str]:
    """Returns why a service lacks tasks, and the remedy."""
    unready = (task for task in after.tasks_of(service.spec.name) if task.wanted and not task.ready)
    task = max(unready, key=_newest, default=None)
    if task is None and service.spec.is_global:
        return eligibility.explain_none(after, service), _OTHER_NODE
    if task is None:
        return "its empty slots wait for other tasks", "see warren service ps, and fix those first"
    if found := _volume_cause(after, task.template):
        return found
    if (image := simulation.missing_image(after, task)) is not None:
        return f"no copy of image {image.label} remains", "keep a copy of the image"
    if not loads.is_pending(task):
        return f"{task.name} is failing", "fix that task"
    needs = filters.node_filters(task.template, after)
    if any(filters.passes_all(needs, filters.NodeInfo(node=n)) for n in after.nodes.values()):
        remedy = "add a node, lower reservations, or let it preempt services of a lower priority"
        return task.status.message, remedy
    return task.status.message, _OTHER_NODE


def _newest(task: Task) -> tuple[datetime, str]:
    return task.created_at, task.id


def _volume_cause(after: ClusterState, template: TaskTemplate) -> tuple[str, str] | None:
    for each in mounts.bindings(after, template):
        if each.node_id in after.ready_node_ids():
            continue
        if each.lost_writer:
            why = f"{each.lost_writer} on {each.node_name} may still write to volume {each.volume}"
            return why, f"once that node is off, run warren volume release {each.volume}"
        remedy = "replicate its data with a stateful service, or restore the volume elsewhere"
        return f"volume {each.volume} is on {each.node_name}", remedy
    return None


def _names(nodes: Sequence[Node], conjunction: str = "and") -> str:
    return listed(sorted(node.spec.name for node in nodes), conjunction)


def _age(age: timedelta) -> str:
    return units.format_duration(timedelta(minutes=max(1, age // timedelta(minutes=1))))
