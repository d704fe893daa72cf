"""Defines the argument and the result of a controller's `reconcile` function."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

from warren.model import custom_resources, declarations, json_objects, manifest, manifest_text
from warren.model.errors import InvalidInput


@dataclass(frozen=True, slots=True, kw_only=True)
class Resource:
    """A custom resource."""

    kind: str
    name: str
    spec: Mapping[str, Any] = field(default_factory=dict)
    """The user's data, which satisfies the schema of the kind."""
    version: int = 0
    """A number that increases whenever the spec changes, and when the resource is deleted."""
    data: Mapping[str, Any] = field(default_factory=dict)
    """The `data` of the stored status."""

    @property
    def owner(self) -> str:
        """The owner of the objects that are applied for this resource: `KIND/NAME`."""
        return custom_resources.key_of(self.kind, self.name)


@dataclass(frozen=True, slots=True, kw_only=True)
class Result:
    """What should exist for a custom resource, and what its status should say.

    The constructor raises InvalidInput for an invalid manifest, so a unit test needs no cluster.
    """

    manifests: Mapping[str, Any] | None = None
    """The sections of a declaration, such as `services`, or None to change nothing.

    Objects and fields that an earlier result had and this one omits are removed, except volumes.
    """
    ready: bool = True
    """False to report the resource as not ready, even once its services have converged."""
    message: str = ""
    data: Mapping[str, Any] | None = None
    """The JSON data to store in the status if the manifests are accepted, or None to keep it."""
    requeue_after: timedelta | None = None
    """The time after which to reconcile again, if that is sooner than the next resync."""

    def __post_init__(self) -> None:
        if self.manifests is not None:
            declaration_of(self.manifests, lambda _path: b"").require_built()
        if self.data is not None:
            json_objects.encode(self.data, "data")
        if self.requeue_after is not None and self.requeue_after <= timedelta():
            raise InvalidInput("must be positive", path="requeue_after")


def declaration_of(
    manifests: Mapping[str, Any], read: declarations.Read
) -> declarations.Declaration:
    """Parses the manifests of a result. A misspelled section is an error, as it would be pruned."""
    if not isinstance(manifests, Mapping):
        raise InvalidInput('must be a mapping, such as {"services": [...]}', path="manifests")
    for section in manifests:
        if section not in declarations.SECTIONS:
            raise manifest.unknown_key(str(section), declarations.SECTIONS, ("manifests",))
    sections = {
        section: manifest_text.manifests_of(
            list(each) if isinstance(each, tuple) else each, section
        )
        for section, each in manifests.items()
    }
    return declarations.parse(sections, read)
