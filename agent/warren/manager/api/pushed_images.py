"""Pushes, lists and removes the images that the cluster stores itself.

The managers keep nothing about a push in progress. Each call asks the nodes which blobs they lack,
so a push continues through another manager or with a new leader. The blobs themselves pass through
`command_streams.py`. Nodes keep them only for a limited time until the record is committed.
"""

import asyncio
import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.core.base import names
from warren.core.images import copies, pruning, pushes, views
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write, transaction
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.leader.image_keeper import ImageKeeper
from warren.manager.workers.sessions import Sessions
from warren.model.errors import FailedPrecondition, NotFound, Unavailable, WarrenError
from warren.model.nodes import Node
from warren.model.pushed_images import (
    COPIES,
    PRUNE_AGE,
    PRUNE_KEEP,
    HoldAction,
    HoldOrder,
    ImageContent,
    ImagePush,
    ImageSource,
    PushedImage,
    pushed_name,
)
from warren.state import images, versions
from warren.state.cluster import ClusterState
from warren.state.commands import PutImage, RemoveImage

logger = logging.getLogger(__name__)

CONNECT_TIMEOUT = timedelta(seconds=5)
"""The time for which a push waits for a ready node to connect, as after an election."""
OFFERS = 5
"""The number of nodes that are asked at a time which blobs they lack."""
FAILURES_MAX = 10
"""The number of nodes that may fail before a push gives up."""
_REASONS_SHOWN = 2


@dataclass(frozen=True, slots=True)
class _Offer:
    """A node that can take the image, and the blobs that it lacks."""

    node: Node
    missing: Sequence[str]


@dataclass(slots=True, kw_only=True)
class _Push:
    """One call of PushImage."""

    name: str
    content: ImageContent
    dry_run: bool
    failures: dict[str, str] = field(default_factory=dict)
    """The reasons why nodes have failed, by name."""

    def error(self, wanted: int) -> FailedPrecondition:
        """Returns the error for a push that too few nodes can take."""
        reasons = [f"node {name}: {why}" for name, why in sorted(self.failures.items())]
        if (more := len(reasons) - _REASONS_SHOWN) > 0:
            reasons[_REASONS_SHOWN:] = [f"{more} more failed"]
        needed = f"it needs {wanted} nodes that can store it" if wanted > 1 else "no node took it"
        return FailedPrecondition(f"{self.name} was not pushed, as {needed}; {'; '.join(reasons)}")


