"""Implements the faults in managers. Each is injected, held for a while, and then reverted.

A fault returns its start time on the clients' clock, so that preparation and ssh latency do not
count as downtime.
"""

import random
import time
from collections.abc import Callable, Sequence

from warren.model.stores import StoreEngine

from tests.faults.chaos.hosts import FILLER, MOMENT, RAFT, UNIT, Hosts, find_pid
from tests.faults.chaos.plan import OUTLASTS_LEASE, Kind

STOP_SECONDS = {StoreEngine.RAFT: (0.8, 2.5), StoreEngine.ETCD: OUTLASTS_LEASE}
"""The range of a SIGSTOP's duration. A leader on Raft is replaced after 0.6 s."""
CUT_SECONDS = {StoreEngine.RAFT: (1.5, 3.0), StoreEngine.ETCD: OUTLASTS_LEASE}
PID = find_pid(UNIT)
TORN_TAILS = (
    "head -c {length} /dev/urandom",  # sectors with old content
    "head -c {length} /dev/zero",  # the file grew before its content was written
    "tail -c 4096 $last | head -c {length}",  # a fragment of an earlier record
)


class Faults:
    """Injects one fault at a time, given the name of the leader."""

    def __init__(self, hosts: Hosts, chance: random.Random, store: StoreEngine) -> None:
        self._store = store
        self._hosts = hosts
        self._chance = chance
        self._make: dict[Kind, Callable[[str], float]] = {
            Kind.LEADER_KILLED: self._kill,
            Kind.ALL_KILLED: self._kill_all,
            Kind.CUT: lambda leader: self._cut(leader, ("input", "output")),
            Kind.CUT_IN: lambda leader: self._cut(leader, ("input",)),
            Kind.CUT_OUT: lambda leader: self._cut(leader, ("output",)),
            Kind.STOPPED: self._stop,
            Kind.LEADER_DISK_FULL: self._fill_disk,
            Kind.FOLLOWER_DISK_FULL: lambda leader: self._fill_disk(self._follower(leader)),
            Kind.TORN: self._tear_journal,
        }

    def make(self, kind: Kind, leader: str) -> float:
        """Injects and reverts a fault, and returns its start time."""
        return self._make[kind](leader)

    def _kill(self, leader: str) -> float:
        began = self._hosts.run(leader, f"{PID}; {MOMENT}; kill -KILL $pid")
        self._wait(1.2, 1.6)  # systemd restarts it after a second
        return self._hosts.moment(began)

    def _kill_all(self, _leader: str) -> float:
        """Kills all managers at the same prearranged time."""
        began = self._hosts.kill_together([(host, UNIT) for host in self._hosts.addresses])
        self._wait(1.5, 2.5)
        return began

    def _stop(self, leader: str) -> float:
        with self._hosts.suspended(leader, UNIT) as began:
            self._wait(*STOP_SECONDS[self._store])
        return began

    def _cut(self, leader: str, chains: Sequence[str]) -> float:
        """Partitions the leader from the other managers on the underlay. Clients can still reach
        it.
        """
        others = ", ".join(a for host, a in self._hosts.addresses.items() if host != leader)
        sides = {"input": "saddr", "output": "daddr"}
        matches = {chain: [f"ip {sides[chain]} {{ {others} }}"] for chain in chains}
        with self._hosts.dropping(leader, matches) as began:
            self._wait(*CUT_SECONDS[self._store])
        return began

    def _fill_disk(self, host: str) -> float:
        fill = f"dd if=/dev/zero of={FILLER} bs=64k status=none"
        began = self._hosts.run(host, f"{MOMENT}; {fill}", check=False)
        self._wait(2.0, 4.0)
        self._hosts.run(host, f"rm -f {FILLER}")
        return self._hosts.moment(began)

    def _tear_journal(self, leader: str) -> float:
        """Simulates a crash during an append, which leaves unsynced bytes in the journal."""
        tail = self._chance.choice(TORN_TAILS).format(length=self._chance.randint(1, 200))
        began = self._hosts.run(
            leader,
            f"{PID}; {MOMENT}; kill -KILL $pid; while [ -d /proc/$pid ]; do sleep 0.01; done; "
            f"last=$(ls {RAFT}/journal-* | sort -V | tail -n 1); {tail} >> $last",
        )
        self._wait(1.2, 1.6)  # systemd restarts it after a second
        return self._hosts.moment(began)

    def _follower(self, leader: str) -> str:
        return self._chance.choice([host for host in self._hosts.addresses if host != leader])

    def _wait(self, least: float, most: float) -> None:
        time.sleep(self._chance.uniform(least, most))
