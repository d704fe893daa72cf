"""Plans the order in which hosts and stacks move from the Swarm to Warren. It is pure.

A host is in only one cluster at a time, so the clusters never compete for a port. The next host to
move is the one that the fewest stacks are tied to, by local data or by constraints. Swarm managers
move last.

A stack that is tied to a host is stopped before that host leaves. A stack starts in Warren only
when the hosts there can run all of its tasks, and the hosts that a stopped stack is waiting for
move next. Stacks that share a volume or config move together. A stack behind a reverse proxy is
also tied to the hosts that the proxy needs.
"""

import math
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from warren.swarm import placements
from warren.swarm.clusters import (
    ApiObject,
    Swarm,
    SwarmNode,
    container_of,
    items,
    nested,
    replicas_of,
)
from warren.swarm.placements import Placements
from warren.swarm.stacks import MountedVolume, SwarmStack, grouped, volume_groups

_MAX_LOAD_FACTOR = 2
"""The maximum load on Warren hosts during the migration, relative to the current tasks per host."""


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeCopy:
    """A copy of a volume's data to its target host, which may be the same as the source."""

    stack: str
    """The name of the stack that declares the volume."""
    volume: MountedVolume
    sources: tuple[SwarmNode, ...]
    """The hosts that each have their own data for the volume, or none if they are unknown."""
    earlier: tuple[SwarmNode, ...]
    """The other hosts on which finished tasks used a volume of this name."""
    target: SwarmNode


