"""Defines the command that records the failures of validating webhooks."""

from dataclasses import dataclass

from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetWebhookProblem:
    """Records why a policy's webhook fails, or clears the record. Proposed by the API.

    The policy's version stays the same, so this never conflicts with a user's change.
    """

    policy: str
    problem: str
