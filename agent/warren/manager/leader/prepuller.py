"""The leader loop that pre-pulls images before a rollout or a volume move stops any task.

`core/rollouts/prepull.py` decides which rollouts wait for this, and the rollout's plan determines
the nodes. An unreachable node is not waited for: its task pulls the image at start, as usual.

A move has one target, and its tasks can run nowhere else afterward, so only a successful pull lets
it continue. `core/volume_moves/images.py` lists its images, which a deployment can change.

The same holds for any single task that stops before its successor starts. The reconciler requests
those pulls (`core/base/image_pulls.py`), and asks again if one has failed.
"""

import asyncio
import logging
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from functools import partial

from warren.api import convert, warren_pb2
from warren.core.base.image_pulls import ImagePull, PullResults
from warren.core.images import copies
from warren.core.plans import rollouts as plans
from warren.core.rollouts import prepull
from warren.core.rollouts.prepull import PrepullStatus
from warren.core.volume_moves import images as move_images
from warren.core.volume_moves import phases
from warren.manager import planning
from warren.manager.context import ManagerContext
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.sessions import Session, Sessions
from warren.manager.workers.task_files import SecretDecryptor
from warren.model import containers
from warren.model.backoff import Backoff
from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unavailable, WarrenError
from warren.model.rollouts import RolloutState
from warren.model.services import Service, TaskTemplate
from warren.model.views import NodeImages
from warren.model.volumes import Volume
from warren.retrying import RetryBackoff
from warren.state import images
from warren.state.cluster import ClusterState
from warren.store.watch import wait_any_newer, wait_until

logger = logging.getLogger(__name__)

PULL_TIMEOUT = timedelta(minutes=15)
"""The timeout for one pull, after which a rollout continues without it, and a move fails."""
ATTEMPTS = 3
CONCURRENT_PULLS = 50
"""The maximum number of nodes that pull one rollout's image concurrently."""
BACKOFF = Backoff(first=timedelta(seconds=1))
REPEAT_AFTER = Backoff(first=timedelta(seconds=20))
"""The time for which the result of a pull for a single task counts."""


@dataclass(slots=True)
class _MovePull:
    """The pull of a move's images."""

    containers: Sequence[TaskTemplate]
    job: asyncio.Task[None]
    status: PrepullStatus | None = PrepullStatus()
    """None once the target has the images."""


