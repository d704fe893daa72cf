"""Tests retrying a pull whose base layer is deleted by a concurrent image removal."""

from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path

import grpc
import pytest
from warren.drivers.runtime import containerd, image_syncing
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.containerd import Containerd
from warren.model.backoff import Backoff
from warren.model.errors import ImageUnavailable
from warren.model.services import PullPolicy

GONE = (
    'failed to pull and unpack image "web:1": failed to prepare extraction snapshot '
    '"extract-1-a sha256:02": parent snapshot sha256:01 does not exist: not found'
)


Context = grpc.aio.ServicerContext[cri.PullImageRequest, cri.PullImageResponse]


class Images:
    """A CRI image service that fails a configurable number of times."""

    def __init__(self) -> None:
        self.failures = 0
        self.pulls = 0

    def handlers(self) -> grpc.GenericRpcHandler:  # type: ignore[type-arg]
        """Returns the handlers for the RPCs that the driver calls."""
        status = grpc.unary_unary_rpc_method_handler(
            self._status,
            request_deserializer=cri.ImageStatusRequest.FromString,
            response_serializer=cri.ImageStatusResponse.SerializeToString,
        )
        pull = grpc.unary_unary_rpc_method_handler(
            self._pull,
            request_deserializer=cri.PullImageRequest.FromString,
            response_serializer=cri.PullImageResponse.SerializeToString,
        )
        info = grpc.unary_unary_rpc_method_handler(
            self._file_systems, response_serializer=cri.ImageFsInfoResponse.SerializeToString
        )
        methods = {"ImageStatus": status, "PullImage": pull, "ImageFsInfo": info}
        return grpc.method_handlers_generic_handler("runtime.v1.ImageService", methods)

    async def _file_systems(self, request: bytes, context: object) -> cri.ImageFsInfoResponse:
        return cri.ImageFsInfoResponse(image_filesystems=[{"fs_id": {"mountpoint": "/images"}}])

    async def _status(
        self, request: cri.ImageStatusRequest, context: object
    ) -> cri.ImageStatusResponse:
        return cri.ImageStatusResponse()

    async def _pull(self, request: cri.PullImageRequest, context: Context) -> cri.PullImageResponse:
        self.pulls += 1
        if self.pulls <= self.failures:
            await context.abort(grpc.StatusCode.NOT_FOUND, GONE)
        return cri.PullImageResponse(image_ref="sha256:03")


@pytest.fixture
async def images(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Images]:
    monkeypatch.setattr(containerd, "_PULL_BACKOFF", Backoff(first=timedelta()))
    served, server = Images(), grpc.aio.server()
    server.add_generic_rpc_handlers((served.handlers(),))
    server.add_insecure_port(f"unix:{tmp_path}/cri.sock")
    await server.start()
    yield served
    await server.stop(None)


@pytest.fixture
async def runtime(images: Images, tmp_path: Path) -> AsyncIterator[Containerd]:
    runtime = Containerd(f"unix:{tmp_path}/cri.sock", cluster_id="c")
    yield runtime
    await runtime.close()


async def test_the_pull_is_retried_and_synced_once(
    images: Images, runtime: Containerd, monkeypatch: pytest.MonkeyPatch
) -> None:
    images.failures, synced = 2, []
    monkeypatch.setattr(image_syncing, "sync_file_system", synced.append)

    digest = await runtime.ensure_image("web:1", PullPolicy.MISSING, None)

    assert (digest, images.pulls, synced) == ("sha256:03", 3, [Path("/images")])


async def test_the_number_of_retries_is_limited(images: Images, runtime: Containerd) -> None:
    images.failures = 9

    with pytest.raises(ImageUnavailable):
        await runtime.ensure_image("web:1", PullPolicy.MISSING, None)

    assert images.pulls == 3
