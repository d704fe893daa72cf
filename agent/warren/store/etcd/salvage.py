"""Reads the newest state that a stopped manager can still get from its disk and from etcd."""

from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

from warren.model.errors import WarrenError
from warren.store.etcd import metadata
from warren.store.etcd.client import EtcdClient
from warren.store.etcd.follower import Follower
from warren.store.etcd.local_copy import LocalCopy
from warren.store.etcd.records import Records
from warren.store.etcd.records_pb2 import Position
from warren.store.etcd.replica import Replica
from warren.store.locations import LogLocation
from warren.store.log import StateMachine
from warren.store.seeds import LogSeed


@dataclass(frozen=True, slots=True, kw_only=True)
class Salvage:
    """The state that a manager can recover."""

    seed: LogSeed
    """The state. Its index is 0 if there is none."""
    applied_index: int
    """The last entry that the manager is known to have applied. It may be after the state."""
    error: str
    """The reason why the manager cannot simply continue with etcd, or empty."""
    includes_etcd: bool
    """True if etcd could be read, and has no entry beyond the state."""


def read(
    directory: Path, settings: Path, location: LogLocation, machine: StateMachine, *, halt: bool
) -> Salvage:
    """Loads the state into `machine`. With `halt`, it first marks the log in etcd as unusable."""
    replica, local = Replica(Records(location), machine), LocalCopy(directory)
    local.load(replica)
    known = max(replica.position, local.checkpoint, key=lambda each: each.index)
    error, includes_etcd = "", False
    try:
        with closing(EtcdClient(settings, location.etcd_cluster_id)) as client:
            found = metadata.read(client, replica.records.keys)
            follower = Follower(client, replica, known)
            follower.verify(found, known)
            follower.catch_up(found)
    except WarrenError as problem:
        error = problem.message
    # A restored etcd may have another cluster ID, and still be newer than the local snapshot.
    with suppress(WarrenError), closing(EtcdClient(settings)) as client:
        follower = Follower(client, replica, Position())
        if halt:
            follower.halt(metadata.read(client, replica.records.keys))
        found = metadata.read(client, replica.records.keys)
        if found.last.index > replica.position.index:
            follower.catch_up(found)
        includes_etcd = found.last.index > 0
    seed, _ = replica.capture()
    applied = max(known.index, seed.index)
    return Salvage(seed=seed, applied_index=applied, error=error, includes_etcd=includes_etcd)
