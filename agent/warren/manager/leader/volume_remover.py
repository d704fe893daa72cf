"""The leader loop that deletes the data of removed volumes from their nodes.

Progress is derived from the state alone: a volume's record is deleted only after its node confirms
that the data is gone, so a new leader simply continues. A disconnected node gets the request when
it reconnects.
"""

import asyncio
import logging
from datetime import timedelta

from warren.core.volumes import volume_drivers
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.model.volumes import Volume
from warren.retrying import RetryBackoff
from warren.state.commands import ForgetVolume
from warren.store.watch import wait_replaced

logger = logging.getLogger(__name__)

DELETE_TIMEOUT = timedelta(minutes=10)
"""The timeout for deleting one volume, which may hold a million files."""
BACKOFF = Backoff(first=timedelta(seconds=2))
"""The backoff after a failed deletion, or while the node is not connected."""


class VolumeRemover:
    """Completes the removal of volumes."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions
        self._logged_errors: dict[str, str] = {}
        """The last logged error for each volume ID."""

    async def run(self) -> None:
        """Runs until canceled."""
        store = self._context.store
        async with asyncio.TaskGroup() as group:
            in_progress: dict[str, asyncio.Task[None]] = {}
            while True:
                volumes = store.state.volumes
                for volume in volumes.values():
                    job = in_progress.get(volume.id)
                    if volume.removing and (job is None or job.done()):
                        in_progress[volume.id] = group.create_task(self._remove(volume))
                await wait_replaced(lambda: store.state.volumes, volumes, store.changes)

    async def _remove(self, volume: Volume) -> None:
        """Retries until the data is deleted, or the volume's record is gone."""
        name, retrying = volume.spec.name, RetryBackoff(BACKOFF)
        while (stored := self._context.store.state.volumes.get(name)) and stored.id == volume.id:
            if await self.step(stored):
                return
            await retrying.wait()

    async def step(self, volume: Volume) -> bool:
        """Tries once to delete the volume's data and record. Returns False if a retry is needed."""
        name = volume.spec.name
        nodes = volume_drivers.deleting_nodes(self._context.store.state, volume)
        session = next(filter(None, map(self._sessions.get, nodes)), None)
        # The record of a move's leftover is the evidence for deleting it, so that goes first.
        if volume.backups is not None and volume.backups.live_run is not None:
            return False
        if session is None or any(self._sessions.get(each.node_id) for each in volume.leftovers):
            return False
        try:
            await session.delete_volume(volume, DELETE_TIMEOUT)
            await self._context.store.propose(ForgetVolume(name=name, id=volume.id))
        except WarrenError as error:
            if self._logged_errors.get(volume.id) != str(error):
                logger.warning(
                    "could not delete volume %s on %s: %s", name, session.node_name, error
                )
            self._logged_errors[volume.id] = str(error)
            return False
        self._logged_errors.pop(volume.id, None)
        logger.info("deleted the data of volume %s on %s", name, session.node_name)
        return True
