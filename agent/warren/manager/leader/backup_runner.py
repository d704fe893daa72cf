"""The leader loop that runs backups, restore tests and restores.

`core/backups/runs.py` decides. The work follows from the state alone, and every order can be
repeated, so a new leader simply continues. A cluster without backup settings only waits here.
"""

import asyncio
import logging
import time
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta

from warren.core.backups import runs
from warren.core.base.decisions import Decision
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.manager.workers.task_files import SecretDecryptor
from warren.model import backup_targets
from warren.model.backoff import Backoff
from warren.model.backups import (
    STATE,
    BackupAction,
    BackupOrder,
    BackupPhase,
    BackupReport,
    BackupRun,
    BackupStep,
)
from warren.model.errors import FailedPrecondition, Unavailable, WarrenError
from warren.retrying import RetryBackoff
from warren.state import backups
from warren.state.cluster import ClusterState
from warren.state.commands import Command
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

_BACKOFF = Backoff(first=timedelta(milliseconds=500), longest=timedelta(seconds=5))
_IDLE_SECONDS = 60.0
"""The longest wait while backups are set up, in case the clock jumps."""
_LOAD_RATIO = 50
"""The least time between two decisions, as a multiple of the last one's duration."""


class BackupRunner:
    """Commits the decisions, and runs one job for each live run."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions
        self._decryptor = SecretDecryptor(context.keyring)

    async def run(self) -> None:
        """Runs until canceled."""
        store, retrying = self._context.store, RetryBackoff(_BACKOFF)
        jobs: dict[tuple[str, str], asyncio.Task[None]] = {}
        async with asyncio.TaskGroup() as group:
            while True:
                state, now, started = store.state, self._context.now(), time.monotonic()
                if not _has_backups(state):
                    await wait_until(lambda: _settings_changed(state, store.state), store.changes)  # noqa: B023
                    continue
                jobs = {key: job for key, job in jobs.items() if not job.done()}
                for name, run in runs.live(state).items():
                    if (name, run.id) not in jobs:
                        jobs[name, run.id] = group.create_task(self._follow(name, run.id))
                decision = runs.decide(state, now, self._context.new_id)
                pause = _LOAD_RATIO * (time.monotonic() - started)
                if all([await self._commit(each) for each in decision.commands]):
                    retrying.succeeded()
                    await self._wait(state, decision, pause)
                else:
                    await retrying.wait()

    async def _wait(self, seen: ClusterState, decision: Decision, pause: float) -> None:
        store, timeout = self._context.store, _IDLE_SECONDS
        await wait_until(lambda: bool(decision.commands), timeout=min(pause, 5.0))
        if decision.wake_at is not None:
            timeout = min(timeout, max(0, (decision.wake_at - self._context.now()).total_seconds()))
        await wait_until(lambda: store.state is not seen, store.changes, timeout=timeout)

    async def _commit(self, command: Command | None) -> bool:
        try:
            if command is not None:
                await self._context.store.commit(command)
        except WarrenError as error:
            logger.debug("a step of a backup was rejected: %s", error)
            return False
        return True

    def _live(self, name: str, run_id: str) -> BackupRun | None:
        run = backups.status_of(self._context.store.state, name).live_run
        return run if run is not None and run.id == run_id else None

    async def _follow(self, name: str, run_id: str) -> None:
        """Has the data of a run copied whenever its phase asks for that, until it has ended."""
        store = self._context.store
        while run := self._live(name, run_id):
            async with asyncio.TaskGroup() as group:
                copying = run.phase in (BackupPhase.COPYING, BackupPhase.REPLACING)
                job = group.create_task(self._copy(name, run)) if copying else None
                await wait_until(lambda: not self._is_in(name, run), store.changes)
                if job is not None:
                    job.cancel()
        for run in (
            each for each in backups.status_of(store.state, name).runs if each.id == run_id
        ):
            logger.info("%s: %s", f"volume {name}" if name else "state", run.summary)
            with suppress(WarrenError):  # A step also ends when it gets no more orders.
                await self.order(name, BackupOrder(step=BackupStep.END, run=run))

    def _is_in(self, name: str, run: BackupRun | None) -> bool:
        live = run and self._live(name, run.id)
        return run is not None and live is not None and live.phase is run.phase

    async def _copy(self, name: str, run: BackupRun) -> None:
        """Repeats the order for the run's phase and records the results, until canceled."""
        store, retrying = self._context.store, RetryBackoff(_BACKOFF)
        while True:
            try:
                run, report = await (self._copy_state if name == STATE else self._step)(name, run)
            except FailedPrecondition as error:
                now, failed = self._context.now(), BackupPhase.FAILED
                await self._commit(runs.ended(store.state, name, run, failed, str(error), now=now))
            except WarrenError as error:
                now = self._context.now()
                await self._commit(runs.waiting(store.state, name, run, str(error), now))
            else:
                run, now = replace(run, percent=report.percent), self._context.now()
                if not report.done:
                    await self._commit(runs.waiting(store.state, name, run, report.message, now))
                    continue
                run = replace(run, snapshot=next(iter(report.snapshots), run.snapshot))
                await self._commit(runs.copied(store.state, name, run, report.message, now))
            await retrying.wait()

    async def _copy_state(self, _: str, run: BackupRun) -> tuple[BackupRun, BackupReport]:
        from warren.manager.leader import state_backups

        async def report_wait(reason: str) -> None:
            state, now = self._context.store.state, self._context.now()
            await self._commit(runs.waiting(state, STATE, run, f"waiting: {reason}", now))

        return await state_backups.perform(self._context, run, report_wait)

    async def _step(self, name: str, run: BackupRun) -> tuple[BackupRun, BackupReport]:
        state = self._context.store.state
        if run.phase is BackupPhase.REPLACING:
            return run, await self.order(name, BackupOrder(step=BackupStep.REPLACE, run=run))
        order = BackupOrder(step=BackupStep.FETCH, run=run, target=self.target(run))
        if run.action is BackupAction.BACKUP:
            status, policy = backups.status_of(state, name), backups.policies(state).get(name)
            if policy is None:
                raise Unavailable("backups were turned off")
            location = backup_targets.decode(order.target, run.target).location(name)
            run = replace(run, repository=location)
            order = replace(
                order,
                step=BackupStep.STORE,
                series=status.series,
                keep=policy.keep,
                may_create=runs.may_create(status, run),
            )
        return run, await self.order(name, order)

    def target(self, run: BackupRun) -> bytes:
        """Returns the value of the run's target."""
        state = self._context.store.state
        if self._decryptor.is_locked(state):
            raise Unavailable("the managers are locked (warren cluster unlock)")
        return self._decryptor.backup_target(state, run.target)

    async def order(self, name: str, order: BackupOrder) -> BackupReport:
        """Sends an order to its run's node. Raises FailedPrecondition if the step has failed."""
        session = self._sessions.get(order.run.node_id)
        volume = self._context.store.state.volumes.get(name)
        if session is None or volume is None:
            raise Unavailable(f"{order.run.node_name} is not connected")
        return await session.backup(volume, order)


def _has_backups(state: ClusterState) -> bool:
    cluster = state.cluster
    has_target = any(each.spec.backup_target for each in state.secrets.values())
    return has_target or bool(cluster and (cluster.spec.state_backup or cluster.backups))


def _settings_changed(seen: ClusterState, state: ClusterState) -> bool:
    return state.secrets is not seen.secrets or state.cluster is not seen.cluster
