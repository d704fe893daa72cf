"""The `Client` methods for the images that are pushed to the cluster."""

from abc import abstractmethod
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.api import convert, warren_pb2
from warren.client.calls.rpc import RpcCalls
from warren.client.commands import PIECE, RunningCommand
from warren.model.errors import (
    DeadlineExceeded,
    DriverError,
    FailedPrecondition,
    InvalidInput,
    NotFound,
    Unavailable,
    Unsupported,
)
from warren.model.image_tags import ResolvedImage
from warren.model.pushed_images import (
    PRUNE_AGE,
    PRUNE_KEEP,
    ImageBlob,
    ImageContent,
    ImagePush,
    PushedImageView,
)
from warren.model.views import NodeView

if TYPE_CHECKING:
    from warren.images.contents import LocalImage

_ROUNDS = 8
"""The number of times that the client sends blobs, to the same node or to another one."""
_RESOLVE_SECONDS = 16.0
"""The time that the manager may wait for a registry, in addition to the client's timeout."""

Progress = Callable[[int, int], None]
"""Takes the number of bytes that the receiving node has got, and the number that it lacked."""


class PushedImageCalls(RpcCalls):
    """Pushes, lists and removes images."""

    @abstractmethod
    def open_stream(self, method: str, start: warren_pb2.ExecStart) -> RunningCommand:
        """Starts a command or a copy."""

    def push_image(
        self,
        image: "LocalImage",
        name: str,
        *,
        source_hash: str = "",
        dry_run: bool = False,
        progress: Progress = lambda *_: None,
    ) -> ImagePush:
        """Sends the blobs that the cluster lacks, and records the image under `name`.

        If a node fails, another one receives the image. Nothing is recorded unless the push
        completes. In a dry run, `sent_bytes` is what a push would send.
        """
        content = ImageContent(
            digest=image.root.digest,
            blobs=tuple(ImageBlob(digest=each.digest, size=each.size) for each in image.blobs),
            architectures=image.architectures,
            volumes=image.volumes,
            user=image.user,
            settings=image.settings,
        )
        request = warren_pb2.PushImageRequest(
            name=name, content=convert.to_message(content), source_hash=source_hash, dry_run=dry_run
        )
        sender = _BlobSender(self, image, progress)
        blobs = {blob.digest: blob for blob in content.blobs}
        interrupted: set[str] = set()
        for _ in range(_ROUNDS):
            response = self._call("PushImage", request)
            result = convert.from_message(response.result, ImagePush)
            missing = [blobs[digest] for digest in response.missing]
            if dry_run:
                return replace(result, sent_bytes=sum(blob.size for blob in missing))
            if not missing:
                return replace(result, sent_bytes=sender.sent_bytes)
            request.node = response.node
            request.failures.update(response.failures)
            try:
                sender.send(response.node, missing)
            except (DriverError, FailedPrecondition) as error:
                request.failures[response.node] = str(error)
            except (DeadlineExceeded, Unavailable):
                # The cause may be a manager, so the node gets a second chance.
                if response.node in interrupted:
                    request.failures[response.node] = "the connection was lost twice"
                interrupted.add(response.node)
        raise FailedPrecondition(f"{name} was not pushed: {_explain(request.failures)}")

    def tag_pushed_image(self, digest: str, name: str, *, dry_run: bool = False) -> ImagePush:
        """Gives a name to an image that the cluster has. Raises NotFound if it does not."""
        content = convert.to_message(ImageContent(digest=digest))
        request = warren_pb2.PushImageRequest(name=name, content=content, dry_run=dry_run)
        response = self._call("PushImage", request)
        return convert.from_message(response.result, ImagePush)

    def resolve_image(
        self,
        stack: str,
        image: str,
        *,
        pull: bool = False,
        registry_secret: str = "",
        secret_value: bytes | None = None,
        dry_run: bool = False,
    ) -> ResolvedImage:
        """Returns what the name stands for in the stack. With `pull`, the tag is looked up again.

        `secret_value` is the value of `registry_secret`, if that is not stored yet.
        """
        request = warren_pb2.ResolveImageRequest(
            stack=stack,
            image=image,
            pull=pull,
            registry_secret=registry_secret,
            secret_value=secret_value or b"",
            dry_run=dry_run,
        )
        response = self._call("ResolveImage", request, duration=_RESOLVE_SECONDS)
        return convert.from_message(response, ResolvedImage)

    def find_pushed_image(self, name: str = "", *, source_hash: str = "") -> PushedImageView | None:
        """Returns the image with this name or digest, or with this source hash, if there is one."""
        try:
            return self._rpc("GetPushedImage", PushedImageView, name=name, source_hash=source_hash)
        except NotFound:
            return None

    def list_pushed_images(self, *, stale: bool = False) -> tuple[PushedImageView, ...]:
        """Returns all pushed images, sorted by name."""
        return self._rpc_list("ListPushedImages", PushedImageView, stale=stale)

    def delete_pushed_image(self, name: str, *, dry_run: bool = False) -> bool:
        """Removes a name, and with the last name the image. Returns False if there is none.

        A digest removes the image with all its names. Raises FailedPrecondition if a service or a
        kept revision needs the image.
        """
        return self._rpc_changed("DeletePushedImage", name=name, dry_run=dry_run)

    def prune_pushed_images(
        self,
        repositories: Sequence[str] = (),
        *,
        keep: int = PRUNE_KEEP,
        older_than: timedelta = PRUNE_AGE,
        dry_run: bool = False,
    ) -> tuple[PushedImageView, ...]:
        """Removes and returns the old images that nothing needs, by default in all repositories.

        The newest `keep` images of each repository stay, and so do those younger than `older_than`.
        """
        return self._rpc_list(
            "PrunePushedImages",
            PushedImageView,
            repositories=list(repositories),
            keep=keep,
            older_than=older_than,
            dry_run=dry_run,
        )

    def last_copy_warnings(self, node: str, removed_before: Sequence[str] = ()) -> tuple[str, ...]:
        """Returns a warning for each needed image without an available copy on another node."""
        try:
            views = self.list_pushed_images()
            found = self._rpc("GetNode", NodeView, name=node).node if views else None
        except (NotFound, Unsupported):
            return ()
        return tuple(
            f"{found.spec.name} has the last copy of image {view.image.label}, which is needed by "
            f"{', '.join(view.used_by)}; unless a drain copies it first, push it again"
            for view in views
            if found is not None and found.id in view.image.holders and view.used_by
            if set(view.nodes) <= {found.spec.name, *removed_before}
        )


