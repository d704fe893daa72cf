"""Computes each node's assignment: its tasks, its peers, service endpoints and manager addresses.

The dispatcher keeps the result from one state to the next. `advance` recomputes only what depends
on the tasks, services and nodes whose object identity changed, and shares the rest. Two assignments
can therefore be compared by looking only at the unshared parts, regardless of the cluster's size,
and `assignment_deltas.py` turns the difference into a delta.
"""

from collections.abc import Generator, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain

from warren.core.assignments import border_tables, edge_tables, imported_traffic
from warren.core.assignments.edge_tables import EdgeTables
from warren.core.base import decisions, index
from warren.core.base.index import TaskIndex
from warren.core.cluster import floating_addresses, mesh
from warren.core.images import copies
from warren.core.placement import eligibility
from warren.core.traffic import network_policy, pins, port_lists, shares, slot_names
from warren.model.assignments import (
    Assignment,
    Endpoint,
    ManagerAddress,
    Peer,
    ServiceTraffic,
)
from warren.model.clusters import ClusterSpec
from warren.model.edges import EdgeTable
from warren.model.errors import NotFound
from warren.model.floating_addresses import FloatingMember
from warren.model.jobs import OneOff
from warren.model.links import BorderTable
from warren.model.nodes import Node, NodeState
from warren.model.pushed_images import ImageSource
from warren.model.records import replace
from warren.model.services import NetworkMode, Service
from warren.model.tasks import DesiredState, Health, Task, TaskState
from warren.model.volumes import Volume
from warren.state import images, maps
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class Assignments:
    """The assignments of all nodes for one cluster state."""

    tasks: TaskIndex
    services: Mapping[str, ServiceTraffic] = field(default_factory=dict)
    peers: Mapping[str, Peer] = field(default_factory=dict)
    """The peers by node ID."""
    managers: tuple[ManagerAddress, ...] = ()
    mtu: int = 0
    references: network_policy.ReferenceCounts = field(default_factory=dict)
    one_offs: Mapping[str, OneOff] = field(default_factory=dict)
    edges: EdgeTables = EdgeTables()
    borders: border_tables.BorderTables = field(default_factory=dict)
    floating_members: tuple[FloatingMember, ...] = ()

    @property
    def state(self) -> ClusterState:
        """Returns the state that the assignments were computed from."""
        return self.tasks.state

    @property
    def index(self) -> int:
        """Returns the log index of the state."""
        return self.state.index

    def of(self, node_id: str) -> Assignment:
        """Returns the node's full assignment, or raises NotFound if the node does not exist."""
        own = self.own_part(node_id)
        others = (peer for peer in self.peers.values() if peer.node_id != node_id)
        return replace(
            own,
            peers=tuple(sorted(others, key=lambda peer: peer.name)),
            services=self.services,
            edge=self.edge if own.edge is not None else None,
        )

    def own_part(self, node_id: str) -> Assignment:
        """Returns the part of the node's assignment that it does not share with other nodes."""
        tasks = self.tasks.tasks_on.get(node_id, {})
        volumes = (each for each in self.state.volumes.values() if may_mount(each, node_id))
        return replace(
            self.settings(node_id),
            tasks=tuple(sorted(tasks.values(), key=lambda task: task.id)),
            volumes=tuple(sorted(volumes, key=lambda volume: volume.spec.name)),
        )

    def settings(self, node_id: str) -> Assignment:
        """Returns the node's assignment without tasks, peers, services, volumes and routes."""
        node = self.state.nodes.get(node_id)
        if node is None:
            raise NotFound(f"node {node_id} not found")
        return Assignment(
            index=self.index,
            spec=self.spec,
            mesh=node.mesh,
            managers=self.managers,
            roles=node.spec.roles,
            mtu=self.mtu,
            mesh_keepalive=node.spec.mesh_keepalive,
            weight=node.spec.weight,
            tells_draining=True,
            labels=node.spec.labels,
            edge=EdgeTable(thumbprint=self.edge.thumbprint) if node.spec.edge else None,
            images=self.images_of(node_id),
            border=self.borders.get(node_id, BorderTable()) if node.spec.border else None,
            floating_members=self.floating_members if floating_addresses.is_member(node) else (),
        )

    def images_of(self, node_id: str) -> tuple[ImageSource, ...]:
        """Returns where the node gets the pushed images of its unfinished tasks."""
        if not self.state.images:
            return ()
        tasks = self.tasks.tasks_on.get(node_id, {}).values()
        live = (task.template for task in tasks if not task.status.state.terminal)
        digests = {digest for template in live for digest in images.digests_in(template)}
        return tuple(copies.source(self.state, digest) for digest in sorted(digests))

    @property
    def edge(self) -> EdgeTable:
        """Returns the edge table, which is the same for all edge nodes."""
        return self.edges.table

    @property
    def spec(self) -> ClusterSpec:
        """Returns the cluster's settings that concern nodes."""
        assert self.state.cluster is not None, "a node exists only in an initialized cluster"
        return self.state.cluster.spec.for_nodes


