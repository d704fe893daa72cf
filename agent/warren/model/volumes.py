"""Defines volumes, which are directories that outlive tasks, and the mounts that attach them.

Only users write a `VolumeSpec`. The replicated state records where a volume is: a local volume
stays on the node of its first use until it is moved or released.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime
from enum import Enum
from typing import Annotated

from warren.model.backups import BackupAction, BackupPolicy, BackupStatus
from warren.model.constraints import DNS_LABEL, ONE_LINE, Pattern, Range
from warren.model.provenance import Provenance
from warren.model.records import dataclass
from warren.model.units import Bytes
from warren.model.volume_drivers import DriverTraits
from warren.model.volume_moves import VolumeLeftover, VolumeMove

LOCAL = "local"
"""The driver for directories on one node's disk.

Volumes of any other driver are reachable from every node that has the driver, unless its traits
say that they are local.
"""
NFS = "nfs"
SHARED_MEMORY = "/dev/shm"
HOLD_LABEL = "warren.replicas-of/"
"""The prefix of the labels that hold a volume while some manager is too old for `VolumeHold`.

Each names a service that was scaled to zero, and has its number of replicas.
"""
_COPIES_NAMED = 3
_ID_MAX = 2**31 - 1
_MODE = r"[01]?[0-7]{3}"
_FILE_NAME = Pattern(r"(?!\.\.?$)[^/]{0,255}", "a file name without a directory")


class MountKind(Enum):
    """The source of a mount: a cluster volume, a path on the node, or memory."""

    VOLUME = "volume"
    BIND = "bind"
    TMPFS = "tmpfs"


@dataclass(frozen=True, slots=True, kw_only=True)
class MountSpec:
    """A mount in the containers of a service's tasks."""

    type: MountKind = MountKind.VOLUME
    source: Annotated[str, ONE_LINE] = ""
    """The volume name or the path on the node. It is empty for a tmpfs."""
    target: Annotated[str, ONE_LINE]
    """The absolute path in the container."""
    read_only: bool = False
    size: Bytes = Bytes(0)
    """The size limit of a tmpfs, or 0 for the kernel's default of half the node's memory."""
    mode: Annotated[str, Pattern(rf"({_MODE})?", 'a file mode in quotes, such as "1777"')] = ""
    """The file mode of a tmpfs, or of a new per-slot volume. Empty means 1777 or 0755."""
    from_image: bool = False
    """True to initialize an empty local volume from the image's `target`, with its owner and
    mode.
    """
    per_slot: bool = False
    """True if slot N mounts the volume `<source>-<N>`, which is created if it does not exist.

    A task's own template has the resolved mount instead (`model/slot_templates.py`).
    """
    uid: Annotated[int, Range(0, _ID_MAX)] = 0
    """The owner that a per-slot volume is created with."""
    gid: Annotated[int, Range(0, _ID_MAX)] = 0
    file: Annotated[str, ONE_LINE, _FILE_NAME] = ""
    """The name of a file at the top of a local volume, to mount instead of the whole volume."""

    @property
    def has_volume_settings(self) -> bool:
        """True if the mount specifies the owner or mode of a new per-slot volume."""
        return bool(self.uid or self.gid or self.mode)


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeSpec:
    """The user-declared settings of a volume.

    Only `labels`, `shared`, `backup` and the size of a resizable volume can be updated. Releasing
    or moving the volume changes `node`.
    """

    name: Annotated[str, DNS_LABEL]
    driver: Annotated[str, DNS_LABEL] = LOCAL
    options: Mapping[str, str] = field(default_factory=dict)
    """The driver's options."""
    node: str = ""
    """The name of the node for a local volume, or empty for the node of its first use."""
    uid: Annotated[int, Range(0, _ID_MAX)] = 0
    """The owner that a local volume's directory is created with."""
    gid: Annotated[int, Range(0, _ID_MAX)] = 0
    mode: Annotated[str, Pattern(_MODE, 'a file mode in quotes, such as "0755"')] = "0755"
    shared: bool = False
    """True if several tasks may write to the volume concurrently."""
    labels: Mapping[str, str] = field(default_factory=dict)
    backup: BackupPolicy | None = None


