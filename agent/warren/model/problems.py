"""Defines the severity of a problem, and a problem as the API returns it."""

from datetime import datetime
from enum import Enum

from warren.model.records import dataclass


class Severity(Enum):
    """The urgency of a problem, most urgent first."""

    CRITICAL = "critical"
    """Something has failed or is unavailable."""
    WARNING = "warning"
    """Something is degraded, will fail later, or waits for an operator."""
    INFO = "info"
    """A change is in progress, and should finish by itself."""

    def reaches(self, threshold: "Severity") -> bool:
        """Returns True if this severity is at least as urgent as the threshold."""
        return _RANKS[self] <= _RANKS[threshold]


_RANKS = {severity: rank for rank, severity in enumerate(Severity)}


@dataclass(frozen=True, slots=True, kw_only=True)
class ProblemView:
    """One reason why an object needs attention."""

    severity: Severity
    kind: str
    """The kind of the object. It is text, because a newer manager may know more kinds."""
    name: str = ""
    message: str
    since: datetime | None = None