@dataclass(frozen=True, slots=True, kw_only=True)
class StackMove:
    """Stacks that start in Warren together, in this order, after their volumes have been copied."""

    stacks: tuple[SwarmStack, ...]
    copies: tuple[VolumeCopy, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Step:
    """A step of the plan, in which one host moves to Warren."""

    node: SwarmNode
    tasks: int
    """The number of tasks that currently run on the host."""
    stopped: tuple[SwarmStack, ...] = ()
    """The stacks that are stopped before the host leaves."""
    resumed: tuple[StackMove, ...] = ()
    """The stacks that were stopped in this or an earlier step, and start once the host has
    joined.
    """
    after: tuple[StackMove, ...] = ()
    """The stacks that keep running in the Swarm until the host has joined, and move then."""

    @property
    def moves(self) -> tuple[StackMove, ...]:
        """The moves that this step completes."""
        return (*self.resumed, *self.after)


def steps(swarm: Swarm, stacks: Sequence[SwarmStack], requirements: Placements) -> tuple[Step, ...]:
    """Returns the plan, with one step for each ready host."""
    units = _units(stacks)
    planner = _Planner(swarm, requirements, units)
    state = _State(
        swarm={key: node for key, node in swarm.nodes.items() if node.ready},
        waiting=sorted(units, key=planner.migration_order),
    )
    found = []
    while state.swarm:
        tied = planner.pinned_units(state)
        node = planner.next_host(state, tied)
        state.warren[node.id] = state.swarm.pop(node.id)
        stopped = tied.get(node.id, []) if state.swarm else state.waiting
        state.waiting = [unit for unit in state.waiting if unit not in stopped]
        state.stopped += stopped
        resumed = tuple(
            planner.move(state, unit, state.stopped)
            for unit in tuple(state.stopped)
            if planner.can_start(state, unit)
        )
        after = tuple(
            planner.move(state, unit, state.waiting)
            for unit in tuple(state.waiting)
            if planner.can_start(state, unit) and planner.has_room(state, unit)
        )
        found.append(
            Step(
                node=node,
                tasks=planner.tasks_on(node),
                stopped=tuple(stack for unit in stopped for stack in unit.stacks),
                resumed=resumed,
                after=after,
            )
        )
    return tuple(found)


def targets(found: Iterable[Step]) -> Mapping[str, str]:
    """Returns the target node of each volume, by its name in Warren."""
    return {
        copy.volume.new: copy.target.name
        for step in found
        for move in step.moves
        for copy in move.copies
    }


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class _Unit:
    """Stacks that move together, in the order in which they can be applied."""

    stacks: tuple[SwarmStack, ...]

    @property
    def services(self) -> Iterator[str]:
        """The IDs of the stacks' services."""
        return (service for stack in self.stacks for service in stack.services)

    @property
    def volumes(self) -> Iterator[MountedVolume]:
        """The volumes that the stacks declare."""
        return (volume for stack in self.stacks for volume in stack.volumes)


def _units(stacks: Iterable[SwarmStack]) -> list[_Unit]:
    groups = grouped(stacks, _shared_resources)
    return [_Unit(stacks=tuple(sorted(group, key=_apply_order))) for group in groups]


def _shared_resources(stack: SwarmStack) -> set[tuple[str, str]]:
    """Returns the volumes and configs that a stack declares or uses from another stack."""
    project = stack.project
    sections = (("volume", project.volumes), ("config", project.configs))
    return {(kind, each["name"]) for kind, section in sections for each in section.values()}


def _has_volume(service: ApiObject) -> bool:
    """Returns True if a replicated service mounts a volume."""
    mounts = items(container_of(service), "Mounts")
    return bool(replicas_of(service)) and any(m.get("Type", "volume") == "volume" for m in mounts)


def _apply_order(stack: SwarmStack) -> tuple[int, str]:
    """Counts the configs that a stack uses from other stacks, which must be applied first."""
    return sum(bool(each.get("external")) for each in stack.project.configs.values()), stack.name


@dataclass(slots=True, kw_only=True)
class _State:
    """The progress of the simulated migration."""

    swarm: dict[str, SwarmNode]
    warren: dict[str, SwarmNode] = field(default_factory=dict)
    waiting: list[_Unit]
    """The units that still run in the Swarm."""
    stopped: list[_Unit] = field(default_factory=list)
    tasks: int = 0
    """The number of tasks in Warren."""
    memory: int = 0
    """The bytes of memory that are reserved in Warren."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _HostRequirement:
    """A requirement that `count` of these hosts have joined Warren before a stack starts."""

    hosts: frozenset[str]
    count: int

    def is_met_by(self, joined: Collection[str]) -> bool:
        return len(self.hosts.intersection(joined)) >= self.count


class _Planner:
    """Makes the planning decisions from facts that do not change while hosts move.

    The facts are computed once, because a Swarm may have thousands of tasks.
    """

    def __init__(self, swarm: Swarm, requirements: Placements, units: Iterable[_Unit]) -> None:
        self._swarm = swarm
        self._requirements = requirements
        self._tasks_by_node = Counter(task.node for task in swarm.tasks)
        self._tasks_by_service = Counter(task.service for task in swarm.tasks)
        self._ready = frozenset(key for key, node in swarm.nodes.items() if node.ready)
        self._needs = {unit: list(self._needs_of(unit)) for unit in units}
        followers = {key for key in self._ready if not swarm.nodes[key].leader}
        self._needs_leader = {unit for unit in self._needs if self._missing_hosts(unit, followers)}

    def _needs_of(self, unit: _Unit) -> Iterator[_HostRequirement]:
        """Yields a unit's host requirements, capped at the ready hosts. `checks.py` reports the
        rest.
        """
        for key in unit.services:
            placement = self._requirements[key]
            hosts = placement.eligible & self._ready
            count = max(placement.host_count, len(placement.pinned))
            yield _HostRequirement(hosts=hosts, count=min(count, len(hosts)))
        for group in volume_groups(unit.volumes):
            hosts = self._common_hosts(group) & self._ready
            yield _HostRequirement(hosts=hosts, count=min(1, len(hosts)))

    def _missing_hosts(self, unit: _Unit, joined: Collection[str]) -> set[str]:
        """Returns the hosts that could meet a need that `joined` does not meet."""
        unmet = (need for need in self._needs[unit] if not need.is_met_by(joined))
        return {key for need in unmet for key in need.hosts}

    def _common_hosts(self, group: Iterable[MountedVolume]) -> frozenset[str]:
        users = (self._requirements[key] for volume in group for key in volume.services)
        return placements.common_hosts(users)

    def _data_hosts(self, volume: MountedVolume) -> frozenset[str]:
        return placements.data_hosts(self._requirements[key] for key in volume.services)

    # Choosing the next host.

    def pinned_units(self, state: _State) -> Mapping[str, list[_Unit]]:
        """Returns, for each host, the stacks that cannot keep running in the Swarm without it."""
        found: dict[str, list[_Unit]] = {}
        for unit in state.waiting:
            needed = {
                key for each in unit.volumes if each.is_local for key in self._data_hosts(each)
            }
            proxies = {key for stack in unit.stacks for key in stack.proxies}
            for key in proxies:
                if _has_volume(self._swarm.services[key]):  # It holds the certificates.
                    needed |= placements.data_hosts([self._requirements[key]])
            for placement in (self._requirements[key] for key in (*unit.services, *proxies)):
                left = placement.eligible & state.swarm.keys()
                needed |= placement.pinned
                needed |= left if len(left) == 1 and placement.host_count else set()
            for node in needed:
                found.setdefault(node, []).append(unit)
        return found

    def tasks_on(self, node: SwarmNode) -> int:
        """Returns the number of tasks that run on a node."""
        return self._tasks_by_node[node.id]

    def next_host(self, state: _State, tied: Mapping[str, Sequence[_Unit]]) -> SwarmNode:
        """Chooses the host that minimizes the number and length of stack outages."""
        awaited = {key for unit in state.stopped for key in self._missing_hosts(unit, state.warren)}

        def cost(node: SwarmNode) -> tuple[bool, bool, bool, bool, bool, int, int, str]:
            units = tied.get(node.id, ())
            return (
                node.leader,
                node.id not in self._swarm.left,
                not self._needs_leader.isdisjoint(units),
                node.id not in awaited,
                node.manager,
                len(units),
                self._tasks_by_node[node.id],
                node.hostname,
            )

        return min(state.swarm.values(), key=cost)

    # Choosing the next stack.

    def migration_order(self, unit: _Unit) -> tuple[int, int, str]:
        """Returns a sort key that puts units with little data and few tasks first, as a low-risk
        trial.
        """
        local = sum(volume.is_local for volume in unit.volumes)
        return local, self._tasks(unit), unit.stacks[0].name

    def can_start(self, state: _State, unit: _Unit) -> bool:
        """Returns True if Warren has the hosts and memory for a unit, or no more hosts will
        join.
        """
        memory = sum(node.memory for node in state.warren.values())
        fits = state.memory + self._reserved(unit) <= memory
        return not state.swarm or (fits and not self._missing_hosts(unit, state.warren))

    def has_room(self, state: _State, unit: _Unit) -> bool:
        """Returns True if the unit's tasks fit in Warren, or at most one host is left in the
        Swarm.
        """
        usual = math.ceil(len(self._swarm.tasks) / len(self._ready))
        max_tasks = _MAX_LOAD_FACTOR * max(1, usual) * len(state.warren)
        return len(state.swarm) <= 1 or state.tasks + self._tasks(unit) <= max_tasks

    def move(self, state: _State, unit: _Unit, queue: list[_Unit]) -> StackMove:
        """Removes a unit from the queue, and counts it as running in Warren."""
        queue.remove(unit)
        state.tasks += self._tasks(unit)
        state.memory += self._reserved(unit)
        return StackMove(stacks=unit.stacks, copies=tuple(self._copies(state.warren, unit)))

    def _tasks(self, unit: _Unit) -> int:
        return sum(self._tasks_by_service[service] for service in unit.services)

    def _reserved(self, unit: _Unit) -> int:
        """Returns the bytes of memory that a unit's tasks reserve, or else their limits."""
        total = 0
        for key in unit.services:
            resources = nested(self._swarm.services[key], "Spec", "TaskTemplate", "Resources")
            each = nested(resources, "Reservations").get("MemoryBytes")
            each = each or nested(resources, "Limits").get("MemoryBytes") or 0
            total += each * self._tasks_by_service[key]
        return total

    # Choosing the target hosts for volumes.

    def _copies(self, joined: Mapping[str, SwarmNode], unit: _Unit) -> Iterator[VolumeCopy]:
        """Yields the volume copies for a unit.

        The volumes of one service go to the same host, preferably one that already has their data
        and is in Warren.
        """
        owners = {volume.old: stack.name for stack in unit.stacks for volume in stack.volumes}
        for group in volume_groups(unit.volumes):
            common = self._common_hosts(group)
            allowed = placements.nodes_of(self._swarm, common & joined.keys() or common or joined)
            sources = {key for volume in group for key in self._data_hosts(volume)}
            target = max(allowed, key=lambda node: (node.id in sources, node.memory))
            for volume in group:
                hosts = self._data_hosts(volume)
                used = {
                    task.node for key in volume.services for task in self._requirements[key].tasks
                }
                yield VolumeCopy(
                    stack=owners[volume.old],
                    volume=volume,
                    sources=placements.nodes_of(self._swarm, hosts),
                    earlier=placements.nodes_of(self._swarm, used - hosts),
                    target=target,
                )
