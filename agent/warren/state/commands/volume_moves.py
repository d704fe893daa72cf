"""Defines the commands that move volumes between nodes."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from warren.model.volume_moves import MovePhase
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class BeginVolumeMove:
    """Starts to move volumes together. Proposed by the API, and by the leader for a drain."""

    id: str
    name: str
    """The volume whose move was requested."""
    copy_ids: Mapping[str, str]
    """The ID of each volume's new copy, by volume name."""
    source_id: str
    target_id: str
    drain_version: int = 0
    failed_targets: tuple[str, ...] = ()
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetVolumeMove:
    """Advances a move, or records its progress. Proposed by the leader.

    With DONE, the volumes are bound to the target, and their old copies become leftovers.
    """

    id: str
    phase: MovePhase
    message: str = ""
    copied_bytes: int = 0
    """The progress. With a `total_bytes` of 0, the recorded progress is kept."""
    total_bytes: int = 0
    checksums: Mapping[str, str] = field(default_factory=dict)
    """The verified checksum of each volume, by name. DONE requires all of them."""
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class CancelVolumeMove:
    """Cancels the move of a volume, and of those that move with it. Proposed by the API."""

    name: str
    now: datetime


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class ForgetVolumeLeftover:
    """Records that a leftover was deleted, or that its node is gone. Proposed by the leader."""

    name: str
    id: str
