"""Rotates the logs of running tasks, keeping at most three files of 10 MiB each.

A full file is renamed, and the runtime is asked to open a new one. If that fails, the rename is
undone, because a log that keeps growing is better than one that cannot be found.
"""

import logging
from collections.abc import Callable, Sequence
from datetime import timedelta
from pathlib import Path

from warren.daemon_log import about_task
from warren.drivers.host import polling
from warren.drivers.runtime.protocols import Runtime
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.model.instances import Instance
from warren.retrying import RetryBackoff
from warren.worker.logs import task_logs

log = logging.getLogger(__name__)

SIZE_MAX_BYTES = 10 * 2**20
CHECK_SECONDS = 5.0
BACKOFF = Backoff(first=timedelta(seconds=CHECK_SECONDS))


class LogRotator:
    """Rotates the logs of the running instances."""

    def __init__(
        self, log_dir: Path, runtime: Runtime, running: Callable[[], Sequence[Instance]]
    ) -> None:
        self._log_dir = log_dir
        self._runtime = runtime
        self._running = running

    async def run(self) -> None:
        """Checks the logs periodically until canceled."""
        retrying = RetryBackoff(BACKOFF)
        await polling.wait_tick(CHECK_SECONDS)
        while True:
            if all([await self._check(instance) for instance in self._running()]):
                retrying.succeeded()
                await polling.wait_tick(CHECK_SECONDS)
            else:
                await retrying.wait()

    async def _check(self, instance: Instance) -> bool:
        """Rotates the instance's log if it is full. Returns False if the rotation failed."""
        key = task_logs.key_of(instance.task_id, instance.container)
        path = task_logs.path_of(self._log_dir, key, instance.attempt)
        try:
            if path.stat().st_size <= SIZE_MAX_BYTES:
                return True
            task_logs.rotate(path)
            try:
                await self._runtime.reopen_log(instance)
            except WarrenError:
                task_logs.unrotate(path)
                raise
        except FileNotFoundError:
            return True
        except (OSError, WarrenError) as error:
            log.warning(
                "cannot rotate the log of task %s: %s",
                instance.task_id,
                error,
                extra=about_task(instance.task_id),
            )
            return False
        return True
