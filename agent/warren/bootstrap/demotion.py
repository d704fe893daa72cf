"""Removes the log of a demoted manager, because it holds the CA key and the keys for secrets.

The caller must have evidence of the demotion. The log is first moved aside atomically and then
deleted. A crash therefore leaves either the complete log or a directory whose name marks it for
deletion, never a partial log that a manager would open. Every start of the manager finishes such a
deletion.

The `cluster` role runs `python -m warren.bootstrap.demotion` after it has demoted the node.
"""

import errno
import shutil
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from warren import config as configuration
from warren import files
from warren.bootstrap import node_files
from warren.bootstrap.node_files import DEMOTED_LOG, Membership
from warren.config import Config
from warren.model.errors import FailedPrecondition, Unavailable, WarrenError
from warren.store.raft import inspection
from warren.store.raft.disks import RealDisk
from warren.store.raft.journal import JournalIdentity


def remove_log(config: Config, membership: Membership) -> None:
    """Moves the log aside and deletes it.

    Raises FailedPrecondition, and keeps the log, if this node is its only voter or it cannot be
    read. Raises Unavailable if a manager is using it or a disk operation fails.
    """
    finish_removal(config)
    directory = node_files.raft_path(config)
    if directory.is_dir():
        with _disk_errors(directory), closing(RealDisk(directory)) as disk:
            _require_other_voters(disk, membership, directory)
            _move_aside(directory)
    finish_removal(config)
    _remove_store_files(config, membership)


def finish_removal(config: Config) -> None:
    """Deletes a log that was moved aside. Raises Unavailable if a disk operation fails."""
    directory = node_files.raft_path(config)
    beside, inside = config.state_dir / DEMOTED_LOG, directory / DEMOTED_LOG
    with _disk_errors(directory):
        if beside.exists():
            shutil.rmtree(beside)
        if inside.exists():
            for path in filter(Path.is_file, list(directory.iterdir())):
                path.rename(inside / path.name)
            files.sync_directory(directory)
            shutil.rmtree(inside)


def _remove_store_files(config: Config, membership: Membership) -> None:
    """Deletes the key for the log in etcd, unless no other manager is known to have it."""
    directory = node_files.etcd_path(config)
    with _disk_errors(directory), ExitStack() as lock:
        if directory.is_dir():
            lock.enter_context(closing(RealDisk(directory)))
            managers = (node_files.read_membership(config) or membership).managers
            if all(each.node_id == membership.node_id for each in managers):
                raise FailedPrecondition(
                    f"keeping the key for etcd, because {membership.name} is the only manager"
                )
        node_files.remove_store_files(config)


def _require_other_voters(disk: RealDisk, membership: Membership, directory: Path) -> None:
    identity = JournalIdentity(cluster_id=membership.cluster_id, node_id=membership.node_id)
    try:
        log = inspection.read(disk, identity)
    except FailedPrecondition as error:
        raise FailedPrecondition(
            f"keeping the log in {directory}, because it cannot be read and may be the only copy; "
            f"delete it if the cluster has other managers ({error})"
        ) from error
    if log is not None and log.configuration.voters == {membership.node_id}:
        raise FailedPrecondition(
            f"keeping the log in {directory}, because {membership.name} is its only voter"
        )


def _move_aside(directory: Path) -> None:
    try:
        directory.rename(directory.with_name(DEMOTED_LOG))
    except OSError as error:
        if error.errno != errno.EBUSY:
            raise
        # A mount point cannot be renamed, so creating the subdirectory is the atomic step.
        (directory / DEMOTED_LOG).mkdir(mode=0o700)
        files.sync_directory(directory)
    else:
        files.sync_directory(directory.parent)


@contextmanager
def _disk_errors(directory: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        reason = error.strerror or error
        raise Unavailable(f"cannot remove the log in {directory}: {reason}") from error


def _main() -> None:
    config = configuration.load(configuration.DEFAULT_PATH)
    membership = node_files.read_membership(config)
    if membership is None:
        raise FailedPrecondition("this host is not a member of a cluster")
    remove_log(config, membership)


if __name__ == "__main__":
    try:
        _main()
    except WarrenError as refusal:
        sys.exit(str(refusal))
