"""Maintains a manager's lease, and elects the leader.

The leader is the manager that the leader key names. Every write compares that key, so replacing it
is always safe. The lease only decides when the other managers try to.
"""

import time
from collections.abc import Callable
from contextlib import suppress

from warren.store.etcd.client import EtcdClient, has_value, put
from warren.store.etcd.errors import EtcdError
from warren.store.etcd.etcd_pb2 import RequestOp
from warren.store.etcd.metadata import term_value
from warren.store.etcd.records_pb2 import Leader, Progress
from warren.store.etcd.replica import Replica

RENEWALS_PER_LEASE = 4
_RETRY_INTERVAL = 0.05


class Election:
    """One manager's part in leader election."""

    def __init__(
        self,
        client: EtcdClient,
        replica: Replica,
        node_id: str,
        commands_version: int,
        on_change: Callable[[], None],
    ) -> None:
        self._client = client
        self._replica, self._keys = replica, replica.records.keys
        self._node_id = node_id
        self._commands_version = commands_version
        self._on_change = on_change
        self._lease = 0
        self._renew_at = 0.0
        self._ended_term = 0
        self._has_left = False

    def leader(self) -> Leader | None:
        """Returns the leader, unless this manager knows that it cannot lead."""
        found = self._replica.metadata.leader
        is_earlier_process = found.node_id == self._node_id and found.lease != self._lease
        is_voter = found.node_id in self._replica.configuration.voters
        is_valid = is_voter and found.term > self._ended_term and not is_earlier_process
        return found if is_valid else None

    def own_leadership(self) -> Leader | None:
        """Returns the leader if it is this manager."""
        found = self.leader()
        return found if found is not None and found.node_id == self._node_id else None

    def end_term(self, term: int) -> None:
        """Treats the leader of this term as gone, without waiting for its lease to expire."""
        self._ended_term = max(self._ended_term, term)
        self._on_change()

    def step(self) -> float:
        """Renews the lease and campaigns when due. Returns the seconds until the next step."""
        if self._has_left:
            return self._client.settings.lease_seconds
        if (now := time.monotonic()) >= self._renew_at:
            self._renew()
            self._renew_at = now + self._client.settings.lease_seconds / RENEWALS_PER_LEASE
        if self._campaign():
            return _RETRY_INTERVAL
        return self._renew_at - time.monotonic()

    def report_progress(self) -> None:
        """Publishes the applied index if it has changed, so that the leader trims behind it."""
        known = self._replica.metadata
        is_current = known.progress_of(self._node_id).applied_index == self._replica.position.index
        if self._node_id in known.leases and not is_current:
            self._client.txn([], [self._put_progress()])

    def successors(self) -> list[str]:
        """Returns the other running voters, the most up-to-date one first."""
        known = self._replica.metadata
        running = (self._replica.configuration.voters & set(known.leases)) - {self._node_id}
        return sorted(running, key=lambda each: (-known.progress_of(each).applied_index, each))

    def transfer(self, leader: Leader, node_id: str) -> None:
        """Makes another manager the leader, under that manager's lease."""
        lease = self._replica.metadata.leases.get(node_id)
        if lease is None:
            raise EtcdError(f"{node_id} is not running")
        successor = Leader(node_id=node_id, lease=lease, term=leader.term + 1)
        fence = has_value(self._keys.leader, leader.SerializeToString())
        self._client.txn([fence], self._put_leader(successor))
        self.end_term(leader.term)

    def leave(self) -> None:
        """Gives up the lease, so that the other managers notice at once that this one is gone."""
        self._has_left = True
        if self._lease:
            with suppress(EtcdError):  # The lease expires anyway.
                self._client.revoke(self._lease)

    def _renew(self) -> None:
        if self._lease and not self._client.renew(self._lease):
            self._lease = 0
            self._on_change()
        self._lease = self._lease or self._client.grant()
        if self._replica.metadata.leases.get(self._node_id) != self._lease:
            alive = put(self._keys.alive + self._node_id.encode(), b"1", self._lease)
            self._client.txn([], [alive, self._put_progress()])

    def _campaign(self) -> bool:
        """Tries to become the leader if there is none, and returns whether it has tried.

        The conditions are read first, so that a later change of the term or the members makes the
        transaction fail.
        """
        term, position = self._replica.metadata.term, self._replica.position
        is_voter = self._node_id in self._replica.configuration.voters
        if self.leader() is not None or not is_voter or self._has_left:
            return False
        conditions = [
            has_value(self._keys.term, term_value(term)),
            has_value(self._keys.last, position.SerializeToString()),
            has_value(self._keys.halted, b""),
        ]
        candidate = Leader(node_id=self._node_id, lease=self._lease, term=term + 1)
        self._client.txn(conditions, self._put_leader(candidate))
        return True

    def _put_leader(self, leader: Leader) -> list[RequestOp]:
        return [
            put(self._keys.leader, leader.SerializeToString(), leader.lease),
            put(self._keys.term, term_value(leader.term)),
        ]

    def _put_progress(self) -> RequestOp:
        progress = Progress(
            commands_version=self._commands_version, applied_index=self._replica.position.index
        )
        return put(self._keys.progress + self._node_id.encode(), progress.SerializeToString())
