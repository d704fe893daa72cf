"""Defines the images that users push to the cluster, which need no registry.

The replicated state has one small record for each image. The bytes are OCI blobs in the content
store of the nodes that hold a copy, and never enter the log.
"""

from datetime import datetime, timedelta
from enum import Enum

from warren.model import image_names
from warren.model.image_settings import ImageSettings
from warren.model.records import dataclass

COPIES = 2
"""The number of nodes that hold each image, if the cluster has that many."""
IMAGES_MAX = 1000
NAMES_MAX = 100
"""The maximum number of names of one image."""
PRUNE_KEEP = 10
PRUNE_AGE = timedelta(days=1)
"""The defaults of a prune. The age protects an image between its push and its first apply."""
BLOBS_MAX = 2000
SOURCE_HASHES_MAX = 8
UNBUILT_DIGEST = "sha256:" + "0" * 64
"""Stands for an image that has not been built yet. Only a dry run accepts it."""

_IMPLIED_PREFIXES = ("docker.io/library/", "docker.io/", "localhost/")


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageBlob:
    """An index, a manifest, a configuration or a layer of an OCI or Docker image."""

    digest: str
    """`sha256:` followed by 64 hexadecimal digits."""
    size: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageContent:
    """Describes an image that is about to be pushed."""

    digest: str
    """The digest of the index or manifest, which identifies the image."""
    blobs: tuple[ImageBlob, ...] = ()
    """Every blob of the image once, including indexes and manifests."""
    architectures: tuple[str, ...] = ()
    """The architectures with a build, in OCI naming such as `amd64`."""
    volumes: tuple[str, ...] = ()
    """The paths that the image declares as volumes."""
    user: str = ""
    settings: ImageSettings | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class PushedImage:
    """The record of a pushed image."""

    digest: str
    names: tuple[str, ...] = ()
    """The sorted names that refer to this image, in the form of `pushed_name`."""
    size: int = 0
    """The total size of the blobs in bytes."""
    architectures: tuple[str, ...] = ()
    volumes: tuple[str, ...] = ()
    user: str = ""
    source_hashes: tuple[str, ...] = ()
    """The hashes of the sources that the image was built from, oldest first."""
    holders: tuple[str, ...] = ()
    """The IDs of the nodes that hold a verified copy."""
    leftovers: tuple[str, ...] = ()
    """The IDs of the nodes that still have to release a copy that no longer counts."""
    removing: bool = False
    """True if the image was removed. The record remains until there are no leftovers."""
    pushed_at: datetime
    """The time of the latest push that changed the record."""
    settings: ImageSettings | None = None
    """None if the image was pushed by or to a release before 0.4.0."""

    @property
    def short_digest(self) -> str:
        """Returns the first 12 digits of the digest."""
        return self.digest.removeprefix("sha256:")[:12]

    @property
    def label(self) -> str:
        """Returns the first name, or the short digest if there is none."""
        return self.names[0] if self.names else self.short_digest


@dataclass(frozen=True, slots=True, kw_only=True)
class PushedImageView:
    """A pushed image with its copies and users."""

    image: PushedImage
    nodes: tuple[str, ...] = ()
    """The names of the holders that are not down."""
    used_by: tuple[str, ...] = ()
    """What needs the image, such as `service web` or `revision 3 of web`."""
    problem: str = ""
    """The reason why the image has too few copies, or empty if it has enough."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ImagePush:
    """The result of a push. In a dry run, it describes what the push would do."""

    changed: bool = False
    name: str = ""
    digest: str = ""
    previous_digest: str = ""
    """The digest that the name referred to before, or empty if the name is new."""
    size: int = 0
    sent_bytes: int = 0
    """The size of the blobs that the client has sent, before they were compressed in transit."""
    nodes: tuple[str, ...] = ()
    """The names of the nodes that hold the image."""
    warnings: tuple[str, ...] = ()

    @property
    def reference(self) -> str:
        """Returns the name with the digest, which a service can use as its image."""
        return f"{self.name}@{self.digest}"


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageSource:
    """Tells a node where it gets a pushed image."""

    digest: str
    size: int = 0
    """The total size of the image's blobs."""
    holders: tuple[str, ...] = ()
    """The mesh addresses of the nodes that hold the image."""


class HoldAction(Enum):
    """What the leader asks of a node's content store. Every action can be repeated."""

    LIST = "list"
    """Report the digests of the held images whose blobs are all present."""
    MISSING = "missing"
    """Report which of `blobs` are absent, and protect the others as a received blob is. Fail if
    the absent ones do not fit on the disk.
    """
    STAGE = "stage"
    """Copy the absent blobs of `image` from its holders, and fail unless it is then complete.
    The blobs are protected only for a limited time, so an interrupted push leaves nothing.
    """
    HOLD = "hold"
    """Do the same as STAGE, and keep the image until RELEASE. This follows a committed entry."""
    RELEASE = "release"
    """Stop holding `image`. Tasks that use the image are not affected."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HoldOrder:
    """A request to a node about pushed images."""

    action: HoldAction = HoldAction.LIST
    image: ImageSource | None = None
    blobs: tuple[ImageBlob, ...] = ()
    dry_run: bool = False
    """True if MISSING must not protect anything."""


def pushed_name(name: str) -> str:
    """Returns the name under which an image is recorded: `shop:latest` for `localhost/shop`.

    Docker and Podman add different prefixes to the name of a local image. A digest is dropped.
    """
    full = image_names.full_name(name.partition("@")[0])
    prefix = next((each for each in _IMPLIED_PREFIXES if full.startswith(each)), "")
    return full.removeprefix(prefix)


def pushed_repository(name: str) -> str:
    """Returns the `pushed_name` without its tag."""
    return pushed_name(name).rpartition(":")[0]
