"""Defines the cluster interface that schedules use, and implements it for Warren's engine.

The same schedule drives Warren's engine and unmodified pysyncobj (`unmodified/`), over the same
network and with the same final check (`schedules.damage`).
"""

from collections.abc import Callable, Collection
from typing import Protocol

from warren.store.raft.compaction import SnapshotLimits
from warren.store.raft.members import ChangeType, MemberChange
from warren.store.raft.raft_state import Leader

from tests.simulation.raft import controls
from tests.simulation.raft.network import Network
from tests.simulation.raft.world import Killed, Plan, World


class Cluster(Protocol):
    """A simulated cluster whose members are named n1, n2 and so on."""

    ids: list[str]
    now: float
    network: Network

    @property
    def acknowledged(self) -> Collection[str]:
        """The operations that were acknowledged to clients."""

    def run(self, seconds: float, until: Callable[[], bool] | None = None) -> bool:
        """Advances time, and stops early if `until` becomes true. Returns whether it did."""

    def start(self, node_id: str) -> None:
        """Starts a process unless it is running."""

    def crash(self, node_id: str, *, silently: bool = False) -> None:
        """Kills a process. With `silently`, its host does not notify the peers."""

    def wipe(self, node_id: str) -> None:
        """Erases the disk of a stopped process."""

    def runs(self, node_id: str) -> bool:
        """Returns true if the process is running."""

    def write(self, node_id: str, operation: str, *, size: int = 0) -> None:
        """Submits a client's write through a member."""

    def add_member(self, node_id: str) -> None:
        """Requests through n1 that a member be added. Its host may be absent."""

    def member_ids(self) -> frozenset[str]:
        """Returns the members according to the leader."""

    def leader(self) -> str | None:
        """Returns the leader of the latest term."""

    def leads(self, node_id: str) -> bool:
        """Returns true if the member considers itself the leader."""

    def elect(self, node_id: str) -> None:
        """Makes a member start an election now."""

    def term(self, node_id: str) -> int:
        """Returns a member's current term."""

    def bounds(self, node_id: str) -> tuple[int, int]:
        """Returns the first and last index of a member's log, or (0, 0) if it is entirely empty."""

    def committed(self, node_id: str) -> int:
        """Returns a member's commit index."""

    def applied(self, node_id: str) -> int:
        """Returns the index of the last entry that a member applied."""

    def operations(self, node_id: str) -> list[str]:
        """Returns the operations that a member applied, in order."""

    def receives_snapshot(self, node_id: str) -> bool:
        """Returns true if a member has received part of a snapshot."""

    def kill_when_snapshot_is_named(self, *node_ids: str) -> set[str]:
        """Kills each member once, right after its next snapshot file is renamed into place. Returns
        a set that collects the killed members.
        """

    def kill_while_compacting(self, node_id: str) -> set[str]:
        """Kills a member during its next compaction. Returns a set that collects it when killed."""


class WarrenCluster(World):
    """Implements `Cluster` with Warren's engine."""

    def __init__(
        self,
        seed: int = 1,
        *,
        members: int = 3,
        snapshot_entries: int = 10_000,
        snapshot_seconds: tuple[float, float] = (0.001, 0.2),
    ) -> None:
        limits = SnapshotLimits(snapshot_entries=snapshot_entries, tail_entries=0)
        super().__init__(
            Plan(seed=seed, members=members, limits=limits, snapshot_seconds=snapshot_seconds)
        )
        self.retries = False
        controls.lead(self, "n1")

    @property
    def acknowledged(self) -> Collection[str]:
        return self.checks.acknowledged

    def wipe(self, node_id: str) -> None:
        self.disk(node_id).wipe()

    def runs(self, node_id: str) -> bool:
        return node_id in self.processes

    def add_member(self, node_id: str) -> None:
        process = self.processes["n1"]
        wish = MemberChange(type=ChangeType.ADD, node_id=node_id, address=f"{node_id}:1")
        until = self.now + 2.0
        self._submit(
            process,
            lambda now: process.node.change(wish, now, until, lambda _answer: None),
            lambda _answer: None,
        )

    def leads(self, node_id: str) -> bool:
        return isinstance(self.processes[node_id].node.raft.role, Leader)

    def elect(self, node_id: str) -> None:
        controls.elect(self, node_id)

    def term(self, node_id: str) -> int:
        return self.processes[node_id].node.raft.term

    def bounds(self, node_id: str) -> tuple[int, int]:
        log = self.processes[node_id].node.log
        return log.base_index, log.last_index

    def committed(self, node_id: str) -> int:
        return self.processes[node_id].node.raft.commit

    def applied(self, node_id: str) -> int:
        return self.processes[node_id].node.applied

    def operations(self, node_id: str) -> list[str]:
        return self.processes[node_id].history.operations

    def receives_snapshot(self, node_id: str) -> bool:
        return self.processes[node_id].node.raft.incoming is not None

    def kill_when_snapshot_is_named(self, *node_ids: str) -> set[str]:
        return self._kill_at("renamed snapshot", node_ids)

    def kill_while_compacting(self, node_id: str) -> set[str]:
        return self._kill_at("remove journal", [node_id])

    def _kill_at(self, step: str, node_ids: Collection[str]) -> set[str]:
        died: set[str] = set()
        self.power_share = 0.0
        for node_id in node_ids:

            def fail(where: str, node_id: str = node_id) -> None:
                if where == step and node_id not in died:
                    died.add(node_id)
                    raise Killed(step)

            self.disk(node_id).failpoint = fail
        return died
