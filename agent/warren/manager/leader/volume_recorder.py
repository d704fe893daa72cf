"""The leader loop that stores what workers report about volumes, and ends expired holds.

It waits while some manager is too old for its commands. Until then, each worker protects its
volumes with its own records.
"""

import logging
from datetime import timedelta

from warren.core.base.decisions import Decision
from warren.core.services import volume_holds
from warren.core.volumes import volume_data
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.model.nodes import NodeState
from warren.retrying import RetryBackoff
from warren.state import versions
from warren.state.commands import Batch, SetVolumeData
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

_BACKOFF = Backoff(first=timedelta(seconds=0.5), longest=timedelta(seconds=5))
_BATCH_MAX = 500
_RECHECK = timedelta(seconds=5)
"""The longest wait. The last manager's upgrade changes neither the state nor a report."""


class VolumeRecorder:
    """Keeps `Volume.data`, `Volume.copies` and the deadlines of holds up to date."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions
        self._first_index: int | None = None
        """The log index at which this leader was first able to record."""

    async def run(self) -> None:
        """Runs until canceled."""
        store, retrying = self._context.store, RetryBackoff(_BACKOFF)
        while True:
            decision = self._decide()
            if not decision.commands:
                await self._wait(decision)
                continue
            try:
                await store.propose(Batch(commands=decision.commands[:_BATCH_MAX]))
            except WarrenError as error:
                logger.warning("could not store the state of volumes: %s", error)
                await retrying.wait()
            else:
                retrying.succeeded()

    def _decide(self) -> Decision:
        store = self._context.store
        state, reports = store.state, self._sessions.volume_reports()
        if not store.knows(versions.SINCE[SetVolumeData]):
            return Decision()
        if self._first_index is None:
            self._first_index = state.index
        if not state.volumes:
            return Decision()
        unreported = {
            node.id
            for node in state.nodes.values()
            if node.id not in reports and node.status.state is NodeState.READY
        }
        holds = volume_holds.expire(state, reports, unreported, self._context.now())
        commands = (*holds.commands, *volume_data.records(state, reports, self._first_index))
        return Decision(commands=commands, wake_at=holds.wake_at)

    async def _wait(self, decision: Decision) -> None:
        """Waits until a volume or a report changes, or the decision is due again."""
        store, reports, now = self._context.store, self._sessions.volume_changes, self._context.now
        volumes, count = store.state.volumes, reports.count
        due = min(filter(None, (decision.wake_at, now() + _RECHECK)))
        await wait_until(
            lambda: store.state.volumes is not volumes or reports.count != count or now() >= due,
            store.changes,
            reports,
            timeout=(due - now()).total_seconds() if volumes else None,
        )
