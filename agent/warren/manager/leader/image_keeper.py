"""The leader loop that keeps enough copies of every pushed image, and releases removed ones.

`core/images/copies.py` decides each step. Progress is derived from the state and from what the
nodes list, so a new leader simply continues. It only restarts the grace period of unused images.
The loop contacts no node in a cluster without pushed images.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial
from typing import assert_never

from warren.core.images import copies
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import FailedPrecondition, Unavailable, WarrenError
from warren.model.pushed_images import HoldAction, HoldOrder
from warren.state.cluster import ClusterState
from warren.state.commands import SetImageCopies
from warren.store.watch import Watch, wait_any_newer, wait_until

logger = logging.getLogger(__name__)

POLL_INTERVAL = timedelta(seconds=5)
LIST_INTERVAL = timedelta(minutes=1)
"""The time between two checks of a holder's copies, and of which images are unused."""
RETRY_INTERVAL = timedelta(seconds=30)
"""The time for which a node that has failed is left out for that image."""
CONCURRENT_STEPS = 4
_LOG = ""
"""Stands in for the node ID when a step fails that involves only the log."""


@dataclass(slots=True)
class _Observations:
    """What this leader has learned about one image, by node ID."""

    absent: set[str] = field(default_factory=set)
    found: set[str] = field(default_factory=set)
    retry_at: dict[str, datetime] = field(default_factory=dict)
    failure: str = ""
    job: asyncio.Task[None] | None = None


