"""Runs the health checks of one running task on schedule.

Each task has its own loop, so a check that hangs does not delay other tasks. `core/tasks/health.py`
decides what a result means and when the next check is due; this module only waits. A result that is
unknown because the container runtime did not respond is not reported.
"""

import asyncio
import logging
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime

from warren.core.tasks import health, lifecycle
from warren.daemon_log import about_task
from warren.drivers.checks.protocols import Prober, ProbeResult
from warren.model.instances import Instance
from warren.model.services import HealthCheck

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProbeTarget:
    """A health check and the instance to run it against."""

    check: HealthCheck
    instance: Instance
    port: int
    """The port to use if the check's port is 0."""


class HealthCheckLoop:
    """Runs one task's health checks across its attempts, until the task group exits."""

    def __init__(
        self,
        prober: Prober,
        group: asyncio.TaskGroup,
        *,
        now: Callable[[], datetime],
        record: Callable[[], health.HealthRecord],
        checked: Callable[[lifecycle.AttemptChecked], None],
    ) -> None:
        self._prober = prober
        self._group = group
        self._now = now
        self._record = record
        self._checked = checked
        self._target: ProbeTarget | None = None
        self._loop: asyncio.Task[None] | None = None

    def set_target(self, target: ProbeTarget | None) -> None:
        """Sets the target to check. None stops the checks."""
        if target == self._target:
            return
        self._target = target
        if self._loop is not None:
            self._loop.cancel()
            self._loop = None
        if target is not None:
            self._loop = self._group.create_task(self._check(target))

    async def _check(self, target: ProbeTarget) -> None:
        instance, check = target.instance, target.check
        probe_started_at = self._now()
        started_at = instance.started_at or probe_started_at
        due = health.first_check_at(
            check, self._record(), instance.task_id, started_at, probe_started_at
        )
        while due is not None:
            await asyncio.sleep((due - self._now()).total_seconds())
            probe_started_at = self._now()
            result = await self._probe(target)
            if result.known:
                self._report(instance.attempt, started_at, result)
            due = health.next_check_at(
                check, self._record(), instance.task_id, started_at, probe_started_at
            )

    def _report(self, attempt: int, started_at: datetime, result: ProbeResult) -> None:
        outcome = health.HealthResult(healthy=result.healthy, output=result.output, at=self._now())
        self._checked(
            lifecycle.AttemptChecked(attempt=attempt, started_at=started_at, outcome=outcome)
        )

    async def _probe(self, target: ProbeTarget) -> ProbeResult:
        try:
            return await self._prober.probe(target.check, target.instance, target.port)
        except Exception as error:
            # A bug in a driver must not stop the tasks.
            log.exception(
                "task %s: cannot run the health check",
                target.instance.task_id,
                extra=about_task(target.instance.task_id),
            )
            return ProbeResult(healthy=False, output=str(error), known=False)
