"""Defines `ManagerContext`, the dependencies that all parts of a manager share.

`main.py` creates it once. It also reports where the managers are and which of them is the leader.
"""

import asyncio
import secrets
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from warren.api import channels
from warren.bootstrap.create import new_id
from warren.bootstrap.node_files import Membership
from warren.config import Config
from warren.core.assignments import assignment
from warren.core.cluster import addresses
from warren.core.cluster.managers import ManagerSet
from warren.drivers.host import own_addresses
from warren.drivers.outbound.notifications import NotificationSender
from warren.manager.admission import AdmissionCounts
from warren.manager.federation.peers import PeerClusters
from warren.manager.planning import PlanExecutor
from warren.manager.webhooks import WebhookCaller
from warren.manager.write_coalescer import WriteCoalescer
from warren.model.assignments import ManagerAddress
from warren.model.clusters import Cluster
from warren.model.errors import AlreadyExists, FailedPrecondition, LeaderMoved
from warren.state.cluster import ClusterState
from warren.state.commands import SetSecretKeys
from warren.store import encryption
from warren.store.locking import Keyring
from warren.store.movable import MovableLog
from warren.store.store import Store
from warren.store.watch import Watch, wait_until

TASK_ID_DIGITS = 5
ISOLATED_AFTER = timedelta(seconds=0.1)
"""The time without a quorum after which a manager counts as isolated. A closed connection can be
back within this time. Clients must learn of a partitioned leader within 0.6 s, and detecting the
partition takes half of that.
"""
CONTACT_TIMEOUT = timedelta(seconds=2)
"""The time a new leader needs to reach all live managers, which reconnect within 1.5 s."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ManagerContext:
    """The shared dependencies of a manager. Tests can replace the clock and the ID generators."""

    config: Config
    membership: Membership
    """The contents of node.json when this manager started."""
    store: Store
    log: MovableLog | None = None
    """The store's log, if it can change its engine."""
    now: Callable[[], datetime] = lambda: datetime.now(UTC)
    new_id: Callable[[], str] = lambda: new_id(TASK_ID_DIGITS)
    new_call: Callable[[], str] = lambda: secrets.token_hex(16)
    """Generates an ID for a call that has none."""
    plan_executor: PlanExecutor = field(default_factory=PlanExecutor)
    exclusive_write: asyncio.Lock = field(default_factory=asyncio.Lock)
    """Held while a large declaration is decided and committed. It yields to the event loop, and
    would have to start over if another write changed one of its objects in the meantime.
    """
    claiming_write: asyncio.Lock = field(default_factory=asyncio.Lock)
    """Held while a write that takes a port or another claim is decided and committed."""
    outage_plan: asyncio.Lock = field(default_factory=asyncio.Lock)
    """Held while outages are planned, because each plan takes its share of the event loop."""
    write_coalescer: WriteCoalescer = field(default_factory=WriteCoalescer)
    keyring: Keyring = field(default_factory=Keyring)
    """Holds the unlock key for autolock, once a user has supplied it."""
    backups: Watch[datetime | None] = field(default_factory=lambda: Watch(None))
    """The time of the last complete backup that this manager has sent since it started."""
    peers: PeerClusters = field(default_factory=PeerClusters)
    """The leader's contact with peer clusters."""
    admission_counts: AdmissionCounts = field(default_factory=AdmissionCounts)
    webhooks: WebhookCaller = field(default_factory=WebhookCaller)
    notifications: NotificationSender = field(default_factory=NotificationSender)

    def managers(self) -> tuple[ManagerAddress, ...]:
        """Returns all managers, from the state, or from node.json until there is a cluster."""
        state = self.store.state
        if state.cluster is None:
            return self.membership.managers
        spec = state.cluster.spec
        return tuple(assignment.manager_address(spec, node) for node in state.managers())

    def client_endpoints(self) -> tuple[str, ...]:
        """Returns the endpoints for contexts. Managers behind one router have the same."""
        return tuple(dict.fromkeys(manager.for_clients for manager in self.managers()))

    def target(self, manager: ManagerAddress) -> str:
        """Returns the gRPC target at which this manager reaches `manager`."""
        found = addresses.of_manager(
            manager,
            node_id=self.membership.node_id,
            listen_address=self.config.listen_address,
            is_local=own_addresses.is_local,
        )
        return channels.any_of(found)

    def leader(self) -> ManagerAddress | None:
        """Returns the leader, if this manager knows one."""
        raft = self.store.status.leader
        known = (*self.managers(), *self.membership.managers)
        return next((manager for manager in known if manager.raft == raft), None)

    def leader_id(self) -> str:
        """Returns the leader's node ID, or an empty string."""
        leader = self.leader()
        return leader.node_id if leader is not None else ""

    def reachable(self) -> frozenset[str]:
        """Returns the node IDs of the managers that this one is in contact with."""
        status = self.store.status
        return frozenset(m.node_id for m in status.roster if m.address in status.reachable)

    def manager_set(self) -> ManagerSet:
        """Returns the voting managers and the reachable ones."""
        roster = self.store.status.roster
        return ManagerSet(
            voters=frozenset(member.node_id for member in roster if member.voter),
            reachable=self.reachable(),
            needs_majority=self.store.status.needs_majority,
        )

    async def read(self, *, stale: bool) -> ClusterState:
        """Returns the state with all acknowledged writes, or the local state if `stale` is set."""
        return self.store.state if stale else await self.store.barrier()

    def is_leader(self) -> bool:
        """Returns whether this manager is the leader."""
        return self.store.status.is_leader

    async def wait_leader(self) -> None:
        """Waits until this manager leads or can reach the leader. The caller sets a timeout."""
        await wait_until(self.has_leader, self.store.changes)

    async def wait_isolated(self) -> None:
        """Waits until this manager has had no quorum for `ISOLATED_AFTER`."""
        while True:
            await wait_until(lambda: not self.has_quorum(), self.store.changes)
            try:
                async with asyncio.timeout(ISOLATED_AFTER.total_seconds()):
                    await wait_until(self.has_quorum, self.store.changes)
            except TimeoutError:
                return

    async def wait_managers_reachable(self, node_id: str) -> None:
        """Waits briefly for contact with all managers except the given node.

        A new leader may not have reached all of them yet, and would count the rest as down.
        """
        with suppress(TimeoutError):
            async with asyncio.timeout(CONTACT_TIMEOUT.total_seconds()):
                while (
                    (manager_set := self.manager_set()).voters - manager_set.reachable - {node_id}
                ):
                    await self.store.changes.wait_newer(self.store.changes.count)

    def has_quorum(self) -> bool:
        """Returns whether the reachable managers, including this one, could elect a leader."""
        manager_set = self.manager_set()
        reachable = manager_set.voters & manager_set.reachable
        return len(reachable) >= manager_set.quorum_of(len(manager_set.voters))

    async def wait_other_leader(self, previous: ManagerAddress) -> None:
        """Waits for a leader other than the given one. The caller sets a timeout."""
        store = self.store
        await wait_until(
            lambda: store.status.leader != previous.raft and self.has_leader(), store.changes
        )

    def has_leader(self) -> bool:
        """Returns whether this manager is the leader or can reach it."""
        status = self.store.status
        if status.is_leader:
            return True
        is_other = status.leader not in (None, self.membership.raft_address)
        return is_other and status.leader in status.reachable

    def no_leader_reason(self) -> str:
        """Returns the message that explains to a client why no leader can handle its call."""
        if error := self.store.status.trouble:
            return f"manager {self.membership.name} is unavailable: {error}"
        if not self.store.status.needs_majority:
            return "no leader: no manager has been elected in etcd yet"
        return "no leader: a quorum (majority) of the managers must be reachable"

    def require_leadership(self) -> None:
        """Raises LeaderMoved if this manager is not the leader."""
        if not self.is_leader():
            raise LeaderMoved("the leader has changed; try again")

    def require_term(self, term: int) -> None:
        """Raises LeaderMoved unless this manager is the leader of this term."""
        self.require_leadership()
        if self.store.status.term != term:
            raise LeaderMoved("the leader has changed; try again")


def cluster_of(state: ClusterState) -> Cluster:
    """Returns the state's cluster, which is missing only while the first manager creates it."""
    if state.cluster is None:
        raise FailedPrecondition("the cluster is being created; try again shortly")
    return state.cluster


async def ensure_secret_keys(context: ManagerContext) -> None:
    """Creates the secret encryption keys on first use. A concurrent caller may win the race."""
    state = context.store.state
    if state.secret_keys is not None:
        return
    keys = encryption.new_keys(cluster_of(state).id, context.now())
    try:
        await context.store.commit(SetSecretKeys(keys=keys))
    except AlreadyExists:
        return
