"""Defines the move of a local volume to another node, and the messages that carry it out.

    COPYING -> WAITING -> STOPPING -> FINISHING -> DONE

Every phase before DONE can also end in FAILED or CANCELED. The volume changes its node only with
the log entry that sets DONE, so the old copy stays in use after any other outcome.
"""

import re
from dataclasses import field
from datetime import datetime
from enum import Enum

from warren.model.records import dataclass
from warren.model.units import format_bytes_short


class MovePhase(Enum):
    """The progress of a move."""

    COPYING = "copying"
    """The target copies the data and pulls the images while the volume's tasks run."""
    WAITING = "waiting"
    """The tasks may not stop yet, for example because of `min_healthy`."""
    STOPPING = "stopping"
    FINISHING = "finishing"
    """No task has the volume. The target copies what has changed, and verifies its copy."""
    DONE = "done"
    FAILED = "failed"
    CANCELED = "canceled"


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeMove:
    """The latest move of a volume. Only `apply` writes it.

    Volumes that one task mounts must stay on one node, so they move together. Their moves differ
    only in `copy_id` and `checksum`.
    """

    id: str
    copy_id: str
    """The ID of the new copy, which becomes the ID of the volume."""
    phase: MovePhase = MovePhase.COPYING
    source: str
    """The name that the old node had when the move started."""
    target: str
    target_id: str
    started_at: datetime
    stopped_at: datetime | None = None
    """The time at which the tasks were told to stop."""
    ended_at: datetime | None = None
    copied_bytes: int = 0
    total_bytes: int = 0
    checksum: str = ""
    """The SHA-256 checksum that both nodes computed for their copies."""
    message: str = ""
    """What the move waits for, or why it failed."""
    drain_version: int = 0
    """The version of the node whose drain started the move, or 0 if a user started it."""
    failed_targets: tuple[str, ...] = ()
    """The target IDs of the earlier attempts of that drain."""

    @property
    def live(self) -> bool:
        """True until the move has ended."""
        return self.phase not in (MovePhase.DONE, MovePhase.FAILED, MovePhase.CANCELED)

    @property
    def blocks_tasks(self) -> bool:
        """True while no task may start with the volume."""
        return self.phase in (MovePhase.STOPPING, MovePhase.FINISHING)

    @property
    def percent(self) -> int:
        """The share of the data that has been copied."""
        return 100 * self.copied_bytes // max(1, self.total_bytes)

    @property
    def summary(self) -> str:
        """The progress or the outcome, as it follows the volume's name in a message."""
        match self.phase:
            case MovePhase.COPYING if self.message:
                step = self.message
            case MovePhase.COPYING if self.total_bytes:
                step = f"copied {self.percent} % of {format_bytes_short(self.total_bytes)}"
            case MovePhase.COPYING:
                step = "starting to copy"
            case MovePhase.WAITING:
                step = self.message or "about to stop its tasks"
            case MovePhase.STOPPING:
                step = "stopping its tasks"
            case MovePhase.FINISHING:
                step = "copying the last changes and comparing checksums"
            case MovePhase.DONE:
                size = format_bytes_short(self.copied_bytes)
                details = f"{size} copied, checksum {self.checksum[:12]}"
                return f"was moved from {self.source} to {self.target} ({details})"
            case MovePhase.FAILED:
                stays = f"was not moved to {self.target} and stays on {self.source}"
                return f"{stays}: {self.message}"
            case MovePhase.CANCELED:
                return f"stays on {self.source}: its move to {self.target} was canceled"
        return f"is moving from {self.source} to {self.target}: {step}"


def milestone(text: str) -> str:
    """Returns a key that is equal for texts with a move's summary until 10 % more is copied."""
    return re.sub(r"(copied \d*)\d %", r"\1", text)


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeLeftover:
    """A copy that an ended move has left on a node, and that the leader has yet to delete."""

    id: str
    node_id: str
    node_name: str
    is_incoming: bool = False
    """True for the unused copy of a failed move, and false for the old copy of a completed one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeMovePlan:
    """The effect of a request to move a volume."""

    changed: bool = False
    id: str = ""
    """The ID of the move. It is empty in a dry run, and if there is no data to move."""
    source: str = ""
    target: str = ""
    volumes: tuple[str, ...] = ()
    """The requested volume, followed by those that move with it."""
    tasks: tuple[str, ...] = ()
    """The names of the tasks that stop and are replaced on the target."""
    size: int = 0
    """The disk usage of the volumes in bytes, or 0 if the source has not measured it in time."""
    warnings: tuple[str, ...] = ()


class TransferAction(Enum):
    """What the leader asks of a worker during a move. Every action can be repeated."""

    MEASURE = "measure"
    """Report the space that is available for a new copy."""
    SEND = "send"
    RECEIVE = "receive"
    END = "end"
    """Stop sending or receiving."""
    DISCARD = "discard"
    """Delete the incoming copy."""
    ADOPT = "adopt"
    """Confirm that the volume's directory exists, after giving an incoming copy that name."""


class TransferStage(Enum):
    """The progress of one side of a transfer."""

    RUNNING = "running"
    COPIED = "copied"
    """The target has everything except the latest changes."""
    VERIFIED = "verified"
    """The target's copy is on its disk, and has the source's checksum."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TransferEndpoint:
    """The port on which a source offers one volume, and the secret for it. It is never stored."""

    port: int = 0
    token: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class TransferOrder:
    """The leader's request to the source or the target of a move."""

    action: TransferAction = TransferAction.MEASURE
    copy_id: str = ""
    peer_address: str = ""
    """The mesh address of the other node."""
    endpoint: TransferEndpoint = TransferEndpoint()
    is_final: bool = False
    """True once no task has the volume."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TransferStatus:
    """A worker's response to a `TransferOrder`."""

    stage: TransferStage = TransferStage.RUNNING
    endpoint: TransferEndpoint = TransferEndpoint()
    copied_bytes: int = 0
    total_bytes: int = 0
    checksum: str = ""
    available_bytes: int = 0
