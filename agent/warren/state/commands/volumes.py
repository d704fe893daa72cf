"""Defines the commands that change volumes."""

from dataclasses import dataclass
from datetime import datetime

from warren.model.volume_drivers import DriverTraits
from warren.model.volumes import DataState, VolumeCopy, VolumeHold, VolumeSpec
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


@since(4, copy=7)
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
    copy: str = ""
    """The ID of a copy on `node`, which the volume takes."""


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetVolumeData:
    """Records whether a volume has held data. Proposed by the leader.

    It is rejected if the volume no longer has this `id` and `node_id`.
    """

    name: str
    id: str
    node_id: str
    data: DataState
    copies: tuple[VolumeCopy, ...] = ()


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class HoldVolume:
    """Keeps all tasks away from a volume. Proposed by the API, and renewed by the leader."""

    name: str
    hold: VolumeHold
    renews: bool = False
    """True if the command is rejected unless the volume still has the hold of the same `since`."""


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class ResumeVolume:
    """Ends the hold of a volume. Proposed by the API, and by the leader when the hold expires."""

    name: str
    expired: VolumeHold | None = None
    """The hold that the volume must still have, or None for any."""
