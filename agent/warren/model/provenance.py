"""Defines the provenance of objects: who owns an object, and who last changed it.

`apply` records it from the caller information in a transaction.
"""

from datetime import datetime
from enum import Enum

from warren.model.records import dataclass

OWNER_MAX = 100
"""The maximum length of an owner's name, in characters."""
ORIGIN_MAX = 200
"""The maximum length of an origin, in characters."""


class ObjectKind(Enum):
    """The kinds of objects that users declare."""

    SERVICE = "service"
    SECRET = "secret"
    CONFIG = "config"
    VOLUME = "volume"
    ROUTE = "route"
    NODE = "node"
    CLUSTER = "cluster"
    IMPORT = "import"
    ADMISSION_POLICY = "admission-policy"
    CUSTOM_RESOURCE_DEFINITION = "custom-resource-definition"
    CUSTOM_RESOURCE = "custom-resource"


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectKey:
    """Identifies one object in the cluster."""

    kind: ObjectKind
    name: str = ""
    """The object's name. It is the ID for a node, `KIND/NAME` for a custom resource, and empty
    for the cluster.
    """

    def __str__(self) -> str:
        return f"{self.kind.value} {self.name}".strip()


@dataclass(frozen=True, slots=True, kw_only=True)
class Provenance:
    """The provenance of one object. Fields that were not supplied are empty."""

    owner: str = ""
    """The owner whose declaration includes the object. Only that owner's `prune` removes it."""
    changed_at: datetime | None = None
    """The time at which a user last changed the object's declaration."""
    changed_by: str = ""
    """The user name from the caller's certificate."""
    origin: str = ""
    """The automation job that made the change, as reported by the client."""
    declared_keys: tuple[str, ...] = ()
    """The manifest keys that the owner declares, and those that it dropped but did not reset."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ManifestKeys:
    """The top-level keys of one object's manifest."""

    object: ObjectKey
    keys: tuple[str, ...] = ()


def cleaned(origin: str) -> str:
    """Sanitizes a client-supplied origin to one printable line of at most `ORIGIN_MAX`
    characters.
    """
    return "".join(each for each in origin if each.isprintable())[:ORIGIN_MAX]