def build(state: ClusterState) -> Assignments:
    """Computes the assignments for a state from scratch."""
    tasks = index.build(state)
    references, _ = network_policy.count_references({}, {}, state.services)
    one_offs = network_policy.track_one_offs({}, {}, state.services)
    services = {
        name: network_policy.with_one_offs(traffic, one_offs)
        for name in (
            *state.services,
            *(each for each in state.imports if each not in state.services),
        )
        if (traffic := _named(state, name, tasks.tasks_of.get(name, {}).values(), references))
    }
    edges = edge_tables.advance(EdgeTables(), state)
    initial = Assignments(
        tasks=tasks, services=maps.bucketed_if_large(services), references=references, edges=edges
    )
    return _with_nodes(replace(initial, one_offs=one_offs), ClusterState())


def advance(before: Assignments, state: ClusterState) -> Assignments:
    """Returns the assignments for another state, sharing unchanged objects with `before`."""
    return decisions.complete(advance_steps(before, state))


def advance_steps(before: Assignments, state: ClusterState) -> Generator[None, None, Assignments]:
    """Works like `advance`, but yields after each service, since many nodes affect them all."""
    old = before.state
    if old is state:
        return before
    tasks, affected = index.advance(before.tasks, state, node_key=_node_key)
    references, others = network_policy.count_references(
        before.references, old.services, state.services
    )
    if network_policy.is_closed(old) != network_policy.is_closed(state):
        others = frozenset(state.services)
    others |= imported_traffic.affected(old, state)
    services = before.services
    one_offs = network_policy.track_one_offs(before.one_offs, old.services, state.services)
    for each in (before.one_offs, one_offs) if one_offs != before.one_offs else ():
        others |= {name for name, known in services.items() if network_policy.admitted(known, each)}
    for name in {**affected, **dict.fromkeys(others)}:
        traffic = _named(state, name, tasks.tasks_of.get(name, {}).values(), references)
        services = _with_traffic(
            services, name, traffic and network_policy.with_one_offs(traffic, one_offs)
        )
        yield
    edges = edge_tables.advance(before.edges, state)
    changed = replace(
        before,
        tasks=tasks,
        services=services,
        references=references,
        one_offs=one_offs,
        edges=edges,
    )
    if old.nodes is state.nodes and old.cluster is state.cluster and old.peerings is state.peerings:
        return changed
    return _with_nodes(changed, old)


def _node_key(node: Node | None) -> tuple[int | None, bool]:
    """Returns the node attributes that the endpoints of its tasks depend on."""
    return _node_weight(node), node is not None and node.status.silent_since is not None


def _node_weight(node: Node | None) -> int | None:
    """Returns the weight of the node's endpoints, or None if the node is down or does not exist."""
    if node is None or node.status.state is NodeState.DOWN:
        return None
    return node.spec.weight


