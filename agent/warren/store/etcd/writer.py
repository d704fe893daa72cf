"""Appends the leader's proposals and membership changes to the log in etcd.

One transaction is in flight at a time, and contains everything that was proposed in the meantime.
It succeeds only if this manager is still the leader and the log ends where this manager thinks it
does. The same transaction can therefore be sent again after a timeout, and takes effect only once.
"""

import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unavailable
from warren.store.etcd import requests
from warren.store.etcd.client import EtcdClient, has_value, put
from warren.store.etcd.election import Election
from warren.store.etcd.errors import QuotaExceeded
from warren.store.etcd.etcd_pb2 import Compare
from warren.store.etcd.keys import RecordKind
from warren.store.etcd.records import PART_BYTES, parse
from warren.store.etcd.records_pb2 import Entry, Leader, Position, Record
from warren.store.etcd.replica import Replica
from warren.store.etcd.requests import NOT_LEADER, Request
from warren.store.raft import members
from warren.store.raft.members import ChangeRejected, Readiness

BATCH_BYTES = PART_BYTES // 2
"""The size at which a batch is closed, so that it rarely needs parts."""


@dataclass(slots=True, kw_only=True)
class _Append:
    """An entry whose outcome is not known yet."""

    requests: list[Request]
    leader: Leader
    record: Record
    fence: list[Compare]
    value: bytes | None = None
    """The value of the entry's key, once its parts are written."""
    unanswered: int = 0
    """The number of attempts without a response, each of which may still take effect."""


class Writer:
    """Commits the requests in `queue`. One thread calls its methods."""

    def __init__(
        self,
        client: EtcdClient,
        replica: Replica,
        election: Election,
        report_full: Callable[[bool], None],
    ) -> None:
        """`report_full` is told after each attempt whether etcd is out of quota."""
        self._client = client
        self._replica, self._keys = replica, replica.records.keys
        self._election = election
        self._report_full = report_full
        self._append: _Append | None = None
        self.queue: deque[Request] = deque()
        self.durations: deque[float] = deque(maxlen=1000)

    def step(self) -> None:
        """Commits requests until none is left. After an EtcdError, the next step continues."""
        while self._append is not None or self.queue:
            self._append = self._append or self._next_append()
            if self._append is not None:
                self._commit(self._append)
                self._append = None

    def close(self) -> None:
        """Fails the remaining requests."""
        if self._append is not None:
            self._give_up(self._append)
        requests.fail(list(self.queue), Unavailable, "this manager is stopping")

    def _next_append(self) -> _Append | None:
        term = self.queue[0].term
        batch, leader = self._take_batch(term), self._election.own_leadership()
        if leader is None or leader.term != term or not batch:
            requests.fail(batch, Unavailable, NOT_LEADER)
            return None
        position = self._replica.position
        if batch[0].change is None:
            entry = Entry(previous_tag=position.tag, proposals=[each.proposal for each in batch])
        elif configuration := self._decide_change(batch[0]):
            entry = Entry(previous_tag=position.tag, configuration=configuration)
        else:
            return None
        record = self._replica.records.encrypt(RecordKind.ENTRY, position.index + 1, entry)
        self._replica.expect(record)
        fence = [
            has_value(self._keys.leader, leader.SerializeToString()),
            has_value(self._keys.last, position.SerializeToString()),
        ]
        return _Append(requests=batch, leader=leader, record=record, fence=fence)

    def _take_batch(self, term: int) -> list[Request]:
        """Takes one membership change or several proposals, without those that have timed out."""
        batch = [self.queue.popleft()]
        size = len(batch[0].proposal)
        while self.queue and batch[0].change is None and size < BATCH_BYTES:
            if self.queue[0].change is not None or self.queue[0].term != term:
                break
            batch.append(self.queue.popleft())
            size += len(batch[-1].proposal)
        return [each for each in batch if not each.future.done()]

    def _decide_change(self, request: Request) -> bytes:
        """Returns the new members, or answers the request if there is nothing to append."""
        assert request.change is not None
        # A manager takes a lease only after it has caught up.
        before, running = self._replica.configuration, frozenset(self._replica.metadata.leases)
        ready = Readiness(settled=True, present=running, caught_up=running, needs_majority=False)
        after = members.change(before, request.change, ready)
        if isinstance(after, ChangeRejected):
            requests.fail([request], FailedPrecondition, after.reason)
        elif after is before:
            requests.resolve([request], [b""])
        else:
            return members.to_bytes(after)
        return b""

    def _commit(self, append: _Append) -> None:
        if self._replica.own_outcomes() is not None:
            self._acknowledge(append)
            return
        if self._election.own_leadership() != append.leader:
            self._give_up(append)
            return
        try:
            is_stored = self._send(append)
        except QuotaExceeded as error:
            self._report_full(True)
            if append.unanswered:
                raise
            requests.fail(append.requests, Unavailable, error.message)
            return
        if is_stored:
            self._replica.apply(append.record)
            self._acknowledge(append)
        else:
            self._election.end_term(append.leader.term)
            self._give_up(append)

    def _send(self, append: _Append) -> bool:
        """Returns True if the entry is in the log, and False if the fence has rejected it."""
        record, began = append.record, time.monotonic()
        append.value = append.value or self._replica.records.upload(
            self._client, RecordKind.ENTRY, record, append.fence
        )
        if append.value is None:
            return False
        last = Position(index=record.index, tag=record.tag).SerializeToString()
        writes = [put(self._keys.entry(record.index), append.value), put(self._keys.last, last)]
        append.unanswered += 1
        try:
            succeeded = self._client.txn(append.fence, writes, once=True)
        except QuotaExceeded:
            # etcd may apply the transaction that exceeds the quota, and still report this error.
            if self._is_stored(record):
                return True
            append.unanswered -= 1
            raise
        append.unanswered -= 1
        self._report_full(False)
        self.durations.append(time.monotonic() - began)
        return succeeded or (append.unanswered > 0 and self._is_stored(record))

    def _is_stored(self, record: Record) -> bool:
        return parse(Record, self._client.get(self._keys.entry(record.index))).tag == record.tag

    def _acknowledge(self, append: _Append) -> None:
        outcomes = self._replica.own_outcomes()
        if outcomes is None:  # A later leader's snapshot was restored in place of the entry.
            requests.fail(append.requests, DeadlineExceeded, NOT_LEADER)
        else:
            requests.resolve(append.requests, outcomes or [b""])

    def _give_up(self, append: _Append) -> None:
        kind = DeadlineExceeded if append.unanswered else Unavailable
        requests.fail(append.requests, kind, NOT_LEADER)
