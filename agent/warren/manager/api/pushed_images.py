"""Pushes, lists and removes the images that the cluster stores itself."""

from warren.api import warren_pb2
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model.errors import NotFound, Unsupported


class PushedImagesApi:
    """Handles the RPCs for pushed images."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def push_image(
        self, request: warren_pb2.PushImageRequest, caller: ApiCaller
    ) -> warren_pb2.PushImageResponse:
        raise Unsupported("no node can store images")

    async def get_pushed_image(
        self, request: warren_pb2.GetPushedImageRequest, caller: ApiCaller
    ) -> warren_pb2.PushedImageView:
        raise NotFound(f"image {request.name} not found")

    async def list_pushed_images(
        self, request: warren_pb2.ListPushedImagesRequest, caller: ApiCaller
    ) -> warren_pb2.ListPushedImagesResponse:
        return warren_pb2.ListPushedImagesResponse()

    async def delete_pushed_image(
        self, request: warren_pb2.DeletePushedImageRequest, caller: ApiCaller
    ) -> warren_pb2.DeletePushedImageResponse:
        return warren_pb2.DeletePushedImageResponse()
