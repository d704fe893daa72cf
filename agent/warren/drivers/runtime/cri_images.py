"""Implements `ImageStore`: lists, inspects and removes a host's images through CRI.

It makes no decisions: `core/tasks/images.py` selects the images to remove. CRI identifies an image
by its ID, and removes it together with all of its names.
"""

import asyncio
import json
from collections import defaultdict
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

import grpc

from warren.config import REGISTRY_CONFIG_DIR
from warren.drivers.host import disks
from warren.drivers.runtime import (
    content_blobs,
    cri_errors,
    cri_instances,
    cri_pb2_grpc,
    cri_requests,
    image_platforms,
    registry_hosts,
)
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.containerd_calls import NAMESPACE
from warren.drivers.runtime.image_sources import PulledImages
from warren.drivers.runtime.registry_client import RegistryClient
from warren.drivers.runtime.run_cache import RunCache
from warren.model import image_settings
from warren.model.errors import RuntimeUnavailable
from warren.model.image_names import full_name
from warren.model.images import DiskSpace, HostImage, ImageFindings
from warren.model.services import RegistryAuth

_CALL_TIMEOUT = 10.0
_REMOVAL_TIMEOUT = 120.0
"""The removal timeout in seconds. It allows for an image with many files on a slow disk."""
_REGISTRY_THREADS = 4
_CHANNEL_OPTIONS = (("grpc.max_receive_message_length", 16 * 2**20),)


