"""The leader loop that pre-pulls a rollout's image before the rollout stops any task.

`core/rollouts/prepull.py` decides which rollouts wait for this, and the rollout's plan determines
the nodes. An unreachable node is not waited for: its task pulls the image at start, as usual.
"""

import asyncio
import logging
from collections.abc import Mapping
from datetime import timedelta
from functools import partial

from warren.core.images import copies
from warren.core.plans import rollouts as plans
from warren.core.rollouts import prepull
from warren.core.rollouts.prepull import PrepullStatus
from warren.manager import planning
from warren.manager.context import ManagerContext
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.sessions import Session, Sessions
from warren.manager.workers.task_files import SecretDecryptor
from warren.model import containers
from warren.model.backoff import Backoff
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.rollouts import RolloutState
from warren.model.services import RegistryAuth, Service, ServiceSpec
from warren.retrying import RetryBackoff
from warren.state import images
from warren.state.cluster import ClusterState

logger = logging.getLogger(__name__)

PULL_TIMEOUT = timedelta(minutes=15)
"""The timeout for one pull, after which the rollout continues without it."""
ATTEMPTS = 3
CONCURRENT_PULLS = 50
"""The maximum number of nodes that pull one rollout's image concurrently."""
BACKOFF = Backoff(first=timedelta(seconds=1))


class ImagePrepuller:
    """Pre-pulls images and tracks the progress of each rollout."""

    def __init__(self, context: ManagerContext, sessions: Sessions, liveness: NodeLiveness) -> None:
        self._context = context
        self._sessions = sessions
        self._liveness = liveness
        self._decryptor = SecretDecryptor(context.keyring)
        self._statuses: dict[str, PrepullStatus | None] = {}
        """The status by rollout ID. None means that there is nothing left to wait for."""

    def in_progress(self, state: ClusterState) -> Mapping[str, PrepullStatus]:
        """Returns the rollouts that wait for their image by ID, including those not yet handled."""
        found = {}
        for service in state.rolling().values():
            rollout = service.live_rollout
            assert rollout is not None
            known = self._statuses.get(rollout.id, PrepullStatus())
            if known is not None and prepull.is_needed(state, service):
                found[rollout.id] = known
        return found

    async def run(self) -> None:
        """Runs until canceled."""
        store = self._context.store
        self._statuses.clear()
        async with asyncio.TaskGroup() as group:
            while True:
                count = store.changes.count
                state = store.state
                running = _running(state)
                self._statuses = {
                    key: known for key, known in self._statuses.items() if key in running
                }
                for rollout_id in self.in_progress(state).keys() - self._statuses.keys():
                    self._statuses[rollout_id] = PrepullStatus()
                    group.create_task(self._fetch(rollout_id, state, running[rollout_id]))
                await store.changes.wait_newer(count)

    async def _fetch(self, rollout_id: str, state: ClusterState, service: Service) -> None:
        """Pre-pulls one rollout's image. Never raises, because that would stop the manager."""
        outcome = None
        try:
            outcome = await self._pull_all(state, service)
        except WarrenError as error:
            logger.info("rollout %s continues without pre-pulling its image: %s", rollout_id, error)
        except Exception:
            logger.exception("rollout %s continues without pre-pulling its image", rollout_id)
        self._statuses[rollout_id] = outcome
        self._liveness.updates.set(rollout_id)

    async def _pull_all(self, state: ClusterState, service: Service) -> PrepullStatus | None:
        sessions = await self._target_sessions(state, service)
        pulls = {
            view.image: (view, self._decryptor.credentials(state, view))
            for view in containers.containers_of(service.spec)
        }
        semaphore = asyncio.Semaphore(CONCURRENT_PULLS)

        async def pull(session: Session) -> str:
            async with semaphore:
                for view, auth in pulls.values():
                    if problem := await self._pull(session, view, auth):
                        return problem
                return ""

        problems = [problem for problem in await asyncio.gather(*map(pull, sessions)) if problem]
        tolerated = service.spec.policy.max_failure_ratio * len(sessions)
        return PrepullStatus(failed=problems[0]) if len(problems) > tolerated else None

    async def _target_sessions(self, state: ClusterState, service: Service) -> list[Session]:
        """Returns the sessions of the nodes where an old task stops before the new one starts."""
        name = service.spec.name
        make = partial(plans.plan_rollout, planning.fork_state(state), name, self._context.now())
        size = planning.plan_size(state, service.spec, is_rollout=True)
        plan = await self._context.plan_executor.run(make, size)
        moves = (move for step in plan.steps for move in step.moves)
        names = {move.node for move in moves if move.action == "stop_first"}
        nodes = (node for node in state.nodes.values() if node.spec.name in names)
        found = (self._sessions.get(node.id) for node in nodes)
        return [each for each in found if each is not None and each.examines_images]

    async def _pull(self, session: Session, spec: ServiceSpec, auth: RegistryAuth | None) -> str:
        """Pulls on one node. Returns the error, or nothing on success or an unknown outcome."""
        retrying = RetryBackoff(BACKOFF)
        for attempt in range(1, ATTEMPTS + 1):
            digest, state = images.digest_of(spec.image), self._context.store.state
            source = copies.source(state, digest) if spec.pushed else None
            try:
                await session.fetch_image(spec, auth, PULL_TIMEOUT, source)
                return ""
            except FailedPrecondition as error:
                if attempt == ATTEMPTS:
                    return f"{session.node_name}: {error}"
            except WarrenError as error:
                logger.info("%s: %s", session.node_name, error)
                return ""
            await retrying.wait()
        raise AssertionError("the last attempt returns")


def _running(state: ClusterState) -> dict[str, Service]:
    """Returns services by the ID of their running rollout. A resumed rollout pulls again."""
    return {
        service.live_rollout.id: service
        for service in state.rolling().values()
        if service.live_rollout and service.live_rollout.state is RolloutState.RUNNING
    }
