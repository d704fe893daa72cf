"""Defines the command that gives running tasks volumes for the paths that their image declares."""

from dataclasses import dataclass

from warren.model.volumes import MountSpec
from warren.state.commands.versioning import since


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class AttachImageVolumes:
    """Adds per-slot mounts to a service, its revisions and its live tasks, without a rollout.

    Proposed by the leader, after it has created the volumes. Each is bound to its task's node.
    """

    service: str
    expected_version: int
    container: str
    """The name of the sidecar, or empty for the service's own container."""
    mounts: tuple[MountSpec, ...]
