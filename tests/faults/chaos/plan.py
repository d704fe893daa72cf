"""Plans the order of faults and their time limit, without side effects.

A counted plan shuffles a fixed number of each kind. A timed plan cycles through all kinds until its
time is up. Both depend only on the seed.
"""

import random
from collections.abc import Iterator, Mapping
from enum import Enum

from warren.model.stores import StoreEngine


class Kind(Enum):
    """A kind of fault. The value is its name in the report."""

    LEADER_KILLED = "leader killed"
    ALL_KILLED = "all managers killed"
    CUT = "leader cut off"
    CUT_IN = "leader cut off, incoming only"
    CUT_OUT = "leader cut off, outgoing only"
    STOPPED = "leader stopped (SIGSTOP)"
    LEADER_DISK_FULL = "disk full, leader's"
    FOLLOWER_DISK_FULL = "disk full, a follower's"
    TORN = "leader killed, journal torn"
    CUT_FROM_ETCD = "leader cut off from etcd"
    CUT_EXCEPT_ETCD = "leader reaches only etcd"
    BOTH_LEADERS_KILLED = "leader and etcd leader killed"
    ETCD_LEADER_KILLED = "etcd leader killed"
    ETCD_FOLLOWER_KILLED = "etcd follower killed"
    ETCD_LEADER_STOPPED = "etcd leader stopped"
    ETCD_FOLLOWER_STOPPED = "etcd follower stopped"
    ETCD_LEADER_CUT = "etcd leader cut off"
    ETCD_FOLLOWER_CUT = "etcd follower cut off"
    ETCD_QUORUM_LOST = "etcd quorum lost"
    ETCD_ALL_KILLED = "all etcd members killed"
    ETCD_COMPACTED = "etcd compacted"
    ETCD_DEFRAGMENTED = "etcd defragmented"
    MOVED = "moved to Raft and back"
    MOVE_INTERRUPTED = "managers killed during moves"


CUTS = (Kind.CUT, Kind.CUT_IN, Kind.CUT_OUT)
FULL_DISKS = (Kind.LEADER_DISK_FULL, Kind.FOLLOWER_DISK_FULL)
ETCD_FAULTS = (
    Kind.CUT_FROM_ETCD,
    Kind.CUT_EXCEPT_ETCD,
    Kind.BOTH_LEADERS_KILLED,
    *(kind for kind in Kind if kind.name.startswith("ETCD_")),
)
MOVES = (Kind.MOVED, Kind.MOVE_INTERRUPTED)

OUTLASTS_LEASE = (4.0, 6.0)
"""The range of seconds for which a fault is held on etcd, where a lease lasts 1 or 2 s."""
SECONDS = {
    Kind.LEADER_KILLED: 6.0,
    Kind.ALL_KILLED: 10.0,
    Kind.CUT: 6.0,
    Kind.CUT_IN: 6.0,
    Kind.CUT_OUT: 6.0,
    Kind.STOPPED: 6.0,
    Kind.LEADER_DISK_FULL: 8.0,
    Kind.FOLLOWER_DISK_FULL: 8.0,
    Kind.TORN: 7.0,
    **dict.fromkeys(ETCD_FAULTS, 12.0),
    Kind.MOVED: 10.0,
    Kind.MOVE_INTERRUPTED: 30.0,
}
"""The seconds that each fault takes on a busy machine, including recovery."""
TARGET_MEDIAN = {StoreEngine.RAFT: 0.6, StoreEngine.ETCD: 3.0}
TARGET_WORST = {StoreEngine.RAFT: 1.0, StoreEngine.ETCD: 3.0}
"""The targets for the seconds without a write, when a fault affects only the leader."""
MARGIN = 2.0
"""The factor between the expected duration of a counted plan and its time limit."""


def kinds_for(store: StoreEngine) -> tuple[Kind, ...]:
    """Returns the faults that apply to a cluster on this engine."""
    excluded = (Kind.TORN,) if store is StoreEngine.ETCD else (*ETCD_FAULTS, *MOVES)
    return tuple(kind for kind in Kind if kind not in excluded)


def hurts_leader_alone(kind: Kind) -> bool:
    """Returns True if the fault affects only the leader, so a quorum can elect a new one."""
    others = (Kind.ALL_KILLED, Kind.FOLLOWER_DISK_FULL, *ETCD_FAULTS, *MOVES)
    return kind is Kind.CUT_FROM_ETCD or kind not in others


def of_group(kinds: tuple[Kind, ...], count: int) -> dict[Kind, int]:
    """Divides `count` evenly among the kinds. The first kinds get the remainder."""
    whole, rest = divmod(count, len(kinds))
    return {kind: whole + (number < rest) for number, kind in enumerate(kinds)}


def counted(counts: Mapping[Kind, int], chance: random.Random) -> tuple[Kind, ...]:
    """Returns the given number of each kind, in random order."""
    kinds = [kind for kind in Kind for _ in range(counts.get(kind, 0))]
    chance.shuffle(kinds)
    return tuple(kinds)


def endless(kinds: tuple[Kind, ...], chance: random.Random) -> Iterator[Kind]:
    """Yields all kinds in random order, forever. The leader is killed twice as often."""
    while True:
        bag = [*kinds, Kind.LEADER_KILLED]
        chance.shuffle(bag)
        yield from bag


def seconds_max(kinds: tuple[Kind, ...]) -> float:
    """Returns the time limit of a counted plan."""
    return MARGIN * sum(SECONDS[kind] for kind in kinds)
