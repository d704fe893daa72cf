"""Defines custom resources: objects of the kinds that users define with a JSON Schema.

Users write an object's spec, and its controller writes the status. The cluster stores both, and
never acts on their contents.
"""

from datetime import datetime
from typing import Annotated

from warren.model import json_objects
from warren.model.constraints import DNS_LABEL, Pattern, Range
from warren.model.errors import InvalidInput
from warren.model.json_objects import JsonObject
from warren.model.provenance import Provenance
from warren.model.records import dataclass
from warren.model.views import Change

DEFINITIONS_MAX = 100
RESOURCES_MAX = 10_000
"""The maximum number of custom resources of all kinds together."""
TOTAL_BYTES_MAX = 32 << 20
"""The maximum size of the specs and statuses of all custom resources together."""
MESSAGE_MAX = 1000
"""The number of characters at which a status message is cut."""
KIND = Pattern(
    r"[a-z0-9]([a-z0-9-]{0,34}[a-z0-9])?",
    "the name of a kind (lower-case letters, digits and inner hyphens, at most 36 characters)",
)
"""A kind's name. It is short enough that every `KIND/NAME` is a valid owner."""


def key_of(kind: str, name: str) -> str:
    """Returns the key of a custom resource, such as `database/orders`."""
    return f"{kind}/{name}"


def split_key(key: str) -> tuple[str, str]:
    """Returns the kind and the name in a key, or raises InvalidInput."""
    kind, _, name = key.partition("/")
    if not kind or not name:
        raise InvalidInput(f"{key!r} is not KIND/NAME, such as database/orders")
    return kind, name


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceDefinitionSpec:
    """The settings of a kind. Written by users only."""

    name: Annotated[str, KIND]
    schema: JsonObject = json_objects.EMPTY
    """The JSON Schema that the spec of each object must satisfy."""
    controlled: bool = False
    """True if a deleted object remains until its controller has finished the deletion."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceDefinition:
    """A definition as it is stored."""

    spec: CustomResourceDefinitionSpec
    version: int = 0
    """The log index of the last change to `spec`."""
    created_at: datetime
    updated_at: datetime
    provenance: Provenance | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceDefinitionView:
    """A definition as users see it."""

    spec: CustomResourceDefinitionSpec
    version: int = 0
    resources: int = 0
    """The number of objects of this kind."""
    provenance: Provenance | None = None
    created_at: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceSpec:
    """The manifest of a custom resource. Written by users only."""

    kind: Annotated[str, KIND]
    name: Annotated[str, DNS_LABEL]
    spec: JsonObject = json_objects.EMPTY
    """The user's data. An apply replaces it as a whole."""

    @property
    def key(self) -> str:
        """The key under which the object is stored."""
        return key_of(self.kind, self.name)


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceStatus:
    """The status of a custom resource. Written by its controller only, and always as a whole."""

    ready: bool = False
    message: str = ""
    observed_version: Annotated[int, Range(0, 2**63 - 1)] = 0
    """The version of the object that the controller acted on, or 0 if none has reported yet."""
    data: JsonObject = json_objects.EMPTY


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResource:
    """A custom resource as it is stored, and as users see it."""

    spec: CustomResourceSpec
    version: int = 0
    """The log index of the last change to `spec` or `removing`. A status does not change it."""
    created_at: datetime
    updated_at: datetime
    controlled: bool = False
    """The definition's `controlled`. The API fills it in for each response; it is not stored."""
    removing: bool = False
    """True if the object was deleted, and its controller has not finished the deletion yet."""
    status: CustomResourceStatus = CustomResourceStatus()
    provenance: Provenance | None = None

    @property
    def is_observed(self) -> bool:
        """True if the status describes the current version."""
        return self.status.observed_version == self.version

    @property
    def is_ready(self) -> bool:
        """True if the controller has reported that the current version is ready."""
        return self.is_observed and self.status.ready and not self.removing

    @property
    def size(self) -> int:
        """The number of bytes that count towards `TOTAL_BYTES_MAX`."""
        texts = (self.spec.spec, self.status.data, self.status.message)
        return sum(len(text) if text.isascii() else len(text.encode()) for text in texts)


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceDefinitionApplied:
    """The result of applying a definition, or of a dry run."""

    changed: bool
    before: CustomResourceDefinitionSpec | None
    after: CustomResourceDefinitionSpec
    changes: tuple[Change, ...] = ()
    version: int = 0
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceApplied:
    """The result of applying a custom resource, or of a dry run."""

    changed: bool
    before: CustomResourceSpec | None
    after: CustomResourceSpec
    changes: tuple[Change, ...] = ()
    version: int = 0
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceDeleted:
    """The result of deleting a custom resource, or of a dry run."""

    changed: bool
    removing: bool = False
    """True if the object remains until its controller has finished the deletion."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceStatusSet:
    """The result of writing a status, or of a dry run. An equal status changes nothing."""

    changed: bool
    before: CustomResourceStatus
    after: CustomResourceStatus


@dataclass(frozen=True, slots=True, kw_only=True)
class CustomResourceChanges:
    """One update from a watch. Apply `reset`, then `removed`, then `resources`."""

    reset: bool = False
    """True if `resources` lists every object, so that all others are gone."""
    removed: tuple[str, ...] = ()
    """The names of the objects that are gone. One that was created again is in `resources` too."""
    resources: tuple[CustomResource, ...] = ()
    """The objects that are new, or whose spec, status or `removing` has changed."""
    cursor: str = ""
    """An opaque position, from which a new watch can continue."""
    more: bool = False
    """True if the next message continues this update. `Client` joins such messages."""
