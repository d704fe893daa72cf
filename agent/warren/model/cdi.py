"""Defines the contents of Container Device Interface (CDI) specs.

A spec says what a container needs in order to use a device. These values never leave the host, so
they have no protobuf messages.
"""

from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceNode:
    """A device file to create in the container."""

    path: str
    type: str
    """The file type as in `mknod`: `c`, `b` or `p`."""
    major: int
    minor: int
    permissions: str = "rwm"
    mode: int = 0o666
    uid: int | None = None
    """The owner, or None for the container's user."""
    gid: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceMount:
    """A mount that a device needs, such as a library of its driver."""

    source: str
    target: str
    type: str = ""
    options: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Hook:
    """A program that the OCI runtime runs at one stage of the container's lifecycle."""

    stage: str
    path: str
    args: tuple[str, ...] = ()
    env: tuple[str, ...] = ()
    timeout_seconds: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ContainerEdits:
    """The additions to a container."""

    env: tuple[str, ...] = ()
    """The environment variables, as `NAME=value`."""
    nodes: tuple[DeviceNode, ...] = ()
    mounts: tuple[DeviceMount, ...] = ()
    hooks: tuple[Hook, ...] = ()
    groups: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class CdiDevice:
    """An entry of a spec. Several entries may describe the same hardware."""

    kind: str
    name: str
    edits: ContainerEdits
    common: ContainerEdits = ContainerEdits()
    """The edits that the spec requires for any of its devices."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CdiSpecs:
    """The usable entries of a host's specs, and one line for each reason why others are missing."""

    devices: tuple[CdiDevice, ...] = ()
    problems: tuple[str, ...] = ()
