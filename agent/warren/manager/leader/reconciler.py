"""The leader's main loop: passes the state to `core/reconcile.py`, proposes the result, and waits.

It wakes when the state changes, when a worker reports what the decision `awaits`, or at the
decision's `wake_at`; it never polls. It runs only while this manager is the leader
(`leadership.py`).

After a failure, or commands that changed nothing, it backs off until something else changes, so
that a bug cannot become a busy loop.
"""

import logging
from collections.abc import Mapping
from dataclasses import fields
from datetime import datetime, timedelta

from warren.core.base.decisions import Decision
from warren.core.reconcile import GROUP_SIZE, Inputs, Reconciliation
from warren.core.traffic import drain
from warren.manager import log_entries
from warren.manager.context import ManagerContext
from warren.manager.leader.prepuller import ImagePrepuller
from warren.manager.time_slices import run_sliced
from warren.manager.workers.liveness import NodeLiveness
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.retrying import RetryBackoff
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.store.watch import wait_any_newer

logger = logging.getLogger(__name__)

BACKOFF = Backoff(longest=timedelta(seconds=10))


class Reconciler:
    """Commits the reconciliation decisions to the log."""

    def __init__(
        self,
        context: ManagerContext,
        liveness: NodeLiveness,
        prepuller: ImagePrepuller | None = None,
    ) -> None:
        self._context = context
        self._prepuller = prepuller
        self._liveness = liveness
        self._reconciliation = Reconciliation(GROUP_SIZE)

    async def run(self) -> None:
        """Runs until canceled."""
        self._reconciliation = Reconciliation(GROUP_SIZE)
        retrying = RetryBackoff(BACKOFF)
        while True:
            await self._context.write_coalescer.wait()
            changes = self._context.store.changes.count
            updates = self._liveness.updates.count
            state = self._context.store.state
            decision = await self._decide(state)
            if not decision.commands:
                await self._wait(changes, updates, decision.wake_at)
            elif await self._propose(state, decision):
                retrying.succeeded()
            else:
                await retrying.wait(self._wait_changed(self._context.store.state))

    async def _decide(self, state: ClusterState) -> Decision:
        now = self._context.now()
        inputs = Inputs(
            now=now,
            new_id=self._context.new_id,
            contacts=self._liveness.check(state, now, self._context.store.commands_version),
            applied=self._liveness.applied_indexes(),
            unreported=self._liveness.unreported(),
            prepulls=self._prepuller.in_progress(state) if self._prepuller is not None else {},
            pulled=self._prepuller.pulled if self._prepuller is not None else None,
            commands_version=self._context.store.commands_version,
        )
        applied = drain.applied_by_all(state, inputs.applied)
        decision = await run_sliced(self._reconciliation.steps(state, inputs))
        if self._prepuller is not None:
            self._prepuller.request(decision.pulls)
        self._liveness.awaited = decision.awaits
        if decision.awaits and drain.applied_by_all(state, inputs.applied) != applied:
            # Nodes reported during a pause, when their reports did not wake this loop yet.
            self._liveness.updates.set("")
        return decision

    async def _propose(self, state: ClusterState, decision: Decision) -> bool:
        """Proposes the decision's commands, and returns whether they changed the state."""
        commands = decision.commands
        try:
            for batch in log_entries.batches(commands):
                await self._context.store.propose(batch)
        except WarrenError as error:
            logger.warning("could not commit %d decisions: %s", len(commands), error)
            return False
        if _is_same(self._context.store.state, state):
            logger.error("reconciliation commands changed nothing; the first is %r", commands[0])
            return False
        return True

    async def _wait_changed(self, previous: ClusterState) -> None:
        """Waits until the state differs in more than its index, which a rejected command
        changes.
        """
        store = self._context.store
        while _is_same(store.state, previous):
            await store.changes.wait_newer(store.changes.count)

    async def _wait(self, changes: int, updates: int, wake_at: datetime | None) -> None:
        """Waits for a state change, a relevant worker report, or `wake_at`."""
        timeout = None
        if wake_at is not None:
            timeout = max(0.0, (wake_at - self._context.now()).total_seconds())
        store = self._context.store
        await wait_any_newer(
            (store.changes, changes), (self._liveness.updates, updates), timeout=timeout
        )


def _is_same(one: ClusterState, other: ClusterState) -> bool:
    """Compares two states except for their index, in time proportional to their differences."""
    return all(
        _are_equal(getattr(one, each.name), getattr(other, each.name))
        for each in fields(ClusterState)
        if each.name != "index"
    )


def _are_equal(one: object, other: object) -> bool:
    if not (isinstance(one, Mapping) and isinstance(other, Mapping)):
        return one == other
    return all(was == value for _, was, value in maps.changes(one, other))
