"""Checks the invariants of the replicated state, for tests and the simulation.

`check` covers what `apply` guarantees for any commands, even from two concurrent leaders.
`check_reconciled` adds the invariants that hold once the leader has reconciled.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from functools import lru_cache
from ipaddress import IPv4Address, IPv4Network
from itertools import pairwise

from warren.model import containers
from warren.model.nodes import Availability, NodeRole, NodeState
from warren.model.rollouts import UpdateOrder
from warren.model.secrets import FileKind
from warren.model.services import Service, SlotOrder
from warren.model.tasks import Task, TaskState
from warren.state import mounts, references, routes
from warren.state.cluster import ClusterState

_FINISHED_STATES = (TaskState.FAILED, TaskState.COMPLETE)


def check(state: ClusterState) -> tuple[str, ...]:
    """Returns a message for each invariant that `state` violates."""
    checks = (
        _keys,
        _nodes,
        _addresses,
        _tasks,
        _runs,
        _files,
        _volumes,
        _routes,
        _rankings,
        _custom_resources,
    )
    return tuple(violated for invariant in checks for violated in invariant(state))


def check_reconciled(state: ClusterState) -> tuple[str, ...]:
    """Returns the result of `check`, plus violations of the invariants that hold after
    reconciling.
    """
    return (*check(state), *_slots(state), *_ended_runs(state), *_tasks_on_down_nodes(state))


def _keys(state: ClusterState) -> Iterator[str]:
    if state.cluster is None and (state.nodes or state.services or state.tasks or state.tokens):
        yield "the state has objects but no cluster"
    for name, service in state.services.items():
        if service.spec.name != name:
            yield f"service {service.spec.name} is stored as {name}"
        if not 0 < service.version <= state.index or service.revision < 1:
            yield f"service {name} has version {service.version}, revision {service.revision}"
        yield from _rollouts(service, state.index)
    for stored, items in (
        ("node", state.nodes),
        ("task", state.tasks),
        ("token", state.tokens),
        ("access", state.accesses),
    ):
        for key, item in items.items():
            if item.id != key:
                yield f"{stored} {item.id} is stored as {key}"


def _custom_resources(state: ClusterState) -> Iterator[str]:
    for key, resource in sorted(state.custom_resources.items()):
        definition = state.custom_resource_definitions.get(resource.spec.kind)
        if resource.spec.key != key:
            yield f"custom resource {resource.spec.key} is stored as {key}"
        if definition is None:
            yield f"custom resource {key} has no definition"
        elif resource.removing and not definition.spec.controlled:
            yield f"custom resource {key} is being removed, but its kind is not controlled"
        if not resource.status.observed_version <= resource.version <= state.index:
            yield f"custom resource {key} has a version from the future"


def _rankings(state: ClusterState) -> Iterator[str]:
    for name, ranking in sorted(state.rankings.items()):
        if ranking.spec.name != name:
            yield f"ranking {ranking.spec.name} is stored as {name}"
        if not 0 < ranking.version <= state.index:
            yield f"ranking {name} has version {ranking.version}"


def _rollouts(service: Service, index: int) -> Iterator[str]:
    name, numbers = service.spec.name, [each.number for each in service.revisions]
    if numbers != sorted(set(numbers)) or (numbers and numbers[-1] > service.last_revision):
        yield (
            f"service {name} retains revisions {numbers}, but its last revision is "
            f"{service.last_revision}"
        )
    if any(rollout.live for rollout in service.rollouts[:-1]):
        yield f"service {name} has a live rollout that is not the newest"
    live = service.live_rollout
    if live is None:
        return
    if not 0 < live.version <= index:
        yield f"rollout {live.id} has version {live.version}"
    if live.target != service.revision:
        yield (
            f"rollout {live.id} targets revision {live.target}, but {name} is at {service.revision}"
        )
    if not {live.from_revision, live.to_revision} <= set(numbers):
        yield (
            f"rollout {live.id} refers to revisions that {name} does not retain (it has {numbers})"
        )


def _nodes(state: ClusterState) -> Iterator[str]:
    nodes = state.nodes.values()
    yield from _duplicates("node name", (node.spec.name for node in nodes))
    yield from _duplicates("mesh address", (node.mesh.address for node in nodes))
    yield from _duplicates("mesh key", (node.mesh.public_key for node in nodes))
    yield from _overlaps(tuple(node.mesh.subnet for node in nodes))


@lru_cache
def _overlaps(subnets: tuple[str, ...]) -> tuple[str, ...]:
    """Reports overlapping subnets. The result is cached, because nodes rarely change between
    states.
    """
    networks = sorted(IPv4Network(subnet) for subnet in subnets)
    return tuple(
        f"task subnets {one} and {other} overlap"
        for one, other in pairwise(networks)
        if one.overlaps(other)
    )


def _addresses(state: ClusterState) -> Iterator[str]:
    """Checks that virtual IPs are unique and inside the pool."""
    if state.cluster is None:
        return
    pool = state.cluster.spec.vip_network
    owners: dict[str, str] = {}
    for name, service in sorted(state.services.items()):
        if not service.vip:
            continue
        if (owner := owners.setdefault(service.vip, name)) != name:
            yield f"services {owner} and {name} have address {service.vip}"
        if not _is_in_network(service.vip, pool):
            yield f"service {name} has address {service.vip}, which is not in {pool}"
    for name, imported in sorted(state.imports.items()):
        if (owner := owners.setdefault(imported.vip, name)) != name:
            yield f"import {name} has address {imported.vip}, which belongs to {owner}"
        if name in state.services and state.services[name].vip != imported.vip:
            yield f"import {name} and service {name} have different addresses"


@lru_cache
def _is_in_network(address: str, network: str) -> bool:
    return IPv4Address(address) in IPv4Network(network)


def _duplicates(what: str, values: Iterable[str]) -> Iterator[str]:
    for value, count in Counter(values).items():
        if count > 1:
            yield f"{count} nodes have {what} {value}"


def _tasks(state: ClusterState) -> Iterator[str]:
    for task in state.tasks.values():
        task_state = task.status.state
        if task.service not in state.services:
            yield f"task {task.id} belongs to unknown service {task.service}"
        if task_state is TaskState.PENDING and task.node_id:
            yield f"task {task.id} is pending, but on node {task.node_id}"
        if task_state.terminal or task_state is TaskState.PENDING:
            continue
        if task.node_id not in state.nodes:
            yield f"task {task.id} is {task_state.value} on unknown node {task.node_id!r}"


def _runs(state: ClusterState) -> Iterator[str]:
    """Checks that job runs have unique numbers and keys, and stay within their parallelism."""
    for name, service in state.services.items():
        if not service.runs:
            continue
        numbers = [run.number for run in service.runs]
        if numbers != sorted(set(numbers)) or numbers[-1] > service.last_run:
            yield f"job {name} has runs {numbers}, but its last run is {service.last_run}"
        if len({run.key for run in service.runs}) != len(numbers):
            yield f"job {name} has two runs with the same key"
        alive = Counter(t.run for t in state.tasks_of(name) if not t.status.state.terminal)
        for run in service.runs:
            if alive[run.number] > run.policy.parallelism:
                yield f"run {run.number} of {name} has {alive[run.number]} live tasks"
            if run.live is (run.template is None) or run.live is (run.ended_at is not None):
                yield (
                    f"run {run.number} of {name} is {run.state.value}, but its template or end "
                    "time disagrees"
                )


def _ended_runs(state: ClusterState) -> Iterator[str]:
    """Checks that no task of a finished run is desired to run."""
    live = {(name, run.number) for name, s in state.services.items() for run in s.live_runs}
    for task in state.tasks.values():
        if task.run and task.wanted and (task.service, task.run) not in live:
            yield f"task {task.id} is desired to run, but its run has finished"


def _files(state: ClusterState) -> Iterator[str]:
    """Checks that referenced secrets and configs exist, and that their versions are in order."""
    for kind in FileKind:
        for name, found in references.stored(state, kind).items():
            numbers = [each.number for each in found.versions]
            if found.spec.name != name:
                yield f"{kind.value} {found.spec.name} is stored as {name}"
            if not (numbers or found.spec.from_) or numbers != sorted(set(numbers)):
                yield f"{kind.value} {name} has versions {numbers}"
    if (keys := state.secret_keys) is not None:
        for each in keys.keys:
            if not each.is_under(keys.lock):
                yield f"secret encryption key {each.id} does not match the current lock"
    for name, service in state.services.items():
        missing = references.missing(state, service.spec)
        if missing:
            yield f"service {name} refers to {missing}, which does not exist"


def _routes(state: ClusterState) -> Iterator[str]:
    """Checks that route addresses are unique, their secrets exist, and the ingress ports are
    free.
    """
    holders: dict[str, str] = {}
    for entry in routes.all_routes(state):
        address = entry.route.address
        if (holder := holders.setdefault(address, entry.holder)) != entry.holder:
            yield f"{address} is held by {holder} and by {entry.holder}"
        if missing := routes.missing_secret(state, (entry,)):
            yield missing
    for service in state.services.values():
        if taken := routes.service_port_conflict(state, service.spec):
            yield taken


def _volumes(state: ClusterState) -> Iterator[str]:
    """Checks that mounted volumes exist, and have at most one writer unless they are shared."""
    for name, volume in state.volumes.items():
        if volume.spec.name != name:
            yield f"volume {volume.spec.name} is stored as {name}"
    for name, service in state.services.items():
        if gone := mounts.missing(state, service.spec):
            yield f"service {name} mounts volume {gone}, which does not exist"
    writers: defaultdict[str, set[str]] = defaultdict(set)
    for task in state.tasks.values():
        if containers.all_mounts(task.template) and task.node_id and not task.status.state.terminal:
            yield from _volumes_of(state, task)
            for name in mounts.writable_volumes(task.template):
                writers[name].add(task.id)
    for name, tasks in writers.items():
        if len(tasks) > 1 and not state.volumes[name].spec.shared:
            yield f"volume {name} is written by {', '.join(sorted(tasks))}"


def _volumes_of(state: ClusterState, task: Task) -> Iterator[str]:
    for mount in mounts.volume_mounts(task.template):
        volume = state.volumes.get(mount.source)
        if volume is None:
            yield f"task {task.id} mounts volume {mount.source}, which does not exist"
        elif volume.is_local and volume.node_id != task.node_id:
            yield f"task {task.id} is not on the node of volume {mount.source}"


def _slots(state: ClusterState) -> Iterator[str]:
    """Checks that a slot has one staying task per revision, and at most two desired tasks.

    During a rollout, it may have up to five.
    """
    desired: defaultdict[tuple[str, int], list[Task]] = defaultdict(list)
    for task in state.tasks.values():
        if task.wanted and not task.run:
            desired[task.service, task.slot].append(task)
    ended = {
        (t.service, t.slot) for t in state.tasks.values() if t.status.state in _FINISHED_STATES
    }
    stopping = set(_stop_first_slots(state))
    for (name, slot), tasks in sorted(desired.items()):
        service = state.services[name]
        staying = Counter(task.revision for task in tasks if not _is_leaving(state, task))
        for revision, count in staying.items():
            if count > 1:
                yield f"{name}.{slot} has {count} desired tasks of revision {revision}"
        if len(tasks) > (2 if service.live_rollout is None else 5):
            yield f"{name}.{slot} has {len(tasks)} desired tasks"
        is_beyond = not service.spec.is_global and slot > service.spec.replicas
        if service.removing or (is_beyond and service.spec.slot_order is not SlotOrder.ORDERED):
            yield f"slot {name}.{slot} should not exist, but has a desired task"
        is_beyond |= service.stopped  # Its tasks may wait for those of its dependents.
        is_replaced_first = not (service.spec.is_global or service.spec.stateful or is_beyond)
        if not staying and (name, slot) not in ended and is_replaced_first:
            yield f"{name}.{slot} is leaving its node, but has no replacement"
    taken = {*desired, *ended, *stopping}
    yield from (
        f"{name}.{n} has no task" for name, n in _replica_slots(state) if (name, n) not in taken
    )


def _replica_slots(state: ClusterState) -> Iterator[tuple[str, int]]:
    """Yields the slots 1..replicas of every replicated service.

    `core` determines the slots of global services, and the simulation checks them. An ordered slot
    may be empty while it waits for its turn.
    """
    for name, service in sorted(state.services.items()):
        if service.spec.slot_order is SlotOrder.ORDERED:
            continue
        if service.has_slots and not (service.spec.is_global or service.spec.is_job):
            yield from ((name, number) for number in range(1, service.spec.replicas + 1))


def _stop_first_slots(state: ClusterState) -> Iterator[tuple[str, int]]:
    """Yields the slots that may be empty because their old task must stop first."""
    for task in state.tasks.values():
        service = state.services[task.service]
        rollout = service.live_rollout
        stops_first = rollout is not None and rollout.policy.order is UpdateOrder.STOP_FIRST
        if (stops_first or service.spec.stateful) and not task.status.state.terminal:
            yield task.service, task.slot


def _is_leaving(state: ClusterState, task: Task) -> bool:
    if task.leaving:
        return True
    node = state.nodes.get(task.node_id)
    return node is not None and (
        node.spec.availability is Availability.DRAIN or NodeRole.WORKER not in node.spec.roles
    )


def _tasks_on_down_nodes(state: ClusterState) -> Iterator[str]:
    for task in state.tasks.values():
        node = state.nodes.get(task.node_id)
        lives = not task.status.state.terminal
        if node is not None and lives and node.status.state is NodeState.DOWN:
            yield f"task {task.id} is live on node {node.spec.name}, which is down"