class ImageKeeper:
    """Copies, repairs and releases pushed images. Each image has one step in progress at most."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions
        self._observed: defaultdict[str, _Observations] = defaultdict(_Observations)
        self._listed: dict[str, tuple[Session, datetime]] = {}
        """The session through which each node was last asked for its images, and the time."""
        self._unused: Mapping[str, datetime] = {}
        self._progress = Watch(None)

    def failures(self) -> Mapping[str, str]:
        """Returns the last error of a step, by digest."""
        return {digest: each.failure for digest, each in self._observed.items() if each.failure}

    async def run(self) -> None:
        """Runs until canceled."""
        store = self._context.store
        self._observed.clear()
        self._listed, self._unused = {}, {}
        seen, progress = ClusterState(), 0
        polled = collected = self._context.now() - LIST_INTERVAL
        async with asyncio.TaskGroup() as group:
            while True:
                count, state, now = store.changes.count, store.state, self._context.now()
                is_new = self._is_new(seen, progress)
                is_due = abs(now - polled) >= POLL_INTERVAL or seen.nodes is not state.nodes
                seen, progress = state, self._progress.count
                if state.images and is_due:
                    polled = now
                    self._start_listings(group, state, now)
                if is_new or (state.images and is_due):
                    self._start_steps(group, state, now)
                if state.images and abs(now - collected) >= LIST_INTERVAL:
                    collected = now
                    await self._remove_unused(state, now)
                if state.images:
                    watches = (store.changes, count), (self._progress, progress)
                    await wait_any_newer(*watches, timeout=POLL_INTERVAL.total_seconds())
                else:
                    await wait_until(
                        partial(self._is_new, seen, progress), store.changes, self._progress
                    )

    def _is_new(self, seen: ClusterState, progress: int) -> bool:
        return (
            seen.images is not self._context.store.state.images or progress != self._progress.count
        )

    def _start_listings(self, group: asyncio.TaskGroup, state: ClusterState, now: datetime) -> None:
        """Asks every node once in each session which images it holds, and holders regularly."""
        holders = {each for image in state.images.values() for each in image.holders}
        self._listed = {key: each for key, each in self._listed.items() if key in state.nodes}
        for node in state.nodes.values():
            session = self._sessions.get(node.id)
            if session is None or not copies.stores_images(node):
                continue
            asked, at = self._listed.get(node.id, (None, now))
            if asked is not session or (node.id in holders and abs(now - at) >= LIST_INTERVAL):
                self._listed[node.id] = session, now
                group.create_task(self._list(session, state))

    async def _list(self, session: Session, state: ClusterState) -> None:
        """Compares a node's images with `state`.

        A copy without a record is left alone, and counts as soon as the image is pushed again.
        """
        try:
            held = frozenset(await session.hold(HoldOrder(action=HoldAction.LIST)))
        except WarrenError as error:
            logger.debug("%s could not list its pushed images: %s", session.node_name, error)
            self._listed.pop(session.node_id, None)
            return
        node_id, records = session.node_id, state.images.items()
        holds = {digest for digest, image in records if node_id in image.holders}
        releases = {digest for digest, image in records if node_id in image.leftovers}
        for digest in held - holds - releases:
            self._observed[digest].found.add(node_id)
        for digest in holds - held:
            self._observed[digest].absent.add(node_id)
        if held != holds:
            self._progress.set(None)

    def _start_steps(self, group: asyncio.TaskGroup, state: ClusterState, now: datetime) -> None:
        running = {key for key, each in self._observed.items() if each.job and not each.job.done()}
        for digest in self._observed.keys() - state.images.keys() - running:
            if not self._observed[digest].found:
                del self._observed[digest]
        for digest in state.images.keys() - running:
            if len(running) >= CONCURRENT_STEPS:
                return
            observed = self._observed[digest]
            reports = copies.CopyReports(
                connected=self._sessions,
                absent=observed.absent,
                found=observed.found,
                failed=[key for key, at in observed.retry_at.items() if at > now],
            )
            step = copies.next_step(state, state.images[digest], reports, now)
            if step is not None and _LOG not in reports.failed:
                running.add(digest)
                observed.job = group.create_task(self._perform(digest, step, observed))

    async def _perform(self, digest: str, step: copies.CopyStep, observed: _Observations) -> None:
        """Performs a step. Never raises, because that would stop the manager."""
        try:
            await self._act(digest, step, observed)
            observed.failure = ""
        except WarrenError as error:
            node_id = _LOG if isinstance(step, SetImageCopies) else step.node_id
            node = self._context.store.state.nodes.get(node_id)
            failure = f"node {node.spec.name}: {error}" if node is not None else str(error)
            if failure != observed.failure:
                logger.warning("could not update the copies of image %s: %s", digest, failure)
            observed.failure = failure
            observed.retry_at[node_id] = self._context.now() + RETRY_INTERVAL
        self._progress.set(None)

    async def _act(self, digest: str, step: copies.CopyStep, observed: _Observations) -> None:
        commit = self._context.store.commit
        match step:
            case SetImageCopies():
                observed.found.difference_update(step.added)
                await commit(step)
            case copies.Copy(node_id):
                await self._order(node_id, HoldAction.STAGE, digest)
                await commit(SetImageCopies(digest=digest, added=(node_id,)))
                await self._order(node_id, HoldAction.HOLD, digest)
            case copies.Repair(node_id):
                observed.absent.discard(node_id)
                try:
                    await self._order(node_id, HoldAction.HOLD, digest)
                except FailedPrecondition:
                    await commit(SetImageCopies(digest=digest, dropped=(node_id,)))
                    raise
            case copies.Release(node_id):
                await self._order(node_id, HoldAction.RELEASE, digest)
                await commit(SetImageCopies(digest=digest, released=(node_id,)))
            case _:
                assert_never(step)

    async def _order(self, node_id: str, action: HoldAction, digest: str) -> None:
        session = self._sessions.get(node_id)
        if session is None:
            raise Unavailable("it is not connected")
        source = copies.source(self._context.store.state, digest)
        await session.hold(HoldOrder(action=action, image=source))

    async def _remove_unused(self, state: ClusterState, now: datetime) -> None:
        """Removes expired images. The log rejects the command if one is needed again by now."""
        self._unused = copies.unused_since(state, self._unused, now)
        for command in copies.expired(self._unused, now):
            try:
                await self._context.store.commit(command)
            except WarrenError as error:
                logger.info("could not remove the unused image %s: %s", command.digest, error)
                return
            logger.info("removed the unused image %s", command.digest)
