"""Defines a problem: one reason why an object needs an operator's attention."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum

GRACE = timedelta(minutes=2)
"""The time for which a change that has not finished counts as progress instead of a problem."""
RECENT = timedelta(days=1)
"""The time for which a past failure is listed if nothing else would ever clear it."""


class Severity(Enum):
    """The urgency of a problem, most urgent first."""

    CRITICAL = "critical"
    """Something has failed or is unavailable."""
    WARNING = "warning"
    """Something is degraded, will fail later, or waits for an operator."""
    INFO = "info"
    """A change is in progress, and should finish by itself."""


class Kind(Enum):
    """The kind of the affected object. Likely causes come before their effects."""

    CLUSTER = "cluster"
    MANAGER = "manager"
    NODE = "node"
    VOLUME = "volume"
    BACKUP = "backup"
    SERVICE = "service"
    JOB = "job"
    ROLLOUT = "rollout"
    CERTIFICATE = "certificate"
    ROUTE = "route"
    PEERING = "peering"
    IMPORT = "import"
    SECRET = "secret"
    CONFIG = "config"
    IMAGE = "image"
    IDENTITY = "identity"
    CREDENTIAL = "credential"
    ADMISSION_POLICY = "admission_policy"
    RANKING = "ranking"
    CUSTOM_RESOURCE = "custom_resource"


@dataclass(frozen=True, slots=True, kw_only=True)
class Problem:
    """One reason why an object needs attention."""

    severity: Severity
    kind: Kind
    name: str
    """The object's name, or empty if the problem concerns several objects of the kind."""
    message: str
    since: datetime | None = None
    """The start of the problem, if the state records it."""


@dataclass(frozen=True, slots=True)
class Subject:
    """An object that may have problems."""

    kind: Kind
    name: str = ""

    def problem(self, severity: Severity, message: str, since: datetime | None = None) -> Problem:
        """Returns a problem of this object."""
        return Problem(
            severity=severity, kind=self.kind, name=self.name, message=message, since=since
        )

    def critical(self, message: str, since: datetime | None = None) -> Problem:
        """Returns a critical problem of this object."""
        return self.problem(Severity.CRITICAL, message, since)

    def warning(self, message: str, since: datetime | None = None) -> Problem:
        """Returns a warning about this object."""
        return self.problem(Severity.WARNING, message, since)

    def info(self, message: str, since: datetime | None = None) -> Problem:
        """Returns a note about a change of this object that is in progress."""
        return self.problem(Severity.INFO, message, since)

    def unfinished(self, message: str, since: datetime, now: datetime) -> Problem:
        """Returns a note about a change, which becomes a warning after `GRACE`."""
        return self.problem(
            Severity.WARNING if now - since > GRACE else Severity.INFO, message, since
        )


def expiry(end: datetime, now: datetime) -> str:
    """Returns `expires at 2026-06-01 12:00 UTC`, or the same in the past tense."""
    return f"{'expired' if end <= now else 'expires'} at {format_minute(end)}"


def format_minute(moment: datetime) -> str:
    """Formats a UTC time for a message."""
    return f"{moment:%Y-%m-%d %H:%M} UTC"
