"""Keeps a replica up to date with etcd, and detects that etcd has lost entries.

Reading is the source of truth, and the watch only delivers changes sooner. Whenever the watch ends,
skips an entry or falls silent, the follower reads what it lacks and starts a new watch.
"""

from collections.abc import Iterable
from contextlib import suppress

from warren.store.etcd import metadata
from warren.store.etcd.client import BULK_TIMEOUT, EtcdClient, delete, has_value, put
from warren.store.etcd.errors import EtcdError, LogDamaged, LogRolledBack
from warren.store.etcd.etcd_pb2 import Event, KeyValue
from warren.store.etcd.keys import RecordKind
from warren.store.etcd.metadata import MetadataRead
from warren.store.etcd.records import parse
from warren.store.etcd.records_pb2 import Position, Record
from warren.store.etcd.replica import Replica

PAGE_ENTRIES = 100


class Follower:
    """Feeds one replica. Only `check_watch` may be called from a second thread."""

    def __init__(self, client: EtcdClient, replica: Replica, checkpoint: Position) -> None:
        """`checkpoint` is a position that this manager applied before it was restarted."""
        self._client = client
        self._replica = replica
        self._records, self._keys = replica.records, replica.records.keys
        self._checkpoint = checkpoint
        self._pairs: dict[bytes, KeyValue] = {}
        self._revision = 0
        self._page_entries = PAGE_ENTRIES
        self._behind_at: int | None = None
        """The revision that the watch had reached when the last check found it behind."""

    def synchronize(self) -> None:
        """Reads and applies everything that the replica lacks. Raises LogDamaged if it cannot."""
        known = max(self._replica.position, self._checkpoint, key=lambda each: each.index)
        found = metadata.read(self._client, self._keys)
        try:
            self.verify(found, known)
            self.catch_up(found)
        except LogRolledBack:
            with suppress(EtcdError):  # The next call tries again.
                self.halt(found)
            raise

    def verify(self, found: MetadataRead, known: Position) -> None:
        """Raises LogDamaged unless etcd still has `known`, which was applied before the read."""
        if not found.last.index:
            raise LogDamaged(
                f"etcd has no log under {self._keys.root.decode()}: its keys were deleted, or it "
                "was restored from an old snapshot"
            )
        if found.last.index < known.index:
            raise LogRolledBack(
                f"its log ends at entry {found.last.index}, but this manager has applied entry "
                f"{known.index}"
            )
        _require_same_history(found.last.index, found.last.tag, known)
        if self._keys.halted in found.pairs:
            raise LogRolledBack("another manager has applied entries that its log lacks")

    def catch_up(self, found: MetadataRead) -> None:
        """Applies the log as it was at the revision of `found`."""
        parsed, revision = metadata.from_pairs(self._keys, found.pairs), found.revision
        while (applied := self._replica.position.index) < found.last.index:
            if applied:
                self._apply_page(applied + 1, revision)
            if self._replica.position.index > applied:
                continue
            if parsed.snapshot.index <= applied:
                raise LogDamaged(f"entry {applied + 1} is missing from the log in etcd")
            self._replica.restore(
                self._records.download(self._client, RecordKind.SNAPSHOT, parsed.snapshot, revision)
            )
        self._pairs, self._revision = dict(found.pairs), revision
        self._replica.set_metadata(parsed)

    def halt(self, found: MetadataRead) -> None:
        """Marks the log as unusable, for managers that are too far behind to notice a loss."""
        if found.last.index and self._keys.halted not in found.pairs:
            self._client.txn(
                [has_value(self._keys.last, found.last.SerializeToString())],
                [put(self._keys.halted, b"1"), delete(self._keys.leader)],
            )

    def watch(self) -> None:
        """Applies changes as they happen, and returns when `synchronize` is needed again."""
        for response in self._client.watch(self._keys.watched, self._revision + 1):
            if not self._apply_events(response.events) or self._replica.metadata.is_halted:
                return

    def check_watch(self) -> None:
        """Ends the watch if it was behind at the previous check and has made no progress since."""
        if self._behind_at == self._revision:
            self._client.cancel_watch()
        self._behind_at = self._revision
        found = metadata.read(self._client, self._keys)
        if found.last == self._replica.position and found.pairs == self._pairs:
            self._behind_at = None

    def _apply_page(self, first: int, revision: int) -> None:
        start, end = self._keys.entry(first), self._keys.entry(first + self._page_entries)
        try:
            page = self._client.range(start, end, revision=revision, timeout=BULK_TIMEOUT)
        except EtcdError:
            self._page_entries = 1  # A page of large entries may be too much for a slow network.
            raise
        self._page_entries = min(PAGE_ENTRIES, 2 * self._page_entries)
        for pair in page.kvs:
            if not self._apply_entry(pair, revision):
                return

    def _apply_events(self, events: Iterable[Event]) -> bool:
        """Returns False if an entry was skipped."""
        pairs = self._pairs
        for event in events:
            pair = event.kv
            if pair.key.startswith(self._keys.entries):
                if not event.deleted and not self._apply_entry(pair, pair.mod_revision):
                    return False
            elif pair.key != self._keys.last:
                pairs = {key: each for key, each in pairs.items() if key != pair.key}
                if not event.deleted:
                    pairs[pair.key] = pair
            self._revision = pair.mod_revision
        if pairs is not self._pairs:
            self._pairs = pairs
            self._replica.set_metadata(metadata.from_pairs(self._keys, pairs))
        return True

    def _apply_entry(self, pair: KeyValue, revision: int) -> bool:
        """Returns False if the entry before this one has not been applied."""
        head, applied = parse(Record, pair.value), self._replica.position.index
        if head.index == applied + 1:
            _require_same_history(head.index, head.tag, self._checkpoint)
            self._replica.apply(
                self._records.download(self._client, RecordKind.ENTRY, head, revision)
            )
        return head.index <= applied + 1


def _require_same_history(index: int, tag: bytes, known: Position) -> None:
    if index == known.index and tag != known.tag:
        raise LogRolledBack(f"its entry {index} differs from the one that this manager has applied")
