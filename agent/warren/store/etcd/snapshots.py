"""Writes snapshots to etcd and to the local disk, and trims the log behind them.

etcd holds one snapshot, and the entries since the snapshot before it. Deleted keys occupy space
until etcd is compacted. Warren never does that, because it would affect etcd's other clients.
"""

from dataclasses import replace

from warren.store.etcd.client import BULK_TIMEOUT, EtcdClient, delete, has_value, put
from warren.store.etcd.etcd_pb2 import RequestOp
from warren.store.etcd.keys import RecordKind
from warren.store.etcd.local_copy import LocalCopy
from warren.store.etcd.metadata import Metadata
from warren.store.etcd.records_pb2 import Leader, Record
from warren.store.etcd.replica import Replica
from warren.store.raft.compaction import SnapshotLimits, throttled

LOG_BYTES_MAX = 32 << 20
"""The size of the entries that justifies a snapshot regardless of their number."""
_DELETIONS_MAX = 100
"""By default, etcd allows 128 operations in a transaction."""


class Snapshots:
    """Takes the snapshots of one replica. One thread calls its methods."""

    def __init__(
        self, client: EtcdClient, replica: Replica, local: LocalCopy, limits: SnapshotLimits
    ) -> None:
        self._client = client
        self._replica, self._keys = replica, replica.records.keys
        self._local = local
        self._limits = limits
        self.written = 0

    def step(self, leader: Leader | None) -> None:
        """Writes a snapshot if one is due. `leader` is set if this manager may write to etcd."""
        if leader is not None and self._is_due():
            self._publish(leader)
        elif self._local.snapshot_index < self._replica.metadata.snapshot.index:
            self.save_locally()

    def save_locally(self) -> None:
        """Brings the snapshot on the local disk up to date."""
        if self._local.snapshot_index < self._replica.position.index:
            self._capture()

    def _is_due(self) -> bool:
        replica, limits = self._replica, self._limits
        count, size = replica.commands_since_snapshot, replica.bytes_since_snapshot
        if replica.position.index <= replica.metadata.snapshot.index:
            return False
        is_long = count >= limits.snapshot_entries or size >= LOG_BYTES_MAX
        has_outgrown = size >= replica.metadata.snapshot.size
        return is_long and (has_outgrown or count >= limits.snapshot_entries_max)

    def _capture(self) -> Record:
        seed, tag = self._replica.capture()
        paced = replace(seed, snapshot=throttled(iter(seed.snapshot)))
        record = self._replica.records.encrypt_snapshot(paced, tag)
        self._local.save_snapshot(record)
        self.written += 1
        return record

    def _publish(self, leader: Leader) -> None:
        keys, kind, known = self._keys, RecordKind.SNAPSHOT, self._replica.metadata
        fence = [
            has_value(keys.leader, leader.SerializeToString()),
            has_value(keys.snapshot, known.snapshot.SerializeToString()),
        ]
        record = self._capture()
        end = keys.parts(kind, record.index)
        # Interrupted attempts may have left parts behind.
        self._client.txn(fence, [delete(keys.parts(kind, known.snapshot.index + 1), end)])
        head = self._replica.records.upload(self._client, kind, record, fence)
        if head is not None:
            replacement = [put(keys.snapshot, head), delete(keys.parts(kind, 0), end)]
            self._client.txn(fence, [*replacement, *self._trim(known)], timeout=BULK_TIMEOUT)

    def _trim(self, known: Metadata) -> list[RequestOp]:
        """Returns the deletions of what neither a running nor a recently stopped manager needs."""
        keys = self._keys
        applied = [known.progress_of(node_id).applied_index for node_id in known.leases]
        first_kept = min([known.snapshot.index, *applied]) + 1
        gone = sorted(set(known.progress) - self._replica.configuration.ids - set(known.leases))
        return [
            delete(keys.entry(0), keys.entry(first_kept)),
            delete(keys.parts(RecordKind.ENTRY, 0), keys.parts(RecordKind.ENTRY, first_kept)),
            *(delete(keys.progress + node_id.encode()) for node_id in gone[:_DELETIONS_MAX]),
        ]
