"""The leader loop that stores the links and export numbers of all peerings.

It is separate from the reconciler, so that a link's failure is stored at once even during a large
rollout. It wakes on every write, but decides only if the write concerns a peering.
"""

import logging
from datetime import timedelta

from warren.core.federation import export_numbers, links
from warren.manager import log_entries
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.retrying import RetryBackoff
from warren.state.cluster import ClusterState
from warren.state.commands import Command
from warren.store.watch import wait_any_newer, wait_until

logger = logging.getLogger(__name__)

BACKOFF = Backoff(longest=timedelta(seconds=10))


class LinkKeeper:
    """Commits the decisions of `links.py` and `export_numbers.py`."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def run(self) -> None:
        """Runs until canceled."""
        store, reports = self._context.store, self._sessions.link_changes
        retrying = RetryBackoff(BACKOFF)
        settled, settled_reports = ClusterState(), reports.count
        while True:
            if not store.state.peerings:
                settled = ClusterState()
                await wait_until(lambda: store.state.peerings, store.changes)
            state, changes, reported = store.state, store.changes.count, reports.count
            commands = self._decide(settled, state, has_reports=reported != settled_reports)
            if not commands:
                settled, settled_reports = state, reported
                await wait_any_newer((store.changes, changes), (reports, reported))
            elif await self._propose(commands):
                retrying.succeeded()
            else:
                await retrying.wait()

    def _decide(
        self, settled: ClusterState, state: ClusterState, *, has_reports: bool
    ) -> list[Command]:
        """Returns the commands for `state`. The earlier state `settled` needed none."""
        commands: list[Command] = []
        if has_reports or links.may_change(settled, state):
            commands += links.decide(state, self._sessions.link_reports, self._context.now())
        if export_numbers.may_change(settled, state):
            commands += export_numbers.decide(state)
        return commands

    async def _propose(self, commands: list[Command]) -> bool:
        try:
            for batch in log_entries.batches(commands):
                await self._context.store.propose(batch)
        except WarrenError as error:
            logger.warning("could not store the links of peerings: %s", error)
            return False
        return True
