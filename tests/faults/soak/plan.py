"""Chooses the faults of a soak test from a seed. The same seed gives the same plan."""

import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import Enum


class Kind(Enum):
    NONE = "no fault"
    LEADER_KILLED = "leader killed"
    LEADER_FROZEN = "leader frozen"
    LEADER_PARTITIONED = "leader partitioned"
    WORKER_KILLED = "worker killed"
    WORKER_FROZEN = "worker frozen"
    HOST_PARTITIONED = "host partitioned"
    POWER_CUT = "power cut"
    TASK_KILLED = "task killed"
    CONTAINERD_RESTARTED = "containerd restarted"
    PROXY_AND_DNS_KILLED = "HAProxy and unbound killed"
    DRAIN = "node drained"


HARMLESS_TO_DAEMONS = (Kind.WORKER_FROZEN, Kind.TASK_KILLED)
"""The faults with a host that may also affect the spared hosts."""
WITHOUT_HOST = (Kind.NONE, Kind.LEADER_KILLED, Kind.LEADER_FROZEN, Kind.LEADER_PARTITIONED)


@dataclass(frozen=True, slots=True, kw_only=True)
class Fault:
    kind: Kind
    host: str
    """The target, or empty if the fault has none or finds the leader."""
    length: float
    """A number from 0 to 1 that selects the duration within the kind's range."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Disturbance:
    """What was done to a host, and when. Times are on the monotonic clock."""

    kind: Kind
    host: str
    began: float
    ended: float

    def __str__(self) -> str:
        return f"{self.kind.value} {self.host} for {self.ended - self.began:.0f} s"


def faults(seed: int, hosts: Sequence[str], spared: Sequence[str]) -> Iterator[Fault]:
    """Yields rounds that have every kind once. Each kind takes its possible hosts in turn."""
    chance = random.Random(seed)
    targets: dict[Kind, list[str]] = {kind: [] for kind in Kind}
    while True:
        for kind in chance.sample(list(Kind), len(Kind)):
            if not targets[kind]:
                possible = [h for h in hosts if kind in HARMLESS_TO_DAEMONS or h not in spared]
                targets[kind] = chance.sample(possible, len(possible))
            host = "" if kind in WITHOUT_HOST else targets[kind].pop()
            yield Fault(kind=kind, host=host, length=chance.random())
