"""Implements the faults in the etcd that the `etcd` role has installed on the managers' hosts.

As in `faults.py`, each is injected, held and reverted, and returns its start time.
"""

import json
import random
import time
from collections.abc import Callable, Sequence

from tests.faults.chaos.hosts import ETCD_UNIT, MOMENT, UNIT, Hosts
from tests.faults.chaos.plan import OUTLASTS_LEASE, Kind

CLIENT_PORT, PEER_PORT = 2379, 2380
ETCDCTL = "warren-etcdctl"
RECOVERY_TIMEOUT = 40.0
ISOLATION_SECONDS = 10.0
"""Twice the time after which a leader may declare a silent node down."""


class EtcdFaults:
    """Injects one fault at a time, given the name of the managers' leader."""

    def __init__(self, hosts: Hosts, chance: random.Random) -> None:
        self._hosts = hosts
        self._chance = chance
        self._make: dict[Kind, Callable[[str], float]] = {
            Kind.ETCD_LEADER_KILLED: lambda _: self._kill([self._leader()]),
            Kind.ETCD_FOLLOWER_KILLED: lambda _: self._kill([self._follower()]),
            Kind.ETCD_LEADER_STOPPED: lambda _: self._stop(self._leader()),
            Kind.ETCD_FOLLOWER_STOPPED: lambda _: self._stop(self._follower()),
            Kind.ETCD_LEADER_CUT: lambda _: self._cut_from_peers(self._leader()),
            Kind.ETCD_FOLLOWER_CUT: lambda _: self._cut_from_peers(self._follower()),
            Kind.ETCD_QUORUM_LOST: lambda _: self._kill(chance.sample(list(hosts.addresses), 2)),
            Kind.ETCD_ALL_KILLED: lambda _: self._kill(list(hosts.addresses)),
            Kind.ETCD_COMPACTED: self._compact,
            Kind.ETCD_DEFRAGMENTED: self._defragment,
            Kind.CUT_FROM_ETCD: self._cut_from_etcd,
            Kind.CUT_EXCEPT_ETCD: self._cut_except_etcd,
            Kind.BOTH_LEADERS_KILLED: self._kill_both_leaders,
        }

    def make(self, kind: Kind, leader: str) -> float:
        """Injects and reverts a fault, waits until etcd has recovered, and returns the start."""
        began = self._make[kind](leader)
        self._leader()
        return began

    def _kill(self, members: Sequence[str]) -> float:
        # Stopping the unit keeps systemd from restarting the member during the fault.
        began = self._hosts.kill_together([(host, ETCD_UNIT) for host in members])
        for host in members:
            self._hosts.run(host, f"systemctl stop {ETCD_UNIT}")
        self._hold()
        self._hosts.run_all(f"systemctl start {ETCD_UNIT}")
        return began

    def _kill_both_leaders(self, leader: str) -> float:
        began = self._hosts.kill_together([(leader, UNIT), (self._leader(), ETCD_UNIT)])
        self._hold()
        return began

    def _stop(self, member: str) -> float:
        with self._hosts.suspended(member, ETCD_UNIT) as began:
            self._hold()
        return began

    def _cut_from_peers(self, member: str) -> float:
        """Partitions a member from the other members. The managers can still reach it."""
        matches = [f"tcp dport {PEER_PORT}", f"tcp sport {PEER_PORT}"]
        with self._hosts.dropping(member, {"input": matches, "output": matches}) as began:
            self._hold()
        return began

    def _cut_from_etcd(self, leader: str) -> float:
        """Drops etcd's responses to the leader, so that its last request has an unknown outcome."""
        with self._hosts.dropping(leader, {"input": [f"tcp sport {CLIENT_PORT}"]}) as began:
            self._hold()
        return began

    def _cut_except_etcd(self, leader: str) -> float:
        """Partitions the leader from the other nodes, while it can still renew its lease."""
        others = ", ".join(a for host, a in self._hosts.addresses.items() if host != leader)
        ports = f"{{ {CLIENT_PORT}, {PEER_PORT} }}"
        traffic = ("meta l4proto != tcp", f"tcp sport != {ports} tcp dport != {ports}")
        matches = {
            hook: [f"ip {side} {{ {others} }} {each}" for each in traffic]
            for hook, side in (("input", "saddr"), ("output", "daddr"))
        }
        with self._hosts.dropping(leader, matches) as began:
            time.sleep(ISOLATION_SECONDS)
            # A follower can only answer this if it reaches a leader.
            self._hosts.run(self._other_than(leader), "warren node ls")
        return began

    def _compact(self, leader: str) -> float:
        """Discards etcd's history while a following manager cannot receive it."""
        follower = self._other_than(leader)
        with self._hosts.dropping(follower, {"input": [f"tcp sport {CLIENT_PORT}"]}) as began:
            self._hold()
            header = json.loads(self._hosts.run(leader, f"{ETCDCTL} get / -w json"))["header"]
            self._hosts.run(leader, f"{ETCDCTL} compact --physical {header['revision']}")
        return began

    def _defragment(self, leader: str) -> float:
        script = f"{MOMENT}; {ETCDCTL} --command-timeout=60s defrag --cluster"
        return self._hosts.moment(self._hosts.run(leader, script))

    def _leader(self) -> str:
        """Waits until all members agree on etcd's leader, and returns its host."""
        end = time.monotonic() + RECOVERY_TIMEOUT
        while time.monotonic() < end:
            outputs = self._hosts.run_all(f"{ETCDCTL} endpoint status -w json", check=False)
            found = {
                host: each["Status"]
                for host, output in outputs.items()
                for each in json.loads(output or "null") or ()
            }
            leaders = [status.get("leader") for status in found.values()]
            for host, status in found.items():
                if leaders == [status["header"]["member_id"]] * len(outputs):
                    return host
            time.sleep(0.2)
        raise RuntimeError(f"etcd has not recovered after {RECOVERY_TIMEOUT:g} s")

    def _follower(self) -> str:
        return self._other_than(self._leader())

    def _other_than(self, excluded: str) -> str:
        return self._chance.choice([host for host in self._hosts.addresses if host != excluded])

    def _hold(self) -> None:
        time.sleep(self._chance.uniform(*OUTLASTS_LEASE))
