"""Resolves the names of a stack's images, and records the result (`model/image_tags.py`)."""

from dataclasses import replace

from warren.api import convert, warren_pb2
from warren.core.images import tags
from warren.core.specs.image_metadata import ImageInspection
from warren.manager import authorization
from warren.manager.api import writes
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.image_inspector import ImageInspector
from warren.manager.workers.task_files import SecretDecryptor
from warren.model import image_tags
from warren.model.constraints import STACK, ImageName
from warren.model.errors import InvalidInput, WarrenError
from warren.model.image_names import full_name
from warren.model.image_tags import ImageTag, ResolvedImage
from warren.model.services import TaskTemplate
from warren.state import images
from warren.state.cluster import ClusterState
from warren.state.commands import PutImageTag

_NAME_LENGTH_MAX = 1000
_NOTHING = ResolvedImage()


class ImageTagsApi:
    """Handles ResolveImage."""

    def __init__(self, context: ManagerContext, inspector: ImageInspector) -> None:
        self._context = context
        self._inspector = inspector
        self._decryptor = SecretDecryptor(context.keyring)

    async def resolve_image(
        self, request: warren_pb2.ResolveImageRequest, caller: ApiCaller
    ) -> warren_pb2.ResolvedImage:
        """Returns the recorded or deployed image. The tag is looked up if there is none."""
        if error := STACK.check(request.stack):
            raise InvalidInput(error, path="stack")
        if error := ImageName().check(request.image):
            raise InvalidInput(error, path="image")
        if len(request.image) > _NAME_LENGTH_MAX:
            raise InvalidInput(f"must be at most {_NAME_LENGTH_MAX} characters", path="image")
        state = await self._context.store.barrier()
        self._context.store.require_support(PutImageTag)
        found = await self._resolve(state, request, caller)
        known = state.image_tags.get(image_tags.key(request.stack, request.image))
        is_new = known is None or (known.digest, known.settings) != (found.digest, found.settings)
        is_recordable = not found.pushed and (found.digest or found.settings)
        if is_recordable and is_new and not request.dry_run:
            tag = ImageTag(
                stack=request.stack,
                image=full_name(request.image),
                digest=found.digest,
                settings=found.settings,
                resolved_at=self._context.now(),
            )
            await writes.commit(self._context, caller, PutImageTag(tag=tag))
        response: warren_pb2.ResolvedImage = convert.to_message(found)
        return response

    async def _resolve(
        self, state: ClusterState, request: warren_pb2.ResolveImageRequest, caller: ApiCaller
    ) -> ResolvedImage:
        if pushed := images.find(state, request.image):
            return ResolvedImage(settings=pushed.settings, pushed=True)
        known = state.image_tags.get(image_tags.key(request.stack, request.image))
        kept = ResolvedImage(digest=known.digest, settings=known.settings) if known else _NOTHING
        digests = {kept.digest} - {""} or tags.deployed_digests(state, request.stack, request.image)
        previous = min(digests) if len(digests) == 1 and tags.UNKNOWN not in digests else ""
        kept = replace(kept, previous=previous)
        if kept.digest and kept.settings is not None and not request.pull:
            return kept
        found = await self._inspect(state, request, request.image, caller)
        digest = found.findings.digest if found.findings else None
        if digest == "" and not kept.digest:
            # An imported image has no digest. Its record serves when a node without it is asked.
            return ResolvedImage(settings=found.findings.settings if found.findings else None)
        if digests and digest != previous and not request.pull:
            if not previous:
                return replace(kept, problem="its tasks may run different versions of it")
            tag = request.image.partition("@")[0]
            found = await self._inspect(state, request, f"{tag}@{previous}", caller)
        if found.findings is None or not found.findings.digest:
            return replace(kept, problem=found.problem)
        if found.findings.settings is None and found.findings.digest == kept.digest:
            return kept
        return replace(kept, digest=found.findings.digest, settings=found.findings.settings)

    async def _inspect(
        self,
        state: ClusterState,
        request: warren_pb2.ResolveImageRequest,
        image: str,
        caller: ApiCaller,
    ) -> ImageInspection:
        template = TaskTemplate(image=image, registry_secret=request.registry_secret)
        pending = {request.registry_secret: request.secret_value} if request.secret_value else {}
        try:
            if not pending:
                authorization.require_registry_access(caller, state, template, request.stack)
            auth = self._decryptor.credentials(state, template, pending)
        except WarrenError as error:
            return ImageInspection(problem=str(error))
        return await self._inspector.inspect(image, auth, needed=request.pull, patient=True)