class ImagePrepuller:
    """Pre-pulls images and tracks the progress of each rollout and move."""

    def __init__(self, context: ManagerContext, sessions: Sessions, liveness: NodeLiveness) -> None:
        self._context = context
        self._sessions = sessions
        self._liveness = liveness
        self._decryptor = SecretDecryptor(context.keyring)
        self._statuses: dict[str, PrepullStatus | None] = {}
        """The status by rollout ID. None means that there is nothing left to wait for."""
        self._moves: dict[str, _MovePull] = {}
        self._requested: set[str] = set()
        self._requests: asyncio.Queue[ImagePull] = asyncio.Queue()
        self.pulled: PullResults = {}
        """The mapping is replaced on each change, so that a decision can keep and compare it."""

    def request(self, pulls: Iterable[ImagePull]) -> None:
        """Starts the pulls that are not running and have no recent result."""
        for pull in pulls:
            if pull.key not in self._requested:
                self._requested.add(pull.key)
                self._requests.put_nowait(pull)

    def in_progress(self, state: ClusterState) -> Mapping[str, PrepullStatus]:
        """Returns the rollouts and moves that wait for images by ID, also those not yet handled."""
        found = {}
        for move_id, (_, needed) in _moving(state).items():
            pull = self._moves.get(move_id)
            if pull is None or pull.containers != needed:
                found[move_id] = PrepullStatus()
            elif pull.status is not None:
                found[move_id] = pull.status
        for service in state.rolling().values():
            rollout = service.live_rollout
            assert rollout is not None
            known = self._statuses.get(rollout.id, PrepullStatus())
            if known is not None and prepull.is_needed(state, service):
                found[rollout.id] = known
        return found

    async def wait_pulled(self, move_id: str, timeout: timedelta) -> bool:
        """Waits until the move needs no more images. Returns False after the timeout."""
        store, updates = self._context.store, self._liveness.updates
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout.total_seconds()):
                while move_id in self.in_progress(store.state):
                    await wait_any_newer(
                        (store.changes, store.changes.count), (updates, updates.count), timeout=None
                    )
                return True
        return False

    async def run(self) -> None:
        """Runs until canceled."""
        store = self._context.store
        self._statuses.clear()
        self._moves.clear()
        async with asyncio.TaskGroup() as group:
            group.create_task(self._serve_requests(group))
            while True:
                count = store.changes.count
                state = store.state
                running = _running(state)
                self._statuses = {
                    key: known for key, known in self._statuses.items() if key in running
                }
                waiting = self.in_progress(state).keys() & running.keys()
                for rollout_id in waiting - self._statuses.keys():
                    self._statuses[rollout_id] = PrepullStatus()
                    group.create_task(self._fetch(rollout_id, state, running[rollout_id]))
                self._follow_moves(state, group)
                await store.changes.wait_newer(count)
                await wait_until(self._has_work, store.changes)

    def _has_work(self) -> bool:
        state = self._context.store.state
        return bool(self._statuses or self._moves or _running(state) or _moving(state))

    async def _serve_requests(self, group: asyncio.TaskGroup) -> None:
        try:
            while True:
                group.create_task(self._fetch_for_task(await self._requests.get()))
        finally:  # Nothing is carried over to the next term.
            self._requested, self._requests, self.pulled = set(), asyncio.Queue(), {}

    async def _fetch_for_task(self, pull: ImagePull) -> None:
        """Pulls a successor's images, and forgets the result after a while."""
        session, problem = self._sessions.get(pull.node_id), ""
        if session is None:
            problem = "its node is not connected"
        elif session.examines_images:  # An older agent cannot pull in advance.
            problem = await self._pull_each(pull.node_id, pull.containers)
        if problem:
            logger.warning(
                "could not pull %s, so no task stops for it: %s",
                pull.key,
                problem,
                extra={"service": pull.service},
            )
        self.pulled = {**self.pulled, pull.key: problem}
        self._liveness.updates.set(pull.key)
        await RetryBackoff(BACKOFF if session is None else REPEAT_AFTER).wait()
        self._requested.discard(pull.key)
        self.pulled = {key: each for key, each in self.pulled.items() if key != pull.key}
        self._liveness.updates.set(pull.key)

    def _follow_moves(self, state: ClusterState, group: asyncio.TaskGroup) -> None:
        """Keeps one pull for each move, and replaces it when the move's images change."""
        moving = _moving(state)
        for move_id, pull in tuple(self._moves.items()):
            if move_id not in moving or moving[move_id][1] != pull.containers:
                self._moves.pop(move_id).job.cancel()
        for move_id in moving.keys() - self._moves.keys():
            volume, needed = moving[move_id]
            job = group.create_task(self._fetch_for_move(state, volume, needed))
            self._moves[move_id] = _MovePull(needed, job)

    async def _fetch_for_move(
        self, state: ClusterState, volume: Volume, needed: Sequence[TaskTemplate]
    ) -> None:
        move, source_id = phases.move_of(volume), volume.node_id
        problem = await self._pull_each(move.target_id, needed)
        if not problem:  # A source that cannot pull must not keep its volumes from leaving.
            await self._pull_each(source_id, move_images.needed_by_source(state, source_id, needed))
        self._moves[move.id].status = PrepullStatus(failed=problem) if problem else None
        self._liveness.updates.set(move.id)

    async def _pull_each(self, node_id: str, needed: Sequence[TaskTemplate]) -> str:
        """Returns the first error, or "". Never raises, because that would stop the manager."""
        problem = ""
        try:
            for container in needed:
                problem = problem or await self._pull_on_target(node_id, container)
        except Exception as error:
            logger.exception("could not pre-pull images on node %s", node_id)
            return f"cannot pull its images: {error}"
        return problem

    async def _pull_on_target(self, node_id: str, container: TaskTemplate) -> str:
        """Repeats a pull whose session has ended. The move fails if its target stays away."""
        retrying = RetryBackoff(BACKOFF)
        while True:
            session = await self._sessions.wait_connected(node_id)
            try:
                return await self._pull(session, container)
            except DeadlineExceeded:
                return f"{session.node_name}: the pull of image {container.image} timed out"
            except Unavailable:
                await retrying.wait()

    async def _fetch(self, rollout_id: str, state: ClusterState, service: Service) -> None:
        """Pre-pulls one rollout's image. Never raises, because that would stop the manager."""
        outcome = None
        try:
            outcome = await self._pull_all(state, service)
        except WarrenError as error:
            logger.info(
                "rollout %s continues without pre-pulling its image: %s",
                rollout_id,
                error,
                extra={"service": service.spec.name},
            )
        except Exception:
            logger.exception(
                "rollout %s continues without pre-pulling its image",
                rollout_id,
                extra={"service": service.spec.name},
            )
        self._statuses[rollout_id] = outcome
        self._liveness.updates.set(rollout_id)

    async def _pull_all(self, state: ClusterState, service: Service) -> PrepullStatus | None:
        sessions = await self._target_sessions(state, service)
        pulls = {view.image: view for view in containers.containers_of(service.spec)}
        semaphore = asyncio.Semaphore(CONCURRENT_PULLS)

        async def pull(session: Session) -> str:
            async with semaphore:
                for view in pulls.values():
                    try:
                        if problem := await self._pull(session, view):
                            return problem
                    except WarrenError as error:
                        logger.info("%s: %s", session.node_name, error)
                return ""

        problems = [problem for problem in await asyncio.gather(*map(pull, sessions)) if problem]
        tolerated = service.spec.policy.max_failure_ratio * len(sessions)
        return PrepullStatus(failed=problems[0]) if len(problems) > tolerated else None

    async def _target_sessions(self, state: ClusterState, service: Service) -> list[Session]:
        """Returns the sessions of the nodes that must pull before the first batch."""
        name = service.spec.name
        make = partial(plans.plan_rollout, planning.fork_state(state), name, self._context.now())
        size = planning.plan_size(state, service.spec, is_rollout=True)
        plan = await self._context.plan_executor.run(make, size)
        names = prepull.target_nodes(plan)
        nodes = (node for node in state.nodes.values() if node.spec.name in names)
        found = (self._sessions.get(node.id) for node in nodes)
        return [each for each in found if each is not None and each.examines_images]

    async def _pull(self, session: Session, spec: TaskTemplate) -> str:
        """Pulls on one node, and returns the error or "". Raises if the outcome is unknown."""
        auth = self._decryptor.credentials(self._context.store.state, spec)
        retrying = RetryBackoff(BACKOFF)
        for attempt in range(1, ATTEMPTS + 1):
            digest, state = images.digest_of(spec.image), self._context.store.state
            source = copies.source(state, digest) if spec.pushed else None
            try:
                if problem := await _policy_problem(session, spec):
                    return problem
                await session.fetch_image(spec, auth, PULL_TIMEOUT, source)
                return ""
            except FailedPrecondition as error:
                if attempt == ATTEMPTS:
                    return f"{session.node_name}: {error}"
            await retrying.wait()
        raise AssertionError("the last attempt returns")


async def _policy_problem(session: Session, container: TaskTemplate) -> str:
    """Checks an image that must not be pulled, since a request to fetch it would pull it."""
    if not prepull.forbids_pull(container):
        return ""
    listed = await session.request_images(warren_pb2.ImagesCommand(), PULL_TIMEOUT)
    listed.node = session.node_name
    return prepull.policy_problem(container, convert.from_message(listed, NodeImages))


def _moving(state: ClusterState) -> dict[str, tuple[Volume, Sequence[TaskTemplate]]]:
    """Returns a volume and the containers of each move that has yet to stop tasks."""
    found: dict[str, tuple[Volume, Sequence[TaskTemplate]]] = {}
    for move_id, volumes in phases.live_moves(state).items():
        move, names = phases.move_of(volumes[0]), [each.spec.name for each in volumes]
        if not move.blocks_tasks:
            found[move_id] = volumes[0], move_images.needed(state, volumes[0].node_id, names)
    return found


def _running(state: ClusterState) -> dict[str, Service]:
    """Returns services by the ID of their running rollout. A resumed rollout pulls again."""
    return {
        service.live_rollout.id: service
        for service in state.rolling().values()
        if service.live_rollout and service.live_rollout.state is RolloutState.RUNNING
    }
