"""Defines the commands that change custom resources and their definitions."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.custom_resources import (
    CustomResourceDefinitionSpec,
    CustomResourceSpec,
    CustomResourceStatus,
)
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutCustomResourceDefinition:
    """Creates a definition (if `expected_version` is 0) or updates it. Proposed by the API."""

    spec: CustomResourceDefinitionSpec
    expected_version: int
    validated_version: int = 0
    """The highest version among the objects that were validated against the new schema."""
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveCustomResourceDefinition:
    """Removes a definition that has no objects. Proposed by the API."""

    name: str
    expected_version: int


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutCustomResource:
    """Creates an object (if `expected_version` is 0) or replaces its spec. Proposed by the API."""

    spec: CustomResourceSpec
    expected_version: int
    definition_version: int
    """The version of the definition that the object was validated against."""
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveCustomResource:
    """Removes an object, or marks that of a controlled kind as `removing`. Proposed by the API."""

    key: str
    expected_version: int
    force: bool = False
    """True to remove the object without waiting for its controller."""
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetCustomResourceStatus:
    """Replaces an object's status. Proposed by the API for a controller."""

    key: str
    status: CustomResourceStatus


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class FinishCustomResourceDeletion:
    """Removes an object that is marked as `removing`. Proposed by the API for a controller."""

    key: str
    expected_version: int