class _BlobSender:
    """Sends blobs to nodes, and counts the bytes."""

    def __init__(self, calls: PushedImageCalls, image: "LocalImage", progress: Progress) -> None:
        self.sent_bytes = 0
        self._calls = calls
        self._image = image
        self._progress = progress

    def send(self, node: str, blobs: list[ImageBlob]) -> None:
        """Returns when the node has verified every blob."""
        first, total = self.sent_bytes, sum(blob.size for blob in blobs)
        for blob in blobs:
            self._send_blob(node, blob, lambda: self._progress(self.sent_bytes - first, total))

    def _send_blob(self, node: str, blob: ImageBlob, report: Callable[[], None]) -> None:
        upload = warren_pb2.BlobUpload(node=node, blob=convert.to_message(blob))
        start = warren_pb2.ExecStart(input=True, upload=upload)
        running = self._calls.open_stream("UploadBlob", start)
        with ThreadPoolExecutor(1, "push") as thread, closing(running):
            output = thread.submit(list, running)
            for chunk in self._image.read(blob.digest, chunk_bytes=PIECE):
                if not running.write(chunk):
                    break
                self.sent_bytes += len(chunk)
                report()
            running.end_input()
            output.result()
        if running.exit_code:
            raise InvalidInput(f"node {node} rejected blob {blob.digest}")


def _explain(failures: Mapping[str, str]) -> str:
    reasons = (f"node {node}: {reason}" for node, reason in sorted(failures.items()))
    return "; ".join(reasons) or "the transfer was interrupted too often"
