"""Where what is stored comes from: who declares an object, and who changed it last.

Written by the replicated state's `apply`, from what a transaction says of its caller.
"""

from dataclasses import dataclass
from datetime import datetime
from enum import Enum

OWNER_MAX = 100
"""Characters of an owner's name."""
ORIGIN_MAX = 200
"""The same of an origin."""


class ObjectKind(Enum):
    """What users declare."""

    SERVICE = "service"
    SECRET = "secret"
    CONFIG = "config"
    VOLUME = "volume"
    ROUTE = "route"
    NODE = "node"
    CLUSTER = "cluster"


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectKey:
    """Names one object of the cluster."""

    kind: ObjectKind
    name: str = ""
    """Of a node its id; of the cluster nothing."""

    def __str__(self) -> str:
        return f"{self.kind.value} {self.name}".strip()


@dataclass(frozen=True, slots=True, kw_only=True)
class Provenance:
    """Of one object. What was not said is empty."""

    owner: str = ""
    """Whose declaration it is part of. Only that one's `prune` removes it."""
    changed_at: datetime | None = None
    """When a user last changed what is declared of it."""
    changed_by: str = ""
    """By the name in the user's certificate."""
    origin: str = ""
    """The job that did it, as its client claims."""
    declared_keys: tuple[str, ...] = ()
    """The manifest keys that the owner declares, and those that it dropped but did not reset."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ManifestKeys:
    """Top-level keys of one object's manifest."""

    object: ObjectKey
    keys: tuple[str, ...] = ()


def cleaned(origin: str) -> str:
    """One line of readable text, cut to its length, whatever a client has sent."""
    return "".join(each for each in origin if each.isprintable())[:ORIGIN_MAX]
