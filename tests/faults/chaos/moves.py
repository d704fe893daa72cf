"""Moves the log from etcd to Raft and back while the clients work, and interrupts such moves."""

import random
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from warren.client.client import Client
from warren.client.connection import Connection
from warren.model.errors import WarrenError
from warren.model.stores import StoreEngine

from tests.faults.chaos.health import wait_healthy
from tests.faults.chaos.hosts import KILL_DELAY, UNIT, Hosts
from tests.faults.chaos.plan import Kind


class Moves:
    """Injects a move in each direction as one fault, so that the cluster is on etcd afterwards."""

    def __init__(self, hosts: Hosts, connection: Connection, chance: random.Random) -> None:
        self._hosts, self._connection, self._chance = hosts, connection, chance
        self._seconds = dict.fromkeys(StoreEngine, 0.5)
        """The duration of the latest complete move to each engine."""

    def make(self, kind: Kind, _leader: str) -> float:
        """Moves the log twice, and returns the start time."""
        began = time.monotonic()
        for engine in (StoreEngine.RAFT, StoreEngine.ETCD):
            if kind is Kind.MOVE_INTERRUPTED:
                self._interrupt(engine)
            wait_healthy(self._connection)
            started = time.monotonic()
            if self._move(engine):
                self._seconds[engine] = time.monotonic() - started
            store = wait_healthy(self._connection).store
            if store is None or store.engine is not engine:
                raise RuntimeError(f"the cluster does not use {engine.value} after the move")
        return began

    def _interrupt(self, engine: StoreEngine) -> None:
        """Kills the leader, any one manager or all managers at a random point of a move."""
        leader, everyone = wait_healthy(self._connection).leader, list(self._hosts.addresses)
        victims = self._chance.choice([[leader], [self._chance.choice(everyone)], everyone])
        delay = KILL_DELAY + self._chance.uniform(0.0, self._seconds[engine])
        with ThreadPoolExecutor(1) as pool:
            kill = pool.submit(self._hosts.kill_together, [(v, UNIT) for v in victims], delay)
            time.sleep(KILL_DELAY)
            with suppress(WarrenError):  # The caller repeats the move, which must then succeed.
                self._move(engine)
            kill.result()

    def _move(self, engine: StoreEngine) -> bool:
        with Client(self._connection) as client:
            return client.move_store(engine).changed
