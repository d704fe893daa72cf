"""Images on nodes: what their runtimes have, and what becomes of those that nothing needs."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class HostImage:
    """An image as the container runtime of a host lists it."""

    id: str
    tags: tuple[str, ...] = ()
    """Full names with a tag: `docker.io/library/nginx:1.27`."""
    digests: tuple[str, ...] = ()
    """Full names with a digest, by which it was pulled; of one that was imported, none."""
    size: int = 0
    """In bytes, as it was pulled: unpacked it takes more."""
    pinned: bool = False
    """It stays: the runtime itself needs it, or somebody has said so."""
    used_by: tuple[str, ...] = ()
    """Ids of tasks that have a container of it, be it ended; of other containers, their own."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DiskSpace:
    """The space on a file system, such as the one that holds images. Sizes are in bytes."""

    total: int
    available: int
    """What is kept for root alone is neither available nor used."""
    used: int
    path: str = ""
    """The directory that was measured."""
    inodes_available: int | None = None
    """None if the file system has no fixed number of inodes."""
    read_only: bool = False

    @property
    def used_percent(self) -> int:
        """As `df` says it: rounded up."""
        usable = self.used + self.available
        return -(-100 * self.used // usable) if usable else 0


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageFindings:
    """What a registry says of an image, before anybody has pulled it."""

    digest: str
    """`sha256:…`, of what its name leads to now. Empty: it was imported, and no registry asked."""
    architectures: tuple[str, ...] = ()
    """For which there are builds, as images call them: `amd64`. Empty: it does not say."""
    volumes: tuple[str, ...] = ()
    """Paths that it declares as volumes."""
    user: str = ""
    """Who its processes run as, as it says: `1000`, `web:web`. Empty: root."""