class CriImages:
    """A CRI image client. Use one per process. It can be created outside the event loop."""

    def __init__(
        self,
        endpoint: str = "unix:///run/containerd/containerd.sock",
        *,
        registry_config_dir: Path = REGISTRY_CONFIG_DIR,
    ) -> None:
        self._endpoint = endpoint
        self._registry_dir = registry_config_dir
        self._channel: grpc.aio.Channel | None = None
        self._sources = PulledImages()
        self._mountpoint = RunCache(endpoint, self._find_mountpoint)
        self._sandboxes: dict[str, str] = {}
        """The image of each sandbox, which never changes."""
        self._registries = RegistryClient()
        self._executor = ThreadPoolExecutor(_REGISTRY_THREADS, "registries")
        """A dedicated thread pool, so that hanging DNS lookups block nothing else."""

    async def images(self) -> tuple[HostImage, ...]:
        with cri_errors.translated("list images"):
            response, used_by, pinned = await asyncio.gather(
                self._images().ListImages(cri.ListImagesRequest(), timeout=_CALL_TIMEOUT),
                self._used_by(),
                self._sandbox_images(),
            )
            digests = [name for image in response.images for name in image.repo_digests]
            pulled = await self._sources.pulled_names(self._open(), digests)
        found = (_image(image, used_by, pinned, pulled) for image in response.images)
        return tuple(sorted(found, key=lambda image: image.id))

    async def remove(self, image_id: str) -> None:
        request = cri.RemoveImageRequest(image=cri.ImageSpec(image=image_id))
        with cri_errors.translated(f"remove image {image_id}"):
            await self._images().RemoveImage(request, timeout=_REMOVAL_TIMEOUT)

    async def disk(self) -> DiskSpace:
        return await disks.measure(await self._mountpoint.get())

    async def _find_mountpoint(self) -> str:
        with cri_errors.translated("get the image file system"):
            response = await self._images().ImageFsInfo(
                cri.ImageFsInfoRequest(), timeout=_CALL_TIMEOUT
            )
        mountpoints = [each.fs_id.mountpoint for each in response.image_filesystems]
        if not mountpoints:
            raise RuntimeUnavailable("the container runtime reports no image file system")
        return mountpoints[0]

    async def misfit(self, image: str) -> str:
        _, image_spec = await self._image_status(image)
        architecture = image_spec.get("architecture", "")
        if architecture in ("", image_platforms.host_architecture()):
            return ""
        return image_platforms.mismatch_message(image, (architecture,))

    async def examine(self, image: str, auth: RegistryAuth | None) -> ImageFindings:
        imported = await self._imported(image)
        if imported is not None:
            return imported
        with cri_errors.translated("get the registry configuration"):
            root = registry_hosts.config_dir(await self._status_info(), self._registry_dir)
        hosts = registry_hosts.hosts_of(image, root)
        inspect = partial(
            self._registries.examine, image, hosts, auth, image_platforms.host_architecture()
        )
        return await asyncio.get_running_loop().run_in_executor(self._executor, inspect)

    async def _imported(self, image: str) -> ImageFindings | None:
        """Returns the metadata of an imported image, which may not exist in any registry.

        It lists no architectures, because other nodes may have imported other builds.
        """
        found, image_spec = await self._image_status(image)
        with cri_errors.translated(f"look up image {image}"):
            if not found.id or await PulledImages().pulled_names(self._open(), found.repo_digests):
                return None
        config = image_spec.get("config") or {}
        volumes = tuple(sorted(config.get("Volumes") or {}))
        user, settings = config.get("User") or "", await self._settings(found.id)
        return ImageFindings(digest="", volumes=volumes, user=user, settings=settings)

    async def _settings(self, image_id: str) -> image_settings.ImageSettings | None:
        """Reads the image's own config, because CRI's copy lacks Docker's HEALTHCHECK."""
        try:
            async with asyncio.timeout(_CALL_TIMEOUT):
                chunks = [e async for e in content_blobs.read(self._open(), image_id, NAMESPACE)]
            return image_settings.from_config(json.loads(b"".join(chunks)).get("config") or {})
        except (grpc.aio.AioRpcError, TimeoutError, ValueError):
            return None

    async def _image_status(self, image: str) -> tuple[cri.Image, Mapping[str, Any]]:
        """Returns the runtime's record of the image and its OCI config. Both are empty if
        absent.
        """
        request = cri.ImageStatusRequest(image=cri.ImageSpec(image=image), verbose=True)
        with cri_errors.translated(f"look up image {image}"):
            response = await self._images().ImageStatus(request, timeout=_CALL_TIMEOUT)
        return response.image, json.loads(response.info.get("info", "{}")).get("imageSpec", {})

    async def close(self) -> None:
        if self._channel is not None:
            await self._channel.close(grace=None)
            self._channel = None
        self._executor.shutdown(wait=False, cancel_futures=True)

    async def _used_by(self) -> Mapping[str, tuple[str, ...]]:
        """Returns the users of each image reference, which is an ID or, in some runtimes, a digest.

        All containers on the host count, regardless of their creator or state.
        """
        response = await self._runtime().ListContainers(
            cri.ListContainersRequest(), timeout=_CALL_TIMEOUT
        )
        found: defaultdict[str, list[str]] = defaultdict(list)
        for container in response.containers:
            user = container.labels.get(cri_requests.TASK) or container.id[:12]
            if user not in found[container.image_ref]:
                found[container.image_ref].append(user)
        return {image_id: tuple(sorted(users)) for image_id, users in found.items()}

    async def _sandbox_images(self) -> frozenset[str]:
        """Returns the images of new and existing sandboxes, which runtimes may list as unused.

        They differ after the configuration has changed, and a sidecar may run its sandbox's image.
        """
        runtime, known, found = self._runtime(), self._sandboxes, {}
        listed = await runtime.ListPodSandbox(cri.ListPodSandboxRequest(), timeout=_CALL_TIMEOUT)
        for key in (each.id for each in listed.items):
            try:
                found[key] = known.get(key) or await cri_instances.image_of(runtime, key)
            except grpc.aio.AioRpcError as error:
                if cri_errors.is_outcome_unknown(error):
                    raise  # Other errors are about a sandbox that is being created or removed.
        self._sandboxes = found
        configured = json.loads((await self._status_info()).get("config", "{}")).get("sandboxImage")
        return frozenset(full_name(name) for name in (configured, *found.values()) if name)

    async def _status_info(self) -> Mapping[str, str]:
        """Returns the runtime's verbose status."""
        return (
            await self._runtime().Status(cri.StatusRequest(verbose=True), timeout=_CALL_TIMEOUT)
        ).info

    def _runtime(self) -> "cri_pb2_grpc.RuntimeServiceAsyncStub":
        return cri_pb2_grpc.RuntimeServiceStub(self._open())

    def _images(self) -> "cri_pb2_grpc.ImageServiceAsyncStub":
        return cri_pb2_grpc.ImageServiceStub(self._open())

    def _open(self) -> grpc.aio.Channel:
        if self._channel is None:
            self._channel = grpc.aio.insecure_channel(self._endpoint, options=_CHANNEL_OPTIONS)
        return self._channel


def _image(
    image: cri.Image,
    used_by: Mapping[str, tuple[str, ...]],
    pinned: frozenset[str],
    pulled: frozenset[str],
) -> HostImage:
    names = (image.id, *image.repo_tags, *image.repo_digests)
    return HostImage(
        id=image.id,
        tags=tuple(sorted(image.repo_tags)),
        digests=tuple(sorted(pulled.intersection(image.repo_digests))),
        size=image.size,
        pinned=image.pinned or not pinned.isdisjoint(names),
        used_by=tuple(sorted({user for name in names for user in used_by.get(name, ())})),
    )
