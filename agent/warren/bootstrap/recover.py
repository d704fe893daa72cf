"""Recovers a cluster that has permanently lost its quorum.

It can inspect a manager's log, make that manager the only member, or set the log aside. Everything
works offline, on the files of a stopped manager. Nothing is deleted: a replaced log is kept as
`raft.before-<time>`. Only the log changes; the node's identity, certificates and containers are
untouched. For a manager that uses etcd, the functions delegate to `etcd_recovery.py`.
"""

import shutil
import uuid
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path

from warren import files
from warren.bootstrap import etcd_recovery, node_files
from warren.bootstrap.node_files import Membership
from warren.config import Config
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.nodes import NodeRole
from warren.model.stores import StoreEngine
from warren.store import locations
from warren.store.etcd.salvage import Salvage
from warren.store.raft import inspection, rebuild
from warren.store.raft.disks import RealDisk
from warren.store.raft.inspection import LogFiles
from warren.store.raft.journal import JournalIdentity
from warren.store.raft.snapshot_files import SnapshotMetadata

_NEW, _UNFINISHED = "raft.new", "raft.unfinished"


@dataclass(frozen=True, slots=True, kw_only=True)
class LogInspection:
    """The result of inspecting a manager's disk."""

    membership: Membership
    log: LogFiles | None
    """The log, or None if it is missing, empty or unusable."""
    trouble: str = ""
    """The error that makes the log unusable."""
    written_at: datetime | None = None
    """The time of the last write to the journal."""
    kept: tuple[str, ...] = ()
    """The directories of earlier logs that were replaced."""
    etcd: Salvage | None = None
    """The state from which `log` is derived, if the engine is etcd."""

    @property
    def is_alone(self) -> bool:
        """True if this manager is the only member of its Raft log."""
        if self.etcd is not None:
            return False
        return self.log is not None and self.log.configuration.ids == {self.membership.node_id}


def inspect(config: Config) -> LogInspection:
    """Inspects the log without changing it.

    Raises FailedPrecondition if this host is not a manager, and Unavailable if the manager daemon
    is still running.
    """
    membership = _manager(config)
    directory = node_files.raft_path(config)
    kept = tuple(sorted(p.name for p in config.state_dir.glob(f"{directory.name}.before-*")))
    if _uses_etcd(config):
        found = etcd_recovery.inspect(config)
        return LogInspection(membership=membership, log=_as_log(found), kept=kept, etcd=found)
    if not directory.is_dir():
        return LogInspection(membership=membership, log=None, kept=kept)
    disk = RealDisk(directory)
    try:
        log, log_error = inspection.read(disk, _identity(membership)), ""
    except WarrenError as error:
        log, log_error = None, str(error)
    finally:
        disk.close()
    return LogInspection(
        membership=membership,
        log=log if log is not None and log.last_index else None,
        trouble=log_error,
        written_at=_written_at(directory),
        kept=kept,
    )


def report(found: LogInspection) -> dict[str, object]:
    """Returns a finding as plain data, for `warren-manager --inspect` and the playbook."""
    membership, log = found.membership, found.log
    known: dict[str, object] = {
        "cluster": membership.cluster,
        "cluster_id": membership.cluster_id,
        "name": membership.name,
        "node_id": membership.node_id,
        "has_log": log is not None,
        "alone": found.is_alone,
        "trouble": found.trouble,
        "written_at": found.written_at.isoformat() if found.written_at else "",
        "kept": list(found.kept),
        "names": {manager.node_id: manager.name for manager in membership.managers},
        "engine": (StoreEngine.RAFT if found.etcd is None else StoreEngine.ETCD).value,
    }
    if found.etcd is not None:
        known |= {"store_error": found.etcd.error, "applied_index": found.etcd.applied_index}
    if log is None:
        return known
    return {
        **known,
        "term": log.term,
        "last_index": log.last_index,
        "last_term": log.last_term,
        "committed_index": log.committed_index,
        "snapshot_index": log.snapshot.index,
        "members": [asdict(member) for member in log.configuration.members],
        "removed": list(log.configuration.removed),
    }


