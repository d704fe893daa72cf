"""Tests linearizability while real member processes are killed and suspended.

Three members run on loopback. The test kills the leader or all members with SIGKILL, or sends
SIGSTOP until another member is the leader. Clients write through any leader, including stale ones,
and retry with the same key when the outcome is unknown. Afterwards, the history must be
linearizable and all members must have the same state. Set `WARREN_FIRE_SECONDS` for a longer run.
"""

import os
import random
import signal
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.log_engines import new_log
from tests.contract.support.log_process import Member
from tests.simulation.linearizability import Operation, OperationKind, unexplained

SECONDS = float(os.environ.get("WARREN_FIRE_SECONDS", "12"))
PORT = 21645
CLIENTS = 12
KEYS = 4


@pytest.fixture
def members(tmp_path: Path, store_etcd: EtcdCluster | None) -> Iterator[list[Member]]:
    """Provides a cluster grown from one member to three."""
    new_log(tmp_path, store_etcd, PORT)
    made = [Member(tmp_path, number, PORT) for number in (1, 2, 3)]
    for member in made:
        member.start()
    leader = wait_leader(made)
    for number in (2, 3):
        answer = leader.ask({"do": "add", "number": number, "port": PORT}, timeout=15)
        assert answer is not None
        assert "refused" not in answer, answer
        assert "unknown" not in answer, answer
    yield made
    for member in made:
        if member.process is not None:
            member.kill()


def test_history_is_linearizable_while_members_are_killed_and_suspended(
    members: list[Member],
) -> None:
    clients = Clients(members)
    clients.start()
    chance = random.Random(os.environ.get("WARREN_FIRE_SEED", "1"))
    counts = {"leader killed": 0, "all killed": 0, "stopped": 0}
    end = time.monotonic() + SECONDS
    while time.monotonic() < end:
        inject_fault(members, chance, counts)
        time.sleep(chance.uniform(0.8, 1.6))

    clients.finish()

    print(f"\n{counts}, {clients.summary()}")
    assert unexplained(clients.history) == {}
    for member in members:
        member.signal(signal.SIGCONT)
        if member.process is None:
            member.start()
    states = wait_equal(members)
    assert len(states) == 1
    assert clients.acknowledged > 50


def inject_fault(members: list[Member], chance: random.Random, counts: dict[str, int]) -> None:
    """Injects one fault and reverts it after a while."""
    kind = chance.random()
    if kind < 0.15:
        for member in members:
            member.kill()
        for member in members:
            member.start()
        counts["all killed"] += 1
        return
    leader = find_leader(members)
    victim = leader if leader and chance.random() < 0.8 else chance.choice(members)
    if kind < 0.6:
        victim.kill()
        time.sleep(chance.uniform(0.0, 1.0))
        victim.start()
        counts["leader killed"] += victim is leader
    else:
        victim.signal(signal.SIGSTOP)
        wait_leader([member for member in members if member is not victim])
        time.sleep(chance.uniform(0.0, 1.0))
        victim.signal(signal.SIGCONT)
        counts["stopped"] += 1


def find_leader(members: list[Member]) -> Member | None:
    """Returns the member that claims leadership in the latest term, or None."""
    found = []
    for member in members:
        status = member.ask({"do": "status"}, timeout=0.3)
        if status and status["leads"]:
            found.append((status["term"], member.number, member))
    return max(found)[2] if found else None


def wait_leader(members: list[Member], seconds: float = 20.0) -> Member:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        leader = find_leader(members)
        if leader is not None:
            return leader
        time.sleep(0.02)
    raise AssertionError("there is no leader")


def wait_equal(members: list[Member]) -> set[tuple[int, str]]:
    """Returns the states of all members once they are equal or the timeout expires."""
    states: set[tuple[int, str]] = set()
    end = time.monotonic() + 20
    while time.monotonic() < end:
        answers = [member.ask({"do": "status"}) for member in members]
        states = {(a["applied"], a["digest"]) for a in answers if a}
        if len(states) == 1 and all(answers) and any(a and a["leads"] for a in answers):
            return states
        time.sleep(0.1)
    return states


class Clients:
    """Runs threads that write and read, and records their results."""

    def __init__(self, members: list[Member]) -> None:
        self.history: list[Operation] = []
        self.acknowledged = self.unknown = self.reads = 0
        self._members = members
        self._lock = threading.Lock()
        self._done = threading.Event()
        self._threads = [
            threading.Thread(target=self._work, args=(number,), daemon=True)
            for number in range(CLIENTS)
        ]

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def finish(self) -> None:
        self._done.set()
        for thread in self._threads:
            thread.join(timeout=30)

    def summary(self) -> str:
        return f"{self.acknowledged} acknowledged, {self.unknown} unknown, {self.reads} reads"

    def _work(self, number: int) -> None:
        """Runs a client that uses one key and stays with the member that last responded."""
        chance, key = random.Random(number), f"k{number % KEYS}"
        member, count = self._members[number % 3], 0
        while not self._done.is_set():
            count += 1
            if chance.random() < 0.5:
                ok = self._write(member, key, f"{number}-{count}")
            else:
                ok = self._read(member, key)
            if not ok:
                member = chance.choice(self._members)
                self._done.wait(0.02)
            self._done.wait(0.01)

    def _write(self, member: Member, key: str, value: str) -> bool:
        """Writes a value. An unknown outcome is retried once with the same key, as one
        operation.
        """
        began = time.monotonic()
        answer = None
        for attempt in range(2):
            request = {"do": "write", "key": key, "value": value, "once": value}
            answer = member.ask(request, timeout=2.5)
            if answer is not None and ("done" in answer or ("refused" in answer and not attempt)):
                break
            leader = find_leader(self._members)
            member = leader or member
        done = answer is not None and "done" in answer
        if answer is not None and "refused" in answer and attempt == 0:
            return False
        ended = time.monotonic() if done else None
        self._note(
            Operation(
                key=key, kind=OperationKind.WRITE, called_at=began, returned_at=ended, value=value
            )
        )
        with self._lock:
            self.acknowledged += done
            self.unknown += not done
        return done

    def _read(self, member: Member, key: str) -> bool:
        began = time.monotonic()
        answer = member.ask({"do": "read", "key": key}, timeout=2.5)
        if answer is None or "value" not in answer:
            return False
        ended = time.monotonic()
        self._note(
            Operation(
                key=key,
                kind=OperationKind.READ,
                called_at=began,
                returned_at=ended,
                value=answer["value"],
            )
        )
        with self._lock:
            self.reads += 1
        return True

    def _note(self, operation: Operation) -> None:
        with self._lock:
            self.history.append(operation)
