"""The leader loop that runs rollout analyses and records their results.

`core/rollouts/analyses.py` decides which analyses are due. The loop wakes when the state changes,
an analysis finishes, or the next one is due. Each analysis runs in its own asyncio task, one at a
time per name, and is canceled when leadership is lost.
"""

import asyncio
import logging
from collections import defaultdict
from datetime import datetime, timedelta

from warren.core.rollouts import analyses
from warren.core.rollouts.analyses import DueAnalysis
from warren.drivers.checks.protocols import AnalysisRunner, ProbeResult
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model.backoff import Backoff
from warren.model.errors import DeadlineExceeded, WarrenError
from warren.model.rollouts import AnalysisRecord
from warren.model.units import format_duration
from warren.retrying import RetryBackoff
from warren.state.commands import RecordAnalysis
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

CheckKey = tuple[str, str]
"""The rollout ID and name that identify a check."""

BACKOFF = Backoff(longest=timedelta(seconds=10))
"""The backoff after an analysis with no result: the worker is not connected, or the write
failed.
"""


class AnalysisLoop:
    """Runs the analyses that are due."""

    def __init__(
        self, context: ManagerContext, sessions: Sessions, examiner: AnalysisRunner
    ) -> None:
        self._context = context
        self._sessions = sessions
        self._runner = examiner
        self._retrying = defaultdict[CheckKey, RetryBackoff](lambda: RetryBackoff(BACKOFF))

    async def run(self) -> None:
        """Runs until canceled."""
        running: dict[CheckKey, asyncio.Task[None]] = {}
        async with asyncio.TaskGroup() as group:
            while True:
                count = self._context.store.changes.count
                now = self._context.now()
                due, wake_at = analyses.due(self._context.store.state, now)
                running = {key: task for key, task in running.items() if not task.done()}
                for key in self._retrying.keys() - running.keys() - {check.key for check in due}:
                    del self._retrying[key]
                for check in due:
                    if check.key not in running:
                        running[check.key] = group.create_task(self._run_check(check))
                if running or wake_at is not None:
                    await self._wait(count, list(running.values()), wake_at)
                else:
                    await wait_until(self._has_analyses, self._context.store.changes)
                await self._context.write_coalescer.wait()

    def _has_analyses(self) -> bool:
        return any(analyses.due(self._context.store.state, self._context.now()))

    async def _wait(
        self, changes: int, running: list["asyncio.Task[None]"], wake_at: datetime | None
    ) -> None:
        change = asyncio.create_task(self._context.store.changes.wait_newer(changes))
        timeout = None
        if wake_at is not None:
            timeout = max(0.0, (wake_at - self._context.now()).total_seconds())
        try:
            await asyncio.wait(
                [change, *running], timeout=timeout, return_when=asyncio.FIRST_COMPLETED
            )
        finally:
            change.cancel()

    async def _run_check(self, check: DueAnalysis) -> None:
        """Runs one analysis and records its result. Without a result, backs off before
        returning.
        """
        result = await self._result(check)
        if not result.known:
            logger.info(
                "analysis %s of %s: %s",
                check.name,
                check.service,
                result.output,
                extra={"service": check.service},
            )
            await self._retrying[check.key].wait()
            return
        now = self._context.now()
        before = check.before or AnalysisRecord(name=check.name, checked_at=now)
        record = analyses.record_result(before, good=result.healthy, output=result.output, now=now)
        command = RecordAnalysis(service=check.service, rollout_id=check.rollout_id, record=record)
        try:
            await self._context.store.propose(command)
        except WarrenError as error:
            logger.warning(
                "could not record analysis %s of %s: %s",
                check.name,
                check.service,
                error,
                extra={"service": check.service},
            )
            await self._retrying[check.key].wait()
        else:
            self._retrying[check.key].succeeded()

    async def _run_http(self, check: DueAnalysis) -> ProbeResult:
        """Runs an HTTP analysis, and reports any exception as a failed result.

        An exception in a leader loop would stop this manager, and then every later leader.
        """
        address = check.task.status.address
        try:
            return await self._runner.examine(check.analysis, address, check.port)
        except Exception as error:
            logger.exception(
                "could not run analysis %s of %s",
                check.name,
                check.service,
                extra={"service": check.service},
            )
            return ProbeResult(healthy=False, output=f"could not run the analysis: {error}")

    async def _result(self, check: DueAnalysis) -> ProbeResult:
        analysis = check.analysis
        if analysis.exec is None:
            return await self._run_http(check)
        session = self._sessions.get(check.task.node_id)
        if session is None:
            output = f"the worker of {check.task.name} is not connected"
            return ProbeResult(healthy=False, output=output, known=False)
        command = " ".join(analysis.exec.command)
        try:
            response = await session.execute(check.task.id, analysis.exec.command, analysis.timeout)
        except DeadlineExceeded:
            timeout = format_duration(analysis.timeout)
            return ProbeResult(healthy=False, output=f"exec {command}: timed out after {timeout}")
        except WarrenError as error:
            return ProbeResult(healthy=False, output=str(error), known=False)
        if response.exit_code == 0:
            return ProbeResult(healthy=True)
        lines = (response.stdout + response.stderr).decode(errors="replace").strip().splitlines()
        last = f": {lines[-1]}" if lines else ""
        message = f"exec {command}: exit code {response.exit_code}{last}"
        return ProbeResult(healthy=False, output=message[:500])
