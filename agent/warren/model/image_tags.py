"""Defines what the tags of a stack's images point to.

These records are to a Compose project what the local image store is to Docker. A tag is resolved
when it is first used, and again only by a pull. A record outlives the stack's services, so that
`down` and `up` do not change the version of a database.
"""

from datetime import datetime

from warren.model.image_names import full_name
from warren.model.image_settings import ImageSettings
from warren.model.records import dataclass

TAGS_MAX = 5000
"""The number of records in a cluster. The oldest are dropped, and restored from their services."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageTag:
    """The image that a name stands for in one stack."""

    stack: str
    image: str
    """The full name, as `image_names.full_name` returns it."""
    digest: str
    """Empty for an image that was imported on the nodes."""
    settings: ImageSettings | None = None
    """None if the node that asked the registry was too old to report them."""
    resolved_at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class ResolvedImage:
    """The answer to the question of which image a stack runs under a name."""

    digest: str = ""
    """The digest to pin. It is empty for a pushed or imported image, or if there is a problem."""
    previous: str = ""
    """The digest that the name stood for before, if that is known."""
    settings: ImageSettings | None = None
    """None if they are unknown."""
    pushed: bool = False
    problem: str = ""
    """The reason why the registry's answer is missing."""


def key(stack: str, image: str) -> str:
    """Returns the key of a record in the state."""
    return f"{stack} {full_name(image)}"
