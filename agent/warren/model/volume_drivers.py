"""Defines what nodes report about their custom volume drivers."""

from warren.model import units
from warren.model.errors import InvalidInput
from warren.model.records import dataclass

SIZE = "size"
"""The option that holds the size of a resizable volume."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DriverTraits:
    """The properties that a driver program declares in its response to `describe`."""

    local: bool = False
    """True if a volume's data is on one node, so that its tasks must run there."""
    resizable: bool = False
    """True if volumes require the option `size`, which can be increased later."""
    options: tuple[str, ...] = ()
    """The names of the valid options. If empty, the driver validates them when it mounts."""
    exclusive: bool = False
    """True if the driver lets one node at a time mount a volume, and fences a node that is gone."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DriverStatus:
    """The state of one custom volume driver on a node."""

    name: str
    traits: DriverTraits | None = None
    """The traits of a usable program. A driver that is an entry point has none."""
    problem: str = ""
    """The reason why the driver is unavailable, or empty."""
    pending: bool = False
    """True while an agent that has just started is still loading the driver."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeVolumeDrivers:
    """A worker's report of its volume drivers, for the two fields of `NodeDescription`."""

    names: tuple[str, ...] = ()
    custom: tuple[DriverStatus, ...] = ()


def parse_size(text: str, path: str) -> int:
    """Returns the bytes of the option `size`. Raises InvalidInput unless it is a positive size."""
    try:
        size = units.parse_bytes(text)
    except ValueError as error:
        raise InvalidInput(str(error), path=path) from error
    if not 0 < size < 2**63:
        raise InvalidInput(f"{text!r} must be more than 0 and less than 8 EiB", path=path)
    return size
