"""Defines the commands that change volumes."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.volume_drivers import DriverTraits
from warren.model.volumes import VolumeSpec
from warren.state.commands.versioning import since


@since(4, traits=6)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutVolume:
    """Creates a volume (if `expected_version` is 0) or updates it. Proposed by the API."""

    spec: VolumeSpec
    id: str
    """The ID for a new volume. An existing volume keeps its ID."""
    expected_version: int
    now: datetime
    traits: DriverTraits | None = None
    """The traits of the driver program, for a new volume."""


@since(4)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveVolume:
    """Removes an unused volume. Proposed by the API. An `expected_version` of 0 matches any.

    The data is deleted on the volume's node first, and then the record. A volume that has no data
    to delete is deleted immediately.
    """

    name: str
    expected_version: int = 0
    now: datetime


@since(4)
@dataclass(frozen=True, slots=True, kw_only=True)
class ForgetVolume:
    """Deletes the record of a removing volume whose data is gone. Proposed by the leader."""

    name: str
    id: str


@since(4)
@dataclass(frozen=True, slots=True, kw_only=True)
class ReleaseVolume:
    """Unbinds a volume from its node, or binds it to `node`. Proposed by the API.

    An unbound local volume starts over under the new `id`. A volume that is bound to `node` uses
    the data on that node. An `expected_version` of 0 matches any.
    """

    name: str
    id: str
    node: str = ""
    expected_version: int = 0
    now: datetime