def force_single_member(
    config: Config, removed: Sequence[str], now: datetime, *, dry_run: bool = False
) -> bool:
    """Makes this manager the only member of its log, and returns True if anything changed.

    `removed` lists the IDs of nodes that must never rejoin. After a crash, call this again to
    finish.
    """
    membership, directory = _manager(config), node_files.raft_path(config)
    if _uses_etcd(config) and not dry_run:
        etcd_recovery.continue_on_raft(config, membership, removed)
        return True
    new = config.state_dir / _NEW
    if new.exists() and not directory.exists():
        if not dry_run:
            _rename(new, directory)
        return True
    found = inspect(config)
    if found.log is None:
        raise FailedPrecondition(found.trouble or f"{membership.name} has no log to recover from")
    if found.is_alone and set(removed) <= set(found.log.configuration.removed):
        return False
    if dry_run:
        return True
    unfinished = config.state_dir / _UNFINISHED
    shutil.rmtree(new, ignore_errors=True)
    shutil.rmtree(unfinished, ignore_errors=True)
    source = RealDisk(directory)
    try:
        _write(source, found.log, unfinished, membership, removed)
        _rename(unfinished, new)
        _rename(directory, node_files.archive_path(directory, now))
    finally:
        source.close()
    _rename(new, directory)
    return True


def set_aside(config: Config, now: datetime, *, dry_run: bool = False) -> bool:
    """Renames this manager's log, so that the manager replicates a new copy when it starts."""
    membership = _manager(config)
    if _uses_etcd(config):
        if not dry_run:
            etcd_recovery.set_aside(config, membership, now)
        return True
    directory = node_files.raft_path(config)
    if not directory.is_dir():
        return False
    disk = RealDisk(directory)
    try:
        if not inspection.has_log(disk):
            return False
        if not dry_run:
            _rename(directory, node_files.archive_path(directory, now))
    finally:
        disk.close()
    return True


def _uses_etcd(config: Config) -> bool:
    return locations.read(config.state_dir).engine is StoreEngine.ETCD


def _as_log(found: Salvage) -> LogFiles | None:
    """Describes a state as a log that consists of one snapshot."""
    index, term = found.seed.index, found.seed.term
    if not index:
        return None
    return LogFiles(
        term=term,
        last_index=index,
        last_term=term,
        committed_index=index,
        base_index=index,
        base_term=term,
        entries=(),
        configuration=found.seed.configuration,
        snapshot=SnapshotMetadata(index=index, term=term),
    )


def _write(
    source: RealDisk,
    log: LogFiles,
    directory: Path,
    membership: Membership,
    removed: Sequence[str],
) -> None:
    target = RealDisk(directory)
    try:
        rebuild.force_single_member(
            source,
            log,
            target,
            _identity(membership),
            membership.raft_address,
            removed=removed,
            new_disk_id=uuid.uuid4().hex,
        )
    finally:
        target.close()


def _manager(config: Config) -> Membership:
    membership = node_files.read_membership(config)
    if membership is None:
        raise FailedPrecondition("this host is not a member of a cluster")
    if NodeRole.MANAGER not in membership.roles:
        raise FailedPrecondition(f"{membership.name} is a worker and has no log")
    return membership


def _identity(membership: Membership) -> JournalIdentity:
    return JournalIdentity(cluster_id=membership.cluster_id, node_id=membership.node_id)


def _rename(old: Path, new: Path) -> None:
    old.rename(new)
    files.sync_directory(new.parent)


def _written_at(directory: Path) -> datetime | None:
    times = [path.stat().st_mtime for path in directory.glob("journal-*")]
    return datetime.fromtimestamp(max(times), UTC) if times else None


# These names were released and remain as aliases.
Finding = LogInspection
stand_alone = force_single_member
