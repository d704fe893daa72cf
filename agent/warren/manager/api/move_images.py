"""Asks the possible targets of a move whether they could get its images, without pulling any.

Only the pull is proof, because the runtime may reach a registry that the agent cannot. An image is
therefore a problem only if it is known to be out of reach, and otherwise at most a warning.
"""

import asyncio
import logging
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice

from warren.api import convert, warren_pb2
from warren.core.volume_moves import drains, images
from warren.core.volume_moves.groups import MoveGroup
from warren.manager.context import ManagerContext
from warren.manager.workers.image_inspector import OPTIONAL_TIMEOUT
from warren.manager.workers.sessions import Session, Sessions
from warren.manager.workers.task_files import SecretDecryptor
from warren.model.errors import DeadlineExceeded, WarrenError
from warren.model.images import NO_RESPONSE, NOT_IN_REGISTRY
from warren.model.nodes import Node
from warren.model.services import TaskTemplate
from warren.model.views import NodeImages
from warren.state.cluster import ClusterState

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageCheck:
    """What one target has answered about the images of a move."""

    problem: str = ""
    """The reason why the move would fail."""
    warnings: tuple[str, ...] = ()


class MoveImageChecker:
    """Checks the images of moves on one state. Each node lists its images once."""

    def __init__(self, context: ManagerContext, sessions: Sessions, state: ClusterState) -> None:
        self._sessions = sessions
        self._state = state
        self._decryptor = SecretDecryptor(context.keyring)
        self._listings: dict[Session, asyncio.Task[warren_pb2.NodeImages]] = {}

    async def check(self, group: MoveGroup, target: Node) -> ImageCheck:
        """Returns whether the target can get the images of the tasks that the move stops."""
        needed = images.needed(self._state, group.volumes[0].node_id, group.names)
        session = self._sessions.get(target.id)
        if session is None:
            return ImageCheck(problem=f"{target.spec.name} is not connected")
        return _merged(
            await asyncio.gather(*(self._check(group.names[0], session, each) for each in needed))
        )

    async def drain_warnings(self, node: Node) -> tuple[str, ...]:
        """Returns the warnings about the moves that draining the node starts."""
        groups = drains.movable_groups(self._state, node)
        found = await asyncio.gather(*(self._drain_warnings(each, node) for each in groups))
        return tuple(line for lines in found for line in lines)

    async def _drain_warnings(self, group: MoveGroup, node: Node) -> tuple[str, ...]:
        problems = []
        for target in islice(drains.targets(group, node), drains.ATTEMPTS_MAX):
            found = await self.check(group, target)
            if not found.problem:
                return found.warnings
            problems.append(found.problem)
        stays = f"volume {group.names[0]} cannot move, so the drain will wait"
        return tuple(f"{stays}: {problem}" for problem in problems[:1])

    async def _check(self, volume: str, session: Session, container: TaskTemplate) -> ImageCheck:
        try:
            present = await self._present(session)
            if not images.needs_registry(container, present):
                connected = {each for each in self._state.nodes if self._sessions.get(each)}
                return ImageCheck(
                    problem=images.problem(self._state, container, present, connected)
                )
            auth = self._decryptor.credentials(self._state, container)
            await session.examine_image(container.image, auth, OPTIONAL_TIMEOUT)
        except WarrenError as error:
            if NOT_IN_REGISTRY in error.message:
                return ImageCheck(problem=error.message)
            is_from_registry = error.message.startswith((NO_RESPONSE, "registry "))
            if is_from_registry or isinstance(error, DeadlineExceeded):
                needs = f"{session.node_name} can get image {container.image}"
                return ImageCheck(warnings=(f"volume {volume} moves only if {needs}: {error}",))
            logger.info("%s could not inspect %s: %s", session.node_name, container.image, error)
        return ImageCheck()

    async def _present(self, session: Session) -> NodeImages:
        if session not in self._listings:
            request = session.request_images(warren_pb2.ImagesCommand(), OPTIONAL_TIMEOUT)
            self._listings[session] = asyncio.create_task(request)
        listed = await self._listings[session]
        listed.node = session.node_name
        found: NodeImages = convert.from_message(listed, NodeImages)
        return found


def _merged(checks: Sequence[ImageCheck]) -> ImageCheck:
    return ImageCheck(
        problem=next((each.problem for each in checks if each.problem), ""),
        warnings=tuple(line for each in checks for line in each.warnings),
    )