def _with_traffic(
    services: Mapping[str, ServiceTraffic], name: str, traffic: ServiceTraffic | None
) -> Mapping[str, ServiceTraffic]:
    if traffic is None:
        return maps.without(services, name) if name in services else services
    if services.get(name) == traffic:
        return services
    return maps.put(services, name, traffic)


def _named(
    state: ClusterState,
    name: str,
    tasks: Iterable[Task],
    references: network_policy.ReferenceCounts,
) -> ServiceTraffic | None:
    """Returns the traffic of the service and the import with this name, if there is either."""
    service, imported = state.services.get(name), state.imports.get(name)
    local = _traffic(state, service, tasks, references) if service is not None else None
    return imported_traffic.add(state, imported, local) if imported is not None else local


def _traffic(
    state: ClusterState,
    service: Service,
    tasks: Iterable[Task],
    references: network_policy.ReferenceCounts,
) -> ServiceTraffic:
    needs_starting = network_policy.needs_starting_tasks(state, service, references)
    if service.spec.is_job and not needs_starting:
        # Jobs receive no traffic, so other nodes need no updates about their short-lived tasks.
        tasks = ()
    ordered = sorted(tasks, key=lambda task: (task.slot, task.id))
    receiving, draining = _receiving_and_draining(state, ordered)
    rollout = service.live_rollout
    if rollout is not None:
        receiving = shares.split_weights(rollout, receiving)
    pin = pins.for_rollout(rollout)
    new_revision = shares.new_revision(rollout)
    starting = filter(_is_starting, ordered) if needs_starting else ()
    ports, scoped_ports = port_lists.for_service(service)
    return ServiceTraffic(
        name=service.spec.name,
        vip=service.vip,
        ports=ports,
        scoped_ports=scoped_ports,
        affinity=service.spec.affinity,
        endpoints=tuple(
            endpoint(
                task,
                task.status.address,
                weight,
                pinned=pins.routes_to(pin, task),
                new=task.revision == new_revision,
            )
            for task, weight in receiving
        ),
        divided=rollout is not None and rollout.weight is not None,
        draining=tuple(endpoint(task, task.status.address, weight) for task, weight in draining),
        pin=pin,
        new_revision=new_revision,
        allow_from=service.spec.allow_from,
        starting=tuple(
            endpoint(task, task.status.address, weight)
            for task, weight in _with_node_weights(state, starting)
        ),
        stack="" if service.spec.is_job else service.spec.stack,
        aliases=service.spec.aliases,
        open_ports=service.spec.open_ports and service.spec.network_mode is not NetworkMode.HOST,
        labels=service.spec.labels,
        holders=slot_names.holders(state, ordered) if service.spec.stateful else (),
        proxied=service.spec.proxy is not None,
        lost_proxy=service.lost_proxy,
        mtls=service.spec.mtls,
        traffic_policy=service.spec.traffic_policy,
    )


def receiving_tasks(state: ClusterState, service: Service) -> shares.Weights:
    """Returns the service's tasks that get new connections, with the weights that nodes use."""
    receiving, _ = _receiving_and_draining(state, state.tasks_of(service.spec.name))
    rollout = service.live_rollout
    return receiving if rollout is None else shares.split_weights(rollout, receiving)


def _receiving_and_draining(
    state: ClusterState, tasks: Sequence[Task]
) -> tuple[shares.Weights, shares.Weights]:
    """Returns the tasks that get new connections, and those that only keep their open ones.

    Tasks on silent nodes get new connections only if no other task can, because they may be alive.
    """
    receiving = _with_node_weights(state, filter(can_receive_traffic, tasks))
    draining = filter(may_have_connections, tasks)
    if silent := eligibility.silent_nodes(state):
        heard = tuple(each for each in receiving if each[0].node_id not in silent)
        if 0 < len(heard) < len(receiving):
            withheld = {task.id for task, _ in receiving if task.node_id in silent}
            receiving = heard
            draining = filter(lambda t: t.id in withheld or may_have_connections(t), tasks)
    return receiving, _with_node_weights(state, draining)


