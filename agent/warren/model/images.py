"""Defines the types that describe images on nodes and in registries, and their disk space."""

from warren.model.image_settings import ImageSettings
from warren.model.records import dataclass

NO_RESPONSE = "cannot inspect image"
"""The start of a worker's error if the registry sent no usable response, not even a refusal."""
NOT_IN_REGISTRY = "does not exist in its registry"
"""The end of a worker's error if the registry does not have the image."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HostImage:
    """An image as listed by a host's container runtime."""

    id: str
    tags: tuple[str, ...] = ()
    """The full names with a tag, such as `docker.io/library/nginx:1.27`."""
    digests: tuple[str, ...] = ()
    """The full names with the digest that was pulled. An imported image has none."""
    size: int = 0
    """The download size in bytes. The unpacked image is larger."""
    pinned: bool = False
    """True if the image is never pruned, because the runtime needs it or a user pinned it."""
    used_by: tuple[str, ...] = ()
    """The IDs of the tasks with a container of this image, even an exited one.

    Containers that do not belong to a task are listed by their own ID.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class DiskSpace:
    """The space on a file system, such as the one that holds images. Sizes are in bytes."""

    total: int
    available: int
    """The free bytes. Blocks reserved for root count as neither available nor used."""
    used: int
    path: str = ""
    """The directory that was measured."""
    inodes_available: int | None = None
    """The free inodes, or None if the file system has no fixed number of inodes."""
    read_only: bool = False

    @property
    def used_percent(self) -> int:
        """The usage in percent, rounded up as `df` does."""
        usable = self.used + self.available
        return -(-100 * self.used // usable) if usable else 0


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageFindings:
    """The metadata that a registry reports for an image, without pulling it."""

    digest: str
    """The digest that the name resolves to, or empty for an imported image that was not looked
    up.
    """
    architectures: tuple[str, ...] = ()
    """The architectures with a build, in OCI naming such as `amd64`, or empty if unspecified."""
    volumes: tuple[str, ...] = ()
    """The paths that the image declares as volumes."""
    user: str = ""
    """The user that the image runs as, such as `1000` or `web:web`. Empty means root."""
    settings: ImageSettings | None = None
    """None if they are unknown, because the node is too old or cannot read them."""
