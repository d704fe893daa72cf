"""Holds a manager's copy of the log's state, and applies entries to it in order. It does no I/O."""

import threading
from collections.abc import Callable
from dataclasses import replace

from warren.store.etcd.errors import LogRolledBack
from warren.store.etcd.keys import RecordKind
from warren.store.etcd.metadata import Metadata
from warren.store.etcd.records import Records
from warren.store.etcd.records_pb2 import Entry, Position, Record, Snapshot
from warren.store.log import StateMachine
from warren.store.raft import gc_tuning, members
from warren.store.raft.members import Configuration
from warren.store.seeds import LogSeed


class Replica:
    """The applied part of the log. Its attributes are replaced and never modified, so any thread
    may read them.
    """

    def __init__(
        self, records: Records, machine: StateMachine, on_change: Callable[[], None] = lambda: None
    ) -> None:
        """`on_change` is called after the members or the metadata have changed."""
        self.records = records
        self._machine = machine
        self._on_change = on_change
        self._applied = threading.Condition()
        self._own_tag = b""
        self._own_outcomes: list[bytes] | None = None
        self.position = Position()
        self.configuration = Configuration()
        self.metadata = Metadata()
        """The metadata. All entries that etcd had at the same revision have been applied."""
        self.commands_since_snapshot = 0
        self.bytes_since_snapshot = 0

    def restore(self, record: Record) -> None:
        """Replaces the state with a snapshot, unless it is already newer."""
        snapshot = Snapshot.FromString(self.records.decrypt(RecordKind.SNAPSHOT, record))
        with self._applied:
            if record.index <= self.position.index:
                return
            with gc_tuning.frozen_allocations():
                self._machine.restore(snapshot.state)
            self.configuration = members.from_bytes(snapshot.configuration)
            # A reference to the nested message would keep the whole snapshot in memory.
            self.position = Position(index=record.index, tag=snapshot.position.tag)
            self.metadata = replace(self.metadata, term=self.metadata.term or snapshot.term)
            self._applied.notify_all()
        self._on_change()

    def apply(self, record: Record) -> None:
        """Applies the next entry. On the leader, the writer or the watch may deliver it first."""
        with self._applied:
            if record.index <= self.position.index:
                return
            entry = Entry.FromString(self.records.decrypt(RecordKind.ENTRY, record))
            if (record.index - 1, entry.previous_tag) != (self.position.index, self.position.tag):
                raise LogRolledBack(f"entry {record.index} does not continue this manager's log")
            outcomes = [self._machine.apply(each) for each in entry.proposals]
            if record.tag == self._own_tag:
                self._own_outcomes = outcomes
            if entry.configuration:
                self.configuration = members.from_bytes(entry.configuration)
                self._on_change()
            self.position = Position(index=record.index, tag=record.tag)
            self.commands_since_snapshot += len(outcomes)
            self.bytes_since_snapshot += record.size
            self._applied.notify_all()

    def expect(self, record: Record) -> None:
        """Announces an entry that this manager is about to append, to retain its outcomes."""
        with self._applied:
            self._own_tag, self._own_outcomes = record.tag, None

    def own_outcomes(self) -> list[bytes] | None:
        """Returns the outcomes of the announced entry, or None if it was not applied here."""
        with self._applied:
            return self._own_outcomes

    def set_metadata(self, metadata: Metadata) -> None:
        """Replaces the metadata."""
        if metadata.snapshot.index > self.metadata.snapshot.index > 0:
            self.commands_since_snapshot = self.bytes_since_snapshot = 0
        self.metadata = metadata
        self._on_change()

    def wait_applied(self, index: int, timeout: float) -> bool:
        """Waits until an entry is applied, and returns whether it is."""
        with self._applied:
            return self._applied.wait_for(lambda: self.position.index >= index, timeout)

    def capture(self) -> tuple[LogSeed, bytes]:
        """Returns the current state, and the tag of the last entry that it includes."""
        with self._applied:
            seed = LogSeed(
                index=self.position.index,
                term=self.metadata.term,
                configuration=self.configuration,
                snapshot=self._machine.snapshot(),
            )
            return seed, self.position.tag
