"""Gives a manager access to the repository of the state's backups, and handles its locks.

A leader that is interrupted leaves restic's lock behind. Only its own host can tell that the
process has ended, so that manager removes the lock, and the new leader waits for it.
"""

import logging
import time
from collections.abc import Awaitable, Callable
from typing import Any

from warren.bootstrap import offsite
from warren.config import Config
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.restic import process
from warren.drivers.restic.repository import Repository, RepositoryLocked
from warren.model.backup_targets import BackupTarget
from warren.model.backups import Snapshot
from warren.model.errors import WarrenError
from warren.retrying import RetryBackoff

logger = logging.getLogger(__name__)

LOCK_SECONDS = 35 * 60
"""The longest wait for a lock. Any lock expires 30 minutes after its last renewal."""

ReportWait = Callable[[str], Awaitable[object]]


def open_repository(config: Config, target: BackupTarget) -> Repository:
    """Returns the target's repository, with this manager's cache."""
    cache = config.state_dir / "restic-state"
    with as_driver_error(f"use {cache}"):
        cache.mkdir(mode=0o700, exist_ok=True)
    return Repository(config.restic, target, cache=cache)


async def call_when_unlocked(
    report: ReportWait, function: Callable[..., Any], *arguments: Any, **options: Any
) -> tuple[Snapshot, ...]:
    """Calls a method of the repository, and repeats it while a lock is in the way."""
    retrying, deadline = RetryBackoff(), time.monotonic() + LOCK_SECONDS
    while True:
        try:
            return await process.call(function, *arguments, **options)
        except RepositoryLocked as error:
            if time.monotonic() > deadline:
                raise
            await report(str(error))
        await retrying.wait()


async def remove_own_locks(config: Config) -> None:
    """Removes the locks that this manager has left, as soon as it reaches the repository."""
    retrying, deadline = RetryBackoff(), time.monotonic() + LOCK_SECONDS
    while time.monotonic() < deadline:
        try:
            repository = open_repository(config, offsite.read_target(config))
            await process.call(repository.remove_stale_locks)
        except WarrenError as error:
            logger.debug("could not remove stale locks: %s", error)
            await retrying.wait()
        else:
            return