class PushedImagesApi:
    """Handles the RPCs for pushed images."""

    def __init__(self, context: ManagerContext, sessions: Sessions, keeper: ImageKeeper) -> None:
        self._context = context
        self._sessions = sessions
        self._keeper = keeper

    async def push_image(
        self, request: warren_pb2.PushImageRequest, caller: ApiCaller
    ) -> warren_pb2.PushImageResponse:
        """Records the image, or responds with the blobs that the client has to send first."""
        content = convert.from_message(request.content, ImageContent)
        pushes.check_request(request.name, content, request.source_hash)
        name, state = pushed_name(request.name), await self._context.store.barrier()
        self._context.store.require_support(PutImage)
        if not self._context.store.knows(versions.FIELDS_SINCE[PushedImage, "settings"]):
            content = replace(content, settings=None)
        pushes.check_architectures(state, name, content.architectures)
        pushes.check_limits(state, name, content.digest)
        push = _Push(
            name=name, content=content, dry_run=request.dry_run, failures=dict(request.failures)
        )
        if state.admission_policies:  # A denial must come before the upload, and in a dry run.
            await self._record(replace(push, dry_run=True), request.source_hash, (), caller)
        if await self._is_held(state, push):
            return await self._record(push, request.source_hash, (), caller)
        if not content.blobs:
            raise NotFound(f"no node has a copy of image {content.digest}; push it again")
        offers, wanted = await self._collect_offers(state, push, request.node)
        if not offers[0].missing and not push.dry_run:
            holders = await self._stage(push, [each.node for each in offers], wanted)
            return await self._record(push, request.source_hash, holders, caller)
        planned = _result(state, push, [each.node for each in offers[:wanted]], changed=True)
        return warren_pb2.PushImageResponse(
            result=convert.to_message(planned),
            node=offers[0].node.spec.name,
            missing=offers[0].missing,
            failures=push.failures,
        )

    async def _is_held(self, state: ClusterState, push: _Push) -> bool:
        """Returns whether a holder confirms its copy. The leader's loop adds missing ones."""
        image = images.find(state, push.content.digest)
        for node in copies.live_holders(state, image) if image is not None else ():
            with suppress(WarrenError):
                if push.content.digest in await self._order(node, HoldOrder()):
                    return True
        return False

    async def _collect_offers(
        self, state: ClusterState, push: _Push, current: str
    ) -> tuple[list[_Offer], int]:
        """Returns nodes with room, best first, and how many need a copy."""
        nodes = pushes.receivers(state, push.name, push.content.digest, current)
        if not nodes:
            raise FailedPrecondition(
                f"{push.name} was not pushed, as no node can store images: that takes a ready node "
                "that is not drained and runs this release of Warren"
            )
        wanted = min(COPIES, len(nodes))
        nodes = [node for node in nodes if node.spec.name not in push.failures]
        offers: list[_Offer] = []
        while nodes and len(offers) < wanted and len(push.failures) < FAILURES_MAX:
            asked, nodes = nodes[:OFFERS], nodes[OFFERS:]
            offers += filter(None, await asyncio.gather(*(self._offer(push, n) for n in asked)))
        if len(offers) < wanted:
            raise push.error(wanted)
        order = pushes.holder_order(state, push.content, {o.node.id: o.missing for o in offers})
        return sorted(offers, key=lambda offer: order.index(offer.node.id)), wanted

    async def _offer(self, push: _Push, node: Node) -> _Offer | None:
        order = HoldOrder(action=HoldAction.MISSING, blobs=push.content.blobs, dry_run=push.dry_run)
        try:
            return _Offer(node, await self._order(node, order))
        except WarrenError as error:
            self._note_failure(push, node, error)
            return None

    async def _stage(self, push: _Push, nodes: Sequence[Node], wanted: int) -> list[Node]:
        """Lets the first node verify the image, and others copy it. Returns those that have it."""
        size, staged = sum(blob.size for blob in push.content.blobs), list[Node]()
        for node in nodes:
            addresses = tuple(each.mesh.address for each in staged)
            source = ImageSource(digest=push.content.digest, size=size, holders=addresses)
            try:
                await self._order(node, HoldOrder(action=HoldAction.STAGE, image=source))
                staged.append(node)
            except WarrenError as error:
                self._note_failure(push, node, error)
            if len(staged) == wanted:
                return staged
        raise push.error(wanted)

    def _note_failure(self, push: _Push, node: Node, error: WarrenError) -> None:
        """Records a node's failure, unless the cause is that this manager no longer leads."""
        self._context.require_leadership()
        logger.info("%s cannot store image %s: %s", node.spec.name, push.name, error)
        push.failures[node.spec.name] = str(error)

    async def _record(
        self, push: _Push, source_hash: str, staged: Sequence[Node], caller: ApiCaller
    ) -> warren_pb2.PushImageResponse:
        image = pushes.record(push.name, push.content, source_hash, staged, self._context.now())

        def decide(state: ClusterState, _: WriteOptions) -> WriteIntent[ImagePush]:
            stored = images.find(state, image.digest)
            holders = (*staged, *(copies.live_holders(state, stored) if stored else ()))
            is_needed = bool(staged) or not pushes.is_recorded(state, image)
            return WriteIntent(
                command=PutImage(image=image) if is_needed else None,
                version=state.index,
                respond=lambda changed, _: _result(state, push, holders, changed=changed),
                summary=f"image {push.name}@{image.digest} pushed",
            )

        options = WriteOptions(caller=caller, dry_run=push.dry_run)
        result = await execute_write(self._context, options, decide)
        await asyncio.gather(*(self._hold(node, image) for node in staged))
        return warren_pb2.PushImageResponse(result=convert.to_message(result))

    async def _hold(self, node: Node, image: PushedImage) -> None:
        """Makes a staged copy permanent. If that fails, the leader's loop does it later."""
        source = copies.source(self._context.store.state, image.digest)
        try:
            await self._order(node, HoldOrder(action=HoldAction.HOLD, image=source))
        except WarrenError as error:
            logger.warning("%s does not hold image %s yet: %s", node.spec.name, image.label, error)

    async def _order(self, node: Node, order: HoldOrder) -> Sequence[str]:
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT.total_seconds()):
                session = await self._sessions.wait_connected(node.id)
        except TimeoutError:
            raise Unavailable("it is not connected") from None
        return await session.hold(order)

    async def get_pushed_image(
        self, request: warren_pb2.GetPushedImageRequest, caller: ApiCaller
    ) -> warren_pb2.PushedImageView:
        state = await self._context.read(stale=request.stale)
        if request.source_hash:
            built = (
                each for each in views.stored(state) if request.source_hash in each.source_hashes
            )
            image = next(built, None)
        else:
            image = pushes.lookup(state, request.name)
        if image is None:
            raise NotFound(f"image {request.source_hash or request.name} not found")
        message: warren_pb2.PushedImageView = convert.to_message(
            views.views(state, [image], self._failures())[0]
        )
        return message

    async def list_pushed_images(
        self, request: warren_pb2.ListPushedImagesRequest, caller: ApiCaller
    ) -> warren_pb2.ListPushedImagesResponse:
        state = await self._context.read(stale=request.stale)
        found = views.views(state, views.stored(state), self._failures())
        return warren_pb2.ListPushedImagesResponse(images=map(convert.to_message, found))

    def _failures(self) -> Mapping[str, str]:
        return self._keeper.failures() if self._context.is_leader() else {}

    async def delete_pushed_image(
        self, request: warren_pb2.DeletePushedImageRequest, caller: ApiCaller
    ) -> warren_pb2.DeletePushedImageResponse:
        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.DeletePushedImageResponse]:
            return WriteIntent(
                command=pushes.removal(state, request.name),
                version=state.index,
                respond=lambda changed, _: warren_pb2.DeletePushedImageResponse(changed=changed),
                summary=f"image {request.name} removed",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide)

    async def prune_pushed_images(
        self, request: warren_pb2.PrunePushedImagesRequest, caller: ApiCaller
    ) -> warren_pb2.PrunePushedImagesResponse:
        """Removes old images that nothing needs, in one transaction."""
        has_age, now = request.HasField("older_than"), self._context.now()
        rule = pruning.PruneRule(
            repositories=tuple(request.repositories),
            keep=request.keep if request.HasField("keep") else PRUNE_KEEP,
            older_than=request.older_than.ToTimedelta() if has_age else PRUNE_AGE,
        )
        pruning.check(rule)

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.PrunePushedImagesResponse]:
            old = pruning.select(state, rule, now)
            commands = tuple(RemoveImage(digest=each.digest, names=each.names) for each in old)
            return WriteIntent(
                command=transaction(self._context, caller, commands) if old else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.PrunePushedImagesResponse(
                    images=map(convert.to_message, views.views(state, old, {})), changed=changed
                ),
                summary=f"{names.count(len(old), 'image')} pruned",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide, exclusive=True)


def _result(
    state: ClusterState, push: _Push, holders: Sequence[Node], *, changed: bool
) -> ImagePush:
    """Returns the result of a push, given the state before it."""
    previous, stored = images.find(state, push.name), images.find(state, push.content.digest)
    skipped = (f"node {name} was skipped: {why}" for name, why in sorted(push.failures.items()))
    shadowed = pushes.shadow_warnings(state, push.name) if changed else ()
    rollouts = (
        pushes.rollout_warnings(state, push.name, push.content.digest) if push.dry_run else ()
    )
    return ImagePush(
        changed=changed,
        name=push.name,
        digest=push.content.digest,
        previous_digest=previous.digest if previous is not None else "",
        size=stored.size if stored else sum(blob.size for blob in push.content.blobs),
        nodes=tuple(sorted({node.spec.name for node in holders})),
        warnings=(*skipped, *shadowed, *rollouts),
    )
