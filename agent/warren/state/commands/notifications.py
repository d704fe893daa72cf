"""Defines the command that records the deliveries of notifications."""

from dataclasses import dataclass

from warren.model.notifications import ReceiverStatus
from warren.state.commands.versioning import since


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetReceiverStatus:
    """Replaces the status of a receiver, or deletes it if it is empty. Proposed by the leader."""

    secret: str
    status: ReceiverStatus
