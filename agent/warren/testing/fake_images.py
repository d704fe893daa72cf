"""Provides a `drivers.ports.ImageStore` for tests, backed by the images of a `FakeRuntime`.

It passes the contract tests of the real driver (tests/contract/drivers/runtime/test_images.py).
Images that the runtime pulled can be pulled again. Those that a test adds to its `local_images`
count as imported.
"""

import asyncio
from collections import defaultdict

from warren.drivers.runtime import image_platforms
from warren.model.errors import CredentialsRefused, ImageUnavailable
from warren.model.image_names import full_name, registry_of, repository_of
from warren.model.image_settings import ImageSettings
from warren.model.images import DiskSpace, HostImage, ImageFindings
from warren.model.services import RegistryAuth
from warren.testing.fake_runtime import FakeRuntime, digest_of

MIB = 2**20


class FakeImages:
    """An in-memory `ImageStore`. Tests can read and write its public attributes."""

    def __init__(self, runtime: FakeRuntime) -> None:
        self.runtime = runtime
        self.other_names: dict[str, str] = {}
        """The aliases of images: each key names the same image as its value."""
        self.sizes: dict[str, int] = {}
        """The image sizes by name. The default is 100 MiB."""
        self.pinned: set[str] = set()
        self.architectures: dict[str, str] = {}
        """The architecture of each image that was built for a different one, by name."""
        self.findings: dict[str, ImageFindings] = {}
        """The metadata that registries return, by image name. Other images do not exist there."""
        self.disk_size = 10_000 * MIB
        self.other_files = 0
        """The bytes that other files use on the same disk."""
        self.removed: list[str] = []
        """The IDs of the removed images, in order."""
        self.hold_removal: asyncio.Event | None = None
        """An event that each removal waits for, if set."""

    async def images(self) -> tuple[HostImage, ...]:
        found = [self._image(image_id, names) for image_id, names in self._names().items()]
        return tuple(sorted(found, key=lambda image: image.id))

    async def remove(self, image_id: str) -> None:
        if self.hold_removal is not None:
            await self.hold_removal.wait()
        names = self._names().get(image_id, [])
        self.runtime.local_images -= set(names)
        if names:
            self.removed.append(image_id)

    async def disk(self) -> DiskSpace:
        used = self.other_files + sum(image.size for image in await self.images())
        available = max(0, self.disk_size - used)
        return DiskSpace(total=self.disk_size, available=available, used=used, path="/images")

    async def misfit(self, image: str) -> str:
        architecture = self.architectures.get(image)
        return image_platforms.mismatch_message(image, (architecture,)) if architecture else ""

    async def examine(self, image: str, auth: RegistryAuth | None) -> ImageFindings:
        if image in self.runtime.local_images and image not in self.runtime.pulls:
            return ImageFindings(digest="", settings=ImageSettings())
        if image not in self.findings:
            raise ImageUnavailable(f"image {image} does not exist in its registry")
        demanded = self.runtime.credentials.get(image, auth)
        if auth != demanded:
            raise CredentialsRefused(f"registry {registry_of(image)} rejected the credentials")
        return self.findings[image]

    async def close(self) -> None:
        """Does nothing."""

    def _names(self) -> dict[str, list[str]]:
        """Returns the names of each image, by image ID."""
        found: defaultdict[str, list[str]] = defaultdict(list)
        for name in sorted(self.runtime.local_images):
            found[digest_of(self.other_names.get(name, name))].append(name)
        return found

    def _image(self, image_id: str, names: list[str]) -> HostImage:
        pulled = [name for name in names if name in {*self.runtime.pulls, *self.runtime.fetched}]
        return HostImage(
            id=image_id,
            tags=tuple(sorted(full_name(name) for name in names if "@" not in name)),
            digests=tuple(sorted({f"{repository_of(name)}@{image_id}" for name in pulled})),
            size=max(self.sizes.get(name, 100 * MIB) for name in names),
            pinned=any(name in self.pinned for name in names),
            used_by=tuple(sorted({user for name in names for user in self.runtime.users_of(name)})),
        )
