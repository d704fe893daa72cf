"""Defines the gate that refuses a change which makes something reachable or readable."""

from collections.abc import Sequence

from warren.model.errors import FailedPrecondition

EXPOSURE = "exposure"
"""The only value of `fail_on`."""
_MESSAGE_BYTES_MAX = 2000
"""An error travels in gRPC metadata, which has a size limit."""


def refusal(lines: Sequence[str]) -> FailedPrecondition:
    """Returns the error for a change that has these lines of exposure."""
    text = "; ".join(lines)
    shown = text.encode()[:_MESSAGE_BYTES_MAX].decode(errors="ignore")
    more = "" if shown == text else "... (a dry run has the full list)"
    return FailedPrecondition(f"the change is refused because it adds exposure: {shown}{more}")
