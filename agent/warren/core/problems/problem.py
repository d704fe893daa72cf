"""Defines a problem: one reason why an object needs an operator's attention."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import Enum

from warren.model.problems import ProblemView
from warren.model.problems import Severity as Severity

GRACE = timedelta(minutes=2)
"""The time for which a change that has not finished counts as progress instead of a problem."""
RECENT = timedelta(days=1)
"""The time for which a past failure is listed if nothing else would ever clear it."""


class Kind(Enum):
    """The kind of the affected object. Likely causes come before their effects."""

    CLUSTER = "cluster"
    MANAGER = "manager"
    NODE = "node"
    ADDRESS = "address"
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
    NOTIFICATION = "notification"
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
    expected: bool = False
    """True if a deployment or maintenance explains the problem, so that it is not notified."""

    def expected_if(self, condition: bool) -> "Problem":
        """Returns the problem, as an expected one if the condition holds."""
        return replace(self, expected=True) if condition else self

    @property
    def view(self) -> ProblemView:
        """The problem as the API returns it."""
        return ProblemView(
            severity=self.severity,
            kind=self.kind.value,
            name=self.name,
            message=self.message,
            since=self.since,
        )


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
