"""Recovers a cluster whose etcd has lost the log, or is permanently gone.

The cluster continues on Raft, so the recovery does not depend on etcd, and can be moved back
afterwards. `recover.py` calls these functions while the manager is stopped. They delete nothing.
"""

from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from datetime import datetime

from warren.bootstrap import node_files
from warren.bootstrap.engines import HostEngines
from warren.bootstrap.node_files import Membership
from warren.config import Config
from warren.model.errors import FailedPrecondition
from warren.model.stores import StoreEngine
from warren.state.versions import COMMANDS_VERSION
from warren.store import locations
from warren.store.closable import ClosableStateMachine
from warren.store.etcd import salvage
from warren.store.etcd.salvage import Salvage
from warren.store.idempotency import IdempotentStateMachine, UnsupportedVersion
from warren.store.raft.disks import RealDisk
from warren.store.seeds import LogSeed
from warren.store.store import ClusterStateMachine


def inspect(config: Config, *, halt: bool = False) -> Salvage:
    """Returns the newest state that this manager has or can read from etcd.

    Raises Unavailable if the manager is running, and FailedPrecondition if the log was moved.
    """
    directory, location = node_files.etcd_path(config), locations.read(config.state_dir)
    closable = ClosableStateMachine(ClusterStateMachine(None), lambda _move: None)
    machine = IdempotentStateMachine(closable, COMMANDS_VERSION)
    with closing(RealDisk(directory)):
        try:
            found = salvage.read(directory, config.etcd_settings, location, machine, halt=halt)
        except UnsupportedVersion as error:
            raise FailedPrecondition(str(error)) from error
    if closable.move is not None:
        raise FailedPrecondition("the log has moved to Raft; start this manager once to switch")
    return found


def continue_on_raft(config: Config, membership: Membership, removed: Sequence[str]) -> None:
    """Makes this manager the only member of a new Raft log with the newest state."""
    found = inspect(config, halt=True)
    old = found.seed
    if not old.index:
        raise FailedPrecondition(f"{membership.name} has no state to recover from")
    engines = HostEngines(config, membership)
    source = engines.location()
    target = source.successor(StoreEngine.RAFT)
    if not found.includes_etcd:  # A later move must not replace a log that may be newer.
        target = replace(target, source_id="")
    gone = (*old.configuration.removed, *removed)
    seed = LogSeed.single(membership.node_id, membership.raft_address, old.snapshot, gone)
    engines.settle(source)
    engines.stage_raft(target, replace(seed, index=old.index + 1, term=old.term + 1))
    engines.record(target)
    engines.settle(target)


def set_aside(config: Config, membership: Membership, now: datetime) -> None:
    """Makes this manager ask the other managers for the log when it starts."""
    engines = HostEngines(config, membership)
    with closing(RealDisk(node_files.etcd_path(config))):
        engines.settle(engines.location())
        node_files.keep_store_files(config, now)
