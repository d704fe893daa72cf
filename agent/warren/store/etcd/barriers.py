"""Answers read barriers, with one linearizable read of etcd for all that are waiting."""

from collections import deque

from warren.model.errors import Unavailable
from warren.store.etcd import requests
from warren.store.etcd.client import TIMEOUT, EtcdClient
from warren.store.etcd.election import Election
from warren.store.etcd.errors import EtcdError
from warren.store.etcd.records import parse
from warren.store.etcd.records_pb2 import Position
from warren.store.etcd.replica import Replica
from warren.store.etcd.requests import NOT_LEADER, Request


class Barriers:
    """Answers the requests in `queue`. One thread calls its methods."""

    def __init__(self, client: EtcdClient, replica: Replica, election: Election) -> None:
        self._client = client
        self._replica, self._keys = replica, replica.records.keys
        self._election = election
        self.queue: deque[Request] = deque()

    def step(self) -> None:
        """Answers requests until none is left. After an EtcdError, the next step continues."""
        while count := len(self.queue):
            term = self._confirmed_term()
            batch = [self.queue.popleft() for _ in range(count)]
            results = [b"" if each.term == term else Unavailable(NOT_LEADER) for each in batch]
            requests.resolve(batch, results)

    def close(self) -> None:
        """Fails the remaining requests."""
        requests.fail(list(self.queue), Unavailable, "this manager is stopping")

    def _confirmed_term(self) -> int:
        """Returns the term in which etcd confirms this manager as the leader, or 0."""
        leader = self._election.own_leadership()
        if leader is None:
            return 0
        # These two keys are adjacent.
        found = self._client.range(self._keys.last, self._keys.leader + b"\0").kvs
        values = {pair.key: pair.value for pair in found}
        if values.get(self._keys.leader) != leader.SerializeToString():
            self._election.end_term(leader.term)
            return 0
        # An entry in flight may close this log, after which another log acknowledges the writes.
        last = parse(Position, values.get(self._keys.last, b""))
        if not self._replica.wait_applied(last.index, TIMEOUT):
            raise EtcdError(f"entry {last.index} has not been applied yet")
        return leader.term