def _with_node_weights(state: ClusterState, tasks: Iterable[Task]) -> shares.Weights:
    """Pairs each task with its node's weight, omitting tasks whose node is down or removed."""
    return tuple(
        (task, weight)
        for task in tasks
        if (weight := _node_weight(state.nodes.get(task.node_id))) is not None
    )


def can_receive_traffic(task: Task) -> bool:
    """Returns whether the task is ready and desired to run, so it can get traffic if its node is
    up.
    """
    return task.ready and task.desired is DesiredState.RUNNING and bool(task.status.address)


def may_have_connections(task: Task) -> bool:
    """Returns whether the task gets no new connections, but still runs and may have open ones."""
    if can_receive_traffic(task) or not task.status.address:
        return False
    has_been_ready = task.status.health is not Health.STARTING
    return task.status.state is TaskState.STOPPING or (
        task.status.state is TaskState.RUNNING and has_been_ready
    )


def _is_starting(task: Task) -> bool:
    """Returns whether the task has an address but has not received any traffic yet."""
    is_known = can_receive_traffic(task) or may_have_connections(task)
    return bool(task.status.address) and not is_known and not task.status.state.terminal


def endpoint(
    task: Task, address: str, weight: int, *, pinned: bool = False, new: bool = False
) -> Endpoint:
    """Returns the load balancer endpoint for the task."""
    return Endpoint(
        address=address,
        task_id=task.id,
        node_id=task.node_id,
        slot=task.slot,
        weight=weight,
        pinned=pinned,
        new=new,
        proxied=task.template.proxy is not None,
    )


def _with_nodes(assignments: Assignments, old: ClusterState) -> Assignments:
    """Updates the parts that depend on the nodes, which were computed for `old`.

    Unchanged ones keep their object identity.
    """
    state = assignments.state
    if state.cluster is None:
        return assignments
    spec = state.cluster.spec
    peers: dict[str, Peer | None] = {}
    is_same_mtu = old.cluster is state.cluster
    members, has_same_members = assignments.floating_members, True
    borders = assignments.borders
    if old.peerings is not state.peerings:
        borders = border_tables.build(state.peerings, borders)
    relinked = maps.changed_keys(assignments.borders, borders)
    for node_id in chain(maps.changed_keys(old.nodes, state.nodes), relinked):
        node, blocks = state.nodes.get(node_id), border_tables.blocks(borders.get(node_id))
        peer = mesh.peer(node, blocks) if node is not None else None
        if peer != assignments.peers.get(node_id):
            peers[node_id] = peer
        is_same_mtu &= _underlay_mtu(old.nodes.get(node_id)) == _underlay_mtu(node)
        versions = (old.nodes.get(node_id), node)
        has_same_members &= not any(map(floating_addresses.is_member, versions))
    managers = tuple(manager_address(spec, node) for node in state.managers())
    return replace(
        assignments,
        peers=maps.updated(assignments.peers, peers),
        borders=borders,
        floating_members=(
            members if has_same_members else floating_addresses.members(state.nodes.values())
        ),
        managers=assignments.managers if managers == assignments.managers else managers,
        mtu=assignments.mtu if is_same_mtu else mesh.mtu(spec, state.nodes.values()),
    )


def _underlay_mtu(node: Node | None) -> int:
    return node.description.mtu if node is not None else 0


def manager_address(spec: ClusterSpec, node: Node) -> ManagerAddress:
    """Returns a manager's API and Raft addresses, from its node and the cluster's ports."""
    public = node.description.public_address
    return ManagerAddress(
        node_id=node.id,
        name=node.spec.name,
        api=f"{node.description.address}:{spec.api_port}",
        raft=f"{node.mesh.address}:{spec.raft_port}",
        public_api=f"{public}:{spec.api_port}" if public else "",
    )


def may_mount(volume: Volume, node_id: str) -> bool:
    """Returns whether tasks on the node could mount the volume."""
    return volume.node_id in ("", node_id) or not volume.is_local