class DataState(Enum):
    """Whether a volume has held data. One that has is never created again.

    A volume that is not local is only ever UNKNOWN, or PRESUMED if a program has mounted it.
    """

    UNKNOWN = "unknown"
    """Nothing is recorded, because the volume has no node or an older release has stored it."""
    NEW = "new"
    PRESUMED = "presumed"
    """The volume has been used, but its node has not found its files."""
    PRESENT = "present"
    MISSING = "missing"


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class VolumeCopy:
    """A directory on a node that has a volume's name, and so may have its data."""

    node: str
    id: str


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeHold:
    """Keeps all tasks away from a volume, for a backup or restore."""

    since: datetime
    until: datetime | None = None
    """The time at which the leader ends the hold. It is extended while a node copies the volume."""
    group: str = ""
    """The stack whose volumes are held together. Copying any of them extends all their holds."""
    restoring: bool = False
    """True while a restore replaces the group's volumes. Such a hold has no deadline."""


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeReport:
    """What a worker reports about the volumes on its disks. It is never stored."""

    found: tuple[str, ...] = ()
    """The `directory` of each volume whose files are there, whether or not the cluster knows it."""
    mounted: tuple[str, ...] = ()
    """The `directory` of each used volume that a driver program keeps out of the agent's sight."""
    missing: tuple[str, ...] = ()
    """The `directory` of each of the node's volumes that has held data and is gone."""
    transferring: tuple[str, ...] = ()
    """The names of the volumes that are being backed up or restored."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Volume:
    """A volume as it is stored. Users write `spec`, and `apply` writes everything else."""

    spec: VolumeSpec
    id: str
    """The ID, which is part of the directory name.

    It changes when the volume is released or moved, so that old data is never mistaken for new
    data.
    """
    version: int
    """The log index of the last change by a user, which `expected_version` is compared with."""
    created_at: datetime
    updated_at: datetime
    node_id: str = ""
    """The ID of the volume's node, or empty if the volume has not been used yet.

    For a network volume that is not shared, this is the node of the last writer.
    """
    node_name: str = ""
    """The name of that node, which may have left the cluster."""
    removing: bool = False
    """True while the volume's data is being deleted."""
    move: VolumeMove | None = None
    """The move that is in progress, or the last one."""
    leftovers: tuple[VolumeLeftover, ...] = ()
    provenance: Provenance | None = None
    traits: DriverTraits | None = None
    """The traits that the driver program had when the volume was created. None for other drivers.

    They are stored so that replacing or removing the program cannot change where tasks may run.
    """
    data: DataState = DataState.UNKNOWN
    """Written by the leader, from the reports of the volume's node."""
    copies: tuple[VolumeCopy, ...] = ()
    """The copies that nodes report while the data is missing. Written by the leader."""
    hold: VolumeHold | None = None
    backups: BackupStatus | None = None

    @property
    def has_held_data(self) -> bool:
        """True if the state records that the volume has been used."""
        return self.data not in (DataState.UNKNOWN, DataState.NEW)

    @property
    def scaled_down(self) -> Mapping[str, int]:
        """The replica count of each service that the volume's hold labels name."""
        return {
            key.removeprefix(HOLD_LABEL): int(count)
            for key, count in sorted(self.spec.labels.items())
            if key.startswith(HOLD_LABEL) and count.isdecimal()
        }

    @property
    def is_local(self) -> bool:
        """True if the volume's data is on one node."""
        return self.is_directory or (self.traits is not None and self.traits.local)

    @property
    def is_directory(self) -> bool:
        """True if the volume is a directory of the agent, which can replace and move it."""
        return self.spec.driver == LOCAL

    @property
    def is_moving(self) -> bool:
        """True while a move is in progress."""
        return self.move is not None and self.move.live

    @property
    def is_restoring(self) -> bool:
        """True while the volume is being restored from a snapshot."""
        run = self.backups.live_run if self.backups is not None else None
        return run is not None and run.action is BackupAction.RESTORE

    @property
    def directory(self) -> str:
        """The unique name of the volume's directory."""
        return f"{self.spec.name}.{self.id}"


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeUsage:
    """The size of a volume on a node, as measured by the worker. It is never stored."""

    name: str
    id: str
    path: str
    """The path on the node."""
    size: int
    """The disk usage in bytes."""
    capacity: int = 0
    """The size limit that is in effect, in bytes, or 0 if there is none."""
    problem: str = ""
    """A problem that the driver reports, such as a failure to grow the volume."""


def missing_message(volume: Volume, *, node_left: bool = False) -> str:
    """Returns why nothing can use a volume whose data is missing, and the ways out."""
    name, node = volume.spec.name, volume.node_name
    if node_left:
        what, ways = f"volume {name} is on {node}, which has left the cluster", []
    else:
        what = f"the data of volume {name} is missing on {node} ({volume.directory})"
        ways = ["mount its disk"]
    ways += (
        f"use the copy {name}.{each.id} on {each.node} "
        f"(warren volume release {name} --node {each.node} --copy {each.id})"
        for each in volume.copies[:_COPIES_NAMED]
    )
    if volume.backups is not None and volume.backups.backed_up is not None:
        node_option = " --node NODE" if node_left else ""
        ways.append(f"restore its latest snapshot (warren volume restore {name}{node_option})")
    elif volume.is_directory:
        target = " -e volume_node=NODE -e volume_move=yes" if node_left else ""
        restore = f"warren restore --volume {name} FILE{target}"
        ways.append(f"restore a backup ({restore}, or warren restore --stack NAME PATH)")
    ways.append(f"start empty (warren volume release {name})")
    return f"{what}: {', or '.join(ways)}"
