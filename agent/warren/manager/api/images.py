"""Lists and prunes node images, and serves the RPCs that workers call when they prune.

Each node knows its images and decides which to remove, but only the leader knows which images
services need for a rollback. A node therefore queries the leader before it removes any.
"""

import logging
from collections.abc import AsyncGenerator, Mapping, Sequence
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.core.tasks import images
from warren.manager.api import fan_out
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.nodes import ImagePruning, Node
from warren.model.services import Service
from warren.state.commands import SetImagePruning

logger = logging.getLogger(__name__)

LIST_TIMEOUT = timedelta(seconds=20)
PRUNE_TIMEOUT = timedelta(minutes=15)
"""The timeout for pruning, which allows for hundreds of images on a slow disk."""


class ImagesApi:
    """Handles the image RPCs."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions
        self._needed: tuple[Mapping[str, Service], Mapping[str, str]] = ({}, {})
        """The cached images that services need, with the services that they were computed from."""

    async def list_images(
        self, request: warren_pb2.ListImagesRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.NodeImages, None]:
        nodes = fan_out.nodes_named(await self._context.read(stale=False), request.nodes)
        async for response in self._query(nodes, warren_pb2.ImagesCommand(), LIST_TIMEOUT):
            yield response

    async def prune_images(
        self, request: warren_pb2.PruneImagesRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.NodeImages, None]:
        nodes = fan_out.nodes_named(await self._context.read(stale=False), request.nodes)
        if not request.dry_run:
            names = ", ".join(node.spec.name for node in nodes)
            logger.info("%s is pruning unused images on %s", caller.name, names)
        command = warren_pb2.ImagesCommand(prune=True, dry_run=request.dry_run)
        async for response in self._query(nodes, command, PRUNE_TIMEOUT):
            yield response

    async def get_image_needs(
        self, request: warren_pb2.GetImageNeedsRequest, caller: ApiCaller
    ) -> warren_pb2.GetImageNeedsResponse:
        state = await self._context.read(stale=False)
        if self._needed[0] is not state.services:
            self._needed = state.services, images.needed_by_cluster(state)
        needed = self._needed[1]
        asked = {image: needed[image] for image in request.images if image in needed}
        return warren_pb2.GetImageNeedsResponse(needs=asked)

    async def report_image_pruning(
        self, request: warren_pb2.ReportImagePruningRequest, caller: ApiCaller
    ) -> warren_pb2.ReportImagePruningResponse:
        """Records the result of a node's pruning, unless some managers are too old to store it."""
        pruning = convert.from_message(request.pruning, ImagePruning)
        node = self._context.store.state.nodes.get(caller.name)
        if node is not None and images.should_record(node.image_pruning, pruning):
            try:
                command = SetImagePruning(node_id=node.id, pruning=pruning)
                await self._context.store.propose(command)
            except FailedPrecondition as error:
                logger.info("could not record the image pruning of %s: %s", node.spec.name, error)
        return warren_pb2.ReportImagePruningResponse()

    def _query(
        self, nodes: Sequence[Node], command: warren_pb2.ImagesCommand, timeout: timedelta
    ) -> AsyncGenerator[warren_pb2.NodeImages, None]:
        """Yields each node's response as it arrives."""
        return fan_out.query_nodes(nodes, lambda node: self._query_node(node, command, timeout))

    async def _query_node(
        self, node: Node, command: warren_pb2.ImagesCommand, timeout: timedelta
    ) -> warren_pb2.NodeImages:
        """Queries one node. An error goes into the response, so that other nodes still report."""
        name, session = node.spec.name, self._sessions.get(node.id)
        if session is None:
            return warren_pb2.NodeImages(node=name, trouble="the node is not connected")
        if not session.serves_images:
            return warren_pb2.NodeImages(
                node=name, trouble="the node's agent is too old for this request; upgrade it"
            )
        try:
            response = await session.request_images(command, timeout)
        except WarrenError as error:
            return warren_pb2.NodeImages(node=name, trouble=str(error))
        response.node = name
        for image in response.images:
            if (record := self._context.store.state.images.get(image.id)) and not image.names:
                image.names.extend(record.names)
        return response
