"""Defines the commands that change the records of pushed images and of tags."""

from dataclasses import dataclass

from warren.model.image_tags import ImageTag
from warren.model.pushed_images import PushedImage
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutImage:
    """Records a push. Proposed by the API, after the holders have verified their copies.

    If the image exists, the names, source hashes and holders are added to its own. Other images
    lose these names and source hashes.
    """

    image: PushedImage

    @property
    def reference(self) -> str:
        """Returns the names with the digest, for the audit trail."""
        return _reference(self.image.names, self.image.digest)


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveImage:
    """Removes an image that nothing needs, or one of its names.

    Proposed by the API, and by the leader for an image that has no name.
    """

    digest: str
    names: tuple[str, ...] = ()
    """The names to remove. The image remains if it has others."""

    @property
    def reference(self) -> str:
        """Returns the names with the digest, for the audit trail."""
        return _reference(self.names, self.digest)


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetImageCopies:
    """Changes which nodes hold an image. Proposed by the leader. All values are node IDs."""

    digest: str
    added: tuple[str, ...] = ()
    """The nodes that have verified a new copy."""
    dropped: tuple[str, ...] = ()
    """The holders whose copies become leftovers."""
    released: tuple[str, ...] = ()
    """The nodes that have released their leftovers, or that no longer exist."""


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutImageTag:
    """Records what a tag stands for in a stack. Proposed by the API."""

    tag: ImageTag

    @property
    def reference(self) -> str:
        """Returns the name with the digest and the stack, for the audit trail."""
        return f"{self.tag.image}@{self.tag.digest}".removesuffix("@") + f" for {self.tag.stack}"


def _reference(names: tuple[str, ...], digest: str) -> str:
    return f"{','.join(names)}@{digest}" if names else digest
